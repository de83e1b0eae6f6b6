package check

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/sample"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Want is the expected result of a Case: a condition on the outcomes of its requests.
type Want struct {
	// Text describes the expectation in the table of a failure.
	Text string
	// Shots is the number of requests that Met needs for a reliable result.
	Shots int
	// Met reports whether the outcomes meet the expectation. It is never called with a candidate.Broken outcome.
	Met func([]candidate.Outcome) bool
	// Still, if set, is a weaker expectation for confirming a pass with only a few requests. For example, not every backend has to
	// answer again. A correct implementation must meet Still in any sample, however small, so that missing it proves a failure.
	Still *Want
	// Silent is set if a client without any connectivity would pass too. A request straight to a pod IP then verifies the client's connectivity.
	Silent bool
	// connectionRefused is set if a rejection is expected. Unreachable counts as a rejection, unless unassigned addresses give the same error.
	connectionRefused bool
	// AboutSource and AboutPort make a failure show the source address that each backend saw, and the port that it answered on.
	AboutSource, AboutPort bool

	// backends, if set, is how many backends may answer. It lets a wait enlarge the sample; see withSampleSizes.
	backends int
}

// maxRecheckRequests is the maximum number of requests that are sent to confirm a pass, if the expectation allows a small sample.
const maxRecheckRequests = 4

// recheckExpectation returns the expectation for confirming a pass with a few requests. ok is false if confirming needs a full sample.
func (w *Want) recheckExpectation() (still Want, ok bool) {
	switch {
	case w.Still != nil:
		return *w.Still, true
	case w.Shots > 0 && w.Shots <= maxRecheckRequests:
		return *w, true
	}
	return Want{}, false
}

// weakened is like recheckExpectation, but its result describes itself as w does, and is w itself if ok is false.
func (w *Want) weakened() (still Want, ok bool) {
	still, ok = w.recheckExpectation()
	if !ok {
		return *w, false
	}
	still.Text = cmp.Or(still.Text, w.Text)
	still.AboutSource, still.AboutPort = w.AboutSource, w.AboutPort
	return still, true
}

// AnsweredBy expects every request to be answered by one of the pods.
func AnsweredBy(pods ...candidate.Pod) Want {
	return Want{
		Text: "answered by " + strings.ReplaceAll(joinPodNames(pods), ", ", " or "), Shots: 3, backends: len(pods),
		Met: func(os []candidate.Outcome) bool { return allOutcomesMatch(os, answeredByPredicate(pods)) },
	}
}

// confirmableWithFewRequests returns w with Still set to w itself, so that a pass can be confirmed with a few requests.
func confirmableWithFewRequests(w Want) Want {
	still := w
	w.Still = &still
	return w
}

// AnsweredByEach expects every request to be answered by one of the pods, and every pod to answer at least once. An
// implementation that picks backends uniformly at random fails it with a probability below FalseAlarm.
func AnsweredByEach(pods ...candidate.Pod) Want {
	requests := len(pods)
	if requests > 1 {
		// Each of the n pods is missed with probability (1-1/n)^requests; apply the union bound.
		p := 1 - 1/float64(len(pods))
		requests = int(math.Ceil((math.Log(FalseAlarm) - math.Log(float64(len(pods)))) / math.Log(p)))
	}
	still := AnsweredBy(pods...)
	text := "answered by each of " + joinPodNames(pods)
	if len(pods) == 1 {
		text = still.Text
	}
	return Want{Text: text, Shots: max(3, requests), backends: len(pods), Still: &still, Met: func(os []candidate.Outcome) bool {
		seen := map[candidate.PodName]bool{}
		for _, o := range os {
			seen[o.Pod] = true
		}
		return allOutcomesMatch(os, answeredByPredicate(pods)) && len(seen) == len(pods)
	}}
}

// Evenly expects each pod's share of the requests to be within 50% of an even share. The sample is large enough for uniform random
// selection to fail with a probability below FalseAlarm. A pod with twice its share, or with none, always fails it.
func Evenly(pods ...candidate.Pod) Want { return wantEvenShares(pods, 1.0/2) }

// Equally is like Evenly, with a tolerance of 25%. It takes about four times as many requests.
func Equally(pods ...candidate.Pod) Want { return wantEvenShares(pods, 1.0/4) }

func wantEvenShares(pods []candidate.Pod, tolerance float64) Want {
	if len(pods) < 2 {
		return AnsweredBy(pods...)
	}
	n := float64(len(pods))
	t := tolerance / n
	requests := sample.TrialsWithin(1/n, t, 2*len(pods))
	still := AnsweredBy(pods...)
	return Want{Still: &still, Text: fmt.Sprintf("answered evenly by %s (share %.2f ± %.2f)", joinPodNames(pods), 1/n, t), Shots: requests, Met: func(os []candidate.Outcome) bool {
		count := map[candidate.PodName]int{}
		for _, o := range os {
			count[o.Pod]++
		}
		return allOutcomesMatch(os, answeredByPredicate(pods)) && !slices.ContainsFunc(pods, func(p candidate.Pod) bool {
			return math.Abs(float64(count[p.PodName])/float64(len(os))-1/n) > t
		})
	}}
}

// AlwaysBySame expects all requests to be answered by the same one of the given pods. Without session affinity,
// this happens by chance with a probability below FalseAlarm.
func AlwaysBySame(pods ...candidate.Pod) Want {
	return confirmableWithFewRequests(Want{
		Text: "always answered by the same pod among " + joinPodNames(pods), Shots: 1 + TrialsUntil(1-1/float64(max(2, len(pods)))),
		Met: func(os []candidate.Outcome) bool {
			return allOutcomesMatch(os, answeredByPredicate(pods)) && allOutcomesMatch(os, func(o candidate.Outcome) bool { return o.Pod == os[0].Pod })
		},
	})
}

// ConnectionRefused expects every request to be rejected with a TCP reset or an ICMP error. A timeout does not meet it,
// and neither does a network that has no route to the address.
func ConnectionRefused() Want {
	return Want{Text: "refused", Shots: 2, Silent: true, connectionRefused: true, Met: func(os []candidate.Outcome) bool {
		return allOutcomesMatch(os, func(o candidate.Outcome) bool {
			return o.Result == candidate.Refused || o.Result == candidate.Unreachable
		})
	}}
}

// Dropped expects every request to time out.
func Dropped() Want {
	return Want{Text: "no answer (dropped)", Shots: 1, Silent: true, Met: func(os []candidate.Outcome) bool {
		return allOutcomesMatch(os, func(o candidate.Outcome) bool { return o.Result == candidate.Dropped })
	}}
}

// Unanswered expects no request to be answered. Rejections and timeouts both meet it.
func Unanswered() Want {
	return Want{Text: "not answered", Shots: 2, Silent: true, Met: func(os []candidate.Outcome) bool {
		return allOutcomesMatch(os, func(o candidate.Outcome) bool { return o.Result != candidate.Answered })
	}}
}

// NotBy expects no request to be answered by any of the pods. An unanswered request meets it too.
func NotBy(pods ...candidate.Pod) Want {
	return Want{Text: "not answered by " + joinPodNames(pods), Shots: 2, Silent: true, Met: func(os []candidate.Outcome) bool {
		by := answeredByPredicate(pods)
		return allOutcomesMatch(os, func(o candidate.Outcome) bool { return !by(o) })
	}}
}

// SeenFrom expects every request to be answered by a backend that saw one of the addresses as its source IP.
func SeenFrom(addresses ...netip.Addr) Want {
	listed := strings.Join(plaintext.Strings(addresses), " or ")
	return Want{Text: "the backend sees source IP " + listed, AboutSource: true, Shots: 3, Met: func(os []candidate.Outcome) bool {
		return allOutcomesMatch(os, func(o candidate.Outcome) bool {
			return o.Result == candidate.Answered && slices.Contains(addresses, o.Source.Addr().Unmap())
		})
	}}
}

// NotSeenFrom expects every request to be answered by a backend that saw none of the addresses as its source IP.
func NotSeenFrom(addresses ...netip.Addr) Want {
	texts := plaintext.Strings(addresses)
	listed := strings.Join(texts, ", ")
	if len(texts) > 2 {
		listed = fmt.Sprintf("%s, %s and %d more", texts[0], texts[1], len(texts)-2)
	}
	return Want{Text: "the backend sees a source IP other than " + listed, AboutSource: true, Shots: 3, Met: func(os []candidate.Outcome) bool {
		return allOutcomesMatch(os, func(o candidate.Outcome) bool {
			return o.Result == candidate.Answered && !slices.Contains(addresses, o.Source.Addr().Unmap())
		})
	}}
}

// OnPort expects every request to be answered by a backend on this target port.
func OnPort(port int) Want {
	return Want{Text: fmt.Sprintf("answered on port %d", port), AboutPort: true, Shots: 3, Met: func(os []candidate.Outcome) bool {
		return allOutcomesMatch(os, func(o candidate.Outcome) bool { return o.Result == candidate.Answered && o.PodPort == port })
	}}
}

// Carrying expects every request to carry the given number of bytes to the backend and back unchanged.
func Carrying(payload int) Want {
	return Want{Text: fmt.Sprintf("carrying %d bytes each way", payload), Shots: 1, Met: func(os []candidate.Outcome) bool {
		return allOutcomesMatch(os, func(o candidate.Outcome) bool { return o.Result == candidate.Answered && o.Payload == payload })
	}}
}

// HTTPStatus expects every request, an HTTP GET, to get this status code.
func HTTPStatus(code int) Want {
	return Want{Text: fmt.Sprintf("HTTP %d", code), Shots: 1, Met: func(os []candidate.Outcome) bool {
		return allOutcomesMatch(os, func(o candidate.Outcome) bool { return o.HTTP != nil && o.HTTP.Code == code })
	}}
}

// AllOf expects the same requests to meet all the given expectations.
func AllOf(wants ...Want) Want {
	all := Want{Met: func(os []candidate.Outcome) bool {
		return !slices.ContainsFunc(wants, func(w Want) bool { return !w.Met(os) })
	}}
	rechecks := make([]Want, len(wants))
	for i, w := range wants {
		still, ok := w.recheckExpectation()
		if !ok {
			rechecks = nil
			break
		}
		rechecks[i] = still
	}
	if rechecks != nil {
		all.Still = &Want{Met: func(os []candidate.Outcome) bool {
			return !slices.ContainsFunc(rechecks, func(w Want) bool { return !w.Met(os) })
		}}
	}
	var texts []string
	for _, w := range wants {
		texts = append(texts, w.Text)
		all.Shots, all.backends = max(all.Shots, w.Shots), max(all.backends, w.backends)
		all.AboutSource, all.AboutPort = all.AboutSource || w.AboutSource, all.AboutPort || w.AboutPort
		all.Silent = all.Silent || w.Silent
		all.connectionRefused = all.connectionRefused || w.connectionRefused
	}
	all.Text = strings.Join(texts, "; ")
	return all
}

// NoEndpoints returns the expectation for a Service without usable endpoints: ConnectionRefused if the implementation
// declares "reject", Dropped if it declares "drop", and otherwise Unanswered.
func (n *Network) NoEndpoints(declared string) Want {
	switch declared {
	case "reject":
		return ConnectionRefused()
	case "drop":
		return Dropped()
	}
	return Unanswered()
}

func allOutcomesMatch(os []candidate.Outcome, condition func(candidate.Outcome) bool) bool {
	return len(os) > 0 && !slices.ContainsFunc(os, func(o candidate.Outcome) bool { return !condition(o) })
}

func answeredByPredicate(pods []candidate.Pod) func(candidate.Outcome) bool {
	return func(o candidate.Outcome) bool {
		return o.Result == candidate.Answered && slices.ContainsFunc(pods, func(p candidate.Pod) bool { return p.PodName == o.Pod })
	}
}

func joinPodNames(pods []candidate.Pod) string {
	var ns []string
	for _, p := range pods {
		ns = append(ns, p.Name)
	}
	return strings.Join(ns, ", ")
}
