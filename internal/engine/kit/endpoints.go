package kit

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Converge calls assert until it passes or check.ConvergenceBound elapses. The parameter what describes the change being waited for.
func Converge(ctx context.Context, net *check.Network, what string, assert func(g Gomega)) {
	ginkgo.GinkgoHelper()
	net.Converge(ctx, what, check.ConvergenceBound, assert)
}

// ExpectSlices retries assert on the EndpointSlices of the Service until it passes.
func ExpectSlices(ctx context.Context, net *check.Network, svc *corev1.Service, what string, assert func(g Gomega, found []discoveryv1.EndpointSlice)) {
	ginkgo.GinkgoHelper()
	Converge(ctx, net, what, func(g Gomega) { assert(g, SlicesNaming(ctx, net, svc)) })
}

// SlicesNaming returns the EndpointSlices whose kubernetes.io/service-name label is the name of svc.
func SlicesNaming(ctx context.Context, net *check.Network, svc *corev1.Service) []discoveryv1.EndpointSlice {
	ginkgo.GinkgoHelper()
	named := metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + svc.Name}
	list, err := net.Client().DiscoveryV1().EndpointSlices(svc.Namespace).List(ctx, named)
	check.Must(err)
	return list.Items
}

// ExpectListed waits until the EndpointSlices of the Service list exactly these pods, in the primary IP family.
func ExpectListed(ctx context.Context, net *check.Network, svc *corev1.Service, what string, pods ...candidate.Pod) {
	ginkgo.GinkgoHelper()
	ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
		g.Expect(Compared(AddressesIn(found), AddressesOf(net.PrimaryFamily(), pods...), "endpoints in the EndpointSlices of Service "+svc.Name)).To(BeEmpty(), "endpoints of Service %s", svc.Name)
	})
}

// AddressesIn returns the addresses of all endpoints in the slices.
func AddressesIn(found []discoveryv1.EndpointSlice) []string {
	addresses := []string{}
	for _, s := range found {
		for _, e := range s.Endpoints {
			addresses = append(addresses, e.Addresses...)
		}
	}
	return addresses
}

// AddressesOf returns the addresses of the pods in one IP family.
func AddressesOf(family corev1.IPFamily, pods ...candidate.Pod) []string {
	addresses := []string{}
	for _, p := range pods {
		addresses = append(addresses, check.AddressOf(p.Addresses, family).String())
	}
	return addresses
}

// summarizeDifferences summarizes the missing and the unexpected entries, with a few examples, or returns "" if the lists match.
// It suits long lists, which ConsistOf is slow to compare and to print.
func summarizeDifferences(got, want []string) string {
	count := map[string]int{}
	for _, w := range want {
		count[w]++
	}
	for _, g := range got {
		count[g]--
	}
	var missing, extra []string
	for text, n := range count {
		switch {
		case n > 0:
			missing = append(missing, text)
		case n < 0:
			extra = append(extra, text)
		}
	}
	if len(missing)+len(extra) == 0 {
		return ""
	}
	slices.Sort(missing)
	slices.Sort(extra)
	const some = 5
	return fmt.Sprintf("%d missing, such as %v; %d unexpected, such as %v",
		len(missing), missing[:min(some, len(missing))], len(extra), extra[:min(some, len(extra))])
}

// Compared returns a summary of how got differs from want ("" if equal), and a failure description. Use it as Expect(Compared(...)).To(BeEmpty()).
func Compared(got, want []string, subject string) (string, *check.Subject) {
	text, about := summarizeDifferences(got, want), check.As("%s", subject)
	if slices.ContainsFunc(want, func(address string) bool { return !slices.Contains(got, address) }) {
		about.Kind(bug.Missing)
	}
	if len(got)+len(want) > 16 {
		return text, about.Expected("%d endpoints", len(want)).Observed("%d endpoints: %s", len(got), text)
	}
	list := func(all []string) string {
		return cmp.Or(strings.Join(slices.Sorted(slices.Values(all)), ", "), "none")
	}
	return text, about.Expected("%s", list(want)).Observed("%s", list(got))
}

// EndpointOf returns the pod's endpoint and the slice that contains it, or nil if the pod is not listed.
func EndpointOf(found []discoveryv1.EndpointSlice, pod candidate.Pod) (*discoveryv1.Endpoint, *discoveryv1.EndpointSlice) {
	for i := range found {
		for k := range found[i].Endpoints {
			e := &found[i].Endpoints[k]
			if slices.ContainsFunc(pod.Addresses, func(a netip.Addr) bool { return slices.Contains(e.Addresses, a.String()) }) {
				return e, &found[i]
			}
		}
	}
	return nil, nil
}

// ConditionValue formats an endpoint condition. The parameter unset is the documented meaning of a nil condition.
func ConditionValue(condition *bool, unset bool) string {
	if condition == nil {
		return fmt.Sprint(unset)
	}
	return fmt.Sprint(*condition)
}

// EndpointsObject returns the Endpoints object that has the same name as the Service, or nil if there is none.
func EndpointsObject(ctx context.Context, net *check.Network, svc *corev1.Service) *corev1.Endpoints {
	ginkgo.GinkgoHelper()
	object, err := net.Client().CoreV1().Endpoints(svc.Namespace).Get(ctx, svc.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	check.Must(err)
	return object
}

// ObjectAddresses returns the ready and the not-ready addresses of an Endpoints object.
func ObjectAddresses(object *corev1.Endpoints) (ready, notReady []string) {
	if object == nil {
		return nil, nil
	}
	for _, s := range object.Subsets {
		for _, a := range s.Addresses {
			ready = append(ready, a.IP)
		}
		for _, a := range s.NotReadyAddresses {
			notReady = append(notReady, a.IP)
		}
	}
	return ready, notReady
}

// AddressesOfObject returns all addresses, ready or not, in the Endpoints object of the Service.
func AddressesOfObject(ctx context.Context, net *check.Network, svc *corev1.Service) []string {
	ginkgo.GinkgoHelper()
	ready, notReady := ObjectAddresses(EndpointsObject(ctx, net, svc))
	return append(ready, notReady...)
}
