package scenario

import (
	"slices"
	"testing"
)

func TestATriggerIsAllThatAScenarioNeeds(t *testing.T) {
	failing := Scenario{States: mustParse(t, updateScenarioJSON).States[1:]}
	variant := func(change func(*State)) Scenario {
		s := Clone(failing)
		change(&s.States[0])
		return s
	}
	otherPort := variant(func(s *State) { s.Services[0].Ports[0].Number = 0 })
	otherNode := variant(func(s *State) { s.Probes[0].Node = 1 })
	if got := Trigger(failing, []Scenario{otherPort}); !slices.Equal(got, []string{"port.number=80"}) {
		t.Errorf("the trigger is %v, want the port number", got)
	}
	if got := Trigger(failing, []Scenario{otherPort, otherNode}); got != nil {
		t.Errorf("the trigger is %v, although the failure also needs a certain node", got)
	}
	if got := Trigger(mustParse(t, updateScenarioJSON), []Scenario{otherPort}); got != nil {
		t.Errorf("the trigger is %v, although the failure also needs an update", got)
	}
}

func TestOnlyTheTriggerIsTakenOutOfAScenario(t *testing.T) {
	s, always := mustParse(t, updateScenarioJSON), func(_, _ Scenario) bool { return true }
	trigger := []string{"port.number=80", "service.affinity=true"}
	variants := WithoutTrigger(s, trigger, always)
	if len(variants) != len(trigger) {
		t.Fatalf("%d variants, want one for each trait", len(variants))
	}
	for i, variant := range variants {
		if lost := subtractTraits(Traits(s), Traits(variant)); !slices.Equal(lost, trigger[i:i+1]) || len(variant.States) != 2 || countChanges(variant) != countChanges(s) {
			t.Errorf("the variant without %s lacks %v: %+v", trigger[i], lost, variant)
		}
	}
	if got := WithoutTrigger(s, []string{"port.number=443", "service.affinity=true"}, always); got != nil {
		t.Errorf("a scenario with only part of a trigger has the variants %+v", got)
	}
	if got := WithoutTrigger(s, nil, always); got != nil {
		t.Errorf("an empty trigger, which only spends the budget for shrinking, has the variants %+v", got)
	}
}
