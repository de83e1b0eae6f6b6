package state

import (
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Finding records that a check saw a requirement violated.
type Finding struct {
	Requirement spec.ID
	Message     string
	// Uses are the optional features without which the failure does not occur.
	Uses []string
	// Commands are shell commands that reproduce the failure.
	Commands []string
	// Services names the Services that the failure is about, if the check has others. A reproducer script creates only these.
	Services []string
	// Observations are the cases that show the failure. Their Go type is not a stable API.
	Observations []verdict.Case
	// Context, if set, replaces the objects and steps that would be derived from the check's requests. Its Go type is not a stable API.
	Context *verdict.Context

	// History, if set, ends with the wrong response. It is not a stable API.
	History *history.History
	// Confirmed is set if no outside event, such as an API server outage, had disturbed the check when it saw the failure.
	// It is not a stable API.
	Confirmed bool
}

// FailAndContinue records a failure of one requirement, and lets the check go on with the others.
func FailAndContinue(f Finding) {
	ginkgo.GinkgoHelper()
	if current == nil {
		ginkgo.Fail(f.Message)
	}
	endAfterWrongWrite(f)
	f.Confirmed = IsUndisturbed()
	note(func(r *running) {
		if !slices.ContainsFunc(r.failures, func(g Finding) bool { return g.Requirement == f.Requirement && g.Message == f.Message }) {
			r.failures = append(r.failures, f)
		}
	})
}

// FailWith ends the check with the findings. Unless othersMet is set, its other requirements get no verdict.
func FailWith(othersMet bool, findings ...Finding) {
	ginkgo.GinkgoHelper()
	if current == nil {
		ginkgo.Fail(findingsText(findings))
	}
	endAfterWrongWrite(findings...)
	current.failures, current.diagnosed = append(current.failures, findings...), true
	current.stoppedEarly = !othersMet
	current.finish()
}

// StopAt ends the check with the failure of something that it depends on. Its own requirements get no verdict.
func StopAt(f Finding) {
	ginkgo.GinkgoHelper()
	FailAndContinue(f)
	note(func(r *running) { r.stoppedEarly, r.finished = true, true })
	ginkgo.Fail(f.Message)
}

// ConfirmFailure says that the assertion that is about to fail counts, although a request of the check was blocked.
func ConfirmFailure() { note(func(r *running) { r.confirmed = true }) }

// NoteGoroutineFailure records that a goroutine of the check has ended early. The first such failure counts even if other goroutines
// later make the check inconclusive, provided that the check was not already inconclusive or disturbed by an outside event.
func NoteGoroutineFailure() {
	first := false
	note(func(r *running) {
		first, r.goroutineFailed = !r.goroutineFailed && !r.stoppedEarly && r.unknown == "", true
	})
	if first && current.ctx.Err() == nil && current.withheld.Load() == nil && IsUndisturbed() {
		ConfirmFailure()
	}
}

// EndIfGoroutineFailed ends the check if one of its goroutines has failed. Ginkgo reports the goroutine's failure, not the message below.
func EndIfGoroutineFailed() {
	failed := false
	note(func(r *running) { failed, r.goroutineFailed = r.goroutineFailed, false })
	if failed {
		ginkgo.Fail("a concurrent step failed")
	}
}

// finish is called once the check has made all its assertions. It fails the check if failures were recorded along the way.
func (r *running) finish() {
	ginkgo.GinkgoHelper()
	EndIfGoroutineFailed()
	r.finished = true
	if len(r.failures) > 0 {
		ginkgo.Fail(findingsText(r.failures))
	}
}

func (r *running) dropUnconfirmed() {
	r.failures = slices.DeleteFunc(r.failures, func(f Finding) bool { return !f.Confirmed })
}

// FirstPerRequirement returns the first finding about each requirement.
func FirstPerRequirement(findings []Finding) (first []Finding) {
	for _, f := range findings {
		if !slices.ContainsFunc(first, func(g Finding) bool { return g.Requirement == f.Requirement }) {
			first = append(first, f)
		}
	}
	return first
}

func findingsText(findings []Finding) string {
	var messages []string
	for _, f := range FirstPerRequirement(findings) {
		messages = append(messages, string(f.Requirement)+" is broken, "+f.Message)
	}
	return strings.Join(messages, "\n\n")
}

func (r *running) addFindingsToFailure(failure *result.Failure) {
	var commands []string
	failure.Uses = nil
	for _, f := range FirstPerRequirement(r.failures) {
		commands = append(commands, f.Commands...)
		if r.diagnosed || slices.ContainsFunc(f.Observations, func(c verdict.Case) bool { return c.Client.Kind != "" }) {
			failure.Uses = append(failure.Uses, f.Uses)
		}
	}
	if r.diagnosed {
		failure.Reproduce = commands
	}
}
