package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/run/runner"
)

func (f *runFlags) loadReportToResume() (err error) {
	switch {
	case !f.resume:
		return nil
	case f.cluster.commands.create != "":
		return usage("--resume needs the same cluster, and --cluster-command creates new ones; use --rerun")
	}
	if f.Earlier, err = report.Open(f.ReportDir); err != nil {
		return usage("--resume: %w; omit it to start over", err)
	}
	if dir := f.ReportDir; bundle.Is(dir) {
		f.Reopen = func() error {
			if err := bundle.Unseal(dir); err != nil {
				return usage("--resume: %w", err)
			}
			return nil
		}
	}
	f.Seed = cmp.Or(f.Seed, f.Earlier.Seed)
	return nil
}

// selectChecksToRerun sets --focus to the failed, inconclusive and unfinished checks of the --rerun report. It reports whether there are any.
func (f *runFlags) selectChecksToRerun() (bool, error) {
	r, err := bundle.OpenReport(f.rerunReportPath)
	switch {
	case err != nil:
		return false, usage("--rerun: %w", err)
	case len(f.Focus) > 0 || f.resume:
		return false, usage("--rerun selects the checks; omit --focus and --resume")
	case !f.flagSet.Changed("tier") && r.Candidate.Tier != f.Tier:
		return false, usage("--rerun: the report is of --tier %s; repeat the flags of that run", r.Candidate.Tier)
	}
	f.RerunOf, f.MergeRerun = r, sameReport(f.rerunReportPath, f.ReportDir)
	var planned runner.Selection
	s, unsettled, finished := cmp.Or(r.Selection, &report.Selection{}), r.Unsettled(), map[string]int{}
	planned.Suites, planned.ClaimedSuites, planned.Focus, planned.Skip, planned.ServiceCIDRs, planned.OtherRanges = s.Suites, s.ClaimedSuites, s.Focus, s.Skip, s.ServiceCIDRs, true
	if s.Searches() {
		if !f.flagSet.Changed("explore") && !f.flagSet.Changed("replay") {
			for flag := range slices.Chunk(s.SearchArguments(), 2) {
				f.setFlag(strings.TrimPrefix(flag[0], "--"), flag[1])
			}
		}
		planned.Explore = f.Explore
		if planned.Replay, err = readFindings(f.ReplayPaths); err != nil {
			return false, usage("%w", err)
		}
	}
	if s.Shard != nil && s.Shard.Plan == "" {
		planned.Shard = s.Shard.Shard
	}
	for i := range r.Checks {
		finished[r.Checks[i].Check]++
		if r.Checks[i].Red() {
			f.Seed = cmp.Or(f.Seed, r.Checks[i].Seed)
		}
	}
	for _, d := range planned.Plan() {
		if slices.Contains(unsettled, d.Name) || r.NotRun > 0 && finished[d.Name] < d.Runs && (!s.Quick || slices.Contains(quickOrSmokeChecks(s.Smoke), d.Name)) {
			f.setFlag("focus", d.Name)
		}
	}
	if len(f.Focus) == 0 && r.ExitCode() != report.ExitConformant {
		return false, usage("--rerun: no check of this binary accounts for the verdict of that report; repeat the whole run")
	}
	if len(f.Focus) > 0 && f.MergeRerun && s.Shard != nil {
		return false, usage("--rerun: %s is shard %s, and a rerun cannot be merged into a shard; "+
			"run that shard again, or merge all shards and rerun the merged report", f.rerunReportPath, s.Shard)
	}
	f.Seed = cmp.Or(f.Seed, r.Seed)
	if s.Slow && !f.quick && !f.smoke && !f.flagSet.Changed("slow") {
		f.setFlag("slow", true)
	}
	f.addRequirementChecksToFocus(r.SampledFailures(), s)
	return len(f.Focus) > 0, nil
}

// addRequirementChecksToFocus adds the checks of the given requirements to --focus. It omits checks that flags such as --skip or --quick rule out.
func (f *runFlags) addRequirementChecksToFocus(ids []spec.ID, earlier *report.Selection) {
	if len(ids) == 0 || earlier.Searches() {
		return
	}
	s := runner.Selection{
		Suites: f.Suites, ClaimedSuites: earlier.ClaimedSuites, Skip: splitCheckPatterns(f.Skip), ServiceCIDRs: earlier.ServiceCIDRs, OtherRanges: f.Tier == tierKind,
	}
	for _, id := range ids {
		s.Focus = append(s.Focus, string(id))
	}
	short := quickOrSmokeChecks(f.smoke)
	for _, d := range s.Plan().Selected() {
		own := slices.ContainsFunc(d.Requirements, func(id spec.ID) bool { return slices.Contains(ids, id) })
		if own && !slices.Contains(f.Focus, d.Name) && (!f.quick && !f.smoke || slices.Contains(short, d.Name)) {
			f.setFlag("focus", d.Name)
		}
	}
}
