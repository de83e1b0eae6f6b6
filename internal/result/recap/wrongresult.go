package recap

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Expectation is what a case of traffic asserts. It is opaque, so WrongResult asks it which other results it would accept.
type Expectation struct {
	// Accepts reports whether the case allows such a result.
	Accepts func(candidate.Outcome) bool
	// Sticky reports whether the case holds if every request has this result.
	Sticky      func(candidate.Outcome) bool
	AboutSource bool
}

// precedence decides between the kinds of wrong result of one case, so that the order of its requests does not.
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

// plainResult is WrongResult without regard to other Services.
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
	case o.Pod.Name != "" && r.To == "healthCheckNodePort": // which has no endpoints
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
	anotherPod, objection := false, r.objection(o.Pod)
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
		return unwantedAnswer(objection)
	case anotherPod, objection != "" && objection != bug.TerminatingEndpoint:
		return cmp.Or(objection, bug.WrongEndpoint)
	case want.AboutSource:
		return bug.WrongSource
	}
	return bug.Unbalanced
}

// unwantedAnswer is the kind of result if a pod answers although none should.
func unwantedAnswer(objection string) string {
	if objection == "" || objection == bug.TerminatingEndpoint {
		return bug.Answered
	}
	return objection
}
