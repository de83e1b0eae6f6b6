package check

import "github.com/service-conformance/conformance/framework/candidate"

// passedWithoutFragments reports whether all probes succeeded, but a pod could not send the fragments that it was asked for.
// Nodes do not count: for their own addresses they see the MTU of the loopback interface, and fragment after translation.
func passedWithoutFragments(probes []candidate.Probe, outcomes [][]candidate.Outcome) (unfragmented bool) {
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
