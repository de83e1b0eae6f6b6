package allocation

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/util/rewatch"
)

const concurrentClientCount = 32

var _ = ginkgo.Describe("conflicts", func() {
	check.It(spec.AllocDuplicateRefused, "rejects a clusterIP that is statically assigned to a Service in any namespace",
		func(ctx context.Context, cp *check.ControlPlane) {
			first := createWithStaticIP(ctx, cp, ranges.Primary(cp))
			expectIPInUseRejected(ctx, cp, first.Spec.ClusterIP)
			expectIPInUseRejected(ctx, cp, first.Spec.ClusterIP, check.InNamespace(cp.NewNamespace(ctx)))
		})

	check.It(spec.AllocDuplicateRefused, "rejects a clusterIP that is dynamically allocated to a Service in any namespace",
		func(ctx context.Context, cp *check.ControlPlane) {
			first := cp.Arrange(ctx, check.Service("first"))
			expectIPInUseRejected(ctx, cp, first.Spec.ClusterIP)
			expectIPInUseRejected(ctx, cp, first.Spec.ClusterIP, check.InNamespace(cp.NewNamespace(ctx)))
		})

	check.It(spec.AllocDuplicateRefused, "rejects a NodePort or LoadBalancer Service that requests a clusterIP in use",
		func(ctx context.Context, cp *check.ControlPlane) {
			first := cp.Arrange(ctx, check.Service("first"))
			for _, t := range []corev1.ServiceType{corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer} {
				expectIPInUseRejected(ctx, cp, first.Spec.ClusterIP, withUnprovisionedType(t))
			}
		})

	check.It(spec.AllocFirstAddressKubernetes, "assigns the first address of the Service CIDR to the kubernetes Service and to no other",
		func(ctx context.Context, cp *check.ControlPlane) {
			first := check.BandsOf(ranges.Primary(cp)).First.String()
			own, err := cp.Client().CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
			check.Must(err)
			Expect(check.Field(own, "spec.clusterIP")).To(Equal(first))
			expectIPInUseRejected(ctx, cp, first)
		})

	check.It(spec.AllocUnique, "rejects an IPv6 clusterIP in use when it is written in expanded or upper-case form", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			ipv6 := check.WithFamilies(corev1.IPv6Protocol)
			first := createWithStaticIP(ctx, cp, cp.CIDROf(corev1.IPv6Protocol), ipv6)
			addr := netip.MustParseAddr(first.Spec.ClusterIP)
			for _, spelling := range []string{addr.StringExpanded(), strings.ToUpper(addr.String())} {
				expectIPInUseRejected(ctx, cp, spelling, ipv6)
			}
		})

	check.It(spec.AllocUnique, "keeps cluster IPs unique while Services in two namespaces are created, changed and deleted",
		func(ctx context.Context, cp *check.ControlPlane) {
			expectUniqueIPsDuringChurn(ctx, cp, []string{cp.Namespace(), cp.NewNamespace(ctx)})
		})

	check.It(spec.AllocConcurrentStatic, "assigns a clusterIP that 32 clients request concurrently to exactly one of them",
		func(ctx context.Context, cp *check.ControlPlane) {
			var responses []check.Response
			ip, _ := cp.RequestFreeClusterIP(ctx, cp.PrimaryFamily(), func(ip string) check.Response {
				responses = createConcurrently(ctx, cp, func(int) *corev1.Service { return check.Service(cp.Name("racer"), check.WithClusterIP(ip)) })
				return responses[max(0, slices.IndexFunc(responses, check.Response.Accepted))]
			})
			Expect(check.Field(expectOneAccepted(responses, check.BeRefused()), "spec.clusterIP")).To(Equal(ip))
			if alias := check.ExternalName("example.org"); cp.MayUse(alias) {
				cp.RequestFreeClusterIP(ctx, cp.PrimaryFamily(), func(ip string) check.Response {
					return raceUpdatesForIPOrPort(ctx, cp, spec.AllocUnique, fmt.Sprintf(`{"spec":{"type":"ClusterIP","externalName":null,"ports":[{"port":80}],"clusterIP":%q}}`, ip), alias)
				})
			}
		})

	check.It(spec.AllocConcurrentLastAddress, "allocates the last free cluster IP to exactly one of 32 concurrent clients", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/29"),
		func(ctx context.Context, cp *check.ControlPlane) {
			left := allocateAllButOneIP(ctx, cp)
			winner := raceForLastIP(ctx, cp, func(int) *corev1.Service { return check.Service(cp.Name("racer")) }, check.BeExhausted())
			Expect(check.Field(winner, "spec.clusterIP")).To(Equal(left))
		})

	check.It(spec.AllocConcurrentLastAddress, "allocates the last free cluster IP to exactly one of 32 clients when half request it explicitly", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/29"),
		func(ctx context.Context, cp *check.ControlPlane) {
			left := allocateAllButOneIP(ctx, cp)
			winner := raceForLastIP(ctx, cp, func(i int) *corev1.Service {
				if i%2 == 0 {
					return check.Service(cp.Name("racer"))
				}
				return check.Service(cp.Name("racer"), check.WithClusterIP(left))
			}, check.BeExhausted())
			Expect(check.Field(winner, "spec.clusterIP")).To(Equal(left))
		})

	check.It(spec.AllocAddressBeforeService, "reserves the cluster IP of a Service before a watch reports the Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			watched := cp.NewNamespace(ctx)
			events, err := rewatch.Start(ctx, cp.Client().CoreV1().Services(watched).Watch, metav1.ListOptions{})
			check.Must(err)
			defer events.Stop()
			const services = 8
			responses := make(chan check.Response, services)
			go func() {
				defer close(responses)
				check.Guarded(func() {
					for range services {
						responses <- cp.Create(ctx, check.Service(cp.Name("seen"), check.InNamespace(watched)))
					}
				})
			}()
			defer func() {
				for range responses { // wait until all creates have returned
				}
			}()
			for range services {
				svc := nextAddedService(ctx, events, responses)
				expectIPInUseRejected(ctx, cp, svc.Spec.ClusterIP)
			}
		})

	check.It(spec.AllocFailureNamed, "mentions IP allocation in the error for a clusterIP in use or outside the Service CIDR",
		func(ctx context.Context, cp *check.ControlPlane) {
			taken := cp.Arrange(ctx, check.Service("taken")).Spec.ClusterIP
			outside := ranges.Primary(cp).Addr().Prev().String()
			for _, ip := range []string{taken, outside} {
				expectAllocationError(cp.Create(ctx, check.Service(cp.Name("refused"), check.WithClusterIP(ip))))
			}
		})
})

func expectIPInUseRejected(ctx context.Context, cp *check.ControlPlane, ip string, options ...check.ServiceOption) {
	ginkgo.GinkgoHelper()
	options = append(options, check.WithClusterIP(ip))
	Expect(cp.Create(ctx, check.Service(cp.Name("duplicate"), options...))).To(check.BeRefused(), "%s is in use", ip)
}

// allocateAllButOneIP creates a Service for every free address of a small Service CIDR but one, and returns the address that is left.
func allocateAllButOneIP(ctx context.Context, cp *check.ControlPlane) string {
	ginkgo.GinkgoHelper()
	b, used := check.BandsOf(cp.CIDR()), cp.AddressesInUse(ctx, cp.CIDR())
	var free []string
	for addr := b.First; addr.Compare(b.Last) <= 0; addr = addr.Next() {
		if !used[addr] {
			free = append(free, addr.String())
		}
	}
	left := len(free) / 2
	for i, ip := range free {
		if i != left {
			cp.Arrange(ctx, check.Service(cp.Name("taken"), check.WithClusterIP(ip)))
		}
	}
	return free[left]
}

// raceForLastIP has 32 clients compete for the last free cluster IP, asserts that exactly one wins, and returns the winner's Service.
// A client that gets the network or broadcast address is not counted as a winner, but fails a separate requirement.
func raceForLastIP(ctx context.Context, cp *check.ControlPlane, service func(i int) *corev1.Service, wantRejection OmegaMatcher) *corev1.Service {
	ginkgo.GinkgoHelper()
	bands := check.BandsOf(cp.CIDR())
	return expectOneAccepted(slices.DeleteFunc(createConcurrently(ctx, cp, service), func(a check.Response) (reserved bool) {
		if a.Accepted() {
			ip := ranges.ClusterIP(a)
			reserved = cp.CIDR().Contains(ip) && !bands.InStatic(ip) && !bands.InDynamic(ip)
			check.Probing(spec.AllocDynamicNotNetworkOrBroadcast, func() {
				Expect(reserved, check.As("the allocated cluster IP").Expected("a usable address of %s", cp.CIDR()).Observed("%s", ip).Kind(bug.Unexpected)).To(BeFalse())
			})
		}
		return reserved
	}), wantRejection)
}

func createConcurrently(ctx context.Context, cp *check.ControlPlane, service func(i int) *corev1.Service) []check.Response {
	ginkgo.GinkgoHelper()
	responses := make([]check.Response, concurrentClientCount)
	check.Concurrently(concurrentClientCount, func(i int) { responses[i] = cp.Create(ctx, service(i)) })
	return responses
}

// raceUpdatesForIPOrPort patches several Services at once to request the same cluster IP or node port, and asserts that at most one succeeds. It returns a
// successful response, if any. All patches may be rejected, because kube-apiserver can leak the IP or port when it retries an update.
func raceUpdatesForIPOrPort(ctx context.Context, cp *check.ControlPlane, id spec.ID, patch string, from ...check.ServiceOption) check.Response {
	ginkgo.GinkgoHelper()
	const clients = 6
	names, responses := make([]string, clients), make([]check.Response, clients)
	for i := range names {
		names[i] = cp.Arrange(ctx, check.Service(cp.Name("updated"), from...)).Name
	}
	check.Concurrently(clients, func(i int) { responses[i] = cp.MergePatch(ctx, names[i], patch) })
	check.Probing(id, func() {
		holders := map[writes.Value]string{}
		for _, svc := range acceptedServices(responses) {
			for _, v := range writes.Held(svc) {
				Expect(holders[v], check.As("%s", v).After("%d clients updated their Services to request it, at the same time", clients).
					Kind(bug.Duplicate).Expected("one Service to get it").Observed("both %s and %s", holders[v], svc.Name)).To(BeEmpty())
				holders[v] = svc.Name
			}
		}
	})
	return responses[max(0, slices.IndexFunc(responses, check.Response.Accepted))]
}

// expectOneAccepted asserts that exactly one response is a success, and that all others match wantRejection. It returns the new Service.
func expectOneAccepted(responses []check.Response, wantRejection OmegaMatcher) *corev1.Service {
	ginkgo.GinkgoHelper()
	for _, a := range responses {
		if !a.Accepted() {
			Expect(a).To(wantRejection)
		}
	}
	created := acceptedServices(responses)
	Expect(created, check.As("accepted creates").After("%d clients created Services that request the same value, at the same time", concurrentClientCount).Expected("1").Observed("%d", len(created))).To(HaveLen(1), "Services created by %d concurrent clients", concurrentClientCount)
	return created[0]
}

func acceptedServices(responses []check.Response) (created []*corev1.Service) {
	for _, a := range responses {
		if a.Accepted() {
			created = append(created, a.Service)
		}
	}
	return created
}

// allocationKeywords identify an error message about IP allocation. Checks match keywords because the exact message is not documented.
var allocationKeywords = []string{"allocat", "address", "clusterip", "cluster ip", " ip ", "range"}

func expectAllocationError(a check.Response) {
	ginkgo.GinkgoHelper()
	Expect(a).To(Or(check.BeRefused(), check.BeExhausted()), "the cluster IP cannot be allocated")
	message := " " + strings.ToLower(a.Status.Message) + " "
	Expect(slices.ContainsFunc(allocationKeywords, func(word string) bool { return strings.Contains(message, word) }), check.As("the message of the rejection").Got(a).Expected("a message about the allocation of an IP address").Observed("%q", a.Status.Message)).To(BeTrue(), "the error message mentions IP address allocation: %q", a.Status.Message)
}

// nextAddedService returns the Service of the next ADDED event. While it waits, it asserts that each response on the channel is a success.
func nextAddedService(ctx context.Context, events *rewatch.Watch, created <-chan check.Response) *corev1.Service {
	ginkgo.GinkgoHelper()
	for {
		select {
		case a, ok := <-created:
			if !ok {
				created = nil // all creates are done, so stop selecting on this channel
				continue
			}
			Expect(a).To(check.BeAccepted())
		case e, ok := <-events.ResultChan():
			if !ok {
				check.TooSlow("%v", events.Err())
			}
			if svc, ok := e.Object.(*corev1.Service); ok && e.Type == watch.Added {
				return svc
			}
		case <-ctx.Done():
			check.Abort("no watch event arrived for a newly created Service: %v", ctx.Err())
		}
	}
}

const churnStepCount = 48

// expectUniqueIPsDuringChurn randomly creates Services, deletes them and changes them to ExternalName. A create may
// request a free cluster IP, a used IP, or no IP. After every successful create it asserts that no address belongs to two Services.
func expectUniqueIPsDuringChurn(ctx context.Context, cp *check.ControlPlane, namespaces []string) {
	ginkgo.GinkgoHelper()
	type key struct{ namespace, name string }
	holds := map[key]string{} // the cluster IP of each Service, empty for type ExternalName
	owner := map[string]key{}
	recordAllocation := func(k key, a check.Response) {
		ginkgo.GinkgoHelper()
		Expect(a).To(check.BeAccepted())
		ip := a.Service.Spec.ClusterIP
		other, taken := owner[ip]
		Expect(taken, ranges.HeldTwice("cluster IP", ip, other.name, k.name)).To(BeFalse(), "%s belongs to %s/%s and was also allocated to %s/%s", ip, other.namespace, other.name, k.namespace, k.name)
		holds[k], owner[ip] = ip, k
	}
	var keys []key
	for range churnStepCount {
		random := cp.Rand()
		if len(keys) < 4 || random.IntN(2) == 0 {
			k := key{namespaces[random.IntN(len(namespaces))], cp.Name("unique")}
			if random.IntN(4) == 0 && len(keys) > 0 { // request an address in use, which must be rejected
				if ip := holds[keys[random.IntN(len(keys))]]; ip != "" {
					Expect(cp.Create(ctx, check.Service(k.name, check.InNamespace(k.namespace), check.WithClusterIP(ip)))).To(check.BeRefused())
				}
				continue
			}
			recordAllocation(k, cp.Create(ctx, check.Service(k.name, check.InNamespace(k.namespace))))
			keys = append(keys, k)
			if cp.CIDR().IsValid() && random.IntN(3) == 0 { // request a free address
				static := createWithStaticIP(ctx, cp, cp.CIDR(), check.InNamespace(k.namespace))
				ip := static.Spec.ClusterIP
				Expect(owner, ranges.HeldTwice("cluster IP", ip, owner[ip].name, static.Name)).NotTo(HaveKey(ip), "cluster IPs already in use when %s was allocated to %s/%s", ip, static.Namespace, static.Name)
				k := key{static.Namespace, static.Name}
				holds[k], owner[ip] = ip, k
				keys = append(keys, k)
			}
			continue
		}
		i := random.IntN(len(keys))
		k := keys[i]
		path := "/api/v1/namespaces/" + k.namespace + "/services/" + k.name
		switch {
		case random.IntN(2) == 0:
			Expect(cp.Do(ctx, "DELETE", path, "", nil)).To(check.BeAccepted())
			delete(owner, holds[k])
			delete(holds, k)
			keys = append(keys[:i], keys[i+1:]...)
		case holds[k] != "":
			body := `{"spec":{"type":"ExternalName","externalName":"example.org"}}`
			Expect(cp.Do(ctx, "PATCH", path, "application/merge-patch+json", []byte(body))).To(check.BeAccepted())
			delete(owner, holds[k])
			holds[k] = ""
		}
	}
}
