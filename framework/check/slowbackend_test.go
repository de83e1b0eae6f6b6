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
		if got := onlyFewRequestsLost(&Case{Want: AnsweredBy(pod)}, slices.Concat(answered, timedOut)); got != accepted {
			t.Errorf("accepted=%t: retried=%t", accepted, got)
		}
	}
}

func TestPayloadsThatAllTimedOutAreRetried(t *testing.T) {
	want := AnsweredBy(candidate.Pod{PodName: candidate.PodName{Name: "app"}})
	timedOut := slices.Repeat([]candidate.Outcome{{Result: candidate.Dropped}}, 2)
	for payload, retried := range map[int]bool{0: false, 1 << 20: true} {
		if got := onlyFewRequestsLost(&Case{Want: want, Payload: payload}, timedOut); got != retried {
			t.Errorf("payload of %d bytes: retried=%t", payload, got)
		}
	}
}
