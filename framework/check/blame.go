package check

import (
	"net/http"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// notReached is the reason of a requirement about which a check made no assertion.
const notReached = "the check made no assertion about it in this environment"

// credit gives a check that ran to its end without a failure its verdict.
func (r *running) credit() {
	result := &r.result
	result.Verdict, result.Untested = Conformant, r.untested()
	if len(result.Untested) == len(slices.Compact(slices.Sorted(slices.Values(result.Requirements)))) {
		first := result.Untested[0]
		result.Verdict, result.Reason, result.JudgedBy, result.Untested = NotJudged, first.Reason, first.TestedBy, nil
	}
}

// untested returns the requirements that the check has not tested, although no failure kept it from them.
func (r *running) untested() []Gap {
	for _, id := range r.declared.Requirements {
		if r.finished && !r.reached(id) && !r.hasGap(id) && !slices.Contains(r.blocked, id) {
			r.gaps = append(r.gaps, Gap{Requirement: id, Reason: notReached})
		}
	}
	return r.gaps
}

// blame says which requirements a failed check has shown to be broken, and which it leaves undecided.
func (r *running) blame(f *Failure) {
	result, own := &r.result, r.declared.Requirements
	if !r.finished { // an assertion ended the check
		f.Violated = r.subject()
		if behind := r.behindSetUp(f.Violated); behind != "" {
			f.Violated, f.SetUp = []spec.ID{behind}, true
			f.Message = "the set-up failed, before the change that the check is about\n" + f.Message
		}
		if len(r.findings) > 0 {
			f.Message += "\n\n" + findingsText(r.findings)
			for _, finding := range r.findings {
				f.Uses = append(f.Uses, finding.Uses)
			}
		}
	} else {
		r.describeFindings(f)
	}
	for _, finding := range r.findings {
		if !slices.Contains(f.Violated, finding.Requirement) {
			f.Violated = append(slices.Clip(f.Violated), finding.Requirement)
		}
	}
	f.Diagnosed = r.diagnosed || len(r.findings) > 1 || len(r.findings) > 0 && !r.finished
	for _, id := range f.Violated {
		if !slices.Contains(own, id) {
			result.Requirements, f.Diagnosed = append(slices.Clip(result.Requirements), id), true
		}
	}
	result.Untested = slices.DeleteFunc(r.untested(), func(g Gap) bool { return slices.Contains(f.Violated, g.Requirement) })
	for _, id := range own {
		open := slices.Contains(r.blocked, id) || !r.finished && !slices.Contains(r.decided, id)
		if open && !slices.Contains(f.Violated, id) && result.Gap(id) == nil {
			f.Undecided = append(f.Undecided, id)
		}
	}
	if !r.usedDeciding && !f.Diagnosed && slices.Equal(f.Violated, own) {
		f.Violated = nil // all of them
	}
}

// behindSetUp returns the requirement that a failure counts against if it happened while the check was still setting
// up the change that the given requirements are about, and otherwise "".
func (r *running) behindSetUp(subject []spec.ID) spec.ID {
	if !r.failedInSetUp {
		return ""
	}
	var behind spec.ID
	for _, id := range subject {
		if behind = spec.Default().Get(id).SetUp; behind == "" || !setup.canTest(behind) {
			return ""
		}
	}
	return behind
}

// changeWatcher ends the set-up of an API check at its first update or deletion.
type changeWatcher struct{ next http.RoundTripper }

func (w changeWatcher) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Method != http.MethodGet && request.Method != http.MethodPost {
		endSetUp()
	}
	return w.next.RoundTrip(request)
}
