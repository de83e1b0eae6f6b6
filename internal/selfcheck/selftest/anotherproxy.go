package selftest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/variant"
)

// undeclaredProxy is the reference as a proxy that is not kube-proxy, and that has no implementation file.
type undeclaredProxy struct {
	candidate.Candidate
	unserved []string
}

func newUndeclaredProxy(o reference.Options, selection *runner.Selection) (_ candidate.Candidate, err error) {
	if o.Variants, err = variant.Parse("another-proxy"); err != nil {
		return nil, err
	}
	c := &undeclaredProxy{}
	if c.Candidate, err = reference.New(o); err != nil {
		return nil, err
	}
	c.unserved, _ = selection.Unserved(context.Background(), c) // as in a real run, if detecting features fails, all of them are tested
	return c, nil
}

func (c *undeclaredProxy) Describe() candidate.Description {
	what := c.Candidate.Describe()
	what.Declarations, what.Unserved = map[spec.Declarable]string{}, c.unserved
	return what
}

// OfAnyProxy returns the faults that break a MUST about traffic, other than those about kube-proxy's own modes, settings and metrics.
func OfAnyProxy(faults []*fault.Fault) []*fault.Fault {
	return filter(faults, func(f *fault.Fault) bool {
		return slices.ContainsFunc(f.Breaks, func(id spec.ID) bool {
			q := spec.Default().Get(id)
			return q.Level == spec.Must && q.Area == spec.Proxy && !strings.HasPrefix(q.Feature, "KubeProxy")
		})
	})
}

// RunAnotherProxy tests only law 6, with o.OnAnotherProxy.
func RunAnotherProxy(ctx context.Context, o Options) (*Card, error) {
	ctx, s, stop := startSession(ctx, o)
	s.testAnotherProxy(ctx)
	return &s.card, stop()
}

// testAnotherProxy verifies that a proxy that declares nothing passes, and fails with each fault that is not an allowed choice (law 6).
// An allowed choice must pass the checks of the requirements that it breaks in kube-proxy, so that the list cannot go stale.
func (s *session) testAnotherProxy(ctx context.Context) {
	if len(s.OnAnotherProxy) == 0 {
		return
	}
	checks := filter(s.checks, func(i durations.Item) bool { return spec.Default().Get(i.Requirements[0]).Area == spec.Proxy })
	if r := s.runInParallel(job{AnotherProxy: true}, checks).report(); r.ExitCode() != report.ExitConformant {
		s.fail(fmt.Errorf("%w as another proxy: %s", ErrUnsound, joinFirstFew(describeNotPassed(r, true))))
	}
	forEachConcurrently(s.OnAnotherProxy, func(f *fault.Fault) {
		j, t := s.jobForFault(f), Trial{Law: 6, Faults: []string{f.Name}}
		j.AnotherProxy, j.Until = true, &stopCondition{FailsRun: true}
		choice := allowedChoice(f.Name)
		id, found := s.findCatchingCheck(j, f, checks, s.catchingCheckID(f), false)
		switch {
		case id == "" && choice == "":
			if j.Only = itemKeys(checks); !s.run(j).Caught {
				t.Problem = "the run does not fail: " + whyEscaped(found.report(), s.catchingCheckID(f))
			}
		case id != "" && choice != "":
			t.Problem = "it is listed as an allowed choice, but fails " + id
		default:
			t.Exempt = choice
		}
		s.recordTrial(ctx, t)
	})
}
