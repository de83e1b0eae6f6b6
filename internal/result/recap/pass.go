package recap

import (
	"net/http"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// minRequestsToTestBalancing is how many requests a case must send to count as a test of how the proxy chooses endpoints.
const minRequestsToTestBalancing = 15

// Pass describes a traffic case that passed, including the wrong results that the case would have detected. outcomes must not be empty.
func (r *Route) Pass(want Expectation, outcomes []candidate.Outcome) bug.Pass {
	p, first := bug.Pass{From: r.From, To: r.To, When: r.When}, outcomes[0]
	results := append(make([]string, 0, 16), bug.NonEndpoint)
	add := func(applies bool, kinds ...string) {
		if applies {
			results = append(results, kinds...)
		}
	}
	add(len(r.previousEndpoints) > 0, bug.PreviousService)
	switch {
	case first.Pod.Name != "":
		allowed := 0
		for name := range r.endpointsByPod {
			other := first
			other.Pod = name
			if name == first.Pod || want.Accepts(other) {
				allowed++
				continue
			}
			// If two rules exclude an endpoint, a proxy that breaks one of them still avoids it. Topology hints may be such a rule.
			reasons := r.reasonsToAvoid(name)
			add(len(reasons) == 0, bug.WrongEndpoint)
			add(len(reasons) == 1 && r.When.Get("hints") != "set", reasons...)
		}
		affinity, many := r.When.Get("sessionAffinity") == "ClientIP", len(outcomes) >= minRequestsToTestBalancing
		add(true, bug.NoAnswer, bug.BrokenConnection, bug.WrongPort)
		add(want.AboutSource, bug.WrongSource)
		add(affinity && many && allowed > 1, bug.AffinityLost)
		add(r.When.Get("timedSession") == "true", bug.AffinityKept) // this case measured when the session expires, so it rules out affinity that lasts too long
		add(!want.Sticky(first), bug.Unbalanced)
		p.Sampled = affinity || !many || r.When.Get("connection") == "reused"
	case first.HTTP != nil:
		add(true, bug.NoAnswer)
		add(first.HTTP.Code != http.StatusOK, bug.Status(http.StatusOK))
		add(first.HTTP.Code == http.StatusOK, bug.Status(http.StatusServiceUnavailable))
	default:
		for name := range r.endpointsByPod {
			add(len(r.reasonsToAvoid(name)) <= 1, unwantedAnswerKind(r.whyIneligible(name)))
		}
		add(!want.Accepts(candidate.Outcome{Result: candidate.Refused}), bug.Refused)
		add(!want.Accepts(candidate.Outcome{Result: candidate.Dropped}), bug.Dropped)
	}
	p.RulesOut = bug.SetOf(results...)
	return p
}
