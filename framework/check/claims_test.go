package check

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
)

func TestFeaturesOfRequests(t *testing.T) {
	const json, merge, apply = "application/json", "application/merge-patch+json", "application/apply-patch+yaml"
	for _, test := range []struct {
		contentType, body string
		options           []RequestOption
		want              []string
	}{
		{json, `{"spec":{"type":"ClusterIP","clusterIP":"10.0.0.1"}}`, nil, nil},
		{json, string(encode(Service("app", OfType(corev1.ServiceTypeNodePort)))), nil, []string{spec.FeatureNodePort}},
		{json, string(encode(Service("app", Headless()))), nil, []string{spec.FeatureHeadlessService}},
		{json, `{"spec":{"ports":[{"port":80,"nodePort":30080}]}}`, nil, []string{spec.FeatureNodePort}},
		{json, `{"spec":{"allocateLoadBalancerNodePorts":false,"sessionAffinity":"None"}}`, nil, nil},
		{merge, `{"spec":{"externalIPs":null,"type":"LoadBalancer"}}`, nil, []string{spec.FeatureLoadBalancer}},
		{json, `[{"op":"replace","path":"/spec/sessionAffinity","value":"ClientIP"}]`, nil, []string{spec.FeatureSessionAffinity}},
		{apply, "spec:\n  clusterIP: None\n  ports: [{port: 80, protocol: SCTP}]\n", nil, []string{spec.FeatureHeadlessService, spec.FeatureSCTP, spec.FeatureServerSideApply}},
		{json, `{}`, []RequestOption{DryRun(), FieldValidation("Warn")}, []string{spec.FeatureDryRun, spec.FeatureFieldValidation}},
	} {
		if got := featuresOf(test.contentType, []byte(test.body), test.options); !slices.Equal(got, test.want) {
			t.Errorf("%s uses %q, want %q", test.body, got, test.want)
		}
	}
}

// networkClaiming returns a Network whose implementation claims only these features until the test ends.
func networkClaiming(t *testing.T, declarations map[spec.Declarable]string, features ...string) *Network {
	t.Helper()
	before := harness.Active.Features
	t.Cleanup(func() { harness.Active.Features = before })
	harness.Active.Features = append([]string{}, features...)
	node := candidate.Node{Name: "node-1", Addresses: []netip.Addr{netip.MustParseAddr("172.30.1.1")}}
	cp := &ControlPlane{declared: &Declaration{}, description: candidate.Description{Declarations: declarations}}
	n := newNetwork(cp, planeWithNodes{nodes: []candidate.Node{node}})
	n.usedClusterIPs["10.0.0.1"] = true
	return n
}

type planeWithNodes struct {
	candidate.DataPlane
	nodes []candidate.Node
}

func (n planeWithNodes) Nodes() []candidate.Node { return n.nodes }

func (planeWithNodes) ServiceCIDRs() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
}

func (planeWithNodes) ExternalAddresses() []netip.Addr { return nil }

func (planeWithNodes) NodePorts() (first, last int) { return 30000, 32767 }

// Unclaimed features are removed from a Service. A case that targets a removed external IP must still be known to need that feature.
func TestServicesAreExposedAsClaimed(t *testing.T) {
	outside := With(func(s *corev1.Service) { s.Spec.ExternalIPs = []string{"198.18.0.1"} })
	n := networkClaiming(t, nil, spec.FeatureUDP)
	svc := n.withoutUnclaimedFeatures(Service("app", OfType(corev1.ServiceTypeLoadBalancer), outside))
	if svc.Spec.Type != corev1.ServiceTypeClusterIP || svc.Spec.ExternalIPs != nil {
		t.Errorf("type %s with external IPs %v, want neither node ports nor external IPs", svc.Spec.Type, svc.Spec.ExternalIPs)
	}
	if got := n.unclaimedPrerequisite(&Case{To: netip.MustParseAddrPort("198.18.0.1:80")}); got != spec.FeatureExternalIPs {
		t.Errorf("a case to the external IP needs %q", got)
	}
	n = networkClaiming(t, nil, spec.FeatureLoadBalancer, spec.FeatureExternalIPs)
	svc = n.withoutUnclaimedFeatures(Service("app", OfType(corev1.ServiceTypeLoadBalancer), outside))
	if svc.Spec.Type != corev1.ServiceTypeLoadBalancer || svc.Spec.AllocateLoadBalancerNodePorts == nil || *svc.Spec.AllocateLoadBalancerNodePorts || len(svc.Spec.ExternalIPs) != 1 {
		t.Errorf("%+v, want a load balancer with an external IP and no node ports", svc.Spec)
	}
}

func TestCasesWithinClaims(t *testing.T) {
	backend, sender := candidate.PodName{Namespace: "ns", Name: "app-1"}, candidate.PodName{Namespace: "ns", Name: "client-1"}
	pods := []candidate.Pod{
		{PodName: backend, Ports: contract.DefaultPorts, Addresses: []netip.Addr{netip.MustParseAddr("10.244.1.1")}},
		{PodName: sender, Ports: contract.DefaultPorts, Addresses: []netip.Addr{netip.MustParseAddr("10.244.1.2")}},
	}
	served := map[spec.Declarable]string{spec.HostAccess: "served", spec.Hairpin: "every-address"}
	notServed := map[spec.Declarable]string{spec.HostAccess: "not-served", spec.Hairpin: "not-served"}
	to := netip.MustParseAddrPort
	for _, test := range []struct {
		c            Case
		declarations map[spec.Declarable]string
		features     []string
		want         string
	}{
		{c: Case{From: candidate.Client{Pod: sender}, To: to("10.0.0.1:80")}},
		{c: Case{From: candidate.Client{Pod: sender}, To: to("10.0.0.1:80"), Protocol: corev1.ProtocolUDP}, want: spec.FeatureUDP},
		{c: Case{From: candidate.Client{Pod: sender}, To: to("172.30.1.1:30080")}, want: spec.FeatureNodePort},
		{c: Case{From: candidate.Client{Pod: sender}, To: to("172.30.1.1:30080")}, features: []string{spec.FeatureNodePort}},
		{c: Case{From: candidate.Client{Pod: sender}, To: to("172.30.1.1:0")}, want: spec.FeatureNodePort},
		{c: Case{From: candidate.Client{Pod: sender}, To: to("172.30.1.1:30081"), Path: "/healthz"}},
		{c: Case{From: Host("node-1"), To: to("10.0.0.1:80")}},
		{c: Case{From: Host("node-1"), To: to("10.0.0.1:80")}, declarations: notServed, want: string(spec.HostAccess)},
		{c: Case{From: Host("node-1"), To: to("10.0.0.1:80")}, declarations: served},
		{c: Case{From: Host("node-1"), To: to("10.244.1.1:8080")}},
		{c: Case{From: candidate.Client{Pod: backend}, To: to("10.0.0.1:80")}},
		{c: Case{From: candidate.Client{Pod: backend}, To: to("10.0.0.1:80")}, declarations: notServed, want: string(spec.Hairpin)},
		{c: Case{From: candidate.Client{Pod: backend}, To: to("10.0.0.1:80")}, declarations: map[spec.Declarable]string{spec.Hairpin: "cluster-ip"}},
		{c: Case{From: candidate.Client{Pod: backend}, To: to("10.0.0.2:80")}, declarations: map[spec.Declarable]string{spec.Hairpin: "cluster-ip"}}, // no Service from Expose has this cluster IP
		{c: Case{From: candidate.Client{Pod: backend}, To: to("172.30.1.1:30080")}, declarations: map[spec.Declarable]string{spec.Hairpin: "cluster-ip"}, features: []string{spec.FeatureNodePort}, want: string(spec.Hairpin)},
	} {
		n := networkClaiming(t, test.declarations, test.features...)
		for _, pod := range pods {
			n.topology.AddPod(topology.Pod{Pod: pod, Client: pod.PodName == sender})
		}
		if got := n.unclaimedPrerequisite(&test.c); got != test.want {
			t.Errorf("%s to %s/%s is beyond %q, want %q", test.c.From, test.c.To, test.c.Protocol, got, test.want)
		}
	}
}

func TestARefusedFeatureIsNotClaimed(t *testing.T) {
	harness.Active.Admission = &environment.Admission{Refused: map[string]string{spec.FeatureExternalIPs: "no external IPs here"}}
	defer func() { harness.Active.Admission = nil }()
	if state.IsClaimed(spec.FeatureExternalIPs) || !state.IsClaimed(spec.FeatureNodePort) {
		t.Error("what is refused counts as claimed, or what is not does not")
	}
	d := Declaration{Requirements: []spec.ID{spec.ProxyExternalIPReachable}}
	if _, why := harness.Active.Inapplicable(&candidate.Description{}, &d); !strings.Contains(why, "no external IPs here") {
		t.Errorf("its checks: %q", why)
	}
	if _, why := harness.Active.Inapplicable(&candidate.Description{}, &Declaration{Requirements: []spec.ID{spec.ProxyClusterIPReachable}}); why != "" {
		t.Errorf("others: %q", why)
	}
}
