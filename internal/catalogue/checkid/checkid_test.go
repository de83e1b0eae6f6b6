package checkid

import (
	"maps"
	"strings"
	"testing"
)

func TestAnIDIsThePlaceInTheList(t *testing.T) {
	l := List{"alloc-a": {"one", "", "generated: two", "alloc-unique: moved"}}
	checks := []string{"alloc-a: new", "alloc-a: one", "alloc-a: generated: two", "alloc-unique: moved", "alloc-b: first"}
	l.Complete(checks)
	want := map[string]string{"alloc-a-1": checks[1], "alloc-a-3": checks[2], "alloc-a-4": checks[3], "alloc-a-5": checks[0], "alloc-b-1": checks[4]}
	if got := l.namesByID(); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if err := l.Compare(checks); err != nil {
		t.Error(err)
	}
}

func TestAListThatDiffersFromTheChecksIsFound(t *testing.T) {
	err := List{"alloc-a": {"one", "gone", "one"}}.Compare([]string{"alloc-a: one", "alloc-a: new"})
	for _, want := range []string{`does not list "alloc-a: new"`, `no check "alloc-a: gone"`, `"alloc-a: one" is listed twice`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s is not in: %v", want, err)
		}
	}
}

func TestEachIDNamesOneCheck(t *testing.T) {
	for id, name := range namesByID() {
		if Of(name) != id || Resolve(id+" [10.96.0.0/24]") != name || NameInJUnit(JUnitName(name)) != name {
			t.Errorf("%s is %q, whose ID is %s and whose JUnit name is %s", id, name, Of(name), JUnitName(name))
		}
	}
	if other := "a check of somebody else"; Of(other) != other || JUnitName(other) != other {
		t.Error("an unlisted check lost its name")
	}
}
