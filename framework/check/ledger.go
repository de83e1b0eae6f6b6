package check

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/gomegatext"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// ledger records what the running check has shown about each of its requirements. A requirement passes only if an
// assertion about it ran, and none of its essential cases was left out.
type ledger struct {
	mu sync.Mutex
	// deciding are the requirements that the current assertions are about; empty outside of Deciding.
	deciding []spec.ID
	// assertions counts those made in the current block, or outside of any.
	assertions int
	// usedDeciding is set once a Deciding block has begun. decided has the requirements of the blocks that passed.
	usedDeciding bool
	decided      []spec.ID
	// gaps are requirements whose essential cases could not run.
	gaps    []Gap
	omitted []Omission
	// bounded has the reason for each requirement that the assertions prove only in part.
	bounded map[spec.ID]string
	// inconclusive has the reason for each requirement that the check could neither pass nor fail.
	inconclusive map[spec.ID]string
	// errored is set if the check was ended by an error of the environment, rather than by a response of the implementation.
	errored bool
	// stopped is set if findings ended the check before it tested its own requirements.
	stopped bool
	// findings are failures after which the check went on.
	findings []Finding
	// cases are those of the assertion that ended the check.
	cases  []verdict.Case
	passes []bug.Pass
	// pastSetUp is set once the check has changed or deleted something, or has seen traffic work.
	pastSetUp bool
	// converged is set once the controllers have done something that the check waited for.
	converged bool
	// goroutineFailed is set when an assertion has ended a goroutine, until that has ended the check too.
	goroutineFailed bool
	// confirmed is set if that assertion failed before anything disturbed the check or made it inconclusive.
	confirmed bool
}

// Guarded runs f as the body of a goroutine. If an assertion in it fails, the check gets no credit for what follows.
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

// endIfGoroutineFailed ends the check after a failure in one of its goroutines. Ginkgo reports only that first failure.
func endIfGoroutineFailed() {
	failed := false
	note(func(l *ledger) { failed, l.goroutineFailed = l.goroutineFailed, false })
	if failed {
		ginkgo.Fail("a concurrent step failed")
	}
}

// note changes the ledger of the running check, if there is one.
func note(change func(l *ledger)) {
	if r := current; r != nil {
		r.ledger.mu.Lock()
		defer r.ledger.mu.Unlock()
		change(&r.ledger)
	}
}

// Asserted counts an assertion that a check makes without Gomega, by calling ginkgo.Fail if it does not hold.
func Asserted() { note(func(l *ledger) { l.assertions++ }) }

func noteError(err error) {
	var status apierrors.APIStatus
	note(func(l *ledger) {
		l.errored = l.errored || !errors.As(err, &status) || apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err)
	})
}

func endSetUp() { note(func(l *ledger) { l.pastSetUp = true }) }

// Deciding makes assertions that are about some of the check's requirements only. If one fails, those are violated and
// the check ends: the requirements of earlier blocks are met, and those of later ones undecided. A failure outside of
// Deciding counts against all requirements but those of Aside.
//
// In a check that uses Deciding, a requirement passes only by a block that asserted something, or, if the check has an
// Aside, by an assertion outside. The others are reported as not tested. A block is skipped if the check declares its
// requirements and none of them is claimed, unless one is in core, on which every check may rely. Not for use in Concurrently.
func Deciding(assertions func(), ids ...spec.ID) {
	ginkgo.GinkgoHelper()
	if current != nil && len(ids) > 0 && !slices.ContainsFunc(ids, func(id spec.ID) bool {
		return setup.unclaimed(id) == "" || spec.Default().Get(id).Profile == spec.ProfileCore || !slices.Contains(current.declared.Requirements, id)
	}) {
		return
	}
	var outer []spec.ID
	var before int
	note(func(l *ledger) {
		outer, before = l.deciding, l.assertions
		l.deciding, l.assertions, l.usedDeciding = ids, 0, true
	})
	assertions() // does not return after a failure
	endIfGoroutineFailed()
	note(func(l *ledger) {
		if l.assertions > 0 || !current.declared.builtIn() {
			l.decided = append(l.decided, ids...)
		}
		if len(outer) > 0 { // the assertions of a nested block count for the outer block too
			before += l.assertions
		}
		l.deciding, l.assertions = outer, before
	})
}

// Separately is Deciding for assertions that the rest of the check does not build on. If an Expect fails, the check goes on after the
// block, so that a known deviation there hides nothing that follows.
func Separately(assertions func(), id spec.ID) {
	ginkgo.GinkgoHelper()
	Deciding(func() { Probing(id, assertions) }, id)
}

// Probing makes assertions about a requirement that need not be the check's own, such as that an address is still in use. If an Expect
// fails, only that requirement is violated, and the check goes on after the block. A block that passes credits nothing more.
func Probing(id spec.ID, assertions func()) {
	ginkgo.GinkgoHelper()
	if err := gomega.InterceptGomegaFailure(assertions); err != nil {
		f := Finding{Requirement: id, Message: gomegatext.Plain(err.Error())}
		note(func(l *ledger) { f.Observations, l.cases = current.movedTo(id, l.cases), nil })
		failLater(f)
	}
}

// movedTo marks failed cases that count against id, if the current assertions are about other requirements. It returns the cases.
func (r *running) movedTo(id spec.ID, cases []verdict.Case) []verdict.Case {
	for i := range cases {
		if !cases[i].Met && !slices.Contains(r.subject(), id) {
			cases[i].Formerly = r.subject()
		}
	}
	return cases
}

// Shown credits requirements that the assertions of another block have shown as well.
func Shown(ids ...spec.ID) { Deciding(Asserted, ids...) }

// InPart records that the assertions of the check prove requirements only in part, such as within the bounds of a sample. They
// then pass in part, unless another check proves them.
func InPart(why string, ids ...spec.ID) {
	note(func(l *ledger) {
		if l.bounded == nil {
			l.bounded = map[spec.ID]string{}
		}
		for _, id := range ids {
			l.bounded[id] = why
		}
	})
}

// Inconclusive makes a requirement unknown, unless the check also fails it. The check goes on, and need not have declared it.
func Inconclusive(id spec.ID, why string) {
	note(func(l *ledger) {
		if l.inconclusive == nil {
			l.inconclusive = map[spec.ID]string{}
		}
		l.inconclusive[id] = why
	})
}

// builtIn reports whether the check is in one of this module's suites. Other checks may use assertions that cannot be counted.
func (d *Declaration) builtIn() bool { return strings.HasPrefix(d.Location, "suites/") }

// subject returns the requirements that the current assertions are about.
func (r *running) subject() []spec.ID {
	if len(r.deciding) > 0 {
		return r.deciding
	}
	return slices.DeleteFunc(slices.Clone(r.declared.Requirements), func(id spec.ID) bool { return slices.Contains(r.declared.aside, id) })
}

// reached reports whether a check that ran to its end made an assertion about a requirement.
func (r *running) reached(id spec.ID) bool {
	d := r.declared
	return slices.Contains(r.decided, id) || !d.builtIn() ||
		r.assertions > 0 && !slices.Contains(d.aside, id) && (!r.usedDeciding || len(d.aside) > 0)
}

func (l *ledger) hasGap(id spec.ID) bool {
	return slices.ContainsFunc(l.gaps, func(g Gap) bool { return g.Requirement == id })
}

// recordGap records that the current assertions' essential cases could not run, and ends the check if nothing is left to test.
func recordGap(why *Omission) {
	ginkgo.GinkgoHelper()
	r, left := current, true
	note(func(l *ledger) {
		for _, id := range r.subject() {
			if !l.hasGap(id) {
				l.gaps = append(l.gaps, Gap{Requirement: id, Reason: why.Reason, TestedBy: why.TestedBy, code: why.code})
			}
		}
		left = slices.ContainsFunc(r.declared.Requirements, func(id spec.ID) bool { return !l.hasGap(id) })
	})
	switch {
	case left:
	case len(r.findings) > 0:
		r.finish()
	default:
		why.endCheck()
	}
}

// NeedSent returns the outcomes of an assertion that the rest of the check builds on. If none of its cases could be sent, it ends
// the check, and all its requirements are not tested for that reason.
func NeedSent(outcomes [][]candidate.Outcome) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	if r := current; r != nil && len(r.gaps) > 0 && len(slices.Concat(outcomes...)) == 0 {
		r.deciding = r.declared.Requirements
		recordGap(&Omission{Reason: r.gaps[0].Reason, TestedBy: r.gaps[0].TestedBy})
	}
	return outcomes
}

// omit records that the running check leaves out a path.
func omit(o Omission) {
	note(func(l *ledger) {
		if !slices.Contains(l.omitted, o) {
			l.omitted = append(l.omitted, o)
		}
	})
}

// failLater records a failure of one requirement, and lets the check go on with the others.
func failLater(f Finding) {
	ginkgo.GinkgoHelper()
	if current == nil {
		ginkgo.Fail(f.Message)
	}
	f.confirmed = current.undisturbed()
	note(func(l *ledger) {
		if !slices.ContainsFunc(l.findings, func(g Finding) bool { return g.Requirement == f.Requirement && g.Message == f.Message }) {
			l.findings = append(l.findings, f)
		}
	})
}

// finish is the end of a check whose assertions have all been made. It fails the check if there are findings.
func (r *running) finish() {
	ginkgo.GinkgoHelper()
	endIfGoroutineFailed()
	r.finished = true
	if len(r.findings) > 0 {
		ginkgo.Fail(findingsText(r.findings))
	}
}
