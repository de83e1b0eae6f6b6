package transcribe

import (
	"fmt"
	"math"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file turns the expectation of a check, which is a function, into data, by calling it with every outcome that a request can have.

// sampleSize is how many requests find a wrong outcome that is not rare.
const sampleSize = 30

var unanswered = []string{string(candidate.Refused), string(candidate.Unreachable), string(candidate.Dropped), string(candidate.Reset)}

// failedProbe returns the probe with the outcomes that it allows, or nil if these do not tell the observed outcomes from correct ones. It demands
// only what the failure broke, because the rest may be what this implementation declares, and another does not.
func (e *excerpt) failedProbe(reported *verdict.Case) *transcript.Probe {
	p := probeOf(&e.Probe)
	p.Failed, p.Count = true, sampleSize
	answers := e.allowOutcomes(&p)
	if e.Met(e.Outcomes) { // the check compared the probe with others of its client
		return e.sessionProbe(&p, reported)
	}
	var forbidden []string
	wrongSource := false
	for i := range e.Outcomes {
		o := &e.Outcomes[i]
		if name := nameOf(o); !slices.ContainsFunc(p.Allowed, func(allowed string) bool { return withoutSource(allowed) == name }) {
			forbidden = append(forbidden, name)
		} else if !slices.Contains(p.Allowed, name) && !e.MetByFew(repeated(e.Probe.Count, *o)) {
			wrongSource = true
		}
	}
	if len(forbidden) > 0 || !wrongSource {
		for i := range p.Allowed {
			p.Allowed[i] = withoutSource(p.Allowed[i])
		}
	}
	if slices.ContainsFunc(p.Allowed, isUnanswered) && !slices.ContainsFunc(forbidden, isUnanswered) {
		p.Allowed = slices.Concat(unanswered, slices.DeleteFunc(p.Allowed, isUnanswered))
	}
	if len(forbidden) == 0 && !wrongSource {
		p.Spread, p.Count = e.brokenSpread(answers)
	}
	if len(p.Allowed) == 0 || p.Count == 0 || slices.ContainsFunc(forbidden, e.isOfAnotherCheck) {
		return nil
	}
	return &p
}

func isUnanswered(outcome string) bool { return slices.Contains(unanswered, outcome) }

func withoutSource(outcome string) string {
	return strings.TrimSuffix(strings.TrimSuffix(outcome, ":preserved"), ":translated")
}

// nameOf returns the name that the client of a script gives an outcome.
func nameOf(o *candidate.Outcome) string {
	switch {
	case o.Result != candidate.Answered:
		return string(o.Result)
	case o.Pod.Name != "":
		return fmt.Sprintf("%s:%d", o.Pod.Name, o.PodPort)
	case o.HTTP != nil:
		return fmt.Sprint("http-", o.HTTP.Code)
	}
	return "other"
}

// isOfAnotherCheck reports whether an outcome is an answer from a pod that a script would not have.
func (e *excerpt) isOfAnotherCheck(outcome string) bool {
	pod, _, answered := strings.Cut(outcome, ":")
	return answered && !slices.ContainsFunc(e.pods, func(p candidate.Pod) bool { return p.Name == pod })
}

// allowOutcomes sets p.Allowed, and returns one allowed answer from each pod.
func (e *excerpt) allowOutcomes(p *transcript.Probe) (answers []candidate.Outcome) {
	allows := func(o candidate.Outcome) bool { return e.MetByFew(repeated(e.Probe.Count, o)) }
	var others []candidate.Outcome
	for _, result := range unanswered {
		others = append(others, candidate.Outcome{Result: candidate.Result(result)})
	}
	if p.Path != "" {
		for _, code := range []int{http.StatusOK, http.StatusServiceUnavailable} {
			others = append(others, candidate.Outcome{Result: candidate.Answered, HTTP: &candidate.HTTPAnswer{Code: code}})
		}
	}
	for _, o := range others {
		if allows(o) {
			p.Allowed = append(p.Allowed, nameOf(&o))
		}
	}
	own, translated := e.clientAddresses(), []netip.Addr{e.Probe.To.Addr()}
	for _, n := range e.Nodes() {
		translated = append(translated, n.Addresses...)
	}
	for _, pod := range e.pods {
		for _, port := range pod.Ports {
			o := candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName, PodPort: port.Number}
			var answer []candidate.Outcome
			allowsSource := func(a netip.Addr) bool {
				if o.Source = netip.AddrPortFrom(a, 1); a.Is4() != e.Probe.To.Addr().Is4() || port.Protocol != e.Probe.Protocol || !allows(o) {
					return false
				}
				answer = append(answer, o)
				return true
			}
			name := nameOf(&o)
			switch preserved, other := slices.ContainsFunc(own, allowsSource), slices.ContainsFunc(translated, allowsSource); {
			case !preserved && !other:
				continue
			case preserved && other || len(own) == 0 || p.Node != "": // a node has many addresses
			case preserved:
				name += ":preserved"
			default:
				name += ":translated"
			}
			p.Allowed = append(p.Allowed, name)
			if len(answers) == 0 || answers[len(answers)-1].Pod != pod.PodName {
				answers = append(answers, answer[0])
			}
		}
	}
	return answers
}

// falseAlarm bounds the probability that a correct implementation misses a pod in one sample.
const falseAlarm = 1e-9

// brokenSpread returns how the answers must be distributed but were not, and the size of a sample that shows it, which is 0 if there is none.
func (e *excerpt) brokenSpread(answers []candidate.Outcome) (transcript.Spread, int) {
	if len(answers) < 2 {
		return "", 0
	}
	seen, count := map[candidate.PodName]bool{}, e.Probe.Count
	for _, o := range e.Outcomes {
		seen[o.Pod] = true
	}
	needsEach := e.Met(repeated(count, answers...))
	for i := range answers {
		needsEach = needsEach && !e.Met(repeated(count, slices.Delete(slices.Clone(answers), i, i+1)...))
	}
	switch n := float64(len(answers)); {
	case needsEach && len(seen) < len(answers):
		return transcript.EachPod, int(math.Ceil(math.Log(falseAlarm/n) / math.Log(1-1/n)))
	case !e.Met(repeated(count, answers[:2]...)) && e.Met(repeated(count, answers[0])) && len(seen) > 1:
		return transcript.OnePod, sampleSize
	}
	return "", 0
}

// sessionProbe completes p for a client that left its pod too early, or never did.
func (e *excerpt) sessionProbe(p *transcript.Probe, reported *verdict.Case) *transcript.Probe {
	before := ""
	for a := range history.All[history.Assertion](e.History) {
		if earlier, same := e.earlierProbe(a.Passed); same {
			before = earlier.Pod
		}
	}
	switch observed := reported.Facts.Observed; {
	case e.timeout == 0:
		return nil
	case len(reported.Observed.Results) > 0 && before != "" && before != e.Outcomes[0].Pod.Name:
		p.Allowed = []string{fmt.Sprintf("%s:%d", before, e.Outcomes[0].PodPort)}
	case observed == bug.AffinityLost:
		p.Allowed, p.Spread, p.Timeout = nil, transcript.SessionLasts, e.timeout
	case observed == bug.AffinityKept:
		p.Allowed, p.Spread, p.Timeout = nil, transcript.SessionExpires, e.timeout
	default:
		return nil
	}
	return p
}

func repeated(count int, outcomes ...candidate.Outcome) []candidate.Outcome {
	return slices.Repeat(outcomes, count/len(outcomes)+1)[:count]
}
