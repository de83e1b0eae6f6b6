package control

import "github.com/service-conformance/conformance/framework/candidate"

// PassedWithoutFragments reports whether all probes succeeded, but a pod's datagram that should have been fragmented was not.
// Host-network clients are ignored: for their node's addresses they see the MTU of the loopback interface, and fragment only after NAT.
func PassedWithoutFragments(probes []candidate.Probe, outcomes [][]candidate.Outcome) (unfragmented bool) {
	for i := range outcomes {
		for _, o := range outcomes[i] {
			if o.Result != candidate.Answered || o.Mishap != "" {
				return false
			}
			unfragmented = unfragmented || o.Unfragmented && probes[i].From.Pod.Name != ""
		}
	}
	return unfragmented
}
