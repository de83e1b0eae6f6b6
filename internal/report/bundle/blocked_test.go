package bundle

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
)

func TestAStoredBlockedIsResolvedWhenReadAndKeptWhenWritten(t *testing.T) {
	paths, _ := filepath.Glob("../../../reports/ca*/*/*/bundle.tar.gz")
	seen := 0
	for _, path := range paths {
		files, r := mustOpenBundle(t, path)
		var stored, written struct {
			Summary      report.Summary
			Profiles     []report.ProfileVerdict
			Requirements []report.RequirementVerdict
			Checks       []struct{ Verdict string }
			Behaviors    []report.BehaviorVerdict
		}
		again, err := json.Marshal(r)
		if err != nil || json.Unmarshal(again, &written) != nil || json.Unmarshal(files[report.JSONFile], &stored) != nil {
			t.Fatal(path, err)
		}
		want, _ := json.Marshal(stored)
		if got, _ := json.Marshal(written); !bytes.Equal(got, want) {
			t.Errorf("%s is written with other verdicts", path)
		}
		seen += stored.Summary.Requirements.Blocked
		for _, v := range r.Requirements {
			if v.Verdict == "blocked" {
				t.Errorf("%s: %s is still blocked", path, v.ID)
			}
		}
	}
	if seen == 0 {
		t.Error("no bundle has a blocked requirement")
	}
}
