package check

import (
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

// noteCases records the cases of an assertion that is about to fail. They replace those of an earlier attempt.
func noteCases(cases ...verdict.Case) { note(func(l *ledger) { l.cases = cases }) }

// countingGomega counts the assertions that checks make with Gomega's package-level functions.
type countingGomega struct{ gomega.Gomega }

func countAssertions() {
	if _, done := gomega.Default.(countingGomega); !done {
		gomega.Default = countingGomega{gomega.Default}
	}
}

// Inner lets Gomega configure the instance that is wrapped.
func (g countingGomega) Inner() gomega.Gomega { return g.Gomega }

func (g countingGomega) Expect(actual any, extra ...any) gomega.Assertion {
	Asserted()
	return g.Gomega.Expect(actual, extra...)
}

func (g countingGomega) ExpectWithOffset(offset int, actual any, extra ...any) gomega.Assertion {
	Asserted()
	return g.Gomega.ExpectWithOffset(offset, actual, extra...)
}
