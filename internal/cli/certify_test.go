package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

const testSubmitterYAML = `organization: Example
project: reference
version: v0.1.0
url: https://example.com
contact: ["@example"]
`

// sharedCacheDir returns a directory in which all tests cache decoded fixtures and bundles. A bundle takes ten seconds to make.
var sharedCacheDir = sync.OnceValue(func() string {
	dir, err := os.MkdirTemp("", "certified-")
	if err != nil {
		panic(err)
	}
	return dir
})

// bundleLocks holds a mutex for each cached bundle, which keeps parallel tests from making the same bundle twice.
var bundleLocks sync.Map

// smallClaimYAML claims one small suite, so that its bundle is quick to make and to verify. It is for tests that can use any bundle.
const smallClaimYAML = "suites: [apischema]"

// makeBundle certifies the reference implementation with extraLines added to the implementation file, and returns the path of a copy of the bundle.
func makeBundle(t *testing.T, name string, extraLines ...string) string {
	t.Helper()
	dir := t.TempDir()
	kept := filepath.Join(sharedCacheDir(), fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(extraLines, "\n")))))
	lock, _ := bundleLocks.LoadOrStore(kept, &sync.Mutex{})
	lock.(*sync.Mutex).Lock()
	defer lock.(*sync.Mutex).Unlock()
	if _, err := os.Stat(kept); err == nil {
		return copyBundle(t, kept, filepath.Join(dir, name))
	}
	if err := os.WriteFile(filepath.Join(dir, "implementation.yaml"), []byte(testSubmitterYAML+strings.Join(extraLines, "\n")), 0o644); err != nil {
		t.Fatal(err)
	}
	stdout, stderr, code := runConformance(t, dir, "certify", "--implementation", "implementation.yaml", "--out", name)
	if code != report.ExitConformant || !strings.Contains(stdout, "bundle: "+name+".tar.gz\n") {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	copyBundle(t, filepath.Join(dir, name), kept)
	return filepath.Join(dir, name)
}

func copyBundle(t *testing.T, from, to string) string {
	t.Helper()
	err := os.CopyFS(to, os.DirFS(from))
	var archive []byte
	if err == nil {
		archive, err = os.ReadFile(from + ".tar.gz")
	}
	if err == nil {
		err = os.WriteFile(to+".tar.gz", archive, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func TestABundleIsSoundAndSaysWhetherARepeatedRunSawTheSame(t *testing.T) {
	t.Parallel()
	one, other := makeBundle(t, "one", smallClaimYAML), makeBundle(t, "other", smallClaimYAML)
	dir := t.TempDir()
	stdout, stderr, code := runConformance(t, dir, "report", "verify", one, one+".tar.gz", "--against", other)
	if code != report.ExitConformant || strings.Count(stdout, ": valid, but not a certificate (the run tested the built-in reference); reference ") != 2 {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	files, err := bundle.Open(other)
	if err != nil {
		t.Fatal(err)
	}
	r, err := report.Decode(files[report.JSONFile])
	if err != nil {
		t.Fatal(err)
	}
	makeCheckFail(r, 3)
	writeBundle(t, other, bundleWithReport(t, files, r))
	stdout, _, code = runConformance(t, dir, "report", "verify", one, "--against", other)
	if code != report.ExitNonConformant || !strings.Contains(stdout, "differs from "+other) || !strings.Contains(stdout, ": passed in one report, failed in the other") {
		t.Errorf("exit code %d\n%s", code, stdout)
	}
}

// Suites that an implementation does not claim are neither tested nor reported as missing.
func TestAClaimOfOneSuiteIsJudgedByItAlone(t *testing.T) {
	t.Parallel()
	one := makeBundle(t, "one", smallClaimYAML)
	stdout, stderr, code := runConformance(t, t.TempDir(), "report", "verify", one)
	if code != report.ExitConformant || !strings.Contains(stdout, ": valid, ") || strings.Contains(stdout, "in part") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	files, err := bundle.Open(one)
	if err != nil {
		t.Fatal(err)
	}
	r, err := report.Decode(files[report.JSONFile])
	if err != nil {
		t.Fatal(err)
	}
	if r.Verdict != result.Conformant || slices.ContainsFunc(r.Checks, func(c report.CheckVerdict) bool { return c.Suite != "apischema" }) {
		t.Errorf("the verdict is %s, and checks of other suites ran", r.Verdict)
	}
}

func TestADistributionIsCertifiedByItsParts(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	one := makeBundle(t, "one", "profiles: [distribution]")
	stdout, stderr, code := runConformance(t, t.TempDir(), "report", "verify", one)
	if code != report.ExitConformant || !strings.Contains(stdout, "the scope is all suites: distribution; IPv4") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	r, err := report.Open(one)
	if err != nil {
		t.Fatal(err)
	}
	want := spec.ExpandProfiles([]spec.Profile{spec.ProfileDistribution})
	if len(r.Profiles) != len(want) || slices.ContainsFunc(r.Profiles, func(p report.ProfileVerdict) bool {
		return !slices.Contains(want, p.Profile) || p.Verdict != result.Conformant
	}) {
		t.Errorf("profiles %+v, want %v conformant", r.Profiles, want)
	}
}

// The capabilities that a check requires determine whether it is out of scope for certification. The reason in its result does not.
func TestOnlyWhatOneClusterCannotRunIsOutOfScope(t *testing.T) {
	var results []result.Result
	for _, d := range harness.All() {
		if id := d.Requirements[0]; id == spec.AllocRecordSurvivesRestart || id == spec.APIPortNamesUnique {
			results = append(results, result.Result{Suite: d.Suite, Check: d.Name, Requirements: d.Requirements, Verdict: result.NotJudged, Reason: "it needs the lab"})
		}
	}
	what := candidate.Description{Implementation: "kubernetes", Version: "v1.37.1", Capabilities: []spec.Capability{spec.SingleStack}}
	r := report.Build(report.Run{Candidate: what}, results)
	if all := r.ByID(); !all[spec.AllocRecordSurvivesRestart].OutOfScope || all[spec.APIPortNamesUnique].OutOfScope {
		t.Errorf("requirements %+v", r.Requirements)
	}
	if findings, _ := bundle.VerifyResults(r); len(findings) > 0 {
		t.Errorf("findings %q", findings)
	}
}

// When another binary wrote the bundle, verification must pass, with a note that lists what it could not verify.
func TestABundleOfAnotherCatalogueOrProgramIsVerifiedAsFarAsThisOneCan(t *testing.T) {
	t.Parallel()
	files, err := bundle.Open(makeBundle(t, "one", smallClaimYAML))
	if err != nil {
		t.Fatal(err)
	}
	suite, err := currentSuiteInfo()
	if err != nil {
		t.Fatal(err)
	}
	suite.Program = "sha256:another"
	if _, findings, notes := bundle.Verify(files, suite); len(findings) > 0 || !strings.Contains(strings.Join(notes, "\n"), "rendered") {
		t.Errorf("findings %q, notes %q", findings, notes)
	}
}

// makeCheckFail turns a passed check at or after index i of r into a failure, and recomputes the verdicts.
func makeCheckFail(r *report.Report, i int) {
	r.Checks[i].Outcomes = nil
	var results []result.Result
	for _, c := range r.Checks {
		results = append(results, c.Result)
	}
	// Pick a check of a MUST requirement, because only those can fail the run.
	i += slices.IndexFunc(results[i:], func(c result.Result) bool {
		return c.Verdict == result.Conformant && slices.ContainsFunc(r.Requirements, func(q report.RequirementVerdict) bool {
			return q.Level == spec.Must && slices.Equal(c.Requirements, []spec.ID{q.ID})
		})
	})
	results[i].Verdict, results[i].Evidence = result.NonConformant, nil
	results[i].Failure = &result.Failure{Message: "expected one thing, observed another", Location: "suites/x.go:1"}
	built := report.Build(report.Run{SuiteVersion: r.SuiteVersion, Candidate: r.Candidate, Started: r.Started, Seed: r.Seed, Planned: len(results), Selection: r.Selection, Submitter: r.Submitter}, results)
	built.Seconds = r.Seconds
	*r = *built
}

// bundleWithReport returns a copy of files with r as its report, and with rendered files and digests to match, as a forger could produce.
func bundleWithReport(t *testing.T, files bundle.Files, r *report.Report) bundle.Files {
	t.Helper()
	changed := bundle.Files{}
	maps.Copy(changed, files)
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	changed[report.JSONFile] = append(data, '\n')
	for _, format := range report.DefaultFormats() {
		if len(r.Problems()) > 0 {
			break // skip rendering, which may be impossible for an invalid report
		}
		if changed[format.File], err = format.Render(r); err != nil {
			t.Fatal(err)
		}
	}
	return withRecomputedDigests(t, changed)
}

func withRecomputedDigests(t *testing.T, files bundle.Files) bundle.Files {
	t.Helper()
	dir := t.TempDir()
	delete(files, bundle.SumsFile)
	writeBundle(t, dir, files)
	if err := bundle.Sum(dir); err != nil {
		t.Fatal(err)
	}
	again, err := bundle.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return again
}

func writeBundle(t *testing.T, dir string, files bundle.Files) {
	t.Helper()
	for name, data := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEveryTamperedBundleIsRejected(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	intact, err := bundle.Open(makeBundle(t, "sound", smallClaimYAML))
	if err != nil {
		t.Fatal(err)
	}
	whole, err := bundle.Open(makeBundle(t, "whole")) // only the full bundle has addresses and latencies
	if err != nil {
		t.Fatal(err)
	}
	suite, err := currentSuiteInfo()
	if err != nil {
		t.Fatal(err)
	}
	original := func(files bundle.Files) *report.Report {
		r, err := report.Decode(files[report.JSONFile])
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	red := original(intact)
	makeCheckFail(red, 10)
	redBundle := bundleWithReport(t, intact, red)
	for name, files := range map[string]bundle.Files{"sound": intact, "whole": whole, "sound, not conformant": redBundle} {
		if _, findings, _ := bundle.Verify(files, suite); len(findings) > 0 {
			t.Fatalf("%s: %q", name, findings)
		}
	}
	type variant struct {
		name  string
		files bundle.Files
	}
	var variants []variant
	add := func(name string, files bundle.Files) { variants = append(variants, variant{name, files}) }
	clone := func() bundle.Files {
		files := bundle.Files{}
		for name, data := range intact {
			files[name] = bytes.Clone(data)
		}
		return files
	}
	// Tampering: change files and keep the old digests.
	for name := range intact {
		files := clone()
		files[name][len(files[name])/2] ^= 1
		add("a bit of "+name, files)
		files = clone()
		delete(files, name)
		add("without "+name, files)
	}
	files := clone()
	files["notes.txt"] = []byte("trust me")
	add("a file without digest", files)
	// Tampering: change files and recompute the digests.
	for _, name := range []string{report.JSONFile, bundle.ImplementationFile, bundle.ManifestFile} {
		files := clone()
		delete(files, name)
		add("without "+name+", summed", withRecomputedDigests(t, files))
	}
	for _, format := range report.DefaultFormats() {
		files := clone()
		files[format.File] = append(files[format.File], "<!-- better -->"...)
		add("another "+format.File, withRecomputedDigests(t, files))
	}
	replaced := func(name, file, old, new string) {
		files := clone()
		if !bytes.Contains(files[file], []byte(old)) {
			t.Fatalf("%s: %s does not hold %q", name, file, old)
		}
		files[file] = bytes.Replace(files[file], []byte(old), []byte(new), 1)
		add(name, withRecomputedDigests(t, files))
	}
	replaced("manifest of another catalogue", bundle.ManifestFile, publications.Digest(), "sha256:00")
	replaced("manifest of another suite", bundle.ManifestFile, "suite: ", "suite: v9.")
	replaced("manifest of a newer schema", bundle.ManifestFile, "schemaVersion: 1", "schemaVersion: 2")
	replaced("manifest with more", bundle.ManifestFile, "schemaVersion: 1", "schemaVersion: 1\nsurprise: 1")
	replaced("manifest without command", bundle.ManifestFile, "reproduce: ", "reproduce: \"\" #")
	replaced("claim of less", bundle.ImplementationFile, "organization:", "features: [VirtualIP]\norganization:")
	replaced("claim of another profile", bundle.ImplementationFile, "organization:", "profiles: [core]\norganization:")
	replaced("claim of somebody else", bundle.ImplementationFile, "Example", "Other")
	replaced("claim with another declaration", bundle.ImplementationFile, "organization:", "declarations: {hairpin: not-served}\norganization:")
	replaced("claim that is no YAML", bundle.ImplementationFile, "organization:", "\t{")
	replaced("truncated report", report.JSONFile, `"checks": [`, ``)
	replaced("report of a newer schema", report.JSONFile, `"schemaVersion": 2`, `"schemaVersion": 3`)
	replaced("report with an unknown field", report.JSONFile, `"schemaVersion": 2`, `"schemaVersion": 2, "surprise": true`)
	replaced("report with another verdict", report.JSONFile, `"verdict": "conformant"`, `"verdict": "non-conformant"`)
	// Tampering: change the report, and render all files again with this program.
	editing := func(files bundle.Files) func(string, func(*report.Report)) {
		return func(name string, edit func(*report.Report)) {
			r := original(files)
			edit(r)
			add(name, bundleWithReport(t, files, r))
		}
	}
	edited, editedWhole := editing(intact), editing(whole)
	edited("a check fewer", func(r *report.Report) { r.Checks = r.Checks[1:] })
	edited("a check fewer, counted", func(r *report.Report) {
		var results []result.Result
		for _, c := range r.Checks[1:] {
			results = append(results, c.Result)
		}
		*r = *report.Build(report.Run{SuiteVersion: r.SuiteVersion, Candidate: r.Candidate, Started: r.Started, Planned: len(results), Selection: r.Selection, Submitter: r.Submitter}, results)
	})
	edited("a requirement fewer", func(r *report.Report) { r.Requirements = r.Requirements[1:] })
	edited("a check twice", func(r *report.Report) { r.Checks = append(r.Checks, r.Checks[0]) })
	edited("a check of another name", func(r *report.Report) { r.Checks[0].Check += " well" })
	edited("a check of nothing", func(r *report.Report) { r.Checks[0].Requirements = nil })
	edited("a check of the future", func(r *report.Report) { r.Checks[0].Requirements = []spec.ID{"alloc-of-the-future"} })
	edited("a verdict that there is not", func(r *report.Report) { r.Checks[0].Verdict = "excellent" })
	edited("unknown without a reason", func(r *report.Report) { r.Checks[0].Verdict = result.Unknown })
	edited("conformant with a reason", func(r *report.Report) { r.Checks[0].Reason = "it was not judged" })
	edited("better counts", func(r *report.Report) { r.Summary.Requirements.Conformant++ })
	edited("better profiles", func(r *report.Report) { r.Profiles[0].Requirements.Conformant++ })
	editedWhole("better times", func(r *report.Report) { r.TimeToConsistency.Max = 0.1 })
	edited("another level", func(r *report.Report) {
		r.Requirements[slices.IndexFunc(r.Requirements, func(q report.RequirementVerdict) bool { return q.Level == spec.Must })].Level = spec.Should
	})
	edited("focused", func(r *report.Report) { r.Selection.Focus = []string{"alloc-*"} })
	edited("skipped", func(r *report.Report) { r.Selection.Skip = []string{"proxy-*"} })
	edited("claims one suite", func(r *report.Report) { r.Selection.ClaimedSuites = []string{"allocation"} })
	edited("one suite", func(r *report.Report) { r.Selection.Suites = []string{"allocation"} })
	edited("one shard", func(r *report.Report) { r.Selection.Shard = &report.Shard{Shard: environment.Shard{Index: 1, Of: 2}} })
	edited("shortened", func(r *report.Report) { r.Selection.MaxWaitSeconds = 3 })
	edited("other expectations", func(r *report.Report) { r.Selection.Expectations = "mine.yaml" })
	edited("nothing selected", func(r *report.Report) { r.Selection = nil })
	edited("fewer features", func(r *report.Report) { r.Selection.Features = []string{"VirtualIP"} })
	edited("fewer profiles", func(r *report.Report) { r.Selection.Profiles = []spec.Profile{"core"} })
	edited("interrupted", func(r *report.Report) { r.Interrupted = true })
	edited("not all run", func(r *report.Report) { r.NotRun = 3 })
	edited("a program ended", func(r *report.Report) {
		r.Ended = []report.EndedProgram{{Program: "proxy-node-1", How: "exit status 2"}}
	})
	edited("faults", func(r *report.Report) { r.Candidate.Faults = []string{"lower-band-first"} })
	edited("another catalogue", func(r *report.Report) { r.Catalogue = "sha256:00" })
	edited("another submitter", func(r *report.Report) { r.Submitter.Organization = "Other" })
	edited("no submitter", func(r *report.Report) { r.Submitter = nil })
	editedWhole("addresses of the lower band first", func(r *report.Report) {
		for i := range r.Checks {
			for _, e := range r.Checks[i].Evidence {
				if e.Addresses != nil && slices.Contains(r.Checks[i].Requirements, spec.AllocUpperBandFirst) {
					slices.Reverse(e.Addresses.Offsets)
				}
			}
		}
	})
	editedWhole("an address twice", func(r *report.Report) {
		for i := range r.Checks {
			for _, e := range r.Checks[i].Evidence {
				if e.Addresses != nil && len(e.Addresses.Offsets) > 1 {
					e.Addresses.Offsets[0] = e.Addresses.Offsets[1]
				}
			}
		}
	})
	// Tampering: hide a failure.
	hidden := func(name string, edit func(r *report.Report, c *report.CheckVerdict)) {
		r, err := report.Decode(redBundle[report.JSONFile])
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(r.Checks, func(c report.CheckVerdict) bool { return c.Failure != nil })
		edit(r, &r.Checks[i])
		add(name, bundleWithReport(t, intact, r))
	}
	hidden("hidden: the verdict of the run", func(r *report.Report, _ *report.CheckVerdict) { r.Verdict = result.Conformant })
	hidden("hidden: the verdict of the check", func(_ *report.Report, c *report.CheckVerdict) { c.Verdict = result.Conformant })
	hidden("hidden: the failure", func(_ *report.Report, c *report.CheckVerdict) { c.Failure = nil })
	hidden("hidden: verdict and failure", func(_ *report.Report, c *report.CheckVerdict) { c.Verdict, c.Failure = result.Conformant, nil })
	hidden("hidden: not applicable", func(_ *report.Report, c *report.CheckVerdict) {
		c.Verdict, c.Failure, c.Reason = result.NotApplicable, nil, ""
	})
	hidden("hidden: blocked", func(_ *report.Report, c *report.CheckVerdict) {
		c.Verdict, c.BlockedBy = "blocked", map[spec.ID][]spec.ID{c.Requirements[0]: {"proxy-cluster-ip-reached"}}
	})
	hidden("hidden: an excuse of its own", func(r *report.Report, c *report.CheckVerdict) {
		addKnownDeviation(r, report.Expectation{Requirement: c.Requirements[0], Reason: "it is so"})
	})
	hidden("hidden: a published excuse for something else", func(r *report.Report, c *report.CheckVerdict) {
		c.KnownDeviation = &report.Expectation{Requirement: spec.ProxyAffinityTimeout, Reason: "r"}
	})
	hidden("hidden: the message", func(_ *report.Report, c *report.CheckVerdict) { c.Failure.Message = "" })

	if len(variants) < 70 {
		t.Errorf("only %d variants", len(variants))
	}
	for _, v := range variants {
		_, findings, _ := bundle.Verify(v.files, suite)
		if len(findings) == 0 {
			t.Errorf("%s: accepted", v.name)
		}
		for _, f := range findings {
			if strings.ContainsAny(f, "\n\x1b") {
				t.Errorf("%s: %q is not one line", v.name, f)
			}
		}
	}
}

func addKnownDeviation(r *report.Report, x report.Expectation) {
	var results []result.Result
	for _, c := range r.Checks {
		results = append(results, c.Result)
	}
	*r = *report.Build(report.Run{
		SuiteVersion: r.SuiteVersion, Candidate: r.Candidate, Started: r.Started, Planned: len(results), Selection: r.Selection, Submitter: r.Submitter,
		Expectations: report.Expectations{Deviations: []report.Expectation{x}},
	}, results)
}

func TestBadArchivesAreRefused(t *testing.T) {
	t.Parallel()
	archive := func(write func(*tar.Writer)) []byte {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		w := tar.NewWriter(z)
		write(w)
		w.Close()
		z.Close()
		return b.Bytes()
	}
	file := func(w *tar.Writer, name string, size int64, r io.Reader) {
		if err := w.WriteHeader(&tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o644, Size: size}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(w, r); err != nil {
			t.Fatal(err)
		}
	}
	one := func(name string) []byte {
		return archive(func(w *tar.Writer) { file(w, name, 1, strings.NewReader("x")) })
	}
	whole := one("b/report.json")
	for name, c := range map[string]struct {
		data []byte
		want string
	}{
		"no archive":   {[]byte("hello"), "neither a directory nor a .tar.gz"},
		"truncated":    {whole[:len(whole)-20], "corrupt"},
		"leaves":       {one("../report.json"), "points outside"},
		"leaves later": {one("b/../../report.json"), "points outside"},
		"absolute":     {one("/etc/report.json"), "points outside"},
		"no folder":    {one("report.json"), "outside the single top-level"},
		"two folders": {archive(func(w *tar.Writer) {
			file(w, "a/x", 1, strings.NewReader("x"))
			file(w, "b/x", 1, strings.NewReader("x"))
		}), "outside the single top-level"},
		"twice": {archive(func(w *tar.Writer) {
			file(w, "a/x", 1, strings.NewReader("x"))
			file(w, "a/x", 1, strings.NewReader("x"))
		}), "appears twice"},
		"a link": {archive(func(w *tar.Writer) {
			_ = w.WriteHeader(&tar.Header{Name: "a/x", Typeflag: tar.TypeSymlink, Linkname: "/etc/passwd"})
		}), "not a regular file"},
		"a bomb": {archive(func(w *tar.Writer) { file(w, "a/x", 65<<20, io.LimitReader(zeroReader{}, 65<<20)) }), "larger than 64 MiB"},
		"many files": {archive(func(w *tar.Writer) {
			for i := range 2001 {
				file(w, fmt.Sprint("a/", i), 1, strings.NewReader("x"))
			}
		}), "more than 2000 files"},
		"escapes": {one("\x1b[2J"), "outside the single top-level"},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "b.tar.gz"), c.data, 0o644); err != nil {
			t.Fatal(err)
		}
		stdout, stderr, code := runConformance(t, dir, "report", "verify", "b.tar.gz")
		if code != report.ExitUsage || !strings.Contains(stderr, c.want) || strings.Count(stderr, "\n") != 1 || strings.Contains(stderr, "\x1b") || stdout != "" {
			t.Errorf("%s: exit code %d, %q %q, want %q", name, code, stdout, stderr, c.want)
		}
	}
}

type zeroReader struct{}

func (zeroReader) Read(p []byte) (int, error) { clear(p); return len(p), nil }
