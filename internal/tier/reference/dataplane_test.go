package reference

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/run/probe"
)

// fixture bundles a data plane of the reference with Gomega assertions and test helpers.
type fixture struct {
	*WithT
	candidate.DataPlane
	candidate.NodeOwner
	t         *testing.T
	reference *Reference
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	g := NewWithT(t)
	r := newReference(t, Options{Seed: 1})
	d, err := r.DataPlane(t.Context(), candidate.DataPlaneRequest{})
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(d.Release)
	return &fixture{g, d, d.(candidate.NodeOwner), t, r}
}

func podName(name string) candidate.PodName {
	return candidate.PodName{Namespace: "default", Name: name}
}

// The pod that FindSurroundings starts must listen on a port, because later checks connect to that pod to verify that the network works.
func TestThePodThatProbedTheSurroundingsListens(t *testing.T) {
	f := newFixture(t)
	_, err := probe.Surroundings(t.Context(), f.reference)
	f.Expect(err).NotTo(HaveOccurred())
	ports := []candidate.PodPort{{Protocol: corev1.ProtocolTCP, Number: check.BackendPort}}
	control, err := f.LendPod(t.Context(), f.Nodes()[0].Name, ports)
	f.Expect(err).NotTo(HaveOccurred())
	outcomes, err := f.Send(t.Context(), []candidate.Probe{{From: check.Host(control.Node), To: netip.AddrPortFrom(control.Addresses[0], check.BackendPort), Protocol: corev1.ProtocolTCP}})
	f.Expect(err).NotTo(HaveOccurred())
	f.Expect(outcomes[0][0].Result).To(Equal(candidate.Answered))
}

// startBackend starts a pod that serves TCP and UDP on 8080.
func (f *fixture) startBackend(name, node string) {
	f.t.Helper()
	_, err := f.StartPod(f.t.Context(), candidate.Pod{
		PodName: podName(name), Node: node, Labels: map[string]string{"app": "web"},
		Ports: []candidate.PodPort{{Protocol: corev1.ProtocolTCP, Number: 8080}, {Protocol: corev1.ProtocolUDP, Number: 8080}},
	})
	f.Expect(err).NotTo(HaveOccurred())
}

// createService creates a Service that selects the backends, with TCP and UDP on port 80.
func (f *fixture) createService(change func(*corev1.Service)) *corev1.Service {
	f.t.Helper()
	s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "web"}, Spec: corev1.ServiceSpec{
		Selector: map[string]string{"app": "web"},
		Ports: []corev1.ServicePort{
			{Name: "tcp", Protocol: corev1.ProtocolTCP, Port: 80, TargetPort: intstr.FromInt32(8080)},
			{Name: "udp", Protocol: corev1.ProtocolUDP, Port: 80, TargetPort: intstr.FromInt32(8080)},
		},
	}}
	if change != nil {
		change(s)
	}
	s, err := newClientset(f.t, f).CoreV1().Services("default").Create(f.t.Context(), s, metav1.CreateOptions{})
	f.Expect(err).NotTo(HaveOccurred())
	return s
}

func addrPort(ip string, port int32) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(ip), uint16(port))
}

// send sends one request for each probe.
func (f *fixture) send(probes ...candidate.Probe) (outcomes []candidate.Outcome) {
	f.t.Helper()
	all, err := f.Send(f.t.Context(), probes)
	f.Expect(err).NotTo(HaveOccurred())
	for _, of := range all {
		f.Expect(of).To(HaveLen(1))
		outcomes = append(outcomes, of[0])
	}
	return outcomes
}

func (f *fixture) advanceClock(d time.Duration) {
	f.t.Helper()
	f.Expect(f.Pass(f.t.Context(), d)).To(Succeed())
}

func (f *fixture) addDedicatedNode(config candidate.ProxyConfiguration) {
	f.t.Helper()
	_, err := f.AddNode(f.t.Context(), candidate.Node{Name: "own", Zone: "zone-a"}, config)
	f.Expect(err).NotTo(HaveOccurred())
}

// tcpProbeFromNode returns a TCP probe from the host network of a node.
func tcpProbeFromNode(node string, to netip.AddrPort) candidate.Probe {
	return candidate.Probe{From: candidate.Client{Node: node}, To: to, Protocol: corev1.ProtocolTCP}
}

// respondingPods returns the pod that answered each request, and fails the test if any request got no response.
func (f *fixture) respondingPods(outcomes []candidate.Outcome) (names []string) {
	f.t.Helper()
	for _, o := range outcomes {
		f.Expect(o.Result).To(Equal(candidate.Answered))
		names = append(names, o.Pod.Name)
	}
	return names
}

func TestAffinityLastsForItsTime(t *testing.T) {
	for name, c := range map[string]struct {
		config  *corev1.SessionAffinityConfig
		timeout time.Duration
	}{
		"three hours by default": {nil, 3 * time.Hour},
		"ten seconds":            {&corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: new(int32(10))}}, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for i := range 4 {
				f.startBackend(fmt.Sprint("web-", i), "node-1")
			}
			s := f.createService(func(s *corev1.Service) {
				s.Spec.Type, s.Spec.SessionAffinity, s.Spec.SessionAffinityConfig = corev1.ServiceTypeNodePort, corev1.ServiceAffinityClientIP, c.config
			})
			var probes []candidate.Probe // enough clients that they cannot all return to the same pods by chance
			for i := range candidate.ClientAddresses {
				probes = append(probes, candidate.Probe{
					From: candidate.Client{Gateway: "node-1", Address: i}, Protocol: corev1.ProtocolTCP,
					To: netip.AddrPortFrom(f.Nodes()[0].Addresses[0], uint16(s.Spec.Ports[0].NodePort)),
				})
			}
			first := f.respondingPods(f.send(probes...))
			for i := range 4 {
				f.Expect(first).To(ContainElement(fmt.Sprint("web-", i)))
			}
			for _, message := range []string{"within the time", "use begins the time anew"} {
				f.advanceClock(c.timeout - time.Second)
				f.Expect(f.respondingPods(f.send(probes...))).To(Equal(first), message)
			}
			f.advanceClock(c.timeout + time.Second)
			f.Expect(f.respondingPods(f.send(probes...))).NotTo(Equal(first), "the time is over")
		})
	}
}

func TestAffinityLeavesAnEndpointThatIsNotReady(t *testing.T) {
	f := newFixture(t)
	f.startBackend("one", "node-1")
	s := f.createService(func(s *corev1.Service) { s.Spec.SessionAffinity = corev1.ServiceAffinityClientIP })
	probe := tcpProbeFromNode("node-2", addrPort(s.Spec.ClusterIP, 80))
	f.Expect(f.respondingPods(f.send(probe))).To(Equal([]string{"one"}))
	f.startBackend("two", "node-1")
	f.Expect(f.SetReady(t.Context(), podName("one"), false)).To(Succeed())
	f.Expect(f.respondingPods(f.send(probe))).To(Equal([]string{"two"}))
	f.Expect(f.SetReady(t.Context(), podName("one"), true)).To(Succeed())
	for range 10 {
		f.Expect(f.respondingPods(f.send(probe))).To(Equal([]string{"two"}), "it does not come back")
	}
}

func TestMinSyncPeriodDelaysChanges(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		wait time.Duration
	}{"at once": {"0s", 0}, "ten seconds": {"10s", 10 * time.Second}, "one second by default": {"default", time.Second}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.startBackend("one", "node-1")
			f.addDedicatedNode(candidate.ProxyConfiguration{MinSyncPeriod: c.text, SyncPeriod: "1h"})
			s := f.createService(nil)
			own, shared := tcpProbeFromNode("own", addrPort(s.Spec.ClusterIP, 80)), tcpProbeFromNode("node-1", addrPort(s.Spec.ClusterIP, 80))
			f.Expect(f.send(shared)[0].Result).To(Equal(candidate.Answered), "the others are always up to date")
			if c.wait > 0 {
				f.Expect(f.send(own)[0].Result).To(Equal(candidate.Dropped))
				f.advanceClock(c.wait - 200*time.Millisecond)
				f.Expect(f.send(own)[0].Result).To(Equal(candidate.Dropped))
				f.advanceClock(200 * time.Millisecond)
			}
			f.Expect(f.send(own)[0].Result).To(Equal(candidate.Answered))
		})
	}
}

func TestFlushedRulesComeBackWithTheSyncPeriod(t *testing.T) {
	f := newFixture(t)
	f.startBackend("one", "node-1")
	s := f.createService(nil)
	f.addDedicatedNode(candidate.ProxyConfiguration{MinSyncPeriod: "0s", SyncPeriod: "30s"})
	own, shared := tcpProbeFromNode("own", addrPort(s.Spec.ClusterIP, 80)), tcpProbeFromNode("node-1", addrPort(s.Spec.ClusterIP, 80))
	f.Expect(f.send(own)[0].Result).To(Equal(candidate.Answered))
	f.advanceClock(10 * time.Second)
	f.Expect(f.Interfere(t.Context(), "own", candidate.FlushRules)).To(Succeed())
	f.Expect(f.send(own)[0].Result).NotTo(Equal(candidate.Answered))
	f.Expect(f.send(shared)[0].Result).To(Equal(candidate.Answered))
	f.advanceClock(19 * time.Second)
	f.Expect(f.send(own)[0].Result).NotTo(Equal(candidate.Answered))
	f.advanceClock(time.Second)
	f.Expect(f.send(own)[0].Result).To(Equal(candidate.Answered))
	f.Expect(f.Interfere(t.Context(), "own", candidate.DropRules)).To(Succeed())
	f.Expect(f.send(own)[0].Result).NotTo(Equal(candidate.Answered))
	f.advanceClock(30 * time.Second)
	f.Expect(f.send(own)[0].Result).To(Equal(candidate.Answered))
	f.Expect(f.Interfere(t.Context(), "node-1", candidate.FlushRules)).NotTo(Succeed(), "a node that others use")
}

func TestRulesStayWhenTheProxyStops(t *testing.T) {
	f := newFixture(t)
	f.startBackend("one", "node-1")
	s := f.createService(nil)
	f.addDedicatedNode(candidate.ProxyConfiguration{MinSyncPeriod: "0s"})
	own := tcpProbeFromNode("own", addrPort(s.Spec.ClusterIP, 80))
	f.Expect(f.StopProxy(t.Context(), "own")).To(Succeed())
	state, err := f.ProxyState(t.Context(), "own")
	f.Expect(err).NotTo(HaveOccurred())
	f.Expect(state.Running).To(BeFalse())
	f.Expect(f.respondingPods(f.send(own))).To(Equal([]string{"one"}))
	f.Expect(f.Remove(t.Context(), podName("one"))).To(Succeed())
	f.startBackend("two", "node-1")
	f.advanceClock(time.Hour)
	f.Expect(f.send(own)[0].Result).To(Equal(candidate.Dropped), "it still goes where the first pod was")
	f.Expect(f.StartProxy(t.Context(), "own", candidate.ProxyConfiguration{MinSyncPeriod: "0s"})).To(Succeed())
	f.Expect(f.respondingPods(f.send(own))).To(Equal([]string{"two"}))
}

func TestDatagramsLeaveARemovedEndpoint(t *testing.T) {
	for name, leave := range map[string]func(*fixture) error{
		"removed": func(f *fixture) error { return f.Remove(f.t.Context(), podName("one")) },
		"unready": func(f *fixture) error { return f.SetReady(f.t.Context(), podName("one"), false) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.startBackend("one", "node-1")
			s := f.createService(nil)
			probe := candidate.Probe{From: candidate.Client{Node: "node-2"}, To: addrPort(s.Spec.ClusterIP, 80), Protocol: corev1.ProtocolUDP, SourcePort: 5000}
			f.Expect(f.respondingPods(f.send(probe))).To(Equal([]string{"one"}))
			f.startBackend("two", "node-1")
			for range 20 {
				f.Expect(f.respondingPods(f.send(probe))).To(Equal([]string{"one"}), "the flow stays where it is")
			}
			f.Expect(leave(f)).To(Succeed())
			f.Expect(f.respondingPods(f.send(probe))).To(Equal([]string{"two"}))
		})
	}
}

func TestConnectionSurvivesTerminationAndNotTheEnd(t *testing.T) {
	f := newFixture(t)
	f.startBackend("one", "node-1")
	s := f.createService(nil)
	established := tcpProbeFromNode("node-2", addrPort(s.Spec.ClusterIP, 80))
	established.Connection = "a"
	f.Expect(f.respondingPods(f.send(established))).To(Equal([]string{"one"}))
	f.startBackend("two", "node-1")
	f.Expect(f.Terminate(t.Context(), podName("one"))).To(Succeed())
	f.Expect(f.respondingPods(f.send(established))).To(Equal([]string{"one"}))
	for range 20 {
		f.Expect(f.respondingPods(f.send(tcpProbeFromNode("node-2", addrPort(s.Spec.ClusterIP, 80))))).To(Equal([]string{"two"}), "new ones go elsewhere")
	}
	f.Expect(f.Kill(t.Context(), podName("one"))).To(Succeed())
	f.Expect(f.send(established)[0].Result).To(Equal(candidate.Reset))
	f.Expect(f.send(established)[0].Result).To(Equal(candidate.Reset), "it stays broken")

	f.Expect(f.Kill(t.Context(), podName("two"))).To(Succeed())
	f.Expect(f.send(tcpProbeFromNode("node-2", addrPort(s.Spec.ClusterIP, 80)))[0].Result).To(Equal(candidate.Refused), "the API did not notice")
}

func TestHealthCheckNodePortFollowsThePods(t *testing.T) {
	f := newFixture(t)
	f.startBackend("one", "node-1")
	s := f.createService(func(s *corev1.Service) {
		s.Spec.Type, s.Spec.ExternalTrafficPolicy = corev1.ServiceTypeLoadBalancer, corev1.ServiceExternalTrafficPolicyLocal
		s.Spec.Ports = s.Spec.Ports[:1]
	})
	f.Expect(s.Spec.HealthCheckNodePort).NotTo(BeZero())
	codes := func() (codes []int) {
		for _, n := range f.Nodes()[:2] {
			probe := candidate.Probe{
				From: candidate.Client{Gateway: "node-1"}, To: netip.AddrPortFrom(n.Addresses[0], uint16(s.Spec.HealthCheckNodePort)),
				Protocol: corev1.ProtocolTCP, Path: candidate.HealthCheckPath,
			}
			o := f.send(probe)[0]
			f.Expect(o.HTTP).NotTo(BeNil())
			codes = append(codes, o.HTTP.Code)
		}
		return codes
	}
	f.Expect(codes()).To(Equal([]int{200, 503}))
	f.Expect(f.SetReady(t.Context(), podName("one"), false)).To(Succeed())
	f.Expect(codes()).To(Equal([]int{503, 503}))
	f.Expect(f.SetReady(t.Context(), podName("one"), true)).To(Succeed())
	f.Expect(f.Terminate(t.Context(), podName("one"))).To(Succeed())
	f.Expect(codes()).To(Equal([]int{503, 503}))
}

func TestRoundRobinNeedsIPVS(t *testing.T) {
	f := newFixture(t)
	for i := range 3 {
		f.startBackend(fmt.Sprint("web-", i), "node-1")
	}
	s := f.createService(nil)
	f.addDedicatedNode(candidate.ProxyConfiguration{Mode: "ipvs", Scheduler: "rr"})
	var probes []candidate.Probe
	for range 30 {
		probes = append(probes, tcpProbeFromNode("own", addrPort(s.Spec.ClusterIP, 80)))
	}
	pods := f.respondingPods(f.send(probes...))
	for i := 3; i < len(pods); i++ {
		f.Expect(pods[i]).To(Equal(pods[i-3]), "%v", pods)
	}
	for i := range 3 {
		f.Expect(pods).To(ContainElement(fmt.Sprint("web-", i)))
	}

	without := newFixture(t)
	without.addDedicatedNode(candidate.ProxyConfiguration{Mode: "ipvs", WithoutIPVS: true})
	state, err := without.ProxyState(t.Context(), "own")
	without.Expect(err).NotTo(HaveOccurred())
	without.Expect(state.Running).To(BeFalse(), "a proxy in ipvs mode ends where the kernel has no IPVS")
}

func TestReleaseTakesPodsAndNodesAway(t *testing.T) {
	f := newFixture(t)
	other, err := f.reference.DataPlane(t.Context(), candidate.DataPlaneRequest{})
	f.Expect(err).NotTo(HaveOccurred())
	f.startBackend("one", "node-1")
	f.addDedicatedNode(candidate.ProxyConfiguration{})
	s := f.createService(nil)
	probe := tcpProbeFromNode("node-1", addrPort(s.Spec.ClusterIP, 80))
	outcomes, err := other.Send(t.Context(), []candidate.Probe{probe})
	f.Expect(err).NotTo(HaveOccurred())
	f.Expect(outcomes[0][0].Pod).To(Equal(podName("one")), "leases share the cluster")
	f.Expect(other.Kill(t.Context(), podName("one"))).NotTo(Succeed(), "not its pod")
	f.Release()
	outcomes, err = other.Send(t.Context(), []candidate.Probe{probe})
	f.Expect(err).NotTo(HaveOccurred())
	f.Expect(outcomes[0][0].Result).To(Equal(candidate.Refused))
	_, err = other.(candidate.NodeOwner).AddNode(t.Context(), candidate.Node{Name: "own"}, candidate.ProxyConfiguration{})
	f.Expect(err).NotTo(HaveOccurred(), "the name is free again")
}

func TestPodsAreLentToOneLeaseAfterTheOther(t *testing.T) {
	f := newFixture(t)
	f.startBackend("one", "node-2")
	s := f.createService(nil)
	ports := []candidate.PodPort{{Protocol: corev1.ProtocolTCP, Number: 8080}}
	first, err := f.LendPod(t.Context(), "node-1", ports)
	f.Expect(err).NotTo(HaveOccurred())
	other, err := f.reference.DataPlane(t.Context(), candidate.DataPlaneRequest{})
	f.Expect(err).NotTo(HaveOccurred())
	defer other.Release()
	second, err := other.LendPod(t.Context(), "node-1", ports)
	f.Expect(err).NotTo(HaveOccurred())
	f.Expect(second.PodName).NotTo(Equal(first.PodName), "the first one is in use")
	probe := candidate.Probe{From: candidate.Client{Pod: first.PodName}, To: addrPort(s.Spec.ClusterIP, 80), Protocol: corev1.ProtocolTCP}
	f.Expect(f.respondingPods(f.send(probe))).To(Equal([]string{"one"}))
	_, err = other.Send(t.Context(), []candidate.Probe{probe})
	f.Expect(err).To(HaveOccurred(), "it was not lent to this lease")
	f.Expect(f.Kill(t.Context(), first.PodName)).NotTo(Succeed(), "others send from it later")
	f.Release()
	third, err := other.LendPod(t.Context(), "node-1", ports)
	f.Expect(err).NotTo(HaveOccurred())
	f.Expect(third).To(Equal(first), "nobody had it any more")
}
