package bundle

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

func TestAPassInPartOfAnEarlierReleaseCannotBeRaised(t *testing.T) {
	_, original := mustOpenBundle(t, "../../../reports/kube-proxy/v1.37.1/iptables/bundle.tar.gz")
	run := func(r *report.Report) { r.Verdict = result.Conformant }
	profiles := func(r *report.Report) {
		for i := range r.Profiles {
			r.Profiles[i].Verdict = result.Conformant
		}
	}
	requirements := func(r *report.Report) {
		for i := range r.Requirements {
			r.Requirements[i].InPart = false
		}
	}
	for name, edits := range map[string][]func(*report.Report){
		"the run": {run}, "a profile": {profiles}, "both": {run, profiles}, "the requirement too": {run, profiles, requirements},
		"the revision too":  {run, profiles, requirements, func(r *report.Report) { r.Revision = 1 }},
		"no profile at all": {run, func(r *report.Report) { r.Profiles = nil }},
	} {
		r := cloneReport(original)
		for _, edit := range edits {
			edit(r)
		}
		if findings, _ := VerifyResults(r); !strings.Contains(fmt.Sprint(findings), "is stored as conformant, but") {
			t.Errorf("%s: the findings are %q", name, findings)
		}
		if differences := Compare(r, original); !strings.Contains(fmt.Sprint(differences), "verdicts") {
			t.Errorf("%s: the differences are %q", name, differences)
		}
	}
}

func TestOnlyAnEditedVerdictOfAStoredBundleIsOverstated(t *testing.T) {
	published, _ := filepath.Glob("../../../reports/*/*/*/bundle.tar.gz")
	released, _ := filepath.Glob("../../cli/testdata/released/*/bundle.tar.gz")
	if len(published) == 0 || len(released) == 0 {
		t.Fatal("no stored bundles")
	}
	for _, path := range slices.Concat(published, released) {
		_, original := mustOpenBundle(t, path)
		if lines := original.Overstatements(); len(lines) > 0 {
			t.Errorf("%s, unchanged: %q", path, lines)
		}
		for i := range len(original.Profiles) + 1 {
			r := cloneReport(original)
			stored := &r.Verdict
			if i < len(r.Profiles) {
				stored = &r.Profiles[i].Verdict
			}
			if was := *stored; was != result.Conformant {
				if *stored = result.Conformant; len(r.Overstatements()) == 0 {
					t.Errorf("%s: verdict %d was raised from %s unnoticed", path, i, was)
				}
			}
		}
	}
}
