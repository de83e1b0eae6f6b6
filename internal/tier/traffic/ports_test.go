//go:build linux

package traffic

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAPortIsUsedAgainWhenAllOthersWere(t *testing.T) {
	var ports Ports
	client, other := route{from: candidate.Client{Node: "a"}}, route{from: candidate.Client{Node: "b"}}
	taken := map[uint16]bool{}
	first := ports.next(client)
	for port := first; len(taken) < ephemeralPortCount; port = ports.next(client) {
		if taken[port] || port < firstEphemeralPort || int(port) >= firstEphemeralPort+ephemeralPortCount {
			t.Fatalf("port %d after %d others", port, len(taken))
		}
		taken[port] = true
		ports.next(other) // another client has its own sequence
	}
	if last := ports.lastPortOffsets[client.from]; firstEphemeralPort+last != int(first) {
		t.Errorf("after all of them comes port %d, not %d again", firstEphemeralPort+last, first)
	}
}

// Cilium sends a UDP flow that it knows to the flow's old endpoint, and moves the client's session there.
func TestTrafficToOtherDestinationsDoesNotBringAFlowBack(t *testing.T) {
	var ports Ports
	service := route{candidate.Client{Gateway: "a"}, udp, addrPort(loopback4, 80)}
	other := route{service.from, udp, addrPort(loopback4, 81)}
	taken := map[uint16]bool{}
	for range 3 {
		for range 100 {
			port := ports.next(service)
			if taken[port] {
				t.Fatalf("port %d is used again after %d flows to its destination", port, len(taken))
			}
			taken[port] = true
		}
		for range ephemeralPortCount - 100 {
			ports.next(other)
		}
	}
}

// Probers that send from the same client must share one Ports, because conntrack may still hold an earlier check's flows.
func TestProbersOfOneClientShareItsPorts(t *testing.T) {
	for _, protocol := range []corev1.Protocol{tcp, udp} {
		_, ports := startServer(t, protocol)
		var shared Ports
		last := 0
		for range 5 { // each iteration stands for one check
			p := newProber(t)
			p.Ports = &shared
			for _, o := range send(t, p, candidate.Probe{From: candidate.Client{Node: "a"}, To: addrPort(loopback4, ports[0]), Protocol: protocol, Count: 10}) {
				port := int(o.Source.Port())
				if further := (port - last + ephemeralPortCount) % ephemeralPortCount; last > 0 && (further == 0 || further > maxPortRetries) {
					t.Errorf("%s: port %d follows port %d", protocol, port, last)
				}
				last = port
			}
		}
	}
}
