package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/history"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Validate fails requirement id unless the history is linearizable: some sequential order of the requests explains every response. One
// violation is reported under AllocUpdateFreesWhenStored instead: a wrong read of an IP or node port while an update is releasing that value.
func (s *Run) Validate(ctx context.Context, id spec.ID) {
	ginkgo.GinkgoHelper()
	for _, ip := range s.recreatedAddresses(ctx) {
		// Let the linearizability test accept this address as allocated at any time. Another requirement tests that a released address stays free.
		s.history.Clouds = append(s.history.Clouds, history.Cloud{Register: ip})
	}
	check.Record("responses", "%s", s.summarizeResponses())
	check.Record("history", "%d requests from %d clients in %.1f s (%.0f per second)", len(s.history.Operations), clientCount, s.duration.Seconds(), float64(s.sentCount)/s.duration.Seconds())
	began := time.Now()
	s.validateBands()
	// Test the whole history only if the filtered history passes. Otherwise the same failure would be reported twice.
	if s.expectLinearizable(s.withoutReadsDuringRelease(), id) {
		s.expectLinearizable(&s.history, spec.AllocUpdateFreesWhenStored)
	}
	check.Record("linearizability check time", "%.1f s", time.Since(began).Seconds())
}

// validateBands asserts that the upper band was used first. It runs before the linearizability tests, because kube-apiserver is known to fail those.
func (s *Run) validateBands() {
	ginkgo.GinkgoHelper()
	o, free := s.history.EarlyFallback(searchTimeLimit)
	if o == nil {
		return
	}
	id := spec.AllocUpperBandFirst
	if strings.HasPrefix(o.Fallback, nodePortKeyPrefix) {
		id = spec.AllocNodePortUpperBandFirst
	}
	observed := fmt.Sprintf("%s, although %d values of the upper band were free throughout, such as %s", o.Fallback, len(free), free[0])
	check.As("a dynamic allocation").After(concurrentWritesText).Expected("a value of the upper band").Observed("%s", observed).
		AssertAbout(id, "expected a value of the upper band\nobserved "+observed)
}

const concurrentWritesText = "several clients created, updated and deleted Services at the same time"

const linearizableText = "a sequential order of all requests that explains every response"

// expectLinearizable asserts that some order of the requests explains all responses. It returns false if none does.
func (s *Run) expectLinearizable(h *history.History, id spec.ID) bool {
	ginkgo.GinkgoHelper()
	unexplained, undecided := h.Decide(searchTimeLimit)
	check.Shown(id)
	if unexplained != nil {
		s.recordIPAddressEvents(unexplained.Register)
		observed := describeViolation(unexplained) + s.describeHolders(unexplained)
		check.As("the responses about %s", unexplained.Register).After(concurrentWritesText).
			Kind(bugKindOf(unexplained)).Expected(linearizableText).Observed("%s", observed).AssertAbout(id, "expected "+linearizableText+"\nobserved that "+observed)
	} else if len(undecided) > 0 {
		check.Abort("could not determine whether the requests on %s are linearizable within %s", strings.Join(undecided, ", "), searchTimeLimit)
	}
	return unexplained == nil
}

func bugKindOf(u *history.Unexplained) string {
	switch {
	case u.Twice:
		return bug.Duplicate
	case u.Leaked:
		return bug.Leaked
	case u.Stale:
		return bug.WrongValue
	}
	return bug.Missing
}

// withoutReadsDuringRelease returns the history without the reads of an address or node port that overlap an update that releases it.
func (s *Run) withoutReadsDuringRelease() *history.History {
	updates := map[string][]timeSpan{} // keyed by the IP or node port, and the Service that held it
	key := func(register, holder string) string { return register + " of " + holder }
	for i := range s.history.Operations {
		o := &s.history.Operations[i]
		for _, e := range o.Effects {
			if !e.Others && e.From != history.Free && e.To == history.Free && !deletesService(o, e.From) && !strings.HasPrefix(e.Register, serviceKeyPrefix) {
				updates[key(e.Register, e.From)] = append(updates[key(e.Register, e.From)], timeSpan{o.Begin, o.End})
			}
		}
	}
	h := s.history
	h.Operations = slices.Clone(h.Operations)
	for i := range h.Operations {
		o := &h.Operations[i]
		o.Effects = slices.DeleteFunc(slices.Clone(o.Effects), func(e history.Effect) bool {
			return e.From == e.To && !e.Others && slices.ContainsFunc(strings.Split(e.From, holderSeparator), func(holder string) bool {
				return slices.ContainsFunc(updates[key(e.Register, holder)], func(w timeSpan) bool { return w.from <= o.End && o.Begin <= w.to })
			})
		})
	}
	return &h
}

func deletesService(o *history.Operation, name string) bool {
	return slices.ContainsFunc(o.Effects, func(e history.Effect) bool { return e.Register == serviceKey(name) && e.To == history.Free })
}

// describeViolation lists the requests and their responses for the report, in the order in which they began.
func describeViolation(u *history.Unexplained) string {
	b := &strings.Builder{}
	fmt.Fprintf(b, "%s. No order of these requests explains their responses:", u.Why)
	for i := range u.Operations {
		fmt.Fprintf(b, "\n%d. %s", i+1, describeOperation(&u.Operations[i], u.Register))
	}
	return b.String()
}

func describeOperation(o *history.Operation, register string) string {
	end := "no response"
	if o.End != history.Never {
		end = fmt.Sprintf("to %s", formatOffset(o.End))
	}
	return fmt.Sprintf("client %d, %s %s: %s%s\n   %s", o.Client+1, formatOffset(o.Begin), end, o.Answer, describeListedHolder(o, register), o.Command)
}

// describeHolders describes the writes that allocated or released a value that one list response showed in several Services.
// The report needs them because u does not include those writes.
func (s *Run) describeHolders(u *history.Unexplained) string {
	var holders []string
	for _, e := range u.Last.Effects {
		if e.Register == u.Register {
			holders = strings.Split(e.From, holderSeparator)
		}
	}
	if len(holders) < 2 {
		return ""
	}
	b := &strings.Builder{}
	b.WriteString("\nThese requests allocated it to those Services or released it:")
	for i := range s.history.Operations {
		o := &s.history.Operations[i]
		if slices.ContainsFunc(o.Effects, func(e history.Effect) bool {
			return e.Register == u.Register && !e.Others && e.From != e.To && (slices.Contains(holders, e.From) || slices.Contains(holders, e.To))
		}) {
			fmt.Fprintf(b, "\n- %s", describeOperation(o, u.Register))
		}
	}
	return b.String()
}

// describeListedHolder describes which Service held the given register (an IP or node port) in a list response.
func describeListedHolder(o *history.Operation, register string) string {
	for _, e := range o.Effects {
		if len(o.Effects) > 2 && e.Register == register {
			return fmt.Sprintf(", %s: %s", register, e.To)
		}
	}
	return ""
}

func (s *Run) summarizeResponses() string {
	var conflicts, given int
	for i := range s.history.Operations {
		for _, e := range s.history.Operations[i].Effects {
			switch {
			case e.Others:
				conflicts++
			case e.From == history.Free && e.To != history.Free && !strings.HasPrefix(e.Register, serviceKeyPrefix):
				given++
			}
		}
	}
	return fmt.Sprintf("%d allocations (%d of them dynamic, from the lower band), %d requests rejected for a value in use, %d rejected because the range was full, %d interrupted by an API server restart",
		given, s.lowerBandCount.Load(), conflicts, s.rangeFullCount.Load(), s.unansweredCount.Load())
}

// formatOffset formats a time since the start of the history.
func formatOffset(d time.Duration) string {
	return fmt.Sprintf("%.3f ms", float64(d)/float64(time.Millisecond))
}
