package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// Unserved returns the given features that the API server accepts but the proxy ignores entirely. A feature counts as
// ignored if it has no effect for any client, on a minimal Service whose cluster IP works. The list may include spec.HostAccess,
// and the names of contract.OptionalPaths.
func Unserved(ctx context.Context, c candidate.Candidate, features []string) (unserved []string, err error) {
	what := c.Describe()
	plane, err := c.DataPlane(ctx, candidate.DataPlaneRequest{})
	if err != nil {
		return nil, err
	}
	defer plane.Release()
	err = workspace.Temporarily(ctx, plane, &what, "features", func(w *workspace.Workspace) error {
		p := &featureProbe{workspace: w, plane: plane, description: &what}
		if err := p.startBackendAndClients(ctx); err != nil {
			return err
		}
		if slices.Contains(features, string(spec.HostAccess)) {
			if err := p.tryHostNetwork(ctx); err != nil {
				return fmt.Errorf("%s: %w", spec.HostAccess, err)
			}
		}
		for i, feature := range verdict.ProbedFeatures() { // try them one by one, so that a bug in a later feature cannot affect an earlier one
			paths := slices.DeleteFunc(contract.OptionalPaths(), func(o contract.OptionalPath) bool {
				return o.Feature != feature || !slices.Contains(features, o.String())
			})
			wanted := slices.Contains(features, feature)
			if (wanted || len(paths) > 0) && i < len(p.addresses) && (feature != spec.FeatureSCTP || what.Has(spec.SCTP)) {
				if err := p.tryFeature(ctx, feature, wanted, paths, p.addresses[i]); err != nil {
					return fmt.Errorf("%s: %w", feature, err)
				}
			}
		}
		unserved = p.unserved
		return nil
	})
	return unserved, err
}

// featureProbe tests which optional features the proxy implements. It creates one Service per feature, with backend and clients on one node.
type featureProbe struct {
	workspace   *workspace.Workspace
	plane       candidate.DataPlane
	description *candidate.Description
	backend     candidate.Pod
	clients     []candidate.Client
	addresses   []netip.Addr // unused IPs, to assign as external and load balancer IPs
	unserved    []string
}

func (p *featureProbe) startBackendAndClients(ctx context.Context) error {
	node, family, ports := p.plane.Nodes()[0].Name, p.workspace.PrimaryFamily(), slices.Clone(contract.DefaultPorts)
	client, err := p.plane.LendPod(ctx, node, contract.DefaultPorts)
	if err != nil {
		return err
	}
	if p.description.Has(spec.SCTP) {
		ports = append(ports, candidate.PodPort{Name: "sctp", Protocol: corev1.ProtocolSCTP, Number: check.BackendPort})
	}
	if p.backend, err = p.plane.StartPod(ctx,
		candidate.Pod{PodName: candidate.PodName{Namespace: p.workspace.Namespace(), Name: "backend"}, Node: node, Ports: ports}); err != nil {
		return err
	}
	p.clients = []candidate.Client{check.FromPod(client), check.Host(node)}
	if p.description.Has(spec.RoutedClient) {
		p.clients = append(p.clients, check.Outside(node))
	}
	p.addresses = slices.DeleteFunc(slices.Clone(p.plane.ExternalAddresses()), func(a netip.Addr) bool { return a.Is4() != (family == corev1.IPv4Protocol) })
	return nil
}

const featureProbePort = 80

func featureProbeService(name string) *corev1.Service {
	svc := check.Service(strings.ToLower(name), check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, featureProbePort, check.BackendPort)))
	svc.Spec.Selector = nil
	return svc
}

// tryHostNetwork tests whether the backend's node or another one reaches a cluster IP. A proxy that serves only one of them has a bug.
func (p *featureProbe) tryHostNetwork(ctx context.Context) error {
	trial, err := p.createReachable(ctx, featureProbeService(string(spec.HostAccess)), netip.Addr{})
	if err != nil {
		return err
	}
	var trials []candidate.Probe
	nodes := p.plane.Nodes()
	for _, node := range nodes[:min(2, len(nodes))] {
		trial.From = check.Host(node.Name)
		trials = append(trials, trial)
	}
	return p.noteIfUnanswered(ctx, string(spec.HostAccess), trials)
}

func (p *featureProbe) noteIfUnanswered(ctx context.Context, name string, trials []candidate.Probe) error {
	answered, err := p.await(ctx, check.ConvergenceBound/4, 1, trials...)
	if len(answered) == 0 {
		p.unserved = append(p.unserved, name)
	}
	return err
}

// tryFeature tests the given paths of a feature. If whole is set, it first tests whether the feature has any effect.
func (p *featureProbe) tryFeature(ctx context.Context, feature string, whole bool, paths []contract.OptionalPath, address netip.Addr) error {
	svc := featureProbeService(feature)
	if slices.ContainsFunc(paths, func(o contract.OptionalPath) bool { return o.Protocol == "UDP" }) {
		svc.Spec.Ports = append(svc.Spec.Ports, check.Port("udp", corev1.ProtocolUDP, featureProbePort, check.BackendPort))
	}
	switch feature {
	case spec.FeatureExternalIPs:
		svc.Spec.ExternalIPs = []string{address.String()}
	case spec.FeatureSCTP:
		svc.Spec.Ports = append(svc.Spec.Ports, check.Port("sctp", corev1.ProtocolSCTP, featureProbePort, check.BackendPort))
	default:
		svc.Spec.Type, svc.Spec.LoadBalancerClass = corev1.ServiceTypeLoadBalancer, new(check.NoLoadBalancerClass)
	}
	control, err := p.createReachable(ctx, svc, address)
	if err != nil {
		return err
	}
	trials := slices.Repeat([]candidate.Probe{control}, len(p.clients))
	for i, from := range p.clients {
		trials[i].From, trials[i].To = from, netip.AddrPortFrom(address, featureProbePort)
	}
	control.Protocol = corev1.ProtocolSCTP
	if feature == spec.FeatureSCTP {
		trials = []candidate.Probe{control}
	}
	if whole {
		if err := p.noteIfUnanswered(ctx, feature, trials); err != nil || len(paths) == 0 || slices.Contains(p.unserved, feature) {
			return err
		}
	}
	trials = slices.Repeat(trials[:1], len(paths))
	for i, o := range paths {
		trials[i].From, trials[i].Protocol = p.clients[slices.Index([]string{"pod", "host"}, o.Client)], corev1.Protocol(o.Protocol)
	}
	answered, err := p.await(ctx, check.ConvergenceBound/10, len(trials), trials...) // the node has already programmed the Service
	for i, o := range paths {
		if !answered[i] {
			p.unserved = append(p.unserved, o.String())
		}
	}
	return err
}

// createReachable creates the Service, and returns the probe with which a pod has reached its cluster IP.
func (p *featureProbe) createReachable(ctx context.Context, svc *corev1.Service, ingress netip.Addr) (control candidate.Probe, err error) {
	if svc, err = p.create(ctx, svc, ingress); err != nil {
		return control, err
	}
	clusterIP, err := netip.ParseAddr(svc.Spec.ClusterIP)
	if err != nil {
		return control, fmt.Errorf("cluster IP: %w", err)
	}
	control = candidate.Probe{
		From: p.clients[0], To: netip.AddrPortFrom(clusterIP, featureProbePort), Protocol: corev1.ProtocolTCP,
		Count: 1, Timeout: time.Second, Repeats: contract.UDPRetransmissions,
	}
	if answered, err := p.await(ctx, check.ConvergenceBound, 1, control); !answered[0] {
		return control, cmp.Or(err, errors.New("the Service does not answer on its cluster IP"))
	}
	return control, nil
}

func (p *featureProbe) create(ctx context.Context, svc *corev1.Service, ingress netip.Addr) (*corev1.Service, error) {
	services, family := p.workspace.Client.CoreV1().Services(p.workspace.Namespace()), p.workspace.PrimaryFamily()
	svc, err := insist.Create(ctx, services, svc)
	if err == nil && svc.Spec.Type == corev1.ServiceTypeLoadBalancer {
		status := fmt.Appendf(nil, `{"status":{"loadBalancer":{"ingress":[{"ip":%q}]}}}`, ingress)
		_, err = services.Patch(ctx, svc.Name, types.MergePatchType, status, metav1.PatchOptions{}, "status")
	}
	if err != nil {
		return nil, err
	}
	_, err = insist.Create(ctx, p.workspace.Client.DiscoveryV1().EndpointSlices(p.workspace.Namespace()),
		testobjects.EndpointSlice(svc.Name, svc, family, check.Endpoint(p.backend, family)))
	return svc, err
}

// await sends the probes until the backend has answered enough of them, or the time is up. It returns the indexes of those.
func (p *featureProbe) await(ctx context.Context, limit time.Duration, enough int, probes ...candidate.Probe) (answered map[int]bool, failure error) {
	answered = map[int]bool{}
	clock := &wait.Virtual{Advance: func(d time.Duration) { failure = errors.Join(failure, p.plane.Pass(ctx, d)) }} // counts only the pauses
	w := wait.Wait{Limit: limit * time.Duration(max(1, p.description.Patience)), Interval: time.Second / 4}
	w.Until(clock, func(bool) bool {
		outcomes, err := p.plane.Send(ctx, probes)
		failure = errors.Join(failure, err)
		for i, o := range outcomes {
			if o[0].Pod == p.backend.PodName {
				answered[i] = true
			}
			if o[0].Result == candidate.Broken {
				failure = fmt.Errorf("send a probe: %s", o[0].Error)
			}
		}
		return len(answered) >= enough || failure != nil
	})
	return answered, failure
}
