package report

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/util/owned"
)

// must is any requirement of level MUST, should any of level SHOULD.
func requirement(t *testing.T, level spec.Level) spec.ID {
	t.Helper()
	for _, r := range spec.Default().Requirements {
		if r.Level == level {
			return r.ID
		}
	}
	t.Fatalf("the catalogue has no requirement of level %s", level)
	return ""
}

// untitledBug is how a verdict names a bug of the API server whose check has no usable title.
func untitledBug(id spec.ID) string {
	rule, _, _ := strings.Cut(spec.Default().Get(id).Statement, ". ")
	return `the API server breaks the rule "` + strings.TrimSuffix(rule, ".") + `" (` + string(id) + ")"
}

func resultOf(id spec.ID, name string, v result.Verdict) result.Result {
	r := result.Result{Suite: "allocation", Check: string(id) + ": " + name, Requirements: []spec.ID{id}, Verdict: v}
	switch v {
	case result.NonConformant:
		r.Failure = &result.Failure{Message: "expected a\nobserved \x00b", Location: "allocation/x.go:1", Reproduce: []string{"kubectl get"}}
	case result.Unknown, result.NotJudged, result.NotApplicable:
		r.Reason = "because"
	}
	return r
}

func TestExitCode(t *testing.T) {
	must, should := requirement(t, spec.Must), requirement(t, spec.Should)
	known := Expectations{Deviations: []Expectation{{Requirement: must, Check: "*: x*", Reason: "it does", Versions: ">=1.37"}}}
	inIPVS := Expectations{Deviations: []Expectation{{Requirement: must, Reason: "it does", ProxyMode: "ipvs"}}}
	seldom := Expectations{Deviations: []Expectation{{Requirement: must, Reason: "it may", Intermittent: true}}}
	expired := Expectations{Deviations: []Expectation{{Requirement: must, Reason: "it does", Expires: "2020-01-01", Own: true}}}
	known.FailOnUnexpectedPass = true
	for name, c := range map[string]struct {
		results      []result.Result
		expectations Expectations
		proxyMode    string
		planned      int
		want         int
	}{
		"deviation of this proxy mode":           {results: []result.Result{resultOf(must, "a", result.NonConformant)}, expectations: inIPVS, proxyMode: "ipvs", want: 0},
		"all conformant":                         {results: []result.Result{resultOf(must, "a", result.Conformant), resultOf(must, "b", result.NotApplicable)}, want: 0},
		"one non-conformant":                     {results: []result.Result{resultOf(must, "a", result.Conformant), resultOf(must, "b", result.NonConformant), resultOf(must, "c", result.Unknown)}, want: 1},
		"a SHOULD does not decide":               {results: []result.Result{resultOf(must, "a", result.Conformant), resultOf(should, "b", result.NonConformant)}, want: 0},
		"a SHOULD alone":                         {results: []result.Result{resultOf(should, "b", result.Conformant), resultOf(must, "a", result.NotApplicable)}, want: 0},
		"a SHOULD alone that is unknown":         {results: []result.Result{resultOf(should, "b", result.Unknown)}, want: 2},
		"intermittent deviation that shows":      {results: []result.Result{resultOf(must, "a", result.NonConformant)}, expectations: seldom, want: 0},
		"intermittent deviation that does not":   {results: []result.Result{resultOf(must, "a", result.Conformant)}, expectations: seldom, want: 0},
		"unknown":                                {results: []result.Result{resultOf(must, "a", result.Conformant), resultOf(must, "b", result.Unknown)}, want: 2},
		"nothing decided":                        {results: []result.Result{resultOf(must, "a", result.NotApplicable)}, want: 2},
		"nothing ran":                            {planned: 3, want: 2},
		"a result is missing":                    {results: []result.Result{resultOf(must, "a", result.Conformant)}, planned: 2, want: 2},
		"known deviation":                        {results: []result.Result{resultOf(must, "a", result.Conformant), resultOf(must, "x1", result.NonConformant)}, expectations: known, want: 0},
		"deviation of another check":             {results: []result.Result{resultOf(must, "y", result.NonConformant), resultOf(must, "x", result.NonConformant)}, expectations: known, want: 1},
		"expected failure that passes":           {results: []result.Result{resultOf(must, "x", result.Conformant)}, expectations: known, want: 1},
		"expected failure that does not apply":   {results: []result.Result{resultOf(must, "a", result.Conformant), resultOf(must, "x", result.NotApplicable)}, expectations: known, want: 0},
		"deviation of another proxy mode":        {results: []result.Result{resultOf(must, "a", result.NonConformant)}, expectations: inIPVS, want: 1},
		"an expired expectation does not excuse": {results: []result.Result{resultOf(must, "a", result.NonConformant)}, expectations: expired, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := Build(Run{Candidate: candidate.Description{Version: "v1.37.1", ProxyMode: c.proxyMode}, Started: time.Now(), Planned: max(c.planned, len(c.results)), Expectations: c.expectations}, c.results)
			if got := r.ExitCode(); got != c.want {
				t.Errorf("exit code %d, want %d (verdict %s)", got, c.want, r.VerdictLine())
			}
		})
	}
}

func TestVerdictLineNamesWhatIsNotMetAndDecidesNothing(t *testing.T) {
	must, should, may := requirement(t, spec.Must), requirement(t, spec.Should), requirement(t, spec.May)
	results := []result.Result{
		resultOf(must, "a", result.Conformant), resultOf(should, "b", result.NonConformant), resultOf(should, "c", result.NonConformant), resultOf(may, "d", result.NonConformant),
	}
	if got, want := Build(Run{Planned: 4}, results).VerdictLine(), "conformant; also failed: "+string(should)+" (SHOULD), "+string(may)+" (MAY)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	results = results[:3]
	known := Expectations{Deviations: []Expectation{{Requirement: should, Reason: "it does"}}}
	if got, want := Build(Run{Planned: 3, Expectations: known}, results).VerdictLine(), "conformant except for 1 known deviation"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReportIsDeterministic(t *testing.T) {
	must := requirement(t, spec.Must)
	results := []result.Result{
		resultOf(must, "a", result.Conformant), resultOf(must, "b", result.NonConformant), resultOf(must, "c", result.Unknown), resultOf(must, "d", result.NotApplicable),
	}
	var first []byte
	for range 5 {
		rand.Shuffle(len(results), func(i, j int) { results[i], results[j] = results[j], results[i] })
		data, err := json.Marshal(Build(Run{Planned: 4}, results))
		if err != nil {
			t.Fatal(err)
		}
		if first == nil {
			first = data
		} else if !bytes.Equal(first, data) {
			t.Fatalf("the order of results shows:\n%s\n%s", first, data)
		}
	}
}

func TestJUnitMapsVerdicts(t *testing.T) {
	must := requirement(t, spec.Must)
	known := Expectations{Deviations: []Expectation{{Requirement: must, Check: "*: e", Reason: "it does"}}}
	r := Build(Run{Planned: 5, Expectations: known, Started: time.Now()}, []result.Result{
		resultOf(must, "a", result.Conformant), resultOf(must, "b", result.NonConformant), resultOf(must, "c", result.Unknown), resultOf(must, "d", result.NotApplicable),
		resultOf(must, "e", result.NonConformant),
	})
	data, err := r.JUnit()
	if err != nil {
		t.Fatal(err)
	}
	var suites junitSuites
	if err := xml.Unmarshal(data, &suites); err != nil {
		t.Fatalf("not XML: %v\n%s", err, data)
	}
	if suites.Tests != 5 || suites.Failures != 1 || suites.Errors != 1 || suites.Suites[0].Skipped != 2 {
		t.Errorf("counts: %+v", suites)
	}
	cases := suites.Suites[0].Cases
	if cases[1].Failure == nil || cases[1].Failure.Type != "non-conformant" || cases[2].Error == nil || cases[3].Skipped == nil || cases[3].Skipped.Message != "not applicable: because" {
		t.Errorf("verdicts are not mapped: %s", data)
	}
	if cases[4].Skipped == nil || cases[4].Skipped.Message != "known deviation: it does" {
		t.Errorf("a known deviation is not skipped with its reason: %s", data)
	}
}

func TestFolderKeepsResultsOfACrashAndReplacesThemWhenDone(t *testing.T) {
	dir := t.TempDir()
	f, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	must := requirement(t, spec.Must)
	one := resultOf(must, "a", result.Conformant)
	if err := f.Add(&one); err != nil {
		t.Fatal(err)
	}
	partial, err := os.ReadFile(filepath.Join(dir, partialFile))
	if err != nil || !strings.Contains(string(partial), `"verdict":"conformant"`) {
		t.Fatalf("the result is not on disk: %s %v", partial, err)
	}
	if _, err := f.Finish(Build(Run{Planned: 1}, []result.Result{one})); err != nil {
		t.Fatal(err)
	}
	entries, _ := os.ReadDir(dir)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if strings.Join(names, " ") != strings.Join([]string{owned.RecordFile, JUnitFile, HTMLFile, JSONFile, MarkdownFile, YAMLFile, RequirementsFile}, " ") {
		t.Errorf("files: %v", names)
	}
}

func TestRunsThatCannotWriteTheirReportKeepTheLastCompleteOne(t *testing.T) {
	dir := t.TempDir()
	for seed := range int64(4) {
		f, err := OpenFolder(dir)
		if err != nil {
			t.Fatal(err)
		}
		if r := Build(Run{Seed: seed + 1}, nil); seed == 0 {
			_, err = f.Finish(r)
		} else { // the disk is full before report.json is written
			_, err = r.WriteFormats(dir, DefaultFormats()...)
		}
		if err = errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
	}
	previous := filepath.Join(dir, PreviousFolder)
	if r, err := Open(previous); err != nil || r.Seed != 1 {
		t.Errorf("the complete report is gone: %v", err)
	}
	if mixed, _ := filepath.Glob(previous + "/*.2"); len(mixed) > 0 {
		t.Errorf("files of another run are beside it: %q", mixed)
	}
}

func TestOpenFolderRefusesWhatCannotBeWritten(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenFolder(file); err == nil || !strings.Contains(err.Error(), "--report-dir") {
		t.Errorf("got %v", err)
	}
}

func TestExpectationsAreValidated(t *testing.T) {
	must := string(requirement(t, spec.Must))
	for text, want := range map[string]string{
		"deviations: [{requirement: api-no-such-thing, reason: r}]":              "unknown requirement",
		"deviations: [{requirement: " + must + "}]":                              "a reason is required",
		"deviations: [{requirement: " + must + ", reason: r, versions: latest}]": "versions",
		"deviations: [{requirement: " + must + ", reason: r, expires: soon}]":    "not a date",
		"deviations: [{requirement: " + must + ", reason: r, waitsFor: a fix}]":  "expires must give",
		"deviation: []": "unknown field",
	} {
		if _, err := parseExpectations("f.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestChecksLearnOnlyOfTheDeviationsInForce(t *testing.T) {
	run := Run{Candidate: candidate.Description{Version: "v1.37.1", ProxyMode: "iptables"}, Started: time.Date(2021, 1, 1, 0, 0, 0, 0, time.UTC)}
	run.Expectations = parseUserExpectations(t, `deviations:
- {requirement: alloc-unique, reason: r, versions: ">=1.33"}
- {requirement: alloc-dynamic-in-range, reason: r, versions: "<1.33"}
- {requirement: alloc-dynamic-in-range, reason: r, expires: 2020-01-01}
- {requirement: alloc-dynamic-in-range, reason: r, symptom: words}
- {requirement: alloc-upper-band-first, reason: r, proxyMode: ipvs}`)
	if known := run.KnownBugs(); len(known) != 1 || known[0].Requirement != spec.AllocUnique {
		t.Errorf("got %v", known)
	}
}

func TestAFailureDecidesOnlyWhatItsDemandIsAbout(t *testing.T) {
	a, b, c := spec.AllocUnique, spec.AllocUpperBandFirst, spec.AllocDynamicInRange
	failed := result.Result{Check: "x", Requirements: []spec.ID{a, b, c}, Verdict: result.NonConformant,
		Failure: &result.Failure{Message: "m", Violated: []spec.ID{b}, Undecided: []spec.ID{c}}}
	r := Build(Run{Planned: 1}, []result.Result{failed})
	got := map[spec.ID]result.Verdict{}
	for _, v := range r.Requirements {
		got[v.ID] = v.Verdict
	}
	if got[a] != result.Conformant || got[b] != result.NonConformant || got[c] != result.Unknown || len(r.ByID()[c].BlockedBy) == 0 {
		t.Errorf("verdicts %v", got)
	}
	about := func(id spec.ID) Expectations {
		return Expectations{Deviations: []Expectation{{Requirement: id, Reason: "r"}}}
	}
	if r := Build(Run{Planned: 1, Expectations: about(a)}, []result.Result{failed}); r.ExitCode() != ExitNonConformant {
		t.Errorf("an expectation about another requirement excused the failure: %s", r.VerdictLine())
	}
	if r := Build(Run{Planned: 1, Expectations: about(b)}, []result.Result{failed}); r.Verdict != InPart || r.Summary.Requirements.NotJudged != 1 {
		t.Errorf("what the check did not come to is not judged, not %s", r.VerdictLine())
	}
}

func TestPublishedExpectationsAreDeviationsInTheCatalogue(t *testing.T) {
	if err := CheckPublished(); err != nil {
		t.Error(err)
	}
	published, err := PublishedExpectations(&candidate.Description{Implementation: "kubernetes", DataPlane: candidate.Implementation{Name: "kube-proxy"}})
	if err != nil || len(published.Deviations) == 0 {
		t.Fatalf("%d published expectations, %v", len(published.Deviations), err)
	}
	for _, x := range published.Deviations {
		if len(spec.Default().Get(x.Requirement).Deviations) == 0 {
			t.Errorf("%s: the list expects a failure that the catalogue does not show", x.Requirement)
		}
	}
}

// TestExpectationsOfEachPart: the author of another proxy keeps the known deviations of the API server, and none of kube-proxy's.
func TestExpectationsOfEachPart(t *testing.T) {
	count := func(controlPlane, dataPlane string) (ofControlPlane, ofDataPlane int) {
		published, err := PublishedExpectations(&candidate.Description{Implementation: controlPlane, DataPlane: candidate.Implementation{Name: dataPlane}})
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range published.Deviations {
			if spec.Default().Get(x.Requirement).Part() == spec.DataPlanePart {
				ofDataPlane++
			} else {
				ofControlPlane++
			}
		}
		return ofControlPlane, ofDataPlane
	}
	if c, d := count("kubernetes", "my-proxy"); c == 0 || d != 0 {
		t.Errorf("another proxy beside Kubernetes: %d and %d deviations", c, d)
	}
	if c, d := count("my-api", "kube-proxy"); c != 0 || d == 0 {
		t.Errorf("kube-proxy beside another API server: %d and %d deviations", c, d)
	}
	if c, d := count("kubernetes", ""); c == 0 || d != 0 {
		t.Errorf("a proxy that is not known: %d and %d deviations", c, d)
	}
}

// Dashboards read JUnit, pipelines the exit code: they must not differ.
func TestJUnitIsRedExactlyIfTheExitCodeSaysSo(t *testing.T) {
	var ids []spec.ID
	for _, r := range spec.Default().Requirements {
		if (r.Level == spec.Must || r.Level == spec.Should) && len(ids) < 60 {
			ids = append(ids, r.ID)
		}
	}
	verdicts := []result.Verdict{result.Conformant, result.Conformant, result.Conformant, result.NonConformant, result.Unknown, result.NotApplicable}
	codes := map[int]int{}
	for seed := range effort.Samples(uint64(3000)) {
		random := rand.New(rand.NewPCG(seed, 1))
		var results []result.Result
		run := Run{Planned: random.IntN(6), Interrupted: random.IntN(12) == 0}
		if random.IntN(20) == 0 {
			run.Ended = []EndedProgram{{Program: "proxy-node-1", How: "exit status 2"}}
		}
		for i := range random.IntN(5) {
			verdict := verdicts[random.IntN(len(verdicts))]
			r := resultOf(ids[random.IntN(len(ids))], string(rune('a'+i)), verdict)
			if also := ids[random.IntN(len(ids))]; random.IntN(3) == 0 && also != r.Requirements[0] {
				r.Requirements = append(r.Requirements, also)
				if r.Failure != nil {
					r.Failure.Violated = r.Requirements[random.IntN(2):][:1]
					if random.IntN(2) == 0 {
						r.Failure.Undecided = slices.DeleteFunc(slices.Clone(r.Requirements), func(id spec.ID) bool { return id == r.Failure.Violated[0] })
					}
				}
			}
			if random.IntN(3) == 0 {
				run.Expectations.Deviations = append(run.Expectations.Deviations, Expectation{Requirement: r.Requirements[0], Reason: "it does", Own: random.IntN(2) == 0})
			}
			results = append(results, r)
		}
		report := Build(run, results)
		data, err := report.JUnit()
		if err != nil {
			t.Fatal(err)
		}
		var suites junitSuites
		if err := xml.Unmarshal(data, &suites); err != nil {
			t.Fatal(err)
		}
		code := report.ExitCode()
		codes[code]++
		if red := suites.Failures+suites.Errors > 0; red != (code != ExitConformant) {
			t.Fatalf("seed %d: exit code %d (%s), JUnit\n%s", seed, code, report.VerdictLine(), data)
		}
	}
	if len(codes) != 3 {
		t.Errorf("exit codes seen: %v", codes)
	}
}
