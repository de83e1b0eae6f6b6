package modes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// thousandBound is how long a thousand new Services may take. No document gives a limit, so it is several times that for one change.
const thousandBound = 5 * check.ConvergenceBound

// scaleService is one of the thousand Services, with its ten endpoints.
type scaleService struct {
	svc   *corev1.Service
	slice *discoveryv1.EndpointSlice
	pods  []candidate.Pod
}

// tenPods returns the endpoints of the i-th Service: all pods but two. The omitted pair varies over 60 consecutive Services.
func tenPods(all []candidate.Pod, i int) []candidate.Pod {
	first := i % kit.TenOf
	second := (first + 1 + i/kit.TenOf%5) % kit.TenOf
	ten := slices.Delete(slices.Clone(all), max(first, second), max(first, second)+1)
	return slices.Delete(ten, min(first, second), min(first, second)+1)
}

// startSharedBackends starts the pods that all the Services share.
func startSharedBackends(ctx context.Context, net *check.Network) []candidate.Pod {
	ginkgo.GinkgoHelper()
	var ports []candidate.PodPort
	for i := range kit.PortsOfEach {
		ports = append(ports, candidate.PodPort{Name: fmt.Sprintf("tcp-%d", i), Protocol: corev1.ProtocolTCP, Number: kit.FirstOfPorts + i})
	}
	pods := make([]candidate.Pod, kit.TenOf)
	check.Concurrently(kit.TenOf, func(i int) {
		pods[i] = net.Start(ctx, candidate.Pod{Node: net.Node(i % kit.NodeCount(net)), Ports: ports})
	})
	if slices.ContainsFunc(pods, func(p candidate.Pod) bool { return p.Name == "" }) { // the goroutine has failed the check
		check.Abort("a backend did not start")
	}
	return pods
}

func createScaleService(ctx context.Context, net *check.Network, all []candidate.Pod, i int) *scaleService {
	ginkgo.GinkgoHelper()
	port := check.Port("tcp", corev1.ProtocolTCP, kit.ExposedPort, kit.FirstOfPorts+i%kit.PortsOfEach)
	m := &scaleService{pods: tenPods(all, i), svc: net.Expose(ctx, check.Service(net.Name("app"), kit.WithoutSelector(), check.WithPorts(port), net.InBulk(ctx)))}
	m.slice = net.CreateSlice(ctx, net.Slice(m.svc, m.pods...))
	return m
}

// replace gives the Service the endpoints of the i-th Service.
func (m *scaleService) replace(ctx context.Context, net *check.Network, all []candidate.Pod, i int) {
	ginkgo.GinkgoHelper()
	m.pods = tenPods(all, i)
	m.slice.Endpoints = net.Slice(m.svc, m.pods...).Endpoints
	m.slice = net.UpdateSlice(ctx, m.slice)
}

// answered returns a case from each client that expects want. The answer must also come from the Service's target port,
// which differs from that of the next Service.
func (m *scaleService) answered(want check.Want, clients ...candidate.Client) []check.Case {
	onPort := check.OnPort(int(m.svc.Spec.Ports[0].TargetPort.IntVal))
	return m.calls(check.AllOf(want, onPort), clients...)
}

func (m *scaleService) calls(want check.Want, clients ...candidate.Client) []check.Case {
	var cases []check.Case
	for _, c := range clients {
		cases = append(cases, check.Case{From: c, To: check.ServiceAddress(m.svc, kit.ExposedPort), Want: want})
	}
	return cases
}

// exactly returns cases that expect every endpoint to answer, and no other pod.
func (m *scaleService) exactly(clients ...candidate.Client) []check.Case {
	return m.answered(kit.ExactlyBy(kit.TenOf, m.pods...), clients...)
}

// eachOnce returns a single probe from each client to each Service.
func eachOnce(all []*scaleService, clients []candidate.Client) []check.Case {
	var cases []check.Case
	for _, m := range all {
		cases = append(cases, kit.Once(m.answered(check.AnsweredBy(m.pods...), clients...))...)
	}
	return cases
}

// exposeThousand creates the Services, and waits until each is served.
func exposeThousand(ctx context.Context, net *check.Network, pods []candidate.Pod, clients []candidate.Client) []*scaleService {
	ginkgo.GinkgoHelper()
	all, began := make([]*scaleService, kit.Thousand), time.Now()
	kit.ByWriters(kit.Thousand, func(i int) { all[i] = createScaleService(ctx, net, pods, i) })
	if slices.Contains(all, nil) { // the goroutine has failed the check
		check.Abort("a Service could not be created")
	}
	check.Record("size", "%d Services with %d endpoints each, created in %s", kit.Thousand, kit.TenEndpoints, time.Since(began).Round(time.Second/10))
	check.Deciding(func() {
		net.ExpectWithin(ctx, "1,000 Services with 10 endpoints each are created", thousandBound, eachOnce(all, clients)...)
	}, spec.ProxyManyServices)
	return all
}

// rehearseChange returns the index of the Service whose endpoints changeThousand replaces. It first makes that change while the
// Service is the only one, so that a bug that does not depend on scale is neither blamed on scale nor awaited for minutes.
func rehearseChange(ctx context.Context, net *check.Network, pods []candidate.Pod, clients []candidate.Client) int {
	ginkgo.GinkgoHelper()
	const what = "the endpoints of a single Service are replaced"
	index := net.Rand().IntN(kit.Thousand - 1)
	alone := createScaleService(ctx, net, pods, index)
	net.Expect(ctx, "a single Service with 10 endpoints is created", alone.exactly(clients...)...)
	alone.replace(ctx, net, pods, kit.Thousand)
	noOther := check.AnsweredBy(alone.pods...)
	noOther.Shots = kit.ExactlyBy(kit.TenOf, alone.pods...).Shots // enough to hit a removed endpoint
	check.Deciding(func() { net.Expect(ctx, what, alone.calls(noOther, clients...)...) }, spec.ProxyEndpointRemoved)
	check.Deciding(func() { net.Expect(ctx, what, alone.exactly(clients...)...) }, spec.ProxyEndpointAdded)
	net.Unexpose(ctx, alone.svc.Name)
	return index
}

// changeThousand updates, adds and deletes one Service each. Every node must follow each change within the bound.
func changeThousand(ctx context.Context, net *check.Network, all []*scaleService, index int, pods []candidate.Pod, clients []candidate.Client, bound time.Duration) {
	ginkgo.GinkgoHelper()
	const next = kit.Thousand
	changed, last := all[index], all[kit.Thousand-1]
	changed.replace(ctx, net, pods, next)
	net.ExpectWithin(ctx, "the endpoints of one of 1,000 Services are replaced", bound, changed.exactly(clients...)...)
	added := createScaleService(ctx, net, pods, next)
	net.ExpectWithin(ctx, "a Service is added to the existing 1,000", bound, added.exactly(clients...)...)
	all[kit.Thousand-1] = added
	net.Unexpose(ctx, last.svc.Name)
	net.ExpectWithin(ctx, "one of 1,000 Services is deleted", bound, kit.Once(last.calls(check.NotBy(last.pods...), clients...))...)
}

var _ = ginkgo.Describe("a thousand Services of ten endpoints", func() {
	check.It(spec.ProxyManyServices, "serves 1,000 Services with 10 endpoints each and applies single changes on every node", check.Needs(spec.LargeServiceCIDR), check.Disruptive("it creates a thousand Services"), check.Backends(7),
		check.Slow(), check.Deepens(spec.ProxyScale, spec.ProxyClusterIPReachable), check.Alone(), check.Timeout(10*time.Minute),
		check.MayFail(spec.ProxyEndpointAdded, spec.ProxyEndpointRemoved),
		func(ctx context.Context, net *check.Network) {
			net.NeedAddresses(ctx, kit.Thousand)
			pods, clients := startSharedBackends(ctx, net), kit.ClientPods(ctx, net)
			changed := rehearseChange(ctx, net, pods, clients)
			all := exposeThousand(ctx, net, pods, clients)
			some := []*scaleService{all[0], all[kit.Thousand-1]}
			for range 10 {
				some = append(some, all[net.Rand().IntN(kit.Thousand)])
			}
			for _, m := range some {
				net.ExpectNow(ctx, "1,000 Services exist", m.exactly(clients...)...)
			}
			changeThousand(ctx, net, all, changed, pods, clients, thousandBound)
			net.ExpectNow(ctx, "a few of the 1,000 Services have changed", eachOnce(all, clients)...)
		})

	check.It(spec.ProxyScale, "applies a change to one of 1,000 Services within the usual time limit", check.Needs(spec.LargeServiceCIDR), check.Disruptive("it creates a thousand Services"), check.Backends(7),
		check.Slow(), check.Deepens(spec.ProxyScale, spec.ProxyClusterIPReachable), check.Alone(), check.Timeout(10*time.Minute),
		check.MayFail(spec.ProxyEndpointAdded, spec.ProxyEndpointRemoved, spec.ProxyManyServices),
		func(ctx context.Context, net *check.Network) {
			net.NeedAddresses(ctx, kit.Thousand)
			pods, clients := startSharedBackends(ctx, net), kit.ClientPods(ctx, net)
			changed := rehearseChange(ctx, net, pods, clients)
			changeThousand(ctx, net, exposeThousand(ctx, net, pods, clients), changed, pods, clients, check.ConvergenceBound)
			check.Shown(spec.ProxyScale)
		})
})
