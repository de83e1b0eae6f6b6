package proxy

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestRoundRobinIsInStrictOrder(t *testing.T) {
	for _, scheduler := range []string{"", "rr"} {
		n := newProgrammedNode(candidate.ProxyConfiguration{Mode: "ipvs", Scheduler: scheduler}, webService(nil),
			webSlice(endpoint(1, "n1", ready), endpoint(2, "n2", ready), endpoint(3, "n2", ready)))
		var order []netip.AddrPort
		for range 12 {
			order = append(order, n.Decide(testStartTime, packet(podIP, clusterIP), nil, countZeroConnections).To)
		}
		first := map[netip.AddrPort]bool{order[0]: true, order[1]: true, order[2]: true}
		if len(first) != 3 {
			t.Errorf("scheduler %q: the first round %v leaves one out", scheduler, order[:3])
		}
		for i := 3; i < len(order); i++ {
			if order[i] != order[i-3] {
				t.Errorf("scheduler %q: turn %d of %v is not that of the round before", scheduler, i, order)
			}
		}
	}
}

func TestSchedulersThatLookAtConnections(t *testing.T) {
	open := func(to netip.AddrPort) int {
		return map[string]int{"10.244.0.1": 3, "10.244.0.2": 1, "10.244.0.3": 2}[to.Addr().String()]
	}
	idle := func(to netip.AddrPort) int {
		return map[string]int{"10.244.0.1": 3, "10.244.0.2": 1, "10.244.0.3": -1}[to.Addr().String()]
	}
	for scheduler, want := range map[string][2]string{
		"lc": {"10.244.0.2:8080", "10.244.0.3:8080"}, "sed": {"10.244.0.2:8080", "10.244.0.3:8080"}, "nq": {"10.244.0.2:8080", "10.244.0.3:8080"},
	} {
		n := newProgrammedNode(candidate.ProxyConfiguration{Mode: "ipvs", Scheduler: scheduler}, webService(nil),
			webSlice(endpoint(1, "n1", ready), endpoint(2, "n2", ready), endpoint(3, "n2", ready)))
		for i, connections := range []func(netip.AddrPort) int{open, idle} {
			expectEqual(t, scheduler, n.Decide(testStartTime, packet(podIP, clusterIP), nil, connections).To.String(), want[i])
		}
	}
}

func TestHashingSchedulersKeepTheirChoice(t *testing.T) {
	n := newProgrammedNode(candidate.ProxyConfiguration{Mode: "ipvs", Scheduler: "sh"}, webService(nil), webSlice(endpoint(1, "n1", ready), endpoint(2, "n2", ready)))
	chosen := map[string]bool{}
	for i := range 16 {
		p := packet(outsideIP, loadBalancerIP)
		p.Source = netip.AddrPortFrom(netip.AddrFrom4([4]byte{203, 0, 113, byte(i)}), 40000)
		first := n.Decide(testStartTime, p, nil, countZeroConnections).To
		p.Source = netip.AddrPortFrom(p.Source.Addr(), 40001)
		if again := n.Decide(testStartTime, p, nil, countZeroConnections).To; again != first {
			t.Errorf("client %v went to %v and then to %v", p.Source.Addr(), first, again)
		}
		chosen[first.String()] = true
	}
	if len(chosen) != 2 {
		t.Errorf("sh gives all clients %v", chosen)
	}
	n = newProgrammedNode(candidate.ProxyConfiguration{Mode: "ipvs", Scheduler: "dh"}, webService(nil), webSlice(endpoint(1, "n1", ready), endpoint(2, "n2", ready)))
	first := n.Decide(testStartTime, packet(podIP, clusterIP), nil, countZeroConnections).To
	for _, client := range []string{nodeIP, "10.244.1.10", "10.244.1.11", "10.244.2.12", outsideIP} {
		expectEqual(t, "dh, client "+client, n.Decide(testStartTime, packet(client, clusterIP), nil, countZeroConnections).To.String(), first.String())
	}
}

func TestWithoutIPVSTheProxyEnds(t *testing.T) {
	one := webSlice(endpoint(1, "n1", ready), endpoint(2, "n1", ready))
	n := newProgrammedNode(candidate.ProxyConfiguration{Mode: "ipvs"}, webService(nil), one)
	expectEqual(t, "mode with IPVS", n.Serve(testStartTime, true, candidate.ProxyMetricsPort, "/proxyMode").Body, "ipvs")
	if newProgrammedNode(candidate.ProxyConfiguration{Mode: "ipvs", WithoutIPVS: true}, webService(nil), one).Running() {
		t.Error("the proxy runs in ipvs mode without IPVS")
	}
	if !newProgrammedNode(candidate.ProxyConfiguration{WithoutIPVS: true}, webService(nil), one).Running() {
		t.Error("the proxy does not run in another mode")
	}
}

func TestRealServersAreRepairedInTime(t *testing.T) {
	s, of := webService(func(s *corev1.Service) { s.Spec.ExternalIPs = nil }), webSlice(endpoint(1, "n1", ready))
	n := newProgrammedNode(candidate.ProxyConfiguration{Mode: "ipvs", SyncPeriod: "20s"}, s, of)
	current := n.programmed
	n.Interfere(candidate.DropRealServers)
	n.Advance(testStartTime.Add(defaultSyncPeriod/2), current)
	expectEqual(t, "before the period", routingResults(n, packet(podIP, clusterIP)), "refuse")
	n.Advance(testStartTime.Add(defaultSyncPeriod*2/3), current)
	expectEqual(t, "after the period", routingResults(n, packet(podIP, clusterIP)), "1:8080")
	n.Interfere(candidate.AddRealServer)
	expectEqual(t, "a foreign real server", routingResults(n, packet(podIP, clusterIP)), "1:8080 drop")
}
