package pipeline

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/probe"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// Describe returns the description of c with what the implementation file adds.
func (p *Plan) Describe(c candidate.Candidate) (what candidate.Description, err error) {
	if what = c.Describe(); p.Declare != nil {
		err = p.Declare(&what)
	}
	return what, err
}

// probe inspects the implementation before the checks start, and stores its description and expected failures in run. A failed probe is only a
// warning, because the checks that depend on it will run into the same problem.
func (p *Plan) probe(ctx context.Context, t *Target, run *report.Run) (err error) {
	what, err := p.Describe(t.Candidate)
	if err != nil {
		return err
	}
	c := runner.Described{Candidate: t.Candidate, Description: what}
	if warning := kubeversion.Warning(what.Version); warning != "" {
		fmt.Fprintln(p.Out, "warning:", warning)
	}
	if t.ProbeAdmission && what.Admission != nil {
		what.Admission = p.probeAdmission(ctx, c)
	}
	var network errgroup.Group // the network and feature probes run concurrently, because both mostly wait for pods
	var surroundings []environment.Surrounding
	if t.ProbeNetwork && p.Traffic {
		network.Go(func() (err error) {
			surroundings, err = probe.Surroundings(ctx, c)
			return err
		})
	}
	if p.Traffic {
		if what.Unserved, err = p.Unserved(ctx, runner.Described{Candidate: c, Description: what}); err != nil {
			fmt.Fprintf(p.Out, "warning: cannot determine which optional features the proxy serves, so all are tested: %v\n", err)
		} else if len(what.Unserved) > 0 {
			fmt.Fprintf(p.Out, "note: not served by the proxy, and so not tested with traffic: %s\n", strings.Join(what.Unserved, ", "))
		}
	}
	if err := network.Wait(); err != nil && !candidate.IsUnavailable(err) {
		fmt.Fprintf(p.Out, "warning: cannot determine how the network treats unused addresses: %v\n", err)
	}
	what.Surroundings, what.NewerThanSupported = surroundings, kubeversion.NewerThanSupported(what.Version)
	run.Candidate, run.Started = what, time.Now()
	run.Expectations, err = p.ExpectationsFor(&what)
	return err
}

func (p *Plan) probeAdmission(ctx context.Context, c candidate.Candidate) *environment.Admission {
	onlyTraffic := !slices.ContainsFunc(p.Declarations, func(d harness.Declaration) bool { return d.Runs > 0 && !d.Traffic })
	found, accepted, err := probe.Admission(ctx, c, onlyTraffic)
	if err != nil {
		fmt.Fprintf(p.Out, "warning: cannot determine how admission control treats Services: %v\n", err)
	}
	for _, line := range found.Lines() {
		fmt.Fprintln(p.Out, line)
	}
	if unclaimed := slices.DeleteFunc(accepted, p.Claims); len(unclaimed) > 0 {
		fmt.Fprintf(p.Out, "note: accepted by the API server, but not claimed and so not tested: %s\n", strings.Join(unclaimed, ", "))
	}
	return found
}
