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

// thousandServicesTimeout is how long a proxy may take to serve 1,000 new Services. No limit is documented, so this is a generous choice.
const thousandServicesTimeout = 5 * check.ConvergenceBound

// scaleTestService is one of the 1,000 Services that the scale checks create, with its EndpointSlice and the ten pods that the slice lists.
type scaleTestService struct {
	svc   *corev1.Service
	slice *discoveryv1.EndpointSlice
	pods  []candidate.Pod
}

// pickTenPods returns ten of the twelve given pods, as the endpoints of the i-th Service. The selection repeats every 60 Services.
func pickTenPods(all []candidate.Pod, i int) []candidate.Pod {
	first := i % kit.ScaleBackendCount
	second := (first + 1 + i/kit.ScaleBackendCount%5) % kit.ScaleBackendCount
	ten := slices.Delete(slices.Clone(all), max(first, second), max(first, second)+1)
	return slices.Delete(ten, min(first, second), min(first, second)+1)
}

func startScaleTestPods(ctx context.Context, net *check.Network) []candidate.Pod {
	ginkgo.GinkgoHelper()
	var ports []candidate.PodPort
	for i := range kit.ScalePortsPerBackend {
		ports = append(ports, candidate.PodPort{Name: fmt.Sprintf("tcp-%d", i), Protocol: corev1.ProtocolTCP, Number: kit.ScaleFirstTargetPort + i})
	}
	pods := make([]candidate.Pod, kit.ScaleBackendCount)
	check.Concurrently(kit.ScaleBackendCount, func(i int) {
		pods[i] = net.Start(ctx, candidate.Pod{Node: net.Node(i % kit.NodeCount(net)), Ports: ports})
	})
	if slices.ContainsFunc(pods, func(p candidate.Pod) bool { return p.Name == "" }) { // one of the goroutines has failed
		check.Abort("a backend did not start")
	}
	return pods
}

func createScaleTestService(ctx context.Context, net *check.Network, all []candidate.Pod, i int) *scaleTestService {
	ginkgo.GinkgoHelper()
	port := check.Port("tcp", corev1.ProtocolTCP, kit.ExposedPort, kit.ScaleFirstTargetPort+i%kit.ScalePortsPerBackend)
	m := &scaleTestService{pods: pickTenPods(all, i), svc: net.Expose(ctx, check.Service(net.Name("app"), kit.WithoutSelector(), check.WithPorts(port), net.InBulk(ctx)))}
	m.slice = net.CreateSlice(ctx, net.Slice(m.svc, m.pods...))
	return m
}

func (m *scaleTestService) replaceEndpoints(ctx context.Context, net *check.Network, all []candidate.Pod, i int) {
	ginkgo.GinkgoHelper()
	m.pods = pickTenPods(all, i)
	m.slice.Endpoints = net.Slice(m.svc, m.pods...).Endpoints
	m.slice = net.UpdateSlice(ctx, m.slice)
}

// targetPortCases is like clusterIPCases, but the responses must also come from the Service's target port. Consecutive Services have
// different target ports, so this detects a proxy that mixes up Services.
func (m *scaleTestService) targetPortCases(want check.Want, clients ...candidate.Client) []check.Case {
	onPort := check.OnPort(int(m.svc.Spec.Ports[0].TargetPort.IntVal))
	return m.clusterIPCases(check.AllOf(want, onPort), clients...)
}

func (m *scaleTestService) clusterIPCases(want check.Want, clients ...candidate.Client) []check.Case {
	var cases []check.Case
	for _, c := range clients {
		cases = append(cases, check.Case{From: c, To: check.ServiceAddress(m.svc, kit.ExposedPort), Want: want})
	}
	return cases
}

// exactEndpointCases returns cases that expect a response from every endpoint, and from no other pod.
func (m *scaleTestService) exactEndpointCases(clients ...candidate.Client) []check.Case {
	return m.targetPortCases(kit.ExactlyBy(kit.ScaleBackendCount, m.pods...), clients...)
}

func singleProbeCases(all []*scaleTestService, clients []candidate.Client) []check.Case {
	var cases []check.Case
	for _, m := range all {
		cases = append(cases, kit.Once(m.targetPortCases(check.AnsweredBy(m.pods...), clients...))...)
	}
	return cases
}

// createThousandServices creates 1,000 Services, and waits until each is served.
func createThousandServices(ctx context.Context, net *check.Network, pods []candidate.Pod, clients []candidate.Client) []*scaleTestService {
	ginkgo.GinkgoHelper()
	all, began := make([]*scaleTestService, kit.Thousand), time.Now()
	kit.ByWriters(kit.Thousand, func(i int) { all[i] = createScaleTestService(ctx, net, pods, i) })
	if slices.Contains(all, nil) { // one of the goroutines has failed
		check.Abort("a Service could not be created")
	}
	check.Record("size", "%d Services with %d endpoints each, created in %s", kit.Thousand, kit.TenEndpoints, time.Since(began).Round(time.Second/10))
	check.Deciding(func() {
		net.ExpectWithin(ctx, "1,000 Services with 10 endpoints each are created", thousandServicesTimeout, singleProbeCases(all, clients)...)
	}, spec.ProxyManyServices)
	return all
}

// tryUpdateBeforeScalingUp picks at random which of the 1,000 Services to update later, and returns its index. It tries that endpoint update now,
// on a temporary copy of that Service alone, so that a bug that is unrelated to scale fails quickly and is not reported as a scale failure.
func tryUpdateBeforeScalingUp(ctx context.Context, net *check.Network, pods []candidate.Pod, clients []candidate.Client) int {
	ginkgo.GinkgoHelper()
	const what = "the endpoints of a single Service are replaced"
	index := net.Rand().IntN(kit.Thousand - 1)
	alone := createScaleTestService(ctx, net, pods, index)
	net.Expect(ctx, "a single Service with 10 endpoints is created", alone.exactEndpointCases(clients...)...)
	alone.replaceEndpoints(ctx, net, pods, kit.Thousand)
	noOther := check.AnsweredBy(alone.pods...)
	noOther.Shots = kit.ExactlyBy(kit.ScaleBackendCount, alone.pods...).Shots // enough requests to hit a removed endpoint that is still in use
	check.Deciding(func() { net.Expect(ctx, what, alone.clusterIPCases(noOther, clients...)...) }, spec.ProxyEndpointRemoved)
	check.Deciding(func() { net.Expect(ctx, what, alone.exactEndpointCases(clients...)...) }, spec.ProxyEndpointAdded)
	net.Unexpose(ctx, alone.svc.Name)
	return index
}

// expectChangesAtScale updates one Service, adds one and deletes one. Every node must apply each change within the given time.
func expectChangesAtScale(ctx context.Context, net *check.Network, all []*scaleTestService, index int, pods []candidate.Pod, clients []candidate.Client, bound time.Duration) {
	ginkgo.GinkgoHelper()
	const next = kit.Thousand
	changed, last := all[index], all[kit.Thousand-1]
	changed.replaceEndpoints(ctx, net, pods, next)
	net.ExpectWithin(ctx, "the endpoints of one of 1,000 Services are replaced", bound, changed.exactEndpointCases(clients...)...)
	added := createScaleTestService(ctx, net, pods, next)
	net.ExpectWithin(ctx, "a Service is added to the existing 1,000", bound, added.exactEndpointCases(clients...)...)
	all[kit.Thousand-1] = added
	net.Unexpose(ctx, last.svc.Name)
	net.ExpectWithin(ctx, "one of 1,000 Services is deleted", bound, kit.Once(last.clusterIPCases(check.NotBy(last.pods...), clients...))...)
}

var _ = ginkgo.Describe("a thousand Services of ten endpoints", func() {
	check.It(spec.ProxyManyServices, "serves 1,000 Services with 10 endpoints each and applies single changes on every node", check.Needs(spec.LargeServiceCIDR), check.Disruptive("it creates a thousand Services"), check.Backends(7),
		check.Slow(), check.Deepens(spec.ProxyScale, spec.ProxyClusterIPReachable), check.Alone(), check.Timeout(10*time.Minute),
		check.MayFail(spec.ProxyEndpointAdded, spec.ProxyEndpointRemoved),
		func(ctx context.Context, net *check.Network) {
			net.NeedAddresses(ctx, kit.Thousand)
			pods, clients := startScaleTestPods(ctx, net), kit.ClientPods(ctx, net)
			changed := tryUpdateBeforeScalingUp(ctx, net, pods, clients)
			all := createThousandServices(ctx, net, pods, clients)
			some := []*scaleTestService{all[0], all[kit.Thousand-1]}
			for range 10 {
				some = append(some, all[net.Rand().IntN(kit.Thousand)])
			}
			for _, m := range some {
				net.ExpectNow(ctx, "1,000 Services exist", m.exactEndpointCases(clients...)...)
			}
			expectChangesAtScale(ctx, net, all, changed, pods, clients, thousandServicesTimeout)
			net.ExpectNow(ctx, "a few of the 1,000 Services have changed", singleProbeCases(all, clients)...)
		})

	check.It(spec.ProxyScale, "applies a change to one of 1,000 Services within the usual time limit", check.Needs(spec.LargeServiceCIDR), check.Disruptive("it creates a thousand Services"), check.Backends(7),
		check.Slow(), check.Deepens(spec.ProxyScale, spec.ProxyClusterIPReachable), check.Alone(), check.Timeout(10*time.Minute),
		check.MayFail(spec.ProxyEndpointAdded, spec.ProxyEndpointRemoved, spec.ProxyManyServices),
		func(ctx context.Context, net *check.Network) {
			net.NeedAddresses(ctx, kit.Thousand)
			pods, clients := startScaleTestPods(ctx, net), kit.ClientPods(ctx, net)
			changed := tryUpdateBeforeScalingUp(ctx, net, pods, clients)
			expectChangesAtScale(ctx, net, createThousandServices(ctx, net, pods, clients), changed, pods, clients, check.ConvergenceBound)
			check.Shown(spec.ProxyScale)
		})
})
