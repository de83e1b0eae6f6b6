// Package reproducer turns the transcript of a failed check into a bash script that shows the bug with kubectl alone.
//
// A script must never fail on a correct implementation, so it needs a condition that distinguishes the wrong response from a
// right one. Where one of the suite's own matchers failed, the transcript has that condition. For any other assertion,
// the requests are replayed on the reference API server, and the condition is the difference that the failure message
// is about. Either way, the finished script is then replayed on the reference with many seeds and Service CIDRs. That
// shows which clusters the script can run on. A script that does not pass every time is discarded.
//
// For traffic, the transcript says which outcomes the last probe allows (see package recording).
package reproducer

import (
	"cmp"
	"context"
	"fmt"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// NoScriptError explains why no script can reproduce a failure reliably.
type NoScriptError struct{ Reason string }

func (e *NoScriptError) Error() string { return "no sound script: " + e.Reason }

func noScriptErrorf(format string, args ...any) error {
	return &NoScriptError{fmt.Sprintf(format, args...)}
}

// maxChecksToTry bounds how many failed checks of a requirement are tried.
const maxChecksToTry = 8

// Script returns a bash script that reproduces the failure of requirement id. It uses the simplest failed check that can be scripted. If there is
// none, the error is a *NoScriptError.
func Script(ctx context.Context, r *report.Report, id spec.ID, policy Policy) ([]byte, error) {
	failed, err := r.FailedChecks(id)
	if err != nil {
		return nil, err
	}
	if t := failed[0].Transcript(id); t != nil && t.Obstacle != "" { // no check can be scripted; explain why for the simplest check, which is the one the report shows
		failed, _ = r.SimplestChecks(id)
	}
	var first error
	for _, c := range failed[:min(len(failed), maxChecksToTry)] {
		var facts []bug.Facts
		for _, o := range c.Outcomes {
			if o.Requirement == id {
				facts = o.Facts(false)
			}
		}
		p, err := planFor(ctx, c.Transcript(id), c.Failure.Message, r.Candidate.Version, facts...)
		if err == nil {
			p.policy = policy
			return p.script(scriptHeading(r, c, spec.Default().Get(id))), nil
		}
		first = cmp.Or(first, err)
	}
	return nil, cmp.Or(ctx.Err(), first)
}

func planFor(ctx context.Context, t *transcript.Transcript, message, version string, facts ...bug.Facts) (*plan, error) {
	switch {
	case t == nil:
		return nil, noScriptErrorf("the report has no usable transcript of the check; if it comes from an earlier release, run the check again")
	case t.Obstacle != "":
		return nil, noScriptErrorf("%s", t.Obstacle)
	}
	p, err := newPlan(t)
	if err != nil {
		return nil, err
	}
	if len(t.Nodes) > 0 {
		return p, p.planTrafficScript()
	}
	p.facts = cmp.Or(facts...)
	return p, p.planAPIScript(ctx, message, version)
}
