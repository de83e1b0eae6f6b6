package bundle

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Compare lists the differences in claim and outcome between two reports, for a reviewer who repeats a run.
func Compare(a, b *report.Report) (findings []string) {
	addFinding := func(format string, args ...any) {
		findings = append(findings, plaintext.Line(fmt.Sprintf(format, args...)))
	}
	same := func(what string, x, y any) {
		if !reflect.DeepEqual(x, y) {
			addFinding("%s: %v and %v", what, x, y)
		}
	}
	same("submitters", a.Submitter, b.Submitter)
	same("catalogues", a.Catalogue, b.Catalogue)
	same("control planes", a.Candidate.Implementation+" "+a.Candidate.Version, b.Candidate.Implementation+" "+b.Candidate.Version)
	same("service proxies", a.Candidate.DataPlane.String(), b.Candidate.DataPlane.String())
	same("load balancer settings", loadBalancerKeys(a), loadBalancerKeys(b))
	same("proxy modes", a.Candidate.ProxyMode, b.Candidate.ProxyMode)
	for _, d := range slices.Sorted(maps.Keys(spec.Declarables)) {
		same("declaration "+string(d), a.Candidate.Declarations[d], b.Candidate.Declarations[d])
	}
	if a.Selection != nil && b.Selection != nil {
		same("suites claimed", a.Selection.ClaimedSuites, b.Selection.ClaimedSuites)
		same("features", a.Selection.Features, b.Selection.Features)
		same("profiles", a.Selection.Profiles, b.Selection.Profiles)
		same("slow checks", a.Selection.Slow, b.Selection.Slow)
	}
	same("verdicts", a.Verdict, b.Verdict)
	ours, theirs := profileVerdicts(a), profileVerdicts(b)
	either := maps.Clone(ours)
	maps.Copy(either, theirs)
	for _, p := range slices.Sorted(maps.Keys(either)) {
		same("verdicts of profile "+string(p), cmp.Or(ours[p], "none"), cmp.Or(theirs[p], "none"))
	}
	for _, c := range report.Changes(a, b) {
		addFinding("%s: %s in one report, %s in the other", c.Requirement, c.Results()[0], c.Results()[1])
	}
	return findings
}

func profileVerdicts(r *report.Report) map[spec.Profile]result.Verdict {
	all := map[spec.Profile]result.Verdict{}
	for _, p := range r.Profiles {
		all[p.Profile] = p.Verdict
	}
	return all
}

// loadBalancerKeys returns the load balancer settings without the values of annotations, which a bundle does not have.
func loadBalancerKeys(r *report.Report) []any {
	s := r.Candidate.LoadBalancer
	return []any{s.Class, slices.Sorted(maps.Keys(s.Annotations)), slices.Sorted(maps.Keys(s.SingleAddressPool))}
}
