package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

func parsedFlags(t *testing.T, args ...string) *runFlags {
	t.Helper()
	f := newRunFlags(&cobra.Command{})
	if err := f.flagSet.Parse(args); err != nil {
		t.Fatal(err)
	}
	return f
}

func nonDefaultArgument(o options.Option) string {
	switch o.Value.(type) {
	case *bool:
		return "--" + o.Name
	case *time.Duration:
		return "--" + o.Name + "=7s"
	}
	return "--" + o.Name + "=7"
}

func TestEveryOptionOnEveryTierAppliesWarnsOrIsRejected(t *testing.T) {
	// These options apply to every tier, but the parent process handles them and does not pass them to its children.
	ofParent := []string{"tier", "service-cidr", "config", "report-dir", "require-complete", "fail-on-unexpected-pass", "metrics", "print-report", "rerun", "junit-property"}
	for _, o := range parsedFlags(t).optionTable {
		f := parsedFlags(t, nonDefaultArgument(o))
		for _, tier := range []string{tierReference, tierLab, tierKind, tierCluster} {
			warnings, err := f.optionTable.CheckTier(f.flagSet, tier)
			if applies := len(o.Tiers) == 0 || slices.Contains(o.Tiers, tier); applies != (err == nil && len(warnings) == 0) {
				t.Errorf("--%s on %s: warnings %q, error %v", o.Name, tier, warnings, err)
			}
		}
		child := parsedFlags(t, f.childArguments(nil, clusterrun.Judged{})[1:]...)
		if got, want := child.flagSet.Lookup(o.Name).Value.String(), f.flagSet.Lookup(o.Name).Value.String(); len(o.Tiers) == 0 && got != want && !slices.Contains(ofParent, o.Name) {
			t.Errorf("--%s does not reach the process that tests a cluster", o.Name)
		}
		if warnings, err := child.optionTable.CheckTier(child.flagSet, tierCluster); err != nil || len(warnings) > 0 {
			t.Errorf("--%s: the child's arguments give %q, %v", o.Name, warnings, err)
		}
	}
}

func TestTheRerunCommandMeansWhatWasRun(t *testing.T) {
	f := parsedFlags(t, "--tier=cluster", "--disposable=false", "--slow", "--context", "it's", "--suite=proxy", "--metrics=m", "--seed=5")
	want := `conformance run --tier cluster --slow --seed 5 --disposable=false --context 'it'"'"'s' --focus a,b`
	if got := f.rerunCommand([]string{"--focus", "a,b"}); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestAConfigFileIsRecordedAsItsOptions(t *testing.T) {
	dir := t.TempDir()
	os.WriteFile(filepath.Join(dir, "run.yaml"), []byte("focus: [alloc-upper-band-first]\nservice-cidr: 10.96.0.0/27\nsuite: allocation, proxy\nseed: 1\nfault: lower-band-first\n"), 0o600)
	out, errs, code := runConformance(t, dir, "run", "--config", "run.yaml", "--seed", "2")
	r, err := report.Open(filepath.Join(dir, "conformance-report"))
	if err != nil || code != report.ExitNonConformant {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, out, errs)
	}
	if recorded := r.Selection.Arguments; r.Seed != 2 || slices.Contains(recorded, "run.yaml") || !slices.Contains(recorded, "lower-band-first") {
		t.Errorf("seed %d, arguments %q", r.Seed, recorded)
	}
}

func TestMoreWorkersKeepTheDefaultMatrix(t *testing.T) {
	f := parsedFlags(t, "--workers=3")
	if clusters, err := f.kind.clustersFromFlagsOrFiles(f); err != nil || len(clusters) != len(kindcluster.Matrix()) {
		t.Errorf("%d clusters, error %v", len(clusters), err)
	}
}
