package selftest

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
)

func TestResumeRepeatsAllButTheFlawlessResults(t *testing.T) {
	const a, b = spec.APITypeValues, spec.AllocDNSAddressConflict
	only := []spec.ID{a}
	first := Card{
		Faults:    []Score{scored("exact", only, a), scored("broad", only, a, b), scored("missed", only), scored("retargeted", only, a)},
		Ablations: []Ablation{{Without: "UDP"}, {Without: "SCTP", Problem: "x"}},
		Declared:  []DeclaredValue{{Declaration: spec.ProxyHealth}},
	}
	first.add(found())
	data, err := first.JSON()
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Without: []string{"UDP", "SCTP"}, Declarations: []spec.Declarable{spec.ProxyHealth}}
	if o.Earlier, err = ReadCard(data); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"exact", "broad", "missed", "new"} {
		o.Faults = append(o.Faults, &fault.Fault{Name: name, Breaks: only})
	}
	o.Faults = append(o.Faults, &fault.Fault{Name: "retargeted", Breaks: []spec.ID{b}})
	var second Card
	left := second.carryOver(o)
	if !slices.Equal(left.Faults, o.Faults[1:]) || !slices.Equal(left.Without, []string{"SCTP"}) || len(left.Declarations) > 0 {
		t.Errorf("left to try: %+v", left)
	}
	if second.CarriedOver != 1 || second.Faults[0].Fault != o.Faults[0] || len(second.SeenToFail) != 2 {
		t.Errorf("carried over: %+v", second)
	}
	if _, err := ReadCard([]byte(`{"faults":[]}`)); err == nil {
		t.Error("the card of a quick self-test was accepted")
	}
}
