package report

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func verdictsByCheckName(r *Report) map[string]result.Verdict {
	all := map[string]result.Verdict{}
	for _, c := range r.Checks {
		all[c.DisplayName()] = c.Verdict
	}
	return all
}

func TestMergeNamesTheRangeOfEachClusterAndWeighsVerdicts(t *testing.T) {
	a, b, c := spec.AllocUnique, spec.AllocUpperBandFirst, spec.AllocDynamicInRange
	ranged := resultOf(b, "y", result.Conformant)
	ranged.ServiceCIDR = "10.96.0.0/24"
	single := candidate.Description{Implementation: "kubernetes", Version: "v1.37.1", Tier: "cluster", Capabilities: []spec.Capability{spec.SingleStack}}
	dual := candidate.Description{Implementation: "kubernetes", Capabilities: []spec.Capability{spec.DualStack}}
	first := Build(Run{Planned: 3, Candidate: single},
		[]result.Result{resultOf(a, "x", result.Conformant), ranged, resultOf(c, "z", result.NotApplicable)})
	ranged.ServiceCIDR, ranged.Verdict, ranged.Reason = "10.96.0.0/20", result.Unknown, "because"
	second := Build(Run{Planned: 4, Interrupted: true, Candidate: dual},
		[]result.Result{resultOf(a, "x", result.NonConformant), ranged, resultOf(c, "z", result.Conformant)})

	r := Merge(Run{Candidate: candidate.Description{Tier: "kind"}, Started: time.Now()}, []Part{{"10.96.0.0/24", first}, {"10.96.0.0/20", second}})

	want := map[string]result.Verdict{
		string(a) + ": x [10.96.0.0/24]": result.Conformant, string(a) + ": x [10.96.0.0/20]": result.NonConformant,
		string(b) + ": y [10.96.0.0/24]": result.Conformant, string(b) + ": y [10.96.0.0/20]": result.Unknown,
		string(c) + ": z [10.96.0.0/24]": result.NotApplicable, string(c) + ": z [10.96.0.0/20]": result.Conformant,
	}
	got := verdictsByCheckName(r)
	if len(got) != len(r.Checks) || len(got) != len(want) {
		t.Errorf("results %v, want %v", got, want)
	}
	for name, v := range want {
		if got[name] != v {
			t.Errorf("%s is %q, want %q", name, got[name], v)
		}
	}
	byID := map[spec.ID]result.Verdict{}
	for _, v := range r.Requirements {
		byID[v.ID] = v.Verdict
	}
	if byID[a] != result.NonConformant || byID[b] != result.Unknown || byID[c] != result.Conformant {
		t.Errorf("requirements %v", byID)
	}
	if r.Candidate.Tier != "kind" || r.Candidate.Version != "v1.37.1" || len(r.Candidate.Capabilities) != 2 {
		t.Errorf("candidate %+v", r.Candidate)
	}
	if !r.Interrupted || r.NotRun != 1 {
		t.Errorf("interrupted %v, %d not run; want what the second part says", r.Interrupted, r.NotRun)
	}
}

func TestMergeGivesTheReasonOfTheClusterThatCarriesTraffic(t *testing.T) {
	untested := func(reason string, capabilities ...spec.Capability) *Report {
		r := resultOf(spec.ProxyEveryWay, "x", result.NotJudged)
		r.Reason = reason
		return Build(Run{Planned: 1, Candidate: candidate.Description{Capabilities: capabilities}}, []result.Result{r})
	}
	r := Merge(Run{}, []Part{{"10.96.0.0/24", untested("no data plane")}, {"10.96.0.0/16", untested("slow", spec.DataPlane)}})
	if len(r.Checks) != 1 || r.Checks[0].Reason != "slow" || r.NotRun != 0 {
		t.Errorf("checks %+v, %d not run; want only the reason of the second cluster", r.Checks, r.NotRun)
	}
}

func TestMergeOfOnePartChangesNoName(t *testing.T) {
	one := Build(Run{Planned: 1}, []result.Result{resultOf(spec.AllocUnique, "x", result.Conformant)})
	r := Merge(Run{}, []Part{{"10.96.0.0/24", one}})
	if got := verdictsByCheckName(r); got[string(spec.AllocUnique)+": x"] != result.Conformant {
		t.Errorf("results %v", got)
	}
}

func TestMergeKeepsOneResultOfAFixedRange(t *testing.T) {
	of := func(v result.Verdict) *Report {
		r := resultOf(spec.AllocUnique, "x", v)
		r.ServiceCIDR = "10.96.0.0/28"
		return Build(Run{Planned: 1}, []result.Result{r})
	}
	other := of(result.NotApplicable)
	for _, order := range [][]Part{
		{{"10.96.0.0/24", of(result.NotApplicable)}, {"10.97.0.0/24", of(result.Conformant)}, {"10.96.0.0/20", other}},
		{{"10.97.0.0/24", of(result.Conformant)}, {"10.96.0.0/24", of(result.NotApplicable)}, {"10.96.0.0/20", other}},
	} {
		r := Merge(Run{}, order)
		if len(r.Checks) != 1 || r.Checks[0].Verdict != result.Conformant || r.NotRun != 0 {
			t.Errorf("checks %+v, %d not run", r.Checks, r.NotRun)
		}
	}
}

// A known deviation that occurs on only one Service CIDR covers that failure, and is not an unexpected pass on the other.
func TestMergeHoldsExpectationsAgainstAllClusters(t *testing.T) {
	known := Expectations{Deviations: []Expectation{{Requirement: spec.AllocUnique, Reason: "r"}}}
	part := func(cidr string, v result.Verdict) Part {
		return Part{cidr, Build(Run{Planned: 1, Expectations: known}, []result.Result{resultOf(spec.AllocUnique, "x", v)})}
	}
	r := Merge(Run{Expectations: known}, []Part{part("10.96.0.0/24", result.Conformant), part("10.96.0.0/20", result.NonConformant)})
	if r.ExitCode() != ExitConformant || len(r.UnexpectedPasses) != 0 {
		t.Errorf("exit code %d, unexpected passes %v", r.ExitCode(), r.UnexpectedPasses)
	}
}

func TestAClusterThatDidNotStartGivesAValidReport(t *testing.T) {
	unknown := resultOf(spec.AllocUnique, "x", result.Unknown)
	unknown.Reason = "no cluster"
	r := Build(Run{Planned: 1}, []result.Result{unknown})
	if len(r.Checks) != 1 || r.Checks[0].Verdict != result.Unknown || r.Checks[0].Reason != "no cluster" || r.ExitCode() != ExitUnknown {
		t.Errorf("got %+v, exit code %d", r.Checks, r.ExitCode())
	}
	raw, err := os.ReadFile("../../docs/report.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	data, err := json.Marshal(Merge(Run{Candidate: candidate.Description{Tier: "kind"}}, []Part{{"10.96.0.0/24", r}}))
	if err != nil {
		t.Fatal(err)
	}
	if problems := validateAgainst(t, raw, data); len(problems) > 0 {
		t.Errorf("%v\n%s", problems, data)
	}
}

func TestReadReturnsWhatFinishWrote(t *testing.T) {
	dir := t.TempDir()
	folder, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	wrote := Build(Run{Planned: 2, Seed: 7}, []result.Result{resultOf(spec.AllocUnique, "x", result.NonConformant), resultOf(spec.AllocUnique, "y", result.Unknown)})
	if _, err := folder.Finish(wrote); err != nil {
		t.Fatal(err)
	}
	read, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if read.Seed != 7 || !slices.EqualFunc(read.Checks, wrote.Checks, func(a, b CheckVerdict) bool { return a.Check == b.Check && a.Verdict == b.Verdict }) {
		t.Errorf("got %+v", read)
	}
	if _, err := Open(t.TempDir()); err == nil {
		t.Error("an empty folder was read")
	}
}
