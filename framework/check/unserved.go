package check

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// ProbedFeatures returns the features that FindUnserved can try.
func ProbedFeatures() []string {
	return []string{spec.FeatureExternalIPs, spec.FeatureLoadBalancer, spec.FeatureSourceRanges, spec.FeatureSCTP}
}

// FindUnserved returns those of the features that the API server accepts and the proxy ignores altogether: on a plain Service whose
// cluster IP works, they have no effect for any client.
func FindUnserved(ctx context.Context, c candidate.Candidate, features []string) (unserved []string, err error) {
	what := c.Describe()
	plane, err := c.DataPlane(ctx, candidate.DataPlaneRequest{})
	if err != nil {
		return nil, err
	}
	defer plane.Release()
	err = inProbeNamespace(ctx, plane, &what, "features", func(cp *ControlPlane, namespace string) error {
		p := &featureProbe{cp: cp, plane: plane, what: &what, namespace: namespace, trials: map[string][]candidate.Probe{}}
		if err := p.setUp(ctx, features); err != nil {
			return err
		}
		unserved, err = p.run(ctx)
		return err
	})
	return unserved, err
}

// featureProbe has one Service for each feature, with a backend and the clients on one node.
type featureProbe struct {
	cp        *ControlPlane
	plane     candidate.DataPlane
	what      *candidate.Description
	namespace string
	backend   candidate.Pod
	// controls go to the cluster IPs. trials use a feature that has not been seen to work.
	controls []candidate.Probe
	trials   map[string][]candidate.Probe
}

func (p *featureProbe) setUp(ctx context.Context, features []string) error {
	const port = 80
	node, family, ports := p.plane.Nodes()[0].Name, p.cp.PrimaryFamily(), slices.Clone(defaultPorts)
	client, err := p.plane.LendPod(ctx, node, defaultPorts)
	if err != nil {
		return err
	}
	if p.what.Has(spec.SCTP) {
		ports = append(ports, candidate.PodPort{Name: "sctp", Protocol: corev1.ProtocolSCTP, Number: BackendPort})
	}
	if p.backend, err = p.plane.StartPod(ctx, candidate.Pod{PodName: candidate.PodName{Namespace: p.namespace, Name: "backend"}, Node: node, Ports: ports}); err != nil {
		return err
	}
	clients := []candidate.Client{FromPod(client), Host(node)}
	if p.what.Has(spec.RoutedClient) {
		clients = append(clients, Outside(node))
	}
	addresses := slices.DeleteFunc(slices.Clone(p.plane.ExternalAddresses()), func(a netip.Addr) bool { return a.Is4() != (family == corev1.IPv4Protocol) })
	for i, feature := range ProbedFeatures() {
		if !slices.Contains(features, feature) || i >= len(addresses) || feature == spec.FeatureSCTP && !p.what.Has(spec.SCTP) {
			continue
		}
		svc := Service(fmt.Sprint("feature-", i), WithPorts(Port("tcp", corev1.ProtocolTCP, port, BackendPort)))
		to, protocol := netip.AddrPortFrom(addresses[i], port), corev1.ProtocolTCP
		switch svc.Spec.Selector = nil; feature {
		case spec.FeatureExternalIPs:
			svc.Spec.ExternalIPs = []string{to.Addr().String()}
		case spec.FeatureSCTP:
			svc.Spec.Ports = append(svc.Spec.Ports, Port("sctp", corev1.ProtocolSCTP, port, BackendPort))
		case spec.FeatureSourceRanges:
			svc.Spec.LoadBalancerSourceRanges = []string{netip.PrefixFrom(to.Addr().Next(), to.Addr().BitLen()).String()} // no client
			fallthrough
		default:
			svc.Spec.Type, svc.Spec.LoadBalancerClass = corev1.ServiceTypeLoadBalancer, new(NoLoadBalancerClass)
		}
		if svc, err = p.create(ctx, svc, to.Addr()); err != nil {
			return fmt.Errorf("create a Service with %s: %w", feature, err)
		}
		clusterIP, err := netip.ParseAddr(svc.Spec.ClusterIP)
		if err != nil {
			return fmt.Errorf("cluster IP of a Service with %s: %w", feature, err)
		}
		probe := candidate.Probe{From: clients[0], To: netip.AddrPortFrom(clusterIP, port), Protocol: protocol, Count: 1, Timeout: time.Second, Repeats: lossRepeats}
		if p.controls = append(p.controls, probe); feature == spec.FeatureSCTP {
			probe.Protocol = corev1.ProtocolSCTP
			p.trials[feature] = []candidate.Probe{probe}
			continue
		}
		for _, from := range clients {
			probe.From, probe.To = from, to
			p.trials[feature] = append(p.trials[feature], probe)
		}
	}
	return nil
}

// create writes a Service, its load balancer IP if it has that type, and last its endpoint.
func (p *featureProbe) create(ctx context.Context, svc *corev1.Service, ingress netip.Addr) (*corev1.Service, error) {
	services, family := p.cp.client.CoreV1().Services(p.namespace), p.cp.PrimaryFamily()
	svc, err := candidate.Create(ctx, services, svc)
	if err == nil && svc.Spec.Type == corev1.ServiceTypeLoadBalancer {
		status := fmt.Appendf(nil, `{"status":{"loadBalancer":{"ingress":[{"ip":%q}]}}}`, ingress)
		_, err = services.Patch(ctx, svc.Name, types.MergePatchType, status, metav1.PatchOptions{}, "status")
	}
	if err != nil {
		return nil, err
	}
	_, err = candidate.Create(ctx, p.cp.client.DiscoveryV1().EndpointSlices(p.namespace), sliceOf(svc.Name, svc, family, p.backend))
	return svc, err
}

func (p *featureProbe) run(ctx context.Context) ([]string, error) {
	clock := &planeClock{pass: func(d time.Duration) error { return p.plane.Pass(ctx, d) }}
	answers := func(probes []candidate.Probe) (n int) {
		outcomes, err := p.plane.Send(ctx, probes)
		clock.err = errors.Join(clock.err, err)
		for _, o := range outcomes {
			if o[0].Result == candidate.Broken {
				clock.err = errors.Join(clock.err, fmt.Errorf("send a probe: %s", o[0].Error))
			} else if o[0].Pod == p.backend.PodName {
				n++
			}
		}
		return n
	}
	until := func(limit time.Duration, done func() bool) bool {
		clock.passed = 0
		w := wait.Wait{Limit: limit * time.Duration(max(1, p.what.Patience)), Interval: time.Second / 4}
		return w.Until(clock, func(bool) bool { return done() || clock.err != nil }).Met
	}
	if !until(ConvergenceBound, func() bool { return answers(p.controls) == len(p.controls) }) {
		return nil, errors.New("a plain Service does not answer on its cluster IP")
	}
	until(ConvergenceBound/4, func() bool {
		maps.DeleteFunc(p.trials, func(feature string, probes []candidate.Probe) bool {
			if feature == spec.FeatureSourceRanges {
				return answers(probes) < len(probes)
			}
			return answers(probes) > 0
		})
		return len(p.trials) == 0
	})
	if clock.err != nil {
		return nil, clock.err
	}
	return slices.Sorted(maps.Keys(p.trials)), nil
}

// planeClock is a wait.Clock that counts the pauses on the clock of a data plane.
type planeClock struct {
	pass   func(time.Duration) error
	passed time.Duration
	err    error
}

func (c *planeClock) Elapsed() time.Duration { return c.passed }

func (c *planeClock) Sleep(d time.Duration) {
	c.passed, c.err = c.passed+d, errors.Join(c.err, c.pass(d))
}
