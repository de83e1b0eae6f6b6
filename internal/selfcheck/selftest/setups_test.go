package selftest

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/reference"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/report/bundle"
	"github.com/service-conformance/conformance/framework/spec"
)

func TestCommittedEscapesNameSetupsAndTheirFaults(t *testing.T) {
	escapes, err := KnownEscapes()
	if err != nil || len(escapes) != len(Setups()) {
		t.Fatalf("%d setups, error %v", len(escapes), err)
	}
	for _, s := range Setups() {
		for name := range escapes[s.Name] {
			if !slices.ContainsFunc(fault.All(), func(f *fault.Fault) bool { return f.Name == name && s.concerns(f) }) {
				t.Errorf("%s breaks no MUST that %s claims; run make escapes", name, s.Name)
			}
		}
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
