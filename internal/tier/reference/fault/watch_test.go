package fault

import (
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

type (
	readOnlyRule = func(svc *corev1.Service) bool
	mutatingRule = func(svc *corev1.Service)
	impureRule   = func(n *int)
)

// testBook has a rule of each kind: read-only, mutating and impure.
type testBook struct {
	pure          rule.Pure
	readOnly      rule.Rule[readOnlyRule]
	mutatingRules []rule.Rule[mutatingRule]
	impure        rule.Rule[impureRule]
	emptyList     []rule.Rule[impureRule]
}

func newTestBook() *testBook {
	return &testBook{
		pure:          rule.Pure{Answers: []reflect.Type{reflect.TypeFor[readOnlyRule]()}, Changes: []reflect.Type{reflect.TypeFor[mutatingRule]()}},
		readOnly:      rule.New("asks", func(svc *corev1.Service) bool { return svc.Name == "a" }, spec.APIPortsList),
		mutatingRules: []rule.Rule[mutatingRule]{rule.New("fills", func(svc *corev1.Service) { svc.Spec.Type = "ClusterIP" }, spec.APIPortsList)},
		impure:        rule.New("takes", func(n *int) { *n++ }, spec.APIPortsList),
	}
}

func TestReach(t *testing.T) {
	always := &Fault{Name: "always"}   // changes the result for every Service but "a"
	label := &Fault{Name: "label"}     // adds a label to Service "b"
	first := &Fault{Name: "first"}     // inserts, before the rule "fills", a rule that changes Service "c"
	last := &Fault{Name: "last"}       // adds a no-op rule after the rule "fills"
	takes := &Fault{Name: "takes"}     // edits an impure rule, so every check that calls the rule is affected
	nowhere := &Fault{Name: "nowhere"} // adds a rule to an empty list, so its calls cannot be observed
	panics := &Fault{Name: "panics"}
	bug := func(do mutatingRule) rule.Rule[mutatingRule] { return rule.New("a bug", do) }
	edits := []Edit[testBook]{
		{always, func(b *testBook) { b.readOnly.Replace(func(*corev1.Service) bool { return true }) }},
		{label, func(b *testBook) {
			rule.Find(b.mutatingRules, "fills").Wrap(func(right mutatingRule) mutatingRule {
				return func(svc *corev1.Service) {
					right(svc)
					if svc.Name == "b" {
						svc.Labels = map[string]string{"x": "y"}
					}
				}
			})
		}},
		{first, func(b *testBook) {
			b.mutatingRules = rule.Before(b.mutatingRules, "fills", bug(func(svc *corev1.Service) {
				if svc.Name == "c" {
					svc.Labels = map[string]string{"x": "y"}
				}
			}))
		}},
		{last, func(b *testBook) { b.mutatingRules = append(b.mutatingRules, bug(func(*corev1.Service) {})) }},
		{takes, func(b *testBook) { b.impure.Replace(func(n *int) { *n++ }) }},
		{nowhere, func(b *testBook) { b.emptyList = append(b.emptyList, rule.New("a bug", func(*int) {})) }},
		{panics, func(b *testBook) { b.readOnly.Replace(func(*corev1.Service) bool { panic("x") }) }},
	}
	r := NewReach()
	for _, check := range []string{"a", "b", "c", "takes"} {
		b := Apply(newTestBook(), edits, Of().RecordedBy(r)) // as RecordedBy requires, each check gets a new set of rules
		r.Begin(check)
		if check == "takes" {
			n := 0
			b.impure.Do(&n)
			if n != 1 {
				t.Errorf("a recorded rule has run %d times", n)
			}
			continue
		}
		svc := &corev1.Service{}
		svc.Name = check
		if got := b.readOnly.Do(svc); got != (check == "a") {
			t.Errorf("the recorded rule says %t of %s", got, check)
		}
		for i := range b.mutatingRules {
			b.mutatingRules[i].Do(svc)
		}
		if svc.Spec.Type != "ClusterIP" || svc.Labels != nil {
			t.Errorf("a fault has changed what the recorded rules do: %+v", svc)
		}
	}
	for f, want := range map[*Fault][]string{
		always: {"b", "c"}, label: {"b"}, first: {"c"}, last: nil, takes: {"takes"}, nowhere: {Outside}, panics: {"a", "b", "c"},
	} {
		if got := r.Checks(f); !slices.Equal(got, want) {
			t.Errorf("%s reaches %q, want %q", f.Name, got, want)
		}
	}
	if got := r.Rules(first); !slices.Equal(got, []string{"fills"}) {
		t.Errorf("the rules of a fault that adds one before fills: %q", got)
	}
}

func TestReachOfAFaultThatEditsTwoBooks(t *testing.T) {
	type first struct{ edited rule.Rule[func()] }
	type second struct{ other, edited rule.Rule[func()] }
	f, reach := &Fault{Name: "both"}, NewReach()
	on := Of().RecordedBy(reach)
	Apply(&first{rule.New("a", func() {})}, []Edit[first]{{f, func(b *first) { b.edited.Off() }}}, on)
	b := Apply(&second{rule.New("b", func() {}), rule.New("c", func() {})}, []Edit[second]{{f, func(b *second) { b.edited.Off() }}}, on)
	reach.Begin("other")
	b.other.Do()
	reach.Begin("edited")
	b.edited.Do()
	if got := reach.Checks(f); len(got) != 1 || got[0] != "edited" {
		t.Errorf("the fault reaches %q, want only the check that uses the edited rule", got)
	}
}
