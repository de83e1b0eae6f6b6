package recap

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Expectation tells which probe outcomes a traffic case allows. WrongResult classifies a failure by testing altered outcomes, such as another Pod or port.
type Expectation struct {
	// Accepts reports whether the case allows a single request to have this outcome.
	Accepts func(candidate.Outcome) bool
	// Sticky reports whether the case passes if every request has this same outcome.
	Sticky      func(candidate.Outcome) bool
	AboutSource bool
}

// wrongResultPrecedence ranks the kinds of wrong result, so that the kind reported for a case does not depend on the order of its probes.
var wrongResultPrecedence = []string{
	bug.NonEndpoint, bug.UnreadyEndpoint, bug.RemoteEndpoint, bug.TerminatingEndpoint, bug.WrongEndpoint, bug.Answered, bug.WrongPort,
	bug.WrongSource, bug.BrokenConnection, bug.NoAnswer, bug.Refused, bug.Dropped, bug.Unbalanced,
}

// WrongResult classifies the outcomes of a failed case, and returns a kind of wrong result such as bug.NoAnswer.
func (r *Route) WrongResult(want Expectation, outcomes []candidate.Outcome) string {
	kind := r.wrongResultIgnoringPrevious(want, outcomes)
	if (kind == bug.NonEndpoint || kind == bug.Unbalanced) && len(r.previousEndpoints) > 0 && !slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool {
		return len(r.cluster.endpointsOfPod(r.previousEndpoints, o.Pod)) == 0
	}) {
		return bug.PreviousService
	}
	return kind
}

// wrongResultIgnoringPrevious is like WrongResult, but ignores the Service that had the address before.
func (r *Route) wrongResultIgnoringPrevious(want Expectation, outcomes []candidate.Outcome) string {
	var kinds []string
	seen := map[[5]any]bool{}
	for _, o := range outcomes {
		if key := [5]any{o.Result, o.Pod, o.PodPort, o.Source.Addr(), o.Mishap}; !seen[key] && !want.Accepts(o) {
			seen[key], kinds = true, append(kinds, r.classifyOutcome(want, o))
		}
	}
	switch {
	case len(kinds) > 0:
		return slices.MinFunc(kinds, func(a, b string) int {
			return slices.Index(wrongResultPrecedence, a) - slices.Index(wrongResultPrecedence, b)
		})
	case len(outcomes) > 0 && want.Sticky(outcomes[0]):
		return bug.AffinityLost
	}
	return bug.Unbalanced
}

func (r *Route) classifyOutcome(want Expectation, o candidate.Outcome) string {
	drop, refusal := want.Accepts(candidate.Outcome{Result: candidate.Dropped}), want.Accepts(candidate.Outcome{Result: candidate.Refused})
	switch {
	case o.HTTP != nil && o.Pod.Name == "":
		return bug.Status(o.HTTP.Code)
	case o.Pod.Name != "" && r.To == "healthCheckNodePort": // only the proxy may answer on this port, never a Pod
		return bug.NonEndpoint
	case o.Mishap != "", !o.Stranger && slices.Contains([]candidate.Result{candidate.Reset, candidate.Altered, candidate.TooBig}, o.Result):
		return bug.BrokenConnection
	case o.Result == candidate.Answered && o.Pod.Name != "":
		return r.classifyPodAnswer(want, o, drop || refusal)
	case !drop && !refusal:
		return bug.NoAnswer
	case o.Result == candidate.Answered:
		return bug.NonEndpoint
	case drop:
		return bug.Refused
	}
	return bug.Dropped
}

func (r *Route) classifyPodAnswer(want Expectation, o candidate.Outcome, silent bool) string {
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
		return unwantedAnswerKind(whyIneligible)
	case anotherPod, whyIneligible != "" && whyIneligible != bug.TerminatingEndpoint:
		return cmp.Or(whyIneligible, bug.WrongEndpoint)
	case want.AboutSource:
		return bug.WrongSource
	}
	return bug.Unbalanced
}

// unwantedAnswerKind returns the kind of wrong result for a Pod that answered when no answer was expected.
func unwantedAnswerKind(whyIneligible string) string {
	if whyIneligible == "" || whyIneligible == bug.TerminatingEndpoint {
		return bug.Answered
	}
	return whyIneligible
}
