package check

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/gomegatext"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// ledger records what the running check has shown about each of its requirements. A requirement passes only if an assertion about it
// ran, and no assertion had to skip all of its essential cases (see Essential).
type ledger struct {
	mu sync.Mutex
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
	// inconclusiveReasons maps each requirement that the check could neither pass nor fail to the reason.
	inconclusiveReasons map[spec.ID]string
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
	// goroutineFailed is set when an assertion fails in a goroutine. endIfGoroutineFailed clears it and ends the check.
	goroutineFailed bool
	// confirmed is set if an assertion failed before anything disturbed the check or made it inconclusive, so the failure still counts.
	confirmed bool
	// proxyLatencies holds how long the proxies took to apply each change that the check waited for.
	proxyLatencies []time.Duration
}

// Guarded must wrap the body f of every goroutine in a check. It recovers from a failed assertion, and notes the failure for the check.
func Guarded(f func()) {
	completed := false
	defer func() {
		if !completed {
			current.noteGoroutineFailure()
		}
	}()
	defer ginkgo.GinkgoRecover()
	f()
	completed = true
}

// endIfGoroutineFailed ends the check if one of its goroutines has failed. Ginkgo reports the goroutine's failure, not the message below.
func endIfGoroutineFailed() {
	failed := false
	note(func(l *ledger) { failed, l.goroutineFailed = l.goroutineFailed, false })
	if failed {
		ginkgo.Fail("a concurrent step failed")
	}
}

// note updates the ledger (the record of what the running check has proven): it locks the ledger and passes it to the callback.
// The lock also guards the other fields of the running check that callbacks set. If no check is running, note does nothing.
func note(change func(l *ledger)) {
	if r := current; r != nil {
		r.ledger.mu.Lock()
		defer r.ledger.mu.Unlock()
		change(&r.ledger)
	}
}

// Asserted records that the check made an assertion. Call it for assertions that use ginkgo.Fail directly instead of Gomega.
func Asserted() { note(func(l *ledger) { l.assertionCount++ }) }

// noteError records whether err is the environment's fault: it is not an API response, or it is a 401 or 403.
func noteError(err error) {
	var status apierrors.APIStatus
	note(func(l *ledger) {
		l.hadEnvironmentError = l.hadEnvironmentError || !errors.As(err, &status) || apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err)
	})
}

func markSetUpFinished() { note(func(l *ledger) { l.pastSetUp = true }) }

// Deciding runs a block of assertions that test only the requirements in ids. If an assertion fails, those requirements are
// violated and the check ends: the requirements of earlier blocks pass, and those of later blocks get no verdict. A failure
// outside of Deciding counts against all of the check's requirements, except those declared with Aside.
//
// In a check that uses Deciding, a requirement passes only if one of its blocks made an assertion. If the check uses the Aside option, assertions
// outside any block also count. Other requirements are reported as not tested. A block is skipped if each of ids is declared by the check, is not
// claimed by the implementation, and is outside the core profile, on which every check may rely. Do not call Deciding inside Concurrently.
func Deciding(assertions func(), ids ...spec.ID) {
	ginkgo.GinkgoHelper()
	if current != nil && len(ids) > 0 && !slices.ContainsFunc(ids, func(id spec.ID) bool {
		return harness.Active.Unclaimed(id) == "" || spec.Default().Get(id).Profile == spec.ProfileCore || !slices.Contains(current.declared.Requirements, id)
	}) {
		return
	}
	var outer []spec.ID
	var before int
	note(func(l *ledger) {
		outer, before = l.blockRequirements, l.assertionCount
		l.blockRequirements, l.assertionCount, l.usedDeciding = ids, 0, true
	})
	assertions() // a failed assertion panics, so the code below runs only if all of them passed
	endIfGoroutineFailed()
	note(func(l *ledger) {
		if l.assertionCount > 0 || !current.declared.BuiltIn() {
			l.passedRequirements = append(l.passedRequirements, ids...)
		}
		if len(outer) > 0 { // the assertions of a nested block count for the outer block too
			before += l.assertionCount
		}
		l.blockRequirements, l.assertionCount = outer, before
	})
}

// Separately is like Deciding, for assertions that the rest of the check does not depend on. If an Expect fails, the check
// continues after the block, so that a known deviation in the block does not hide later failures.
func Separately(assertions func(), id spec.ID) {
	ginkgo.GinkgoHelper()
	Deciding(func() { Probing(id, assertions) }, id)
}

// Probing runs assertions about requirement id, which the check need not have declared, such as that an address is still in use. If an
// Expect fails, only that requirement is violated, and the check continues after the block. A passing block does not make id pass.
func Probing(id spec.ID, assertions func()) {
	ginkgo.GinkgoHelper()
	if err := gomega.InterceptGomegaFailure(assertions); err != nil {
		f := Finding{Requirement: id, Message: gomegatext.Plain(err.Error())}
		note(func(l *ledger) { f.Observations, l.cases = l.cases, nil })
		recordFailureAndContinue(f)
	}
}

// Shown marks the given requirements as passed, for when assertions made elsewhere in the check have proven them too.
func Shown(ids ...spec.ID) { Deciding(Asserted, ids...) }

// InPart records that the check proves the given requirements only in part, for example because it tests only a sample. They
// are reported as passing in part, unless another check proves them fully.
func InPart(why string, ids ...spec.ID) {
	note(func(l *ledger) {
		if l.partialProofReasons == nil {
			l.partialProofReasons = map[spec.ID]string{}
		}
		for _, id := range ids {
			l.partialProofReasons[id] = why
		}
	})
}

// Inconclusive marks requirement id as inconclusive, unless the check also fails it. The check continues, and need not have declared id.
func Inconclusive(id spec.ID, why string) {
	note(func(l *ledger) {
		if l.inconclusiveReasons == nil {
			l.inconclusiveReasons = map[spec.ID]string{}
		}
		l.inconclusiveReasons[id] = why
	})
}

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

// markUntested marks the current requirements as not tested because the cases that would prove them could not run. If the check has no other
// requirement to test, markUntested ends the check.
func markUntested(why *result.Omission) {
	ginkgo.GinkgoHelper()
	r, left := current, true
	note(func(l *ledger) {
		for _, id := range r.requirementsUnderTest() {
			if !l.isMarkedUntested(id) {
				l.untestedRequirements = append(l.untestedRequirements, result.Gap{Requirement: id, Reason: why.Reason, TestedBy: why.TestedBy, Code: why.Code})
			}
		}
		left = slices.ContainsFunc(r.declared.Requirements, func(id spec.ID) bool { return !l.isMarkedUntested(id) })
	})
	switch {
	case left:
	case len(r.failures) > 0:
		r.finish()
	default:
		endForOmission(*why)
	}
}

// NeedSent returns outcomes unchanged. Wrap it around an assertion that the rest of the check depends on: if none of the
// assertion's cases could be sent, it ends the check, and all the check's requirements are reported as not tested.
func NeedSent(outcomes [][]candidate.Outcome) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	if r := current; r != nil && len(r.untestedRequirements) > 0 && len(slices.Concat(outcomes...)) == 0 {
		r.blockRequirements = r.declared.Requirements
		markUntested(&result.Omission{Reason: r.untestedRequirements[0].Reason, TestedBy: r.untestedRequirements[0].TestedBy})
	}
	return outcomes
}

// recordOmission records that the running check skips a kind of case that the environment does not allow.
func recordOmission(o result.Omission) {
	note(func(l *ledger) {
		if !slices.Contains(l.omitted, o) {
			l.omitted = append(l.omitted, o)
		}
	})
}

// recordFailureAndContinue records a failure of one requirement, and lets the check go on with the others.
func recordFailureAndContinue(f Finding) {
	ginkgo.GinkgoHelper()
	if current == nil {
		ginkgo.Fail(f.Message)
	}
	endAfterWrongWrite(f)
	f.confirmed = current.isUndisturbed()
	note(func(l *ledger) {
		if !slices.ContainsFunc(l.failures, func(g Finding) bool { return g.Requirement == f.Requirement && g.Message == f.Message }) {
			l.failures = append(l.failures, f)
		}
	})
}

// finish is called once the check has made all its assertions. It fails the check if failures were recorded along the way.
func (r *running) finish() {
	ginkgo.GinkgoHelper()
	endIfGoroutineFailed()
	r.finished = true
	if len(r.failures) > 0 {
		ginkgo.Fail(findingsText(r.failures))
	}
}
