package state

import (
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// A proxy or controller acts on what the API server has stored. Once that differs from what a traffic check wrote, the check's expectations
// no longer apply, so it can fail none of their requirements. It may still pass: admission control can change a field that does not matter to it.

// NoteWrongWrite records a difference between what a traffic check wrote to a Service and what the API server stored.
func NoteWrongWrite(service, format string, args ...any) {
	note(func(r *running) {
		if !r.declared.Traffic || r.writesVerified || slices.Contains(r.wronglyStored, service) {
			return
		}
		r.wronglyStored = append(r.wronglyStored, service)
		if r.wrongWrite != "" {
			return
		}
		r.wrongWrite = "the API server did not do what the check asked: " + fmt.Sprintf(format, args...)
		r.result.Evidence = append(r.result.Evidence, result.Evidence{Name: "wrong write", Value: r.wrongWrite})
	})
}

// WithoutWrongWrites is for a check that tests unrelated Services side by side. It returns the failures whose Services the API server has stored as
// they were written, or ends the check as inconclusive if there are none. Those failures stand, whatever becomes of the writes that diagnose them.
func WithoutWrongWrites[T any](failures []T, servicesOf func(T) []string) []T {
	ginkgo.GinkgoHelper()
	var wrong string
	note(func(r *running) {
		failures = slices.DeleteFunc(slices.Clone(failures), func(f T) bool {
			return slices.ContainsFunc(servicesOf(f), func(name string) bool { return slices.Contains(r.wronglyStored, name) })
		})
		wrong, r.wrongWrite, r.writesVerified = r.wrongWrite, "", true
	})
	if len(failures) == 0 {
		Abort("%s", wrong)
	}
	return failures
}

// NoteLostValue records that a Service lacks a port or field that the check set.
func NoteLostValue() { note(func(r *running) { r.lostValue = true }) }

// EndIfValueLost ends the check as inconclusive if the API server has dropped a port or field that the check set. The check may read it back, and
// even a pass would not be about the Service that it meant.
func EndIfValueLost() {
	ginkgo.GinkgoHelper()
	var lost bool
	var wrong string
	note(func(r *running) { lost, wrong = r.lostValue, r.wrongWrite })
	if lost && wrong != "" {
		Abort("%s", wrong)
	}
}

// followsWrongWrite reports whether a failure of the requirements says nothing, because the data plane got something else than the check wrote.
func (l *ledger) followsWrongWrite(ids ...spec.ID) bool {
	return l.wrongWrite != "" && slices.ContainsFunc(ids, inDataPlane)
}

// endAfterWrongWrite ends the check as inconclusive if one of the findings follows a wrong write.
func endAfterWrongWrite(findings ...Finding) {
	ginkgo.GinkgoHelper()
	var wrong string
	note(func(r *running) {
		if slices.ContainsFunc(findings, func(f Finding) bool { return r.followsWrongWrite(f.Requirement) }) {
			wrong = r.wrongWrite
			r.failures = append(r.failures, slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return inDataPlane(f.Requirement) })...)
		}
	})
	if wrong != "" {
		Abort("%s", wrong)
	}
}

func inDataPlane(id spec.ID) bool { return spec.Default().Get(id).Area == spec.Proxy }
