package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/timeline"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func sampleReport(t *testing.T) *Report {
	t.Helper()
	must := requirement(t, spec.Must)
	conformant := resultOf(spec.AllocUpperBandFirst, "a", result.Conformant)
	conformant.Evidence = []result.Evidence{{Name: "addresses handed out", Value: "3", Addresses: &result.Addresses{ServiceCIDR: "10.96.0.0/24", Offsets: []int{40, 17, 3}}}}
	red := resultOf(must, "b", result.NonConformant)
	red.Failure.Cases = []result.CaseSeen{{Clients: "pod a", To: []string{"10.96.0.7:80/TCP"}, Expected: "answered", Observed: "refused"}}
	traffic := resultOf(spec.ProxyServiceAdded, "c", result.Conformant)
	traffic.Suite, traffic.Convergence = "proxy", []result.Convergence{{What: "the Service is created", Seconds: 0.3}}
	return Build(Run{
		SuiteVersion: "devel", Started: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), Duration: time.Minute, Seed: 7, Planned: 5,
		Candidate: candidate.Description{Implementation: "example", Version: "v1.37.1", Tier: "lab", Capabilities: spec.Capabilities},
		Selection: &Selection{Expectations: "published", Claimed: 5},
	}, []result.Result{conformant, red, traffic, resultOf(must, "d", result.Unknown), resultOf(must, "e", result.NotApplicable)})
}

func TestAddressesContradictOnlyThePassOfTheirRequirement(t *testing.T) {
	for broken, offsets := range map[spec.ID][]int{
		spec.AllocDynamicNotNetworkOrBroadcast: {40, 255, 3}, spec.AllocUnique: {40, 40, 3}, spec.AllocUpperBandFirst: {3, 40},
	} {
		for _, id := range []spec.ID{spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocUnique, spec.AllocUpperBandFirst, spec.AllocDNSAddressDynamic} {
			passed := resultOf(id, "a", result.Conformant)
			passed.Evidence = []result.Evidence{{Addresses: &result.Addresses{ServiceCIDR: "10.96.0.0/24", Offsets: offsets}}}
			if _, err := Decode(asJSON(Build(Run{}, []result.Result{passed}))); (err != nil) != (id == broken) {
				t.Errorf("a pass of %s with the offsets %v: error %v", id, offsets, err)
			}
		}
	}
}

func TestOpenReadsWhatARunHasWritten(t *testing.T) {
	dir := t.TempDir()
	folder, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	wrote := sampleReport(t)
	if _, err := folder.Finish(wrote); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, filepath.Join(dir, JSONFile)} {
		read, err := Open(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, format := range DefaultFormats() {
			one, errOne := format.Render(wrote)
			other, errOther := format.Render(read)
			if errOne != nil || errOther != nil || !bytes.Equal(one, other) {
				t.Errorf("%s of the report that was read differs: %v %v", format.File, errOne, errOther)
			}
		}
	}
}

func TestOpenRefusesWhatIsNoReport(t *testing.T) {
	whole, err := json.Marshal(sampleReport(t))
	if err != nil {
		t.Fatal(err)
	}
	changed := func(old, new string) []byte {
		if !bytes.Contains(whole, []byte(old)) {
			t.Fatalf("the report does not hold %s", old)
		}
		return bytes.Replace(whole, []byte(old), []byte(new), 1)
	}
	for name, c := range map[string]struct {
		data []byte
		want string
	}{
		"empty":              {nil, "not a report, or truncated"},
		"truncated":          {whole[:len(whole)/2], "not a report, or truncated"},
		"foreign":            {[]byte(`{"kind":"ConformanceReport"}`), "it has no schemaVersion"},
		"a list":             {[]byte(`[1]`), "not a report"},
		"newer schema":       {changed(`"schemaVersion":2`, `"schemaVersion":9`), "schema version 9, but this binary reads up to 2: use conformance devel"},
		"no schema version":  {changed(`"schemaVersion":2`, `"schemaVersion":0`), "invalid schema version 0"},
		"unknown ID":         {changed(`"alloc-upper-band-first"]`, `"alloc-of-the-future"]`), `unknown requirement "alloc-of-the-future"`},
		"another verdict":    {changed(`"verdict":"non-conformant","exitCode"`, `"verdict":"conformant","exitCode"`), "field verdict does not follow"},
		"another exit code":  {changed(`"exitCode":1`, `"exitCode":0`), "field exitCode does not follow"},
		"another summary":    {changed(`"unknown":1`, `"unknown":0`), "field summary does not follow"},
		"a verdict too good": {changed(`"verdict":"non-conformant","failure"`, `"verdict":"conformant","failure"`), "does not follow from its failure"},
		"escapes":            {changed(`"suite":"allocation","check":"alloc-upper-band-first: a"`, `"suite":"allocation","check":"\u001b[2Jalloc-upper-band-first: a","reason":"x"`), "\uFFFD[2Jalloc"},
	} {
		path := filepath.Join(t.TempDir(), JSONFile)
		if err := os.WriteFile(path, c.data, 0o644); err != nil {
			t.Fatal(err)
		}
		_, err := Open(path)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.ContainsAny(err.Error(), "\n\x1b") {
			t.Errorf("%s: %v, want %q in one line", name, err, c.want)
		}
	}
	if _, err := Open(t.TempDir()); err == nil || !strings.Contains(err.Error(), "contains no report.json") {
		t.Errorf("an empty folder: %v", err)
	}
	huge := filepath.Join(t.TempDir(), JSONFile)
	f, err := os.Create(huge)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(maxReportSize + 1); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if _, err := Open(huge); err == nil || !strings.Contains(err.Error(), "larger than 64 MiB") {
		t.Errorf("a report that is too large: %v", err)
	}
}

// The partial results of a killed run are read as the report of an interrupted run.
func TestOpenMakesAReportOfPartialResults(t *testing.T) {
	dir := t.TempDir()
	folder, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	run := Run{SuiteVersion: "devel", Seed: 7, Planned: 4, Candidate: candidate.Description{Implementation: "example", Tier: "lab"}, Selection: &Selection{Expectations: "published"}}
	if err := folder.Begin(&run); err != nil {
		t.Fatal(err)
	}
	one, two := resultOf(spec.AllocUnique, "x", result.Conformant), resultOf(spec.AllocUnique, "y", result.Conformant)
	if err := folder.Add(&one); err != nil {
		t.Fatal(err)
	}
	if err := folder.Add(&two); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(filepath.Join(dir, partialFile))
	if err != nil {
		t.Fatal(err)
	}
	for cut, decided := range map[int]int{0: 2, 10: 1} {
		if err := os.WriteFile(filepath.Join(dir, partialFile), whole[:len(whole)-cut], 0o644); err != nil {
			t.Fatal(err)
		}
		r, err := Open(dir)
		if err != nil || !r.Interrupted || r.ExitCode() != ExitUnknown || len(r.Checks) != decided || r.NotRun != 4-decided || r.Candidate.Implementation != "example" {
			t.Errorf("cut by %d: %+v, %v", cut, r, err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, partialFile), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir); err == nil || !strings.Contains(err.Error(), "has no run header") {
		t.Errorf("a file without a beginning: %v", err)
	}
}

// A run on kind keeps each cluster's results in a subdirectory until it merges them.
func TestOpenMergesTheClustersOfAKilledRun(t *testing.T) {
	dir, started := t.TempDir(), time.Now()
	keep := func(name string, started time.Time, cidr string, results ...result.Result) {
		folder, err := OpenFolder(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		run := Run{SuiteVersion: "devel", Started: started, Planned: 2, Candidate: candidate.Description{Tier: "kind"}, Selection: &Selection{Expectations: "published"}}
		if cidr != "" {
			run.Candidate.Implementation, run.Selection.OfOneCluster, run.Selection.ServiceCIDRs = "example", true, []string{cidr}
		}
		err = folder.Begin(&run)
		for i := range results {
			err = errors.Join(err, folder.Add(&results[i]))
		}
		if err = errors.Join(err, folder.Close()); err != nil {
			t.Fatal(err)
		}
	}
	keep("", started, "")
	keep("conformance-aaaaaa-1", started.Add(-time.Hour), "10.96.0.0/16", resultOf(spec.AllocUnique, "of an earlier run", result.Conformant))
	keep("conformance-bbbbbb-1", started.Add(time.Minute), "10.96.0.0/24", resultOf(spec.AllocUnique, "x", result.Conformant))
	keep("conformance-bbbbbb-2", started.Add(time.Minute), "10.96.0.0/20", resultOf(spec.AllocUnique, "x", result.NonConformant))
	r, err := Open(dir)
	if err != nil || !r.Interrupted || r.ExitCode() != ExitNonConformant || len(r.Checks) != 2 || r.NotRun != 2 || r.Candidate.Implementation != "example" {
		t.Errorf("%+v, %v", r, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"schemaVersion":1,"checks":[{"check":"a: b","requirements":["alloc-unique"],"verdict":"conformant","evidence":[{"addresses":{"serviceCIDR":"10.96.0.0/24","offsets":[1,-1]}}]}]}`))
	f.Add([]byte(`{"schemaVersion":1,"verdict":"does"}`))
	f.Add([]byte(`{"schemaVersion":1,"verdict":"an invention","checks":[]}`))
	f.Add([]byte(`{"schemaVersion":1,"checks":[{"check":"a: b","requirements":["alloc-unique"],"verdict":"non-conformant","failure":{"message":"m","cases":[{"met":false}]}}]}`))
	f.Add([]byte(`{"schemaVersion":1,"checks":[{"check":"a: b","requirements":["alloc-unique"],"verdict":"conformant","evidence":[{"timeline":{"marks":[{"at":0,"what":"m"}],"lanes":[{"client":"c","to":"t","segments":[{"after":0,"from":1,"to":1e300,"answered":{"a":1}},{"after":0,"from":2,"to":3,"otherwise":{"dropped":1}}]}]}}]}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := Decode(data)
		if err != nil {
			return
		}
		for _, format := range DefaultFormats() {
			if _, err := format.Render(r); err != nil {
				t.Errorf("%s: %v", format.File, err)
			}
		}
		if r.Shortly() == "" && r.Verdict != "" {
			t.Error("the verdict has no words")
		}
	})
}

// Every output format must escape text that comes from the cluster.
func TestFacesObeyNoTextOfTheCandidate(t *testing.T) {
	evil := "</pre><script>alert(1)</script>\x1b[2J|`<img src=x onerror=alert(1)>\"' onload=x"
	r := sampleReport(t)
	r.Candidate.Implementation, r.Candidate.Components = evil, map[string]string{"go": evil}
	r.Submitter = &Submitter{Organization: evil, Project: evil, Version: evil, URL: "javascript:alert(1)", Contact: []string{evil}}
	for i := range r.Checks {
		c := &r.Checks[i]
		c.Evidence = append(c.Evidence, result.Evidence{Name: evil, Value: evil, Timeline: &timeline.Timeline{
			Marks: []timeline.Mark{{What: evil}}, Lanes: []timeline.Lane{{Client: evil, To: evil, Segments: []timeline.Segment{{Answered: map[string]int{evil: 1}, Otherwise: map[string]int{evil: 1}}}}},
		}})
		if c.Failure != nil {
			c.Failure.Message, c.Failure.Reproduce = evil, []string{evil}
			c.Failure.Cases = []result.CaseSeen{{Clients: evil, To: []string{evil}, Expected: evil, Observed: evil}}
		}
		if c.Reason != "" {
			c.Reason = evil
		}
	}
	for _, format := range DefaultFormats() {
		data, err := format.Render(r)
		if err != nil {
			t.Fatal(err)
		}
		text := string(data)
		if format.Name == "yaml" { // YAML quotes markup, so only escape sequences matter
			if strings.Contains(text, "\x1b") {
				t.Error("report.yaml moves the cursor")
			}
			continue
		}
		for _, bad := range []string{"<script>alert", "<img", "\x1b", `href="javascript:`} {
			if strings.Contains(text, bad) {
				t.Errorf("%s holds %q", format.File, bad)
			}
		}
	}
}

func TestTheLargestReportFits(t *testing.T) {
	effort.Sweep(t)
	var results []result.Result
	for i := range 2000 {
		q := spec.Default().Requirements[i%len(spec.Default().Requirements)]
		r := resultOf(q.ID, fmt.Sprintf("does what is demanded, as number %d of the checks says in words of the usual length", i), result.Conformant)
		r.Suite, r.Location = string(q.Area), "suites/proxy/affinity.go:141"
		r.Evidence = []result.Evidence{{Name: "controls", Value: "6 times a client reached a pod (app-1) at its own address and nobody at a closed port"}}
		results = append(results, r)
	}
	for i := range 100 { // more timelines than a run of all suites has, each of the maximum size
		results[20*i].Evidence = append(results[20*i].Evidence, result.Evidence{Name: "who answered whom", Value: "v", Timeline: largestTimeline()})
	}
	r := Build(Run{Planned: 2000}, results)
	page, err := r.HTML()
	if err != nil || len(page) > 2200<<10 {
		t.Errorf("the page has %d bytes, %v", len(page), err)
	}
	if n := bytes.Count(page, []byte(`class="timeline"`)); n == 0 || n > 20 || !bytes.Contains(page, []byte("timeline is in report.json")) {
		t.Errorf("%d timelines are drawn, or the page does not say that others are not", n)
	}
	for i := range results {
		results[i] = resultOf(results[i].Requirements[0], fmt.Sprint("fails ", i), result.NonConformant)
		results[i].Failure.Message = strings.Repeat("a long line | with * everything < in it\n", 100)
	}
	text, err := Build(Run{Planned: 2000}, results).Markdown()
	if err != nil || len(text) > 64<<10 {
		t.Errorf("report.md has %d bytes, %v", len(text), err)
	}
	if !strings.Contains(string(text), "And ") {
		t.Error("report.md does not say that there is more")
	}
}

func BenchmarkHTML(b *testing.B) {
	var results []result.Result
	for i := range 2000 {
		q := spec.Default().Requirements[i%len(spec.Default().Requirements)]
		results = append(results, resultOf(q.ID, fmt.Sprint("does what is demanded ", i), result.Conformant))
	}
	r := Build(Run{Planned: 2000}, results)
	for b.Loop() {
		if _, err := r.HTML(); err != nil {
			b.Fatal(err)
		}
	}
}
