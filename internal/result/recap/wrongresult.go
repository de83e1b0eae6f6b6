package recap

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Expectation is what a traffic case asserts. It is opaque, so WrongResult classifies a failure by trying other results on it.
type Expectation struct {
	// Accepts reports whether the case allows such a result.
	Accepts func(candidate.Outcome) bool
	// Sticky reports whether the case holds if every request has this result.
	Sticky      func(candidate.Outcome) bool
	AboutSource bool
}

// precedence ranks the kinds of wrong result, so that the kind reported for a case does not depend on the order of its probes.
var precedence = []string{
	bug.NonEndpoint, bug.UnreadyEndpoint, bug.RemoteEndpoint, bug.TerminatingEndpoint, bug.WrongEndpoint, bug.Answered, bug.WrongPort,
	bug.WrongSource, bug.BrokenConnection, bug.NoAnswer, bug.Refused, bug.Dropped, bug.Unbalanced,
}

// WrongResult returns the kind of result of a case that failed.
func (r *Route) WrongResult(want Expectation, outcomes []candidate.Outcome) string {
	kind := r.plainResult(want, outcomes)
	if (kind == bug.NonEndpoint || kind == bug.Unbalanced) && len(r.previous) > 0 && !slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool {
		return len(r.cluster.listings(r.previous, o.Pod)) == 0
	}) {
		return bug.PreviousService
	}
	return kind
}

// plainResult is like WrongResult, but ignores the Service that had the address before.
func (r *Route) plainResult(want Expectation, outcomes []candidate.Outcome) string {
	var kinds []string
	seen := map[[5]any]bool{}
	for _, o := range outcomes {
		if key := [5]any{o.Result, o.Pod, o.PodPort, o.Source.Addr(), o.Mishap}; !seen[key] && !want.Accepts(o) {
			seen[key], kinds = true, append(kinds, r.wrong(want, o))
		}
	}
	switch {
	case len(kinds) > 0:
		return slices.MinFunc(kinds, func(a, b string) int { return slices.Index(precedence, a) - slices.Index(precedence, b) })
	case len(outcomes) > 0 && want.Sticky(outcomes[0]):
		return bug.AffinityLost
	}
	return bug.Unbalanced
}

func (r *Route) wrong(want Expectation, o candidate.Outcome) string {
	drop, refusal := want.Accepts(candidate.Outcome{Result: candidate.Dropped}), want.Accepts(candidate.Outcome{Result: candidate.Refused})
	switch {
	case o.HTTP != nil && o.Pod.Name == "":
		return bug.Status(o.HTTP.Code)
	case o.Pod.Name != "" && r.To == "healthCheckNodePort": // the proxy itself must answer on this port
		return bug.NonEndpoint
	case o.Mishap != "", !o.Stranger && slices.Contains([]candidate.Result{candidate.Reset, candidate.Altered, candidate.TooBig}, o.Result):
		return bug.BrokenConnection
	case o.Result == candidate.Answered && o.Pod.Name != "":
		return r.wrongAnswer(want, o, drop || refusal)
	case !drop && !refusal:
		return bug.NoAnswer
	case o.Result == candidate.Answered:
		return bug.NonEndpoint
	case drop:
		return bug.Refused
	}
	return bug.Dropped
}

func (r *Route) wrongAnswer(want Expectation, o candidate.Outcome, silent bool) string {
	anotherPod, whyIneligible := false, r.whyIneligible(o.Pod)
	for name, pod := range r.cluster.pods {
		for _, port := range append(slices.Clip(pod.Ports), candidate.PodPort{Number: o.PodPort}) {
			other := o
			other.Pod, other.PodPort = name, port.Number
			if accepted := want.Accepts(other); accepted && name == o.Pod {
				return bug.WrongPort
			} else if accepted {
				anotherPod = true
			}
		}
	}
	switch {
	case silent:
		return unwantedAnswer(whyIneligible)
	case anotherPod, whyIneligible != "" && whyIneligible != bug.TerminatingEndpoint:
		return cmp.Or(whyIneligible, bug.WrongEndpoint)
	case want.AboutSource:
		return bug.WrongSource
	}
	return bug.Unbalanced
}

// unwantedAnswer returns the kind of wrong result for a Pod that answered when no answer was expected.
func unwantedAnswer(whyIneligible string) string {
	if whyIneligible == "" || whyIneligible == bug.TerminatingEndpoint {
		return bug.Answered
	}
	return whyIneligible
}
