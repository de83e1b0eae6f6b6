package state

import (
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// ledger records what the running check has shown about each of its requirements. A requirement passes only if an assertion about it
// ran, and no assertion had to skip all of its essential cases (see Essential).
type ledger struct {
	// blockRequirements are the requirements that the current block of assertions (a Deciding call) tests. It is empty outside such blocks.
	blockRequirements []spec.ID
	// assertionCount is the number of assertions made in the running Deciding block. Between blocks, it is the number made outside all blocks.
	assertionCount int
	// usedDeciding is set once the check has called Deciding. passedRequirements lists the requirements that a Deciding block or a case has proven.
	usedDeciding       bool
	passedRequirements []spec.ID
	// untestedRequirements lists the requirements that were not tested, because the cases that would prove them could not run.
	untestedRequirements []result.Gap
	omitted              []result.Omission
	// partialProofReasons maps each requirement that the assertions prove only in part to the reason.
	partialProofReasons map[spec.ID]string
	// hadEnvironmentError is set if the check was ended by an error of the environment, rather than by a response of the implementation.
	hadEnvironmentError bool
	// stoppedEarly is set if a failure ended the check before it had tested its declared requirements.
	stoppedEarly bool
	// failures are failures after which the check went on.
	failures []Finding
	// wronglyStored names the Services that the API server stored wrongly, and wrongWrite describes the first difference.
	wronglyStored []string
	wrongWrite    string
	// lostValue is set once a Service lacks a port or field that the check set. writesVerified is set by WithoutWrongWrites.
	lostValue, writesVerified bool
	// cases are the cases of the failed assertion that ended the check, and broken are the requirements that it counts against.
	cases         []verdict.Case
	broken        []spec.ID
	brokenInSetUp bool
	// pastSetUp is set once the check has changed or deleted something, or has seen traffic work.
	pastSetUp bool
	// converged is set once the controllers have done something that the check waited for.
	converged bool
	// goroutineFailed is set when an assertion fails in a goroutine. EndIfGoroutineFailed clears it and ends the check.
	goroutineFailed bool
	// confirmed is set if an assertion failed before anything disturbed the check or made it inconclusive, so the failure still counts.
	confirmed bool
	// proxyLatencies holds how long the proxies took to apply each change that the check waited for.
	proxyLatencies []time.Duration
}

// Asserted counts an assertion about the requirements under test.
func Asserted() { note(func(r *running) { r.assertionCount++ }) }

// MarkSetUpFinished says that the check has changed or deleted something, or has seen traffic work.
func MarkSetUpFinished() { note(func(r *running) { r.pastSetUp = true }) }

// requirementsUnderTest returns the requirements that the current assertions are about.
func (r *running) requirementsUnderTest() []spec.ID {
	if len(r.blockRequirements) > 0 {
		return r.blockRequirements
	}
	return slices.DeleteFunc(slices.Clone(r.declared.Requirements), func(id spec.ID) bool { return slices.Contains(r.declared.Aside, id) })
}

// hasAssertedAbout reports whether the finished check made any assertion about requirement id.
func (r *running) hasAssertedAbout(id spec.ID) bool {
	d := r.declared
	return slices.Contains(r.passedRequirements, id) || !d.BuiltIn() ||
		r.assertionCount > 0 && !slices.Contains(d.Aside, id) && (!r.usedDeciding || len(d.Aside) > 0)
}

func (l *ledger) isMarkedUntested(id spec.ID) bool {
	return slices.ContainsFunc(l.untestedRequirements, func(g result.Gap) bool { return g.Requirement == id })
}

// MarkUntested marks the current requirements as not tested because the cases that would prove them could not run. If the check has no other
// requirement to test, MarkUntested ends the check.
func MarkUntested(why *result.Omission) {
	ginkgo.GinkgoHelper()
	left := true
	note(func(r *running) {
		for _, id := range r.requirementsUnderTest() {
			if !r.isMarkedUntested(id) {
				r.untestedRequirements = append(r.untestedRequirements, result.Gap{Requirement: id, Reason: why.Reason, TestedBy: why.TestedBy, Code: why.Code})
			}
		}
		left = slices.ContainsFunc(r.declared.Requirements, func(id spec.ID) bool { return !r.isMarkedUntested(id) })
	})
	switch {
	case left:
	case len(current.failures) > 0:
		current.finish()
	default:
		EndForOmission(*why)
	}
}

// RecordOmission records that the running check skips a kind of case that the environment does not allow.
func RecordOmission(o result.Omission) {
	note(func(r *running) {
		if !slices.Contains(r.omitted, o) {
			r.omitted = append(r.omitted, o)
		}
	})
}

// NoteConverged says that the controllers have done something that the check waited for.
func NoteConverged() { note(func(r *running) { r.converged = true }) }

// Pass records that an assertion about requirement id alone has held.
func Pass(id spec.ID) {
	note(func(r *running) { r.passedRequirements = append(r.passedRequirements, id) })
}

// NotePartialProof records why the check proves the requirements only in part.
func NotePartialProof(why string, ids []spec.ID) {
	note(func(r *running) {
		if r.partialProofReasons == nil {
			r.partialProofReasons = map[spec.ID]string{}
		}
		for _, id := range ids {
			r.partialProofReasons[id] = why
		}
	})
}

// RunBlock runs assertions that are about the requirements in ids only, which pass if there was an assertion and it held.
func RunBlock(ids []spec.ID, assertions func()) {
	ginkgo.GinkgoHelper()
	var outer []spec.ID
	var before int
	note(func(r *running) {
		outer, before = r.blockRequirements, r.assertionCount
		r.blockRequirements, r.assertionCount, r.usedDeciding = ids, 0, true
	})
	assertions() // a failed assertion panics, so the code below runs only if all of them passed
	EndIfGoroutineFailed()
	note(func(r *running) {
		if r.assertionCount > 0 || !r.declared.BuiltIn() {
			r.passedRequirements = append(r.passedRequirements, ids...)
		}
		if len(outer) > 0 { // the assertions of a nested block count for the outer block too
			before += r.assertionCount
		}
		r.blockRequirements, r.assertionCount = outer, before
	})
}

// UnderTest returns the requirements that the current assertions are about.
func UnderTest() (ids []spec.ID) {
	note(func(r *running) { ids = r.requirementsUnderTest() })
	return ids
}

// EndIfUntested ends the check, and marks all its requirements as not tested, if one of them has been marked so.
func EndIfUntested() {
	ginkgo.GinkgoHelper()
	if r := current; r != nil && len(r.untestedRequirements) > 0 {
		r.blockRequirements = r.declared.Requirements
		MarkUntested(&result.Omission{Reason: r.untestedRequirements[0].Reason, TestedBy: r.untestedRequirements[0].TestedBy})
	}
}
