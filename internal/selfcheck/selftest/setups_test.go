package selftest

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestTheTableAndTheEvidenceCoverEveryFault(t *testing.T) {
	want := catches.Table{}
	for _, f := range fault.All() {
		setups := append(filter(Setups(), func(s Setup) bool { return s.shouldCatch(f) }), Setup{Name: Reference})
		for _, s := range setups {
			key := catches.Key{Fault: f.Name, Setup: s.Name}
			want[key] = catches.Stored()[key]
			if want[key] == (catches.Entry{}) {
				t.Errorf("no entry for %s; run make catches FAULTS=%s", s.Name, f.Name)
			}
		}
	}
	if text, err := os.ReadFile("../../run/catches/catches.tsv"); err != nil || !bytes.Equal(text, want.Text()) {
		t.Errorf("catches.tsv is outdated (error %v); run make catches", err)
	}
	if page, err := os.ReadFile("../../../docs/reference/evidence.md"); err != nil || !strings.Contains(string(page), Grid(want)) {
		t.Errorf("docs/reference/evidence.md (error %v) needs this table:\n%s", err, Grid(want))
	}
}

func TestSetupsClaimNoCapabilityThatTheRealClusterLacks(t *testing.T) {
	for i, mode := range map[int]string{0: "iptables", 4: "distribution"} {
		files, err := bundle.Open("../../../reports/kind/v1.37.1/" + mode + "/bundle.tar.gz")
		if err != nil {
			t.Fatal(err)
		}
		published, err := report.Decode(files[report.JSONFile])
		if err != nil {
			t.Fatal(err)
		}
		c, err := Setups()[i].Imitate(reference.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(t.Context())
		for _, capability := range spec.Capabilities {
			if what := c.Describe(); what.Has(capability) && !published.Candidate.Has(capability) {
				t.Errorf("%s has %s", Setups()[i].Name, capability)
			}
		}
	}
}
