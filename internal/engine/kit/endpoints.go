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

// Converge demands that the controllers follow a change, which what names, within the bound for changes of the data plane.
func Converge(ctx context.Context, net *check.Network, what string, demand func(g Gomega)) {
	ginkgo.GinkgoHelper()
	net.Converge(ctx, what, check.ConvergenceBound, demand)
}

// ExpectSlices demands something of the EndpointSlices that name the Service.
func ExpectSlices(ctx context.Context, net *check.Network, svc *corev1.Service, what string, demand func(g Gomega, found []discoveryv1.EndpointSlice)) {
	ginkgo.GinkgoHelper()
	Converge(ctx, net, what, func(g Gomega) { demand(g, SlicesNaming(ctx, net, svc)) })
}

// SlicesNaming are the EndpointSlices that name the Service by their label.
func SlicesNaming(ctx context.Context, net *check.Network, svc *corev1.Service) []discoveryv1.EndpointSlice {
	ginkgo.GinkgoHelper()
	named := metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + svc.Name}
	list, err := net.Client().DiscoveryV1().EndpointSlices(svc.Namespace).List(ctx, named)
	check.Must(err)
	return list.Items
}

// ExpectListed demands that the EndpointSlices that name the Service list the pods, in the primary family, and nothing else.
func ExpectListed(ctx context.Context, net *check.Network, svc *corev1.Service, what string, pods ...candidate.Pod) {
	ginkgo.GinkgoHelper()
	ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
		g.Expect(Compared(AddressesIn(found), AddressesOf(net.PrimaryFamily(), pods...), "endpoints in the EndpointSlices of Service "+svc.Name)).To(BeEmpty(), "endpoints of Service %s", svc.Name)
	})
}

// AddressesIn are the addresses of all endpoints.
func AddressesIn(found []discoveryv1.EndpointSlice) []string {
	addresses := []string{}
	for _, s := range found {
		for _, e := range s.Endpoints {
			addresses = append(addresses, e.Addresses...)
		}
	}
	return addresses
}

// AddressesOf are the addresses of pods in a family.
func AddressesOf(family corev1.IPFamily, pods ...candidate.Pod) []string {
	addresses := []string{}
	for _, p := range pods {
		addresses = append(addresses, check.AddressOf(p.Addresses, family).String())
	}
	return addresses
}

// differences says what is missing and what is too much, with some examples; empty if nothing is. It is for long lists, which ConsistOf takes long
// to compare and to print.
func differences(got, want []string) string {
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

// Compared is differences with a subject.
func Compared(got, want []string, subject string) (string, *check.Subject) {
	text, about := differences(got, want), check.As("%s", subject)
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

// EndpointOf is the endpoint that a pod is, and the slice that it stands in; nil if it is none.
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

// ConditionValue is the value of a condition. The API reference says what an unset one means.
func ConditionValue(condition *bool, unset bool) string {
	if condition == nil {
		return fmt.Sprint(unset)
	}
	return fmt.Sprint(*condition)
}

// EndpointsObject reads the Endpoints object with the name of the Service; nil if there is none.
func EndpointsObject(ctx context.Context, net *check.Network, svc *corev1.Service) *corev1.Endpoints {
	ginkgo.GinkgoHelper()
	object, err := net.Client().CoreV1().Endpoints(svc.Namespace).Get(ctx, svc.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	check.Must(err)
	return object
}

// ObjectAddresses are the addresses that an Endpoints object lists: those that are ready, and those that are not.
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

// AddressesOfObject are the addresses that the Endpoints object of the Service lists, ready or not.
func AddressesOfObject(ctx context.Context, net *check.Network, svc *corev1.Service) []string {
	ginkgo.GinkgoHelper()
	ready, notReady := ObjectAddresses(EndpointsObject(ctx, net, svc))
	return append(ready, notReady...)
}
