package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/glob"
)

func TestAHealthyClusterReadsAsAPass(t *testing.T) {
	known := Expectations{Deviations: []Expectation{
		{Requirement: spec.AllocUpdateFreesOwn, Class: deviation.Bug, Universal: true},
		{Requirement: spec.APIStatusConditionFields, Class: deviation.Intended, Universal: true},
		{Requirement: spec.ProxyAffinityTimeout, Class: deviation.Bug, ProxyMode: "ipvs"},
	}}
	results := []result.Result{
		resultOf(spec.AllocUnique, "a", result.Conformant), resultOf(spec.AllocUpperBandFirst, "a", result.Conformant),
		notTestedResult(spec.AllocBandOffsetFormula, "a"), notTestedResult(spec.AllocRecordSurvivesRestart, "a"),
	}
	outside := result.Omission{Path: "external clients", Reason: "there are none", TestedBy: "--outside"}
	results[0].Omitted, results[1].Omitted = []result.Omission{outside}, []result.Omission{{Path: "hosts", Reason: "they are forbidden"}, outside}
	for _, x := range known.Deviations {
		results = append(results, resultOf(x.Requirement, "a", result.NonConformant))
	}
	what := plainCluster()
	what.ProxyMode = "ipvs"
	r := Build(Run{Candidate: what, Expectations: known}, results)
	restart := &r.Checks[slices.IndexFunc(r.Checks, func(c CheckVerdict) bool { return c.Requirements[0] == spec.AllocRecordSurvivesRestart })]
	restart.OutOfScope = r.Exemption(restart, &catalogues.Check{Needs: []spec.Capability{spec.RestartControlPlane}})
	faces := renderAllFormats(t, r.recomputed((*CheckVerdict).Deviations))
	const want = `verdict: conformant in part, no MUST requirement failed, but not everything was tested (exit code 0)
  band offsets       not tested
  upper band first   passed in part (1 MUST requirement is not fully tested)
  conflicts          passed in part (4 MUST requirements are not fully tested, 1 known deviation)
  field rules        not applicable
  session affinity   expected failure
  traffic policies   not applicable

  known deviation    3 requirements (2 MUST): 2 known Kubernetes bugs, 1 deviation that Kubernetes intends
                     only in ipvs mode, and so not in a certificate: proxy-affinity-timeout
  not tested         needs --slow: alloc-band-offset-formula
                     needs --outside: external clients in 2 checks
                     they are forbidden: hosts in 1 check
                     not required of one cluster: 1 needing control of components
  requirements       2 passed, 3 known deviations, 2 not tested
  run                0.0 s, seed 0
`
	if faces["text"] != want {
		t.Errorf("got\n%s\nwant\n%s", faces["text"], want)
	}
	for _, name := range []string{"md", "html"} {
		top, _, _ := strings.Cut(faces[name], map[string]string{"md": "\n## ", "html": `id="h-counts"`}[name])
		for _, want := range []string{"2 known Kubernetes bugs", "needs --slow", "external clients in 2 checks", "1 needing control of components", "session affinity"} {
			if !strings.Contains(top, want) {
				t.Errorf("%s does not open with %q", name, want)
			}
		}
	}
}

func TestAFailureIsNamedWithItsBehavior(t *testing.T) {
	should := spec.APIStatusConditionFields
	text := renderAllFormats(t, Build(Run{}, []result.Result{resultOf(spec.AllocDuplicateRefused, "a", result.NonConformant), resultOf(should, "b", result.NonConformant)}))["text"]
	for _, want := range []string{
		"verdict: non-conformant, 1 of 1 tested MUST requirement failed (exit code 1)\n", "conflicts          failed: alloc-duplicate-refused\n",
		"  alloc-duplicate-refused (MUST)\n", string(should) + " (SHOULD)\n", "failed: core",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the summary does not say %q:\n%s", want, text)
		}
	}
}

func TestEveryExemptionHasItsWords(t *testing.T) {
	for need, exemption := range exemptionByCapability {
		if !slices.ContainsFunc(exemptionLabels, func(x exemptionLabel) bool { return x.exemption == exemption && words.Has(x.translationKey) }) {
			t.Errorf("%s: the summary would not count %s", need, exemption)
		}
	}
}

func TestEveryBehaviorNamesRequirements(t *testing.T) {
	for _, b := range sixbehaviors.All() {
		if !words.Has(b.Name) {
			t.Errorf("%s has no word", b.Name)
		}
		for _, id := range b.DefinedBy {
			if q := spec.Default().Get(id); q == nil || q.Level != spec.Must || !slices.Contains(spec.ProfileDistribution.Parts(), q.Profile) {
				t.Errorf("%s is defined by %s, which is no MUST of distribution", b.Name, id)
			}
		}
		for _, pattern := range b.Requirements {
			matches := glob.Compile(pattern)
			if !slices.ContainsFunc(spec.Default().Requirements, func(q spec.Requirement) bool { return matches(string(q.ID)) }) {
				t.Errorf("%s: %s matches no requirement", b.Name, pattern)
			}
		}
	}
}

func TestEachServiceCIDRIsPictured(t *testing.T) {
	allocated := func(name string, v result.Verdict, cidr string, offsets ...int) result.Result {
		r := resultOf(spec.AllocDynamicAssigned, name, v)
		r.Evidence = []result.Evidence{{Addresses: &result.Addresses{ServiceCIDR: cidr, Offsets: offsets}}}
		return r
	}
	r := Build(Run{}, []result.Result{
		allocated("few", result.Conformant, "10.96.0.0/24", 100), allocated("more", result.Conformant, "10.96.0.0/24", 17, 254, 1, 2, 16),
		allocated("passed", result.Conformant, "10.96.0.0/16", 300, 400), allocated("failed", result.NonConformant, "10.96.0.0/16", 256),
		allocated("small", result.Conformant, "10.96.0.0/29", 6),
	})
	var got []string
	for _, p := range r.cidrPictures() {
		got = append(got, p.CIDR.String()+" "+p.text()+" "+p.Words().String())
	}
	want := []string{
		"10.96.0.0/16 |.......+|................................| 1 of 256 in the lower band, 0 of 65278 in the upper band",
		"10.96.0.0/24 |#......+|+..............................+| 3 of 16 in the lower band, 2 of 238 in the upper band",
		"10.96.0.0/29 |...................................######| 1 of 6; too small to have bands",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if faces := renderAllFormats(t, r); strings.Count(faces["html"], `class="lower"`) != 2+4 || !strings.Contains(faces["md"], "|#......+|") {
		t.Errorf("the reports do not show the pictures:\n%s", faces["md"])
	}
}

func TestTriggersOmitThePremise(t *testing.T) {
	needs := []string{"sessionAffinity: ClientIP", "internalTrafficPolicy: Local"}
	for id, want := range map[spec.ID][]string{spec.ProxyAffinityTimeout: needs[1:], spec.ProxyInternalLocalDrops: needs[:1], spec.ProxyExternalLocalDrops: needs} {
		if got := triggeringSettings(id, needs); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", id, got, want)
		}
	}
}

func TestALongObservationStaysOutOfTheSummary(t *testing.T) {
	failed := resultOf(spec.AllocUnique, "a", result.NonConformant)
	outcomes := failed.Recorded()
	outcomes[0].Observations = []verdict.Case{{Observed: verdict.Observation{Text: strings.Repeat("kubectl ", 70)}}}
	faces := renderAllFormats(t, Build(runStartedAt(1), []result.Result{failed.WithOutcomes(outcomes)}))
	top, _, _ := strings.Cut(faces["html"], `id="h-scope"`)
	if strings.Contains(faces["text"], "kubectl") || !strings.Contains(top, "kubectl kubectl") {
		t.Errorf("want the observation only among the failures, which precede the scope; the summary is:\n%s", faces["text"])
	}
}
