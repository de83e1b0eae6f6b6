package report

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Part is the report of one cluster or one shard of a run.
type Part struct {
	// ServiceCIDR is the cluster's Service CIDR, or two joined by a comma. It is empty for a shard, whose results need no label to tell them apart.
	ServiceCIDR string
	Report      *Report
}

// Merge combines the reports of a run's clusters or shards into one, as if one process had run all checks. Results that depend on several checks, such as which
// failure caused which, are decided over all parts. The time, seed, expectations and Candidate.Tier come from run, and the rest of Candidate from the parts.
// With several clusters, each result has its cluster's Service CIDR. A check for a fixed CIDR appears once, with its worst verdict. A result of "not tested" is
// dropped if another cluster tested the check, unless it is about a specific CIDR.
func Merge(run Run, parts []Part) *Report {
	tier := run.Candidate.Tier
	run.Candidate, run.Planned = Described(parts), 0
	run.Candidate.Tier = tier
	var results []result.Result
	tested := map[[2]string]bool{}      // checks that some part tested
	withTraffic := map[[2]string]bool{} // checks listed by a cluster with a data plane; only such a cluster's "not tested" results are kept
	for _, p := range parts {
		for _, c := range p.Report.Checks {
			name := [2]string{c.Suite, c.Check}
			tested[name] = tested[name] || c.Verdict != result.NotJudged
			withTraffic[name] = withTraffic[name] || p.Report.Candidate.Has(spec.DataPlane)
		}
	}
	at := map[[3]string]int{} // index in results, keyed by suite, check and Service CIDR
	for _, p := range parts {
		run.Planned, run.Outages = run.Planned+p.Report.NotRun, run.Outages+p.Report.Outages
		run.Interrupted = run.Interrupted || p.Report.Interrupted
		run.Ended = append(run.Ended, p.Report.Ended...)
		run.Programs = mergePrograms(run.Programs, p.Report.Programs)
		run.Residue = mergeResidue(run.Residue, p.Report.Residue)
		for _, c := range p.Report.Checks {
			r := c.Result
			name := [2]string{r.Suite, r.Check}
			if r.Verdict == result.NotJudged && r.ServiceCIDR == "" && (tested[name] || withTraffic[name] && !p.Report.Candidate.Has(spec.DataPlane)) {
				continue
			}
			if (len(parts) > 1 || run.Selection.ofShard() && run.Selection.Shard.Plan != "") && r.ServiceCIDR == "" {
				r.ServiceCIDR = p.ServiceCIDR
			}
			key := [3]string{r.Suite, r.Check, r.ServiceCIDR}
			if i, before := at[key]; before {
				results[i] = worseResult(results[i], r)
				continue
			}
			at[key] = len(results)
			results = append(results, r)
		}
	}
	run.Planned += len(results)
	return Build(run, results)
}

// worseResult returns the worse of two results of one check. If both failed, the returned result combines their failures.
func worseResult(a, b result.Result) result.Result {
	if verdict.Worse(a.Verdict, b.Verdict) != a.Verdict {
		return b
	}
	if b.Failure == nil {
		return a
	}
	return a.WithOutcomes(verdict.AddFailures(a.Recorded(), b.Recorded()))
}

// mergeResidue combines the objects that two parts left behind. It returns nil if neither part looked for any.
func mergeResidue(a, b *environment.Residue) *environment.Residue {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	both := a.And(*b)
	return &both
}

// Described merges the parts' descriptions of the tested implementation, and combines their capabilities. It takes the first proxy identified.
func Described(parts []Part) candidate.Description {
	var d candidate.Description
	for _, p := range parts {
		described := p.Report.Candidate
		if d.Implementation == "" {
			capabilities := d.Capabilities
			d = described
			d.Capabilities = capabilities
		}
		d.AddDigests(described.Digests())
		if d.DataPlane.Name == "" && described.DataPlane.Name != "" {
			d.DataPlane, d.ProxyMode, d.Declarations = described.DataPlane, described.ProxyMode, described.Declarations
			d.Surroundings, d.Witnesses, d.Misconfigurations = described.Surroundings, described.Witnesses, described.Misconfigurations
		}
		if described.Has(spec.DataPlane) && !d.Has(spec.DataPlane) {
			d.Lacks, d.ExternalClientIPs, d.Unserved = described.Lacks, described.ExternalClientIPs, described.Unserved
		} else {
			d.Lacks = slices.DeleteFunc(slices.Clone(d.Lacks), described.Has)
		}
		for _, c := range described.Capabilities {
			if !slices.Contains(d.Capabilities, c) {
				d.Capabilities = append(slices.Clip(d.Capabilities), c)
			}
		}
	}
	if d.Capabilities == nil {
		d.Capabilities = []spec.Capability{}
	}
	return d
}

// mergePrograms adds the process counts and CPU times in the second list to those in the first list, matching programs by name.
func mergePrograms(all, more []Program) []Program {
	for _, m := range more {
		i := slices.IndexFunc(all, func(p Program) bool { return p.Program == m.Program })
		if i < 0 {
			i = len(all)
			all = append(all, Program{Program: m.Program})
		}
		all[i].Processes += m.Processes
		all[i].ProcessorSeconds += m.ProcessorSeconds
	}
	slices.SortStableFunc(all, func(a, b Program) int { return cmp.Compare(b.ProcessorSeconds, a.ProcessorSeconds) })
	return all
}
