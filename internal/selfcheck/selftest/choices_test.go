package selftest

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestEveryAllowedChoiceIsAFaultThatLawSixCovers(t *testing.T) {
	covered := OfAnyProxy(fault.All())
	for _, c := range allowedChoices {
		for _, name := range c.faults {
			if !slices.ContainsFunc(covered, func(f *fault.Fault) bool { return f.Name == name }) {
				t.Errorf("%s is no fault, or breaks no MUST about traffic; remove it from allowedChoices", name)
			}
		}
	}
}
