package dns

import (
	"context"
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/reference"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/pair"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/random"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/testutil/leaktest"
)

func TestMain(m *testing.M) { os.Exit(leaktest.Run(m)) }

// newReference starts a reference that is closed when the test ends.
func newReference(t *testing.T, faults ...string) *reference.Reference {
	t.Helper()
	set, err := fault.Parse(faults...)
	if err != nil {
		t.Fatal(err)
	}
	r, err := reference.New(reference.Options{Faults: set, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close(context.Background()) })
	return r
}

// findDifferences compares a correct reference with one that has the given faults. It returns the differences, and minimizes the first.
func findDifferences(t *testing.T, inputs int, faults ...string) (found []random.Found[scenario.Scenario, pair.Difference], tally random.Tally) {
	t.Helper()
	p, err := pair.New(t.Context(), Observer{}, newReference(t), newReference(t, faults...), 0)
	if err != nil {
		t.Fatal(err)
	}
	test := random.Test[scenario.Scenario, pair.Difference]{Make: Random, Compare: p.Compare, Slots: 1}
	tally, err = test.Run(t.Context(), random.Options[scenario.Scenario, pair.Difference]{
		Seed: 7, Until: time.Now().Add(time.Hour), Most: inputs, First: func(f random.Found[scenario.Scenario, pair.Difference]) { found = append(found, f) },
	})
	if err != nil {
		t.Fatal(err)
	}
	for i := range found[:min(1, len(found))] {
		if found[i].Input, found[i].Difference, err = p.Shrink(t.Context(), found[i].Input, found[i].Difference); err != nil {
			t.Fatal(err)
		}
	}
	return found, tally
}

func TestTheReferenceIsLikeItself(t *testing.T) {
	inputs := effort.Samples(200)
	found, tally := findDifferences(t, inputs)
	for _, f := range found {
		t.Errorf("zone %d: %s", f.Number, f.Difference)
	}
	if tally.Inputs != inputs || tally.Next != inputs || tally.Unsteady != 0 {
		t.Error(tally)
	}
}

func TestADifferenceIsFoundAndShrunk(t *testing.T) {
	effort.Sweep(t)
	for _, name := range []string{"dns-headless-unready-listed", "dns-reverse-unknown", "dns-headless-reverse-unknown", "dns-case-matters", "dns-external-name-unknown"} {
		found, _ := findDifferences(t, 60, name)
		if len(found) == 0 {
			t.Errorf("nothing differs with the fault %s", name)
			continue
		}
		small := found[0].Input
		endpoints := 0
		for _, l := range small.States[0].Slices {
			endpoints += len(l.Endpoints)
		}
		if len(small.States) != 1 || len(small.States[0].Services) != 1 || endpoints > 2 {
			data, _ := json.Marshal(small)
			t.Errorf("%s: %s\n%s", name, found[0].Difference, data)
		}
	}
}

// An earlier release generated the testdata file from seed 7. The same seed must still generate the same input.
func TestSavedInputsStillOpenAndSeedsKeepTheirInputs(t *testing.T) {
	data, err := os.ReadFile("testdata/dns-7-3.json")
	if err != nil {
		t.Fatal(err)
	}
	saved, err := Parse(data)
	if err != nil {
		t.Fatal(err)
	}
	if want := scenario.Clone(Random(random.Source(7, 3))); !reflect.DeepEqual(saved, want) {
		t.Errorf("got %+v, want %+v", saved, want)
	}
	if data, err = os.ReadFile("../traffic/testdata/traffic-7-3.json"); err != nil {
		t.Fatal(err)
	}
	if _, err := Parse(data); err == nil || !strings.Contains(err.Error(), "replay it with differential traffic") {
		t.Errorf("an input of the other suite: %v", err)
	}
}
