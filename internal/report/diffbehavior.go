package report

import (
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// OfOneMode reports whether the requirement describes one mode of kube-proxy. If it passes in one report and does not apply in another, the proxies behave differently.
func (v RequirementVerdict) OfOneMode() bool {
	return v.Profile == spec.ProfileIPTables || v.Profile == spec.ProfileNFTables || v.Profile == spec.ProfileIPVS
}

// BehaviorChanges describes what changes for users of Services although no requirement got better or worse: what only the new proxy mode
// does, the implementation's declared choices, and the time that a change takes.
func BehaviorChanges(old, now *Report) (lines []string) {
	for _, q := range onlyInNewMode(old, now) {
		lines = append(lines, fmt.Sprintf("%s: %s", q.ID, q.Statement))
	}
	for _, name := range slices.Sorted(maps.Keys(now.Candidate.Declarations)) {
		if before, after := old.Candidate.Declarations[name], now.Candidate.Declarations[name]; before != "" && before != after {
			lines = append(lines, fmt.Sprintf("%s: %s, was %s (%s)", name, after, before, spec.About(name)))
		}
	}
	if before, after := old.TimeToConsistency, now.TimeToConsistency; before != nil && after != nil && (differsMuch(before.P50, after.P50) || differsMuch(before.P99, after.P99)) {
		lines = append(lines, fmt.Sprintf("network programming latency: p50 %.2f s and p99 %.2f s, was %.2f s and %.2f s", after.P50, after.P99, before.P50, before.P99))
	}
	return lines
}

// onlyInNewMode returns the requirements that describe what the new report's mode of kube-proxy does, if the old one had another mode.
func onlyInNewMode(old, now *Report) (all []*spec.Requirement) {
	was, otherMode := old.ByID(), old.Candidate.ProxyMode != "" && old.Candidate.ProxyMode != now.Candidate.ProxyMode
	for _, v := range now.Requirements {
		if q := spec.Default().Get(v.ID); q != nil && otherMode && v.OfOneMode() && v.Verdict == result.Conformant && was[v.ID].Verdict == result.NotApplicable {
			all = append(all, q)
		}
	}
	return all
}

// differsMuch reports whether two latencies differ by a factor of two, and by more than the second that polling can add.
func differsMuch(a, b float64) bool { return max(a, b) >= 2*min(a, b) && max(a, b)-min(a, b) > 1 }
