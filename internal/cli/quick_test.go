package cli

import (
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/quick"
)

func TestQuickSelectsExactlyItsChecksOnOneCluster(t *testing.T) {
	f := parsedFlags(t, "--tier=kind", "--quick")
	p, err := f.plan(io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var selected []string
	var tested []spec.ID
	for _, d := range p.Declarations {
		if d.Runs == 0 {
			continue
		}
		selected, tested = append(selected, d.Name), append(tested, d.Requirements...)
	}
	for _, name := range quick.Checks() {
		if !slices.Contains(selected, name) {
			t.Errorf("no check is named %q; run make quick-checks", name)
		}
	}
	if len(selected) != len(quick.Checks()) {
		t.Errorf("%d checks are selected, want %d", len(selected), len(quick.Checks()))
	}
	for _, id := range quick.Required() {
		if !slices.Contains(tested, id) {
			t.Errorf("%s is not tested; run make quick-checks", id)
		}
	}
	if clusters, err := f.kind.planned(f, p); err != nil || len(clusters) != 1 || clusters[0].Workers == 0 {
		t.Errorf("clusters %+v, error %v", clusters, err)
	}
}

func TestAQuickRunIsPartialAndNoCertification(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stdout, stderr, code := conformance(t, dir, "run", "--quick", "--focus", "api-type-*", "--skip", "api-type-change")
	r, err := report.Open(filepath.Join(dir, "conformance-report"))
	if err != nil || code != report.ExitConformant || !strings.Contains(stdout, "partial run (--quick)") {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
	if s := r.Selection; !s.Quick || !slices.Equal(s.Skip, []string{"api-type-change"}) || !(&report.Selection{Quick: true}).Partial() {
		t.Errorf("selection %+v", s)
	}
	for _, c := range r.Checks {
		if !slices.Contains(quick.Checks(), c.Check) {
			t.Errorf("%q ran", c.Check)
		}
	}
	for args, want := range map[string]string{"certify --quick": "--quick cannot be used with certify", "run --quick --slow": "omit --slow or --quick"} {
		if said := expectExit(t, dir, report.ExitUsage, args); !strings.Contains(said, want) {
			t.Errorf("%s: %s", args, said)
		}
	}
}
