package kit

import (
	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// NotBy is check.NotBy with one shot, which silence may make long.
func NotBy(pods ...candidate.Pod) check.Want {
	want := check.NotBy(pods...)
	want.Shots = 1
	return want
}

// AnsweredOften demands that one of the pods answers each of so many shots, or more.
func AnsweredOften(shots int, pods ...candidate.Pod) check.Want {
	want := check.AnsweredBy(pods...)
	want.Shots = max(want.Shots, shots)
	return want
}

// OnlyBy demands that each shot is answered by one of the pods. It sends as many shots as tell an answer by another
// endpoint that is chosen as often as any of n.
func OnlyBy(n int, pods ...candidate.Pod) check.Want {
	return AnsweredOften(check.TrialsUntil(1/float64(n)), pods...)
}

// TurnedAway demands that nobody answers: how an address refuses those that it does not serve is not said.
func TurnedAway() check.Want {
	want := check.Unanswered()
	want.Shots = 1
	return want
}
