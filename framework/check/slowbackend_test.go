package check

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestConnectionsToASlowBackendAreRetriedHoweverMany(t *testing.T) {
	pod := candidate.Pod{PodName: candidate.PodName{Name: "app"}}
	answered := slices.Repeat([]candidate.Outcome{{Result: candidate.Answered, Pod: pod.PodName}}, 20)
	for _, accepted := range []bool{true, false} {
		timedOut := slices.Repeat([]candidate.Outcome{{Result: candidate.Dropped, Stranger: accepted}}, 10)
		if got := fewLost(&Case{Want: AnsweredBy(pod)}, slices.Concat(answered, timedOut)); got != accepted {
			t.Errorf("accepted=%t: retried=%t", accepted, got)
		}
	}
}
