package bundle

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

var rounds = flag.Int("rounds", 1, "how many random changes of each kind to try on each published bundle")

var allVerdicts = []result.Verdict{result.Conformant, result.NonConformant, result.Unknown, "blocked", result.NotJudged, result.NotApplicable, report.InPart}

func pickRandom[T any](rnd *rand.Rand, from []T) *T { return &from[rnd.IntN(len(from))] }

func changeVerdict(rnd *rand.Rand, v *result.Verdict) {
	for old := *v; *v == old; {
		*v = *pickRandom(rnd, allVerdicts)
	}
}

func changeCount(rnd *rand.Rand, c *report.Counts, more ...*int) {
	**pickRandom(rnd, append(more, &c.Conformant, &c.NonConformant, &c.KnownDeviations, &c.Blocked, &c.Unknown, &c.NotJudged, &c.NotApplicable)) += 1 - 2*rnd.IntN(2)
}

var reportMutations = map[string]func(*rand.Rand, *report.Report){
	"run verdict":         func(rnd *rand.Rand, r *report.Report) { changeVerdict(rnd, &r.Verdict) },
	"profile verdict":     func(rnd *rand.Rand, r *report.Report) { changeVerdict(rnd, &pickRandom(rnd, r.Profiles).Verdict) },
	"requirement verdict": func(rnd *rand.Rand, r *report.Report) { changeVerdict(rnd, &pickRandom(rnd, r.Requirements).Verdict) },
	"check verdict":       func(rnd *rand.Rand, r *report.Report) { changeVerdict(rnd, &pickRandom(rnd, r.Checks).Verdict) },
	"check count": func(rnd *rand.Rand, r *report.Report) {
		changeCount(rnd, &r.Summary.Checks, &pickRandom(rnd, r.Requirements).Checks)
	},
	"requirement count": func(rnd *rand.Rand, r *report.Report) {
		changeCount(rnd, &r.Summary.Requirements, &r.Selection.Claimed)
	},
	"profile count": func(rnd *rand.Rand, r *report.Report) {
		p := pickRandom(rnd, r.Profiles)
		changeCount(rnd, &p.Requirements, &p.MustsNotJudged)
	},
	"reason": func(rnd *rand.Rand, r *report.Report) {
		var texts []*string
		for i := range r.Checks {
			if r.Checks[i].Verdict == result.NotApplicable {
				texts = append(texts, &r.Checks[i].Reason)
			}
		}
		if to, from := *pickRandom(rnd, texts), *pickRandom(rnd, texts); *to != *from {
			*to = *from
		} else {
			*to += " today"
		}
	},
	"check removed": func(rnd *rand.Rand, r *report.Report) {
		i := rnd.IntN(len(r.Checks))
		r.Checks = slices.Delete(r.Checks, i, i+1)
	},
	"check added": func(rnd *rand.Rand, r *report.Report) {
		c := *pickRandom(rnd, r.Checks)
		c.ServiceCIDR = "192.0.2.0/24"
		r.Checks = append(r.Checks, c)
	},
	"check renamed": func(rnd *rand.Rand, r *report.Report) { pickRandom(rnd, r.Checks).Check += " well" },
	"check moved":   func(rnd *rand.Rand, r *report.Report) { pickRandom(rnd, r.Checks).ServiceCIDR = "192.0.2.0/24" },
}

func cloneReport(r *report.Report) *report.Report {
	c := *r
	c.Checks, c.Requirements, c.Profiles, c.Selection = slices.Clone(r.Checks), slices.Clone(r.Requirements), slices.Clone(r.Profiles), new(*r.Selection)
	return &c
}

func mustOpenBundle(t *testing.T, path string) (Files, *report.Report) {
	t.Helper()
	files, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	r, err := files.Report()
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return files, r
}

// contentFindings runs the stages of Verify that detect edits even if the checksums were recomputed, and returns the first findings.
func contentFindings(files Files, r *report.Report) []string {
	if problems := r.Problems(); len(problems) > 0 {
		return []string{problems[0].Error()}
	}
	if findings, _ := VerifyResults(r); len(findings) > 0 {
		return findings
	}
	return verifyRenderedByOtherBuild(files, r)
}

func TestEverySingleChangeToAPublishedBundleIsDetected(t *testing.T) {
	paths, err := filepath.Glob("../../../reports/*/*/*/bundle.tar.gz")
	if err != nil || len(paths) == 0 {
		t.Fatal("no published bundles", err)
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	paths = paths[:effort.Samples(len(paths))]
	for _, path := range paths {
		files, original := mustOpenBundle(t, path)
		if publications.Find(original.Catalogue) == nil {
			t.Fatalf("%s: add catalogue %s to fixtures/publications.yaml", path, original.Catalogue)
		}
		if findings := contentFindings(files, cloneReport(original)); len(findings) > 0 {
			t.Errorf("%s, unchanged: %q", path, findings)
			continue
		}
		for _, kind := range slices.Sorted(maps.Keys(reportMutations)) {
			if original.Migrated() && strings.HasPrefix(kind, "profile ") { // these would have to be recomputed
				continue
			}
			for range *rounds {
				r := cloneReport(original)
				reportMutations[kind](rnd, r)
				if len(contentFindings(files, r)) == 0 {
					t.Errorf("%s: not detected: %s", path, kind)
				}
			}
		}
	}
	t.Logf("tried %d changes to %d bundles", len(paths)*len(reportMutations)**rounds, len(paths))
}

// VerifyResults reads neither the totals nor the rendered files, so it must detect these edits even if a forger regenerates both.
func TestAFailureCannotBeExplainedAway(t *testing.T) {
	files, original := mustOpenBundle(t, "../../../reports/cilium/v1.20.2/kind/bundle.tar.gz")
	original.Revision = report.Build(report.Run{}, nil).Revision
	at := slices.IndexFunc(original.Checks, func(c report.CheckVerdict) bool { return c.BreaksMust() && !c.Failure.Diagnosed })
	q := spec.Default().Get(original.Checks[at].Requirements[0])
	edits := map[string]func(*report.Report){
		"has no result":                func(r *report.Report) { r.Checks = slices.Delete(r.Checks, at, at+1) },
		"different requirements":       func(r *report.Report) { r.Checks[at].Requirements = []spec.ID{spec.AllocUnique} },
		"no published known deviation": func(r *report.Report) { r.Checks[at].KnownDeviation = &report.Expectation{Requirement: q.ID} },
		"without violating":            func(r *report.Report) { r.Checks[at].Failure = &result.Failure{Violated: []spec.ID{spec.AllocUnique}} },
		"is out of scope for a reason": func(r *report.Report) {
			r.Checks[at].Verdict, r.Checks[at].Failure, r.Checks[at].OutOfScope = result.NotJudged, nil, report.ComponentControl
		},
		"no published known deviation of " + string(q.ID): func(r *report.Report) {
			r.Checks[at].KnownDeviation = &report.Expectation{Requirement: q.ID, Universal: true}
		},
		"cannot be verified": func(r *report.Report) { r.Catalogue = "sha256:00" },
	}
	for _, why := range []verdict.Reason{"", verdict.Unclaimed, verdict.OtherVersion, verdict.NoCapability} {
		edits["does not follow from the claim: because "+string(why)] = func(r *report.Report) {
			c := &r.Checks[at]
			c.Result = c.WithOutcomes([]result.Outcome{{Requirement: q.ID, State: verdict.Inapplicable, Reason: why, Evidence: "because " + string(why)}})
		}
	}
	for want, edit := range edits {
		r := cloneReport(original)
		edit(r)
		if findings, _ := VerifyResults(r); len(findings) == 0 || !strings.Contains(findings[0], want) {
			t.Errorf("findings %q, want %q", findings, want)
		}
	}
	for name := range verdictPatterns {
		if len(verifyRenderedByOtherBuild(Files{name: bytes.ReplaceAll(files[name], []byte("non-conformant"), []byte("conformant"))}, original)) == 0 {
			t.Errorf("a changed verdict in %s was not detected", name)
		}
	}
}

func TestACertificateExcusesOnlyWhatKubernetesFailsByDefault(t *testing.T) {
	_, r := mustOpenBundle(t, "../../../reports/kube-proxy/v1.37.1/iptables/bundle.tar.gz")
	current := cloneReport(r)
	current.Revision, current.Checks[0].KnownDeviation = report.Build(report.Run{}, nil).Revision, &report.Expectation{}
	if r.Summary.Checks.KnownDeviations == 0 || len(verifyDeviations(current)) == 0 {
		t.Error("deviations that are not universal are accepted")
	}
	r.Candidate.DataPlane.Name = "another-proxy"
	if findings, _ := VerifyResults(r); len(findings) > 0 {
		t.Errorf("another proxy is not excused what Kubernetes fails by default: %q", findings)
	}
	for i := range r.Checks {
		if x := r.Checks[i].KnownDeviation; x != nil {
			x.Versions = ">=1.1"
		}
	}
	if findings, _ := VerifyResults(r); len(findings) == 0 {
		t.Error("deviations that only claim to be universal are accepted")
	}
}

func TestPublishedBundlesHaveOneSubjectAndOneVerdict(t *testing.T) {
	for path, want := range map[string][2]string{
		"metallb/v0.16.2/layer2":             {"metallb v0.16.2", "conformant"},
		"kube-apiserver/v1.37.1/kine-sqlite": {"kube-apiserver v1.37.1", "conformant"},
	} {
		_, r := mustOpenBundle(t, "../../../reports/"+path+"/bundle.tar.gz")
		for _, format := range report.DefaultFormats() {
			data, err := format.Render(r)
			m := verdictPatterns[format.File].FindSubmatch(data)
			if err != nil || m == nil || strings.ReplaceAll(string(m[1]), "-", " ") != want[1] || !bytes.Contains(data, []byte(want[0])) {
				t.Errorf("%s, %s: %q, %v; want %q", path, format.File, m, err, want)
			}
		}
	}
}

// The forger turns one verdict into a pass, corrects the counts, and renders the other formats and the checksums again.
func TestAnEditedVerdictOfAMigratedReportIsRefused(t *testing.T) {
	_, original := mustOpenBundle(t, "../../../reports/cilium/v1.20.2/ebpf-dsr/bundle.tar.gz")
	for name, edit := range map[string]func(*report.Report){
		"field verdict": func(r *report.Report) { r.Verdict = result.Conformant },
		"the verdict of profile": func(r *report.Report) {
			r.Profiles[slices.IndexFunc(r.Profiles, func(p report.ProfileVerdict) bool { return p.Verdict == result.NonConformant })].Verdict = result.Conformant
		},
		"does not follow from its checks": func(r *report.Report) {
			r.Requirements[slices.IndexFunc(r.Requirements, func(v report.RequirementVerdict) bool {
				return v.Verdict == result.NonConformant && !v.KnownDeviation && len(v.BlockedBy) == 0
			})].Verdict = result.Conformant
			r.Summary.Requirements.NonConformant--
			r.Summary.Requirements.Conformant++
		},
		"was not published with report revision": func(r *report.Report) { r.Catalogue = publications.Digest() },
	} {
		r := cloneReport(original)
		edit(r)
		if problems := r.Problems(); !strings.Contains(fmt.Sprint(problems), name) {
			t.Errorf("the problems are %q, want %q", problems, name)
		}
	}
}

// The lists name a check by its ID, and a run stores its name.
func TestEveryBuiltInDeviationVerifiesAsARunStoresIt(t *testing.T) {
	_, r := mustOpenBundle(t, "../../../reports/kube-proxy/v1.37.1/iptables/bundle.tar.gz")
	r.Candidate.Implementation, r.Candidate.DataPlane.Name = catalogues.Kubernetes, catalogues.KubeProxy
	a := &resultVerifier{Report: r, index: catalogues.Lookup(publications.Digest())}
	failed := &report.CheckVerdict{Result: result.Result{Failure: &result.Failure{}}}
	list, err := report.RunExpectations(&r.Candidate)
	if err != nil || len(list.Deviations) == 0 {
		t.Fatalf("%d known deviations, error %v", len(list.Deviations), err)
	}
	for _, x := range list.Deviations {
		verified := false
		for minor := 28; minor <= 40 && !verified; minor++ {
			r.Candidate.Version = fmt.Sprintf("v1.%d.0", minor)
			r.Candidate.DataPlane.Version, r.Candidate.ProxyMode = r.Candidate.Version, x.ProxyMode
			verified = a.isPublishedDeviation(failed, x)
		}
		if !verified {
			t.Errorf("the known deviation of %s in check %q is rejected", x.Requirement, x.Check)
		}
		if x.Check = checkid.Resolve("alloc-unique-1"); a.isPublishedDeviation(failed, x) {
			t.Errorf("the known deviation of %s is accepted for another check", x.Requirement)
		}
	}
}

// A check that moved to another requirement keeps its name in JUnit.
func TestAnotherBuildAcceptsTheJUnitOfEveryCheck(t *testing.T) {
	var results []result.Result
	for name, definitions := range catalogues.CurrentChecks() {
		results = append(results, result.Result{Suite: definitions[0].Suite, Check: name, Requirements: definitions[0].Requirements, Verdict: result.Conformant})
	}
	r := report.Build(report.Run{Planned: len(results)}, results)
	data, err := r.JUnit()
	if err != nil || len(r.Checks) == 0 {
		t.Fatalf("%d checks, error %v", len(r.Checks), err)
	}
	if err := compareJUnit(data, r); err != nil {
		t.Error(err)
	}
	if compareJUnit(bytes.Replace(data, []byte(`<testcase name="proxy-affinity-timeout-2"`), []byte(`<testcase name="proxy-hairpin"`), 1), r) == nil {
		t.Error("the test case of another check is accepted")
	}
}
