package report

import (
	"slices"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// yamlReport is report.yaml. It follows the layout of Gateway API conformance reports, which reviewers already know.
type yamlReport struct {
	APIVersion       string            `json:"apiVersion"`
	Kind             string            `json:"kind"`
	Date             string            `json:"date"`
	SuiteVersion     string            `json:"suiteVersion"`
	Catalogue        string            `json:"catalogue,omitempty"`
	CatalogueVersion string            `json:"catalogueVersion"`
	Subject          string            `json:"subject"`
	Scope            string            `json:"scope"`
	Implementation   Submitter         `json:"implementation"`
	Judged           testedEnvironment `json:"judged"`
	Verdict          result.Verdict    `json:"verdict"`
	Sentence         string            `json:"sentence"`
	Profiles         []profileEntry    `json:"profiles"`
	Declarations     map[string]string `json:"declarations,omitempty"`
	KnownDeviations  []deviationEntry  `json:"knownDeviations,omitempty"`
}

type testedEnvironment struct {
	ControlPlane string            `json:"controlPlane"`
	DataPlane    string            `json:"dataPlane,omitempty"`
	ProxyMode    string            `json:"proxyMode,omitempty"`
	Tier         string            `json:"tier"`
	Components   map[string]string `json:"components,omitempty"`
	ServiceCIDRs []string          `json:"serviceCIDRs,omitempty"`
	Seed         int64             `json:"seed"`
	Partial      bool              `json:"partial,omitempty"`
}

type profileEntry struct {
	Name     string          `json:"name"`
	Core     profileResult   `json:"core"`
	Extended *extendedResult `json:"extended,omitempty"`
}

type profileResult struct {
	Result     string     `json:"result"`
	Statistics statistics `json:"statistics"`
	Failed     []spec.ID  `json:"failedRequirements,omitempty"`
	Undecided  []spec.ID  `json:"undecidedRequirements,omitempty"`
	NotJudged  []spec.ID  `json:"notJudgedRequirements,omitempty"`
	OutOfScope []spec.ID  `json:"outOfScopeRequirements,omitempty"`
}

type extendedResult struct {
	profileResult
	Supported         []string `json:"supportedFeatures,omitempty"`
	Unsupported       []string `json:"unsupportedFeatures,omitempty"`
	FailedFeatures    []string `json:"failedFeatures,omitempty"`
	UndecidedFeatures []string `json:"undecidedFeatures,omitempty"`
	Untested          []string `json:"untestedFeatures,omitempty"`
}

// addFeature lists an optional feature by its verdict, which is empty if it is not claimed or does not apply.
func (e *extendedResult) addFeature(name spec.Profile, v result.Verdict) {
	list := &e.Unsupported
	switch v {
	case result.Conformant, InPart:
		list = &e.Supported
	case result.NonConformant, AsExpected:
		list = &e.FailedFeatures
	case result.Unknown:
		list = &e.UndecidedFeatures
	case result.NotJudged:
		list = &e.Untested
	}
	*list = append(*list, string(name))
}

type statistics struct {
	Passed  int `json:"passed"`
	Failed  int `json:"failed"`
	Skipped int `json:"skipped"`
}

type deviationEntry struct {
	Requirement spec.ID `json:"requirement"`
	Reason      string  `json:"reason"`
	Source      string  `json:"source,omitempty"`
}

// add counts the verdict on a requirement. Known deviations count as skipped, because they neither pass nor fail.
func (s *profileResult) add(v *RequirementVerdict) {
	switch {
	case v.Level == spec.Must && v.OutOfScope:
		s.OutOfScope = append(s.OutOfScope, v.ID)
	case v.Level == spec.Must && v.Verdict == result.NotJudged:
		s.NotJudged = append(s.NotJudged, v.ID)
	case v.Level != spec.Must || v.isUntestedOrInapplicable() || v.KnownDeviation:
		s.Statistics.Skipped++
	case v.Verdict == result.Conformant:
		s.Statistics.Passed++
	case v.Verdict == result.Unknown:
		s.Undecided = append(s.Undecided, v.ID)
	default:
		s.Statistics.Failed++
		s.Failed = append(s.Failed, v.ID)
	}
}

// setResult sets Result to "failure" if a MUST failed, "partial" if a MUST is inconclusive or untested or none passed, and otherwise "success".
func (s *profileResult) setResult() {
	switch {
	case s.Statistics.Failed > 0:
		s.Result = "failure"
	case len(s.Undecided) > 0 || len(s.NotJudged) > 0 || s.Statistics.Passed == 0:
		s.Result = "partial"
	default:
		s.Result = "success"
	}
}

// YAML renders the report in the layout of Gateway API conformance reports. Each profile that is not an optional feature has
// a core result for its MUST requirements. Optional features form the extended result of the core profile.
func (r *Report) YAML() ([]byte, error) {
	c, o, catalogue := &r.Candidate, r.Overview(), r.catalogue()
	out := yamlReport{
		APIVersion: "conformance.service-conformance.github.io/v1", Kind: "ConformanceReport", Date: r.Started.Format(time.RFC3339), SuiteVersion: r.SuiteVersion,
		Catalogue: r.Catalogue, CatalogueVersion: o.Catalogue, Subject: o.Subject, Scope: o.Scope, Verdict: o.Verdict, Sentence: r.Sentence(),
		Judged: testedEnvironment{
			ControlPlane: c.Implementation + " " + c.Version, DataPlane: c.DataPlane.String(), ProxyMode: c.ProxyMode, Tier: c.Tier, Components: c.Components, Seed: r.Seed,
			Partial: r.Partial(), ServiceCIDRs: r.TestedServiceCIDRs(),
		},
		Implementation: Submitter{Project: c.Implementation, Version: c.Version},
	}
	if r.Submitter != nil {
		out.Implementation = *r.Submitter
	}
	if len(c.Declarations) > 0 {
		out.Declarations = map[string]string{}
		for name, value := range c.Declarations {
			out.Declarations[string(name)] = value
		}
	}
	features, verdicts := &extendedResult{}, map[spec.Profile]result.Verdict{}
	claim := r.claim(catalogue)
	for i := range r.Requirements {
		v := &r.Requirements[i]
		if q := catalogue.Get(v.ID); q != nil && claim.Implies(q) { // the requirement counts only toward the wider profile that implies it
			continue
		}
		if spec.IsOptional(string(v.Profile)) {
			features.add(v)
			continue
		}
		at := slices.IndexFunc(out.Profiles, func(p profileEntry) bool { return p.Name == string(v.Profile) })
		if at < 0 {
			at = len(out.Profiles)
			out.Profiles = append(out.Profiles, profileEntry{Name: string(v.Profile)})
		}
		out.Profiles[at].Core.add(v)
	}
	for _, v := range r.verdictsWithoutResults() {
		at := slices.IndexFunc(out.Profiles, func(p profileEntry) bool { return p.Name == string(v.Profile) })
		switch {
		case spec.IsOptional(string(v.Profile)):
			features.add(&v)
			verdicts[v.Profile] = result.NotJudged
		case at >= 0:
			out.Profiles[at].Core.add(&v)
		}
	}
	standings := r.Profiles
	for _, p := range standings {
		verdicts[p.Profile] = p.Verdict
		if p.Profile.Parts() != nil {
			whole := profileEntry{Name: string(p.Profile)}
			for i := range r.Requirements {
				if v := &r.Requirements[i]; r.countsToward(p.Profile, v) {
					whole.Core.add(v)
				}
			}
			out.Profiles = append(out.Profiles, whole)
		}
	}
	slices.SortFunc(out.Profiles, func(a, b profileEntry) int { return spec.CompareProfiles(spec.Profile(a.Name), spec.Profile(b.Name)) })
	for i := range out.Profiles {
		entry := &out.Profiles[i]
		entry.Core.setResult()
		incomplete := func(p ProfileVerdict) bool {
			return string(p.Profile) == entry.Name && p.Verdict != result.Conformant
		}
		if entry.Core.Result == "success" && slices.ContainsFunc(standings, incomplete) {
			entry.Core.Result = "partial"
		}
	}
	for _, p := range catalogue.Profiles() {
		if spec.IsOptional(string(p)) {
			features.addFeature(p, verdicts[p])
		}
	}
	features.setResult()
	if features.Result == "success" && slices.ContainsFunc(standings, func(p ProfileVerdict) bool { return spec.IsOptional(string(p.Profile)) && p.Verdict == InPart }) {
		features.Result = "partial"
	}
	if len(out.Profiles) == 0 || out.Profiles[0].Name != string(spec.ProfileCore) {
		core := profileEntry{Name: string(spec.ProfileCore)}
		core.Core.setResult()
		out.Profiles = append([]profileEntry{core}, out.Profiles...)
	}
	out.Profiles[0].Extended = features
	named := map[spec.ID]bool{}
	for i := range r.Checks {
		if x := r.Checks[i].KnownDeviation; x != nil && !named[x.Requirement] {
			named[x.Requirement], out.KnownDeviations = true, append(out.KnownDeviations, deviationEntry{x.Requirement, x.Reason, x.Source})
		}
	}
	return yaml.Marshal(out)
}
