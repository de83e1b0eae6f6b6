package report

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
)

func TestABadgeNamesItsSubjectAndScope(t *testing.T) {
	green := badgeColorByVerdict[result.Conformant]
	for _, c := range []struct {
		tier     string
		features []string
		want     []string
	}{
		{"lab", nil, []string{green, ">my-proxy 1.0<", ">proxy: all profiles<"}},
		{"lab", []string{"SCTP"}, []string{badgeBlue, ">my-proxy 1.0<", ">proxy: only SCTP<"}},
		{"reference", nil, []string{">not a certificate<", ">reference<"}},
	} {
		r := Build(Run{
			Candidate: candidate.Description{Implementation: "my-proxy", Tier: c.tier}, Submitter: &Submitter{Project: "my-proxy", Version: "1.0"},
			Selection: &Selection{ClaimedSuites: []string{"proxy"}, Features: c.features},
		}, []result.Result{resultOf(spec.ProxySCTPForwarded, "a", result.Conformant)})
		badge := string(r.Badge())
		for _, want := range c.want {
			if !strings.Contains(badge, want) || strings.Contains(badge, green) != (c.want[0] == green) {
				t.Errorf("want %q in %s", want, badge)
			}
		}
		r.Catalogue = "sha256:00"
		if strings.Contains(string(r.Badge()), green) {
			t.Error("an unverified report has a green badge")
		}
	}
}

func TestProfilesCountWhatIsNotApplicable(t *testing.T) {
	r := Build(Run{}, []result.Result{resultOf(spec.AllocUnique, "a", result.Conformant), resultOf(spec.AllocUpperBandFirst, "b", result.NotApplicable)})
	if r.Profiles[0].Requirements.NotApplicable != 1 {
		t.Errorf("profiles %+v", r.Profiles)
	}
}

func TestACheckThatIsNoLongerTestedIsARegressionOnRequest(t *testing.T) {
	a, b := resultOf(spec.AllocUnique, "a", result.Conformant), resultOf(spec.AllocUnique, "b", result.Conformant)
	b.ServiceCIDR = "10.96.0.0/24"
	moved := b
	moved.ServiceCIDR = "10.96.0.0/27"
	old := Build(Run{}, []result.Result{a, b})
	for _, results := range [][]result.Result{{a}, {a, moved}, {b, resultOf(spec.AllocUnique, "a", result.NotJudged)}, {b, resultOf(spec.AllocUnique, "a", result.NotApplicable)}} {
		now := Build(Run{}, results)
		if changes := ChangesRequiringComplete(old, now); len(changes) != 1 || !Regressed(changes) || Regressed(Changes(old, now)) {
			t.Errorf("%v: changes %v", results, changes)
		}
	}
	if changes := ChangesRequiringComplete(Build(Run{}, []result.Result{a}), old); len(changes) > 0 {
		t.Errorf("an added check: %v", changes)
	}
}

func TestTerminalOutputRunsNoCommands(t *testing.T) {
	const text = "::error::a\n ::error::b ##[error]c\x1b[2J"
	var results []result.Result
	for i, v := range []result.Verdict{result.NonConformant, result.Unknown, result.NotJudged, result.NotApplicable} {
		x := resultOf(spec.Default().Requirements[i].ID, text, v)
		x.Reason, x.JudgedBy = text, text
		results = append(results, x)
	}
	results[0].Failure = &result.Failure{Message: text, Location: text, Reproduce: []string{text}}
	r := Build(Run{
		Submitter: &Submitter{Project: text}, Selection: &Selection{ClaimedSuites: []string{text}},
		Ended: []EndedProgram{{text, text, text}}, Residue: &environment.Residue{Left: []string{text}},
	}, results)
	var out bytes.Buffer
	for i := range r.Checks {
		new(Log).Write(&out, &r.Checks[i])
	}
	r.WriteReasons(&out, Palette{})
	r.WriteFailures(&out, Palette{}, nil)
	r.WriteSummary(&out, Palette{})
	WriteChanges(&out, Palette{}, Changes(&Report{}, r))
	out.WriteString(CoverageMarkdown([]Covered{{"a", r}}))
	out.Write(r.Badge())
	if found := regexp.MustCompile(`(?m)^\s*::.*|.*(##\[|\x1b).*`).FindAllString(out.String(), -1); found != nil {
		t.Errorf("commands in the output: %q", found)
	}
}

func TestKnownDeviationsAreLoggedOnRequest(t *testing.T) {
	c := &CheckVerdict{Result: resultOf(spec.AllocUnique, "a", result.NonConformant), KnownDeviation: &Expectation{Reason: "why"}}
	for _, show := range []bool{false, true} {
		var out bytes.Buffer
		(&Log{ShowKnownDeviations: show}).Write(&out, c)
		if (out.Len() > 0) != show {
			t.Errorf("ShowKnownDeviations %v: %q", show, &out)
		}
	}
}
