package selftest

import (
	"testing"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestAPanicInAnyJobFailsTheSelfTest(t *testing.T) {
	for reason, want := range map[verdict.Reason]bool{verdict.Precondition: true, verdict.Panicked: false} {
		s := &session{workerPool: &workerPool{queue: make(chan jobRequest)}}
		go func() {
			(<-s.queue).done <- &jobOutcome{Results: []result.Result{{Check: "c", Outcomes: []result.Outcome{{State: verdict.Inconclusive, Reason: reason}}}}}
		}()
		s.run(job{Faults: []string{"no-affinity"}})
		if text, passed := s.card.Summary(); passed != want {
			t.Errorf("%s: passed is %t:\n%s", reason, passed, text)
		}
	}
}
