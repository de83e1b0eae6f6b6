package pipeline

import (
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
)

// Gaps says why a certificate could not be completed on a candidate even if every check passed. Without a claim, it is about
// the profile distribution.
func (p *Plan) Gaps(c candidate.Candidate) (gaps []string) {
	whole := Plan{Config: Config{Selection: runner.Selection{
		Profiles: p.Profiles, Features: p.Features, ClaimedSuites: p.ClaimedSuites, ServiceCIDRs: p.ServiceCIDRs, OtherRanges: true, Slow: true,
	}}}
	if p.Declare != nil {
		c = p.Declare(c)
	} else if len(p.Profiles)+len(p.Features) == 0 {
		whole.Profiles = []spec.Profile{spec.ProfileDistribution}
	}
	whole.Count()
	run := whole.newRun()
	run.Candidate = c.Describe()
	byRemedy := map[string][]report.Unjudged{}
	for _, u := range report.Build(run, whole.Forecast(&run.Candidate)).NotJudged() {
		if !u.OutOfScope && spec.Default().Get(u.ID).Level == spec.Must {
			byRemedy[u.By] = append(byRemedy[u.By], u)
		}
	}
	for _, remedy := range slices.Sorted(maps.Keys(byRemedy)) {
		first := byRemedy[remedy][0]
		gaps = append(gaps, fmt.Sprintf("MUST requirements such as %s (%d in all) cannot be tested, because %s; they need %s", first.ID, len(byRemedy[remedy]), first.Why, remedy))
	}
	return gaps
}
