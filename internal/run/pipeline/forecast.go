package pipeline

import (
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// Gaps lists the reasons why a certificate for c would be incomplete even if every check passed. If the user has claimed no profile or feature, it
// assumes the distribution profile.
func (p *Plan) Gaps(c candidate.Candidate) (gaps []string) {
	claim := runner.Selection{Profiles: p.Profiles, Features: p.Features, ClaimedSuites: p.ClaimedSuites, ServiceCIDRs: p.ServiceCIDRs}
	what, _ := p.Describe(c) // the probe reports the error
	if p.Declare == nil && len(p.Profiles)+len(p.Features) == 0 {
		claim.Profiles = []spec.Profile{spec.ProfileDistribution}
	}
	byRemedy := map[string][]report.Unjudged{}
	for _, u := range untestedMusts(bestCaseReport(&what, claim)) {
		byRemedy[u.By] = append(byRemedy[u.By], u)
	}
	for _, remedy := range slices.Sorted(maps.Keys(byRemedy)) {
		first := byRemedy[remedy][0]
		gaps = append(gaps, fmt.Sprintf("MUST requirements such as %s (%d in all) cannot be tested, because %s; they need %s", first.ID, len(byRemedy[remedy]), first.Why, remedy))
	}
	return gaps
}

// ProfileGaps returns the claimed profiles that cannot be tested in full on the described cluster, each with the reason.
func ProfileGaps(what *candidate.Description, serviceCIDRs []string, claim []spec.Profile) map[spec.Profile]string {
	r, gaps := bestCaseReport(what, runner.Selection{Profiles: claim, ServiceCIDRs: serviceCIDRs}), map[spec.Profile]string{}
	for _, p := range r.UntestedClaims() {
		gaps[p] = "some cannot run on this cluster"
	}
	for _, u := range untestedMusts(r) {
		gaps[spec.Default().Get(u.ID).Profile] = fmt.Sprintf("%s needs %s", u.ID, u.By)
	}
	return gaps
}

// bestCaseReport returns the report that certification of the claim would produce if every runnable check passed.
func bestCaseReport(what *candidate.Description, claim runner.Selection) *report.Report {
	claim.OtherRanges, claim.Slow = true, true
	whole := Plan{Config: Config{Selection: claim}}
	whole.Count()
	run := whole.newRun()
	run.Candidate = *what
	return report.Build(run, whole.Forecast(what))
}

func untestedMusts(r *report.Report) []report.Unjudged {
	return slices.DeleteFunc(r.NotJudged(), func(u report.Unjudged) bool { return u.OutOfScope || spec.Default().Get(u.ID).Level != spec.Must })
}
