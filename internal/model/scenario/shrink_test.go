package scenario

import "testing"

func TestAVariantWithAnotherPortNameLosesItsEndpoints(t *testing.T) {
	with := func(name string, slices ...Slice) Scenario {
		return Scenario{States: []State{{Services: []Service{{Ports: []Port{{Name: name}}}}, Slices: slices}}}
	}
	if !LosesEndpoints(with("a", Slice{}), with("", Slice{})) {
		t.Error("the EndpointSlice still has the old name")
	}
	if LosesEndpoints(with("a"), with("")) || LosesEndpoints(with("a", Slice{}), with("a", Slice{})) {
		t.Error("a Service with a selector, or with the same name, keeps its endpoints")
	}
}
