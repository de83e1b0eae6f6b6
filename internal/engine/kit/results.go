package kit

import (
	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// NotBy is like check.NotBy, but sends a single probe, because each unanswered probe may last until its timeout.
func NotBy(pods ...candidate.Pod) check.Want {
	want := check.NotBy(pods...)
	want.Shots = 1
	return want
}

// AnsweredOften expects every probe to be answered by one of the pods, and sends at least the given number of probes.
func AnsweredOften(probes int, pods ...candidate.Pod) check.Want {
	want := check.AnsweredBy(pods...)
	want.Shots, want.Still = max(want.Shots, probes), new(want)
	return want
}

// OnlyBy expects every probe to be answered by one of the pods. It sends enough probes to detect a wrong endpoint that gets 1/n of the traffic.
func OnlyBy(n int, pods ...candidate.Pod) check.Want {
	return AnsweredOften(check.TrialsUntil(1/float64(n)), pods...)
}

// TurnedAway expects no answer. The documentation leaves open whether such traffic is dropped or refused.
func TurnedAway() check.Want {
	want := check.Unanswered()
	want.Shots = 1
	return want
}
