package service

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/tier/reference/rule/ruletest"
)

func TestBook(t *testing.T) { ruletest.Book(t, registry.NewBook, allFaults()) }

// testdata/faults.txt lists the faults that this package must implement. If a fault moves to another package, remove it from that file.
func TestNoFaultIsLost(t *testing.T) {
	list, err := os.ReadFile("testdata/faults.txt")
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(string(list)) {
		if !slices.ContainsFunc(allFaults(), func(w faultEdit) bool { return w.Fault.Name == name }) {
			t.Errorf("fault %s edits no rule of this package any more", name)
		}
	}
}
