package reproducer

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/result/transcript"
)

// How often the requests are replayed on the reference implementation: learningRunCount times to learn what a correct server always responds,
// verificationRunCount times to test the finished script, and otherCIDRRunCount times with each alternative set of Service CIDRs.
const (
	learningRunCount     = 8
	verificationRunCount = 24
	otherCIDRRunCount    = 2
)

// planAPIScript adds expectations to the steps of an API check, drops irrelevant steps, and works out which clusters the script can run on.
func (p *plan) planAPIScript(ctx context.Context, message, version string) error {
	if slices.ContainsFunc(p.steps, func(s *step) bool { return s.Request == nil }) || len(p.steps) == 0 {
		return errMalformed
	}
	var correct []*runResponses
	for seed := range uint64(learningRunCount) {
		r, err := p.replay(ctx, p.steps, p.cidrs, version, 1+seed)
		if err != nil {
			return err
		}
		correct = append(correct, r)
	}
	if err := p.setExpectations(correct, message); err != nil {
		return err
	}
	passes := func(steps []*step, cidrs []netip.Prefix, runs uint64) bool {
		for seed := range runs {
			if r, err := p.replay(ctx, steps, cidrs, version, 1+learningRunCount+seed); err != nil || !r.passesScript(steps) {
				return false
			}
		}
		return true
	}
	p.steps = p.relevantSteps()
	if err := p.repeatRejectedAllocation(ctx, version); err != nil {
		return err
	}
	if !passes(p.steps, p.cidrs, verificationRunCount) {
		return noScriptErrorf("a correct server does not always pass the same requests, because they depend on its random choices")
	}
	if slices.ContainsFunc(p.steps, p.dependsOnClusterRanges) {
		p.raiseClusterRequirement(transcript.SameRanges)
	}
	fits := func(cidrs []netip.Prefix) bool { return passes(p.steps, cidrs, otherCIDRRunCount) }
	v4, v6 := netip.MustParsePrefix("172.30.0.0/20"), netip.MustParsePrefix("fd00:77::/108")
	if p.clusterRequirement == transcript.AnyCluster && !(fits([]netip.Prefix{v4}) && fits([]netip.Prefix{v6}) && fits([]netip.Prefix{v4, v6}) && fits([]netip.Prefix{v6, v4})) {
		p.raiseClusterRequirement(transcript.SameFamilies)
	}
	var moved []netip.Prefix
	for _, cidr := range p.cidrs {
		moved = append(moved, map[bool]netip.Prefix{true: v4, false: v6}[cidr.Addr().Is4()])
	}
	if p.clusterRequirement == transcript.SameFamilies && !fits(moved) {
		p.raiseClusterRequirement(transcript.SameRanges)
	}
	return p.checkAllowedRequests()
}

// raiseClusterRequirement sets the script's requirement on the cluster, unless the current requirement is stricter.
func (p *plan) raiseClusterRequirement(needs transcript.Needs) {
	order := []transcript.Needs{transcript.AnyCluster, transcript.SameFamilies, transcript.SameRanges, transcript.EmptyRanges}
	if slices.Index(order, needs) > slices.Index(order, p.clusterRequirement) {
		p.clusterRequirement = needs
	}
}

func (p *plan) dependsOnClusterRanges(s *step) bool {
	addresses, _ := p.literalAddressesAndPorts(s)
	return len(addresses) > 0 || slices.ContainsFunc(s.bands, func(b band) bool { return b.kind == address })
}

// setExpectations finds the step that shows the bug, sets the response that it expects, and drops the steps after it.
func (p *plan) setExpectations(correct []*runResponses, message string) error {
	// fork is the index of the first request that some correct run accepts although the faulty server rejected it, or the reverse.
	fork := slices.IndexFunc(p.steps, func(s *step) bool {
		return slices.ContainsFunc(correct, func(r *runResponses) bool {
			return r.responses[s] == nil || r.responses[s].Accepted() != s.recordedResponse.Accepted()
		})
	})
	if fork < 0 {
		fork = len(p.steps)
	}
	if p.expectBands(correct, fork, message) {
		return nil
	}
	if slices.ContainsFunc(p.steps, func(s *step) bool { return s.Concurrent }) && !p.concurrencyOnlyFillsRange() {
		return noScriptErrorf("the check looks for a race between concurrent requests")
	}
	if at := slices.IndexFunc(p.steps, func(s *step) bool { return len(s.Expected) > 0 }); at >= 0 {
		if fork < at {
			p.steps[fork].mayDiverge = true
			if err := p.learnRejection(correct, p.steps[fork]); err != nil {
				return err
			}
		}
		p.steps = p.steps[:at+1]
		for _, c := range p.steps[at].Expected {
			c.Value = string(p.templateOf(c.Value))
			p.steps[at].expectedConditions = append(p.steps[at].expectedConditions, c)
		}
		// A correct run that has parted from the recording may reject this request for that reason.
		return p.learnRejection(slices.DeleteFunc(slices.Clone(correct), func(r *runResponses) bool {
			return fork < at && (r.responses[p.steps[fork]] == nil || r.responses[p.steps[fork]].Accepted() != p.steps[fork].recordedResponse.Accepted())
		}), p.steps[at])
	}
	if fork < len(p.steps) {
		s := p.steps[fork]
		laterWrites := slices.ContainsFunc(p.steps[fork+1:], func(s *step) bool { return s.Request.Writes() })
		if laterWrites && !p.concurrencyOnlyFillsRange() && !mentionsValue(message, strconv.Itoa(s.recordedResponse.Code)) && !mentionsValue(message, s.objectPath[strings.LastIndex(s.objectPath, "/")+1:]) {
			return noScriptErrorf("the check compares a whole history of requests with a model")
		}
		if err := p.learnRejection(correct, s); err != nil {
			return err
		}
		p.steps = p.steps[:fork+1]
		s.expectedConditions = []transcript.Condition{{Subject: transcript.Status, Operator: transcript.IsNot, Value: strconv.Itoa(s.recordedResponse.Code)}}
		s.referenceValueComment = referenceValueNote(correct, s, transcript.Status)
		return nil
	}
	for i, s := range slices.Backward(p.steps) {
		if p.expectDifferences(correct, s, message) {
			p.steps = p.steps[:i+1]
			return nil
		}
	}
	return noScriptErrorf("no single response shows the bug; the check relies on statistics, timing or the order of events")
}

// concurrencyOnlyFillsRange reports whether the check needs empty ranges, and its only concurrent requests are creates that ask for no specific address or node
// port. The order of such requests does not matter.
func (p *plan) concurrencyOnlyFillsRange() bool {
	return p.clusterRequirement == transcript.EmptyRanges && len(p.steps) > 4 && !slices.ContainsFunc(p.steps, func(s *step) bool {
		addresses, ports := p.literalAddressesAndPorts(s)
		return s.Concurrent && (s.Request.Method != http.MethodPost || len(addresses)+len(ports) > 0)
	})
}

// relevantSteps returns the steps that can influence the last one. Unless the check needs empty ranges, a write to a Service is dropped if it shares
// no object, address or node port with a step that is kept.
func (p *plan) relevantSteps() []*step {
	last := p.steps[len(p.steps)-1]
	everything := p.clusterRequirement == transcript.EmptyRanges || isCollection(last.objectPath)
	needed, kept, topics := map[*step]bool{last: true}, map[*step]bool{}, map[string]bool{}
	for before := -1; len(kept) > before; {
		before = len(kept)
		for _, s := range slices.Backward(p.steps) {
			if kept[s] {
				continue
			}
			about := p.identifiersUsedBy(s)
			related := everything || !strings.Contains(s.objectPath, "/services/") || slices.ContainsFunc(about, func(t string) bool { return topics[t] })
			matters := s.Request.Method != http.MethodGet || s.Seconds > 0 && !isCollection(s.objectPath)
			if !needed[s] && !s.mayDiverge && len(s.bands) == 0 && !(related && matters) {
				continue
			}
			kept[s] = true
			for _, t := range about {
				topics[t] = true
			}
			for _, v := range p.variablesIn(s) {
				needed[v.step] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(p.steps), func(s *step) bool { return !kept[s] })
}

func isCollection(object string) bool {
	return slices.ContainsFunc([]string{"/services", "/servicecidrs", "/ipaddresses", "/endpointslices"}, func(c string) bool { return strings.HasSuffix(object, c) })
}

// identifiersUsedBy returns the path and name of the step's object, and the addresses and node ports in its request and response.
func (p *plan) identifiersUsedBy(s *step) []string {
	addresses, ports := p.literalAddressesAndPorts(s)
	topics := slices.Concat([]string{s.objectPath, s.objectPath[strings.LastIndex(s.objectPath, "/")+1:]}, addresses, ports)
	for _, v := range p.variablesIn(s) {
		if v.kind == address || v.kind == nodePort {
			topics = append(topics, v.value)
		}
	}
	for path, value := range s.recordedResponse.leafValues() {
		if k := kindByField[lastKeyOf(path)]; (k == address || k == nodePort) && value != "None" {
			topics = append(topics, value)
		}
	}
	return topics
}
