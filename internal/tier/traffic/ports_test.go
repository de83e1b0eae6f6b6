//go:build linux

package traffic

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAPortIsUsedAgainWhenAllOthersWere(t *testing.T) {
	var ports Ports
	client, other := candidate.Client{Node: "a"}, candidate.Client{Node: "b"}
	taken := map[uint16]bool{}
	first := ports.next(client)
	for port := first; len(taken) < ephemeralPortCount; port = ports.next(client) {
		if taken[port] || port < firstEphemeralPort || int(port) >= firstEphemeralPort+ephemeralPortCount {
			t.Fatalf("port %d after %d others", port, len(taken))
		}
		taken[port] = true
		ports.next(other) // another client has its own sequence
	}
	if last := ports.lastPortOffsets[client]; firstEphemeralPort+last != int(first) {
		t.Errorf("after all of them comes port %d, not %d again", firstEphemeralPort+last, first)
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
