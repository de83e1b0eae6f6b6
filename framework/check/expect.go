package check

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/history"
)

// Case is one traffic test: a client, a destination, and the expected result.
type Case struct {
	From candidate.Client
	To   netip.AddrPort
	// Protocol defaults to TCP.
	Protocol corev1.Protocol
	Want     Want
	// Shots is the number of requests to send. If it is 0, Want.Shots applies.
	Shots int
	// These fields are passed on to candidate.Probe.
	SourcePort int
	Connection string
	Path       string
	interval   time.Duration
	Payload    int
	reversed   bool
	Rate       int
	Wire       candidate.Wire
	// Aside marks a helper case that tests no requirement, such as one that waits for the nodes to catch up. The report's traffic timeline omits it.
	Aside bool
	// Unconnected sends UDP from a socket that is never connected; see candidate.Probe.
	Unconnected bool
	// Mapped sends to an IPv4 address from an IPv6 socket; see candidate.Probe.
	Mapped bool
	// ToExternalIP says that To is in spec.externalIPs, and ToLoadBalancerIP that the check put it in status.loadBalancer. They are
	// needed only if the Service was written without Expose, Change or ChangeStatus.
	ToExternalIP, ToLoadBalancerIP bool
	// PathShown says that this client has reached this kind of address in the check. It must then be answered, even if the path is optional.
	PathShown bool
	// If none of the Essential cases can run, the requirement is not tested. Decides, if set, is the requirement that the case tests instead of the check's.
	Essential bool
	Decides   spec.ID
	// superseded, if set, reports between polls whether the destination has been replaced, which ends the wait without a result (ExpectAtPublished).
	superseded func() bool
}

func (c *Case) probe() candidate.Probe {
	p := candidate.Probe{
		From: c.From, To: c.To, Protocol: c.Protocol, Count: c.Shots, SourcePort: c.SourcePort, Connection: c.Connection, Path: c.Path, Interval: c.interval, Payload: c.Payload, Reversed: c.reversed, Rate: c.Rate,
		Unconnected: c.Unconnected, Mapped: c.Mapped, Wire: c.Wire,
	}
	p.Protocol = cmp.Or(p.Protocol, corev1.ProtocolTCP)
	if p.Count == 0 {
		p.Count = max(1, c.Want.Shots)
	}
	return p
}

// Expect asserts that all cases hold together within ConvergenceBound, and still hold when they are sent again. The parameter what names
// the change, such as "the Service is created", and labels the recorded convergence time. Expect returns the outcomes of the
// last poll. On failure, the check ends, and the report shows a table of expected and observed results. If a case expects no response, Expect
// also verifies that its client can reach a pod IP. If the client cannot, the check is inconclusive.
func (n *Network) Expect(ctx context.Context, what string, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	return n.ExpectWithin(ctx, what, ConvergenceBound, cases...)
}

// ExpectNow asserts that all cases hold without waiting. Use it for behavior that must hold at every moment.
func (n *Network) ExpectNow(ctx context.Context, what string, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	return n.ExpectWithin(ctx, what, 0, cases...)
}

// ExpectWithin is like Expect, with a custom time limit. The result is nil for a case that was skipped because it needs something
// unclaimed or unavailable, and for a case whose failure counted against another requirement.
func (n *Network) ExpectWithin(ctx context.Context, what string, within time.Duration, cases ...Case) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	s, all := n.selectCases(cases), make([][]candidate.Outcome, len(cases))
	n.recordLeftOut(&s)
	if len(s.cases) == 0 && len(cases) > 0 {
		return all
	}
	outcomes, failed, waited := n.awaitUnless(ctx, what, Bounded(n.Patiently(within)), s.cases, n.knownFailureTest(what, within))
	if n.leaveOutUnserved(ctx, what, waited, &s, &failed, &outcomes) {
		return n.ExpectWithin(ctx, what, within, cases...)
	}
	within, relapses := waited.Limit, waited.Relapses
	if outcomes == nil && len(s.cases) > 0 { // the destination was replaced during the wait (Case.superseded)
		return all
	}
	n.noteAssertion(what, s.cases, outcomes, failed == nil)
	var reassigned []int
	if failed != nil {
		n.log.Add(history.Nodes(n.Nodes()))
		reassigned = n.handleFailedCases(ctx, what, within, relapses, failed, outcomes)
	}
	rest := caseSelection{omitted: s.omitted}
	for k, c := range s.cases {
		if slices.Contains(reassigned, k) {
			rest.omitted = append(rest.omitted, omittedCase{Case: &c})
			continue
		}
		all[s.originalIndexes[k]], rest.cases = outcomes[k], append(rest.cases, c)
		n.recordCasePassed(&c, outcomes[k])
	}
	if len(reassigned) > 0 {
		n.recordLeftOut(&rest)
	}
	return all
}

// recordCasePassed records that case c passed, as evidence for its network path and for the requirement that it tests.
func (n *Network) recordCasePassed(c *Case, outcomes []candidate.Outcome) {
	if slices.ContainsFunc(outcomes, isAnsweredByPod) && !n.topology.IsPodAddress(c.To) && !n.isPathBroken(c) {
		n.notePathWorks(c, true)
	}
	switch {
	case c.Decides != "":
		state.Pass(c.Decides)
	case !c.Aside:
		Asserted()
		state.MarkSetUpFinished()
	}
}

// Send sends the probes concurrently and returns the outcomes of each. A broken test client makes the check inconclusive.
func (n *Network) Send(ctx context.Context, probes ...candidate.Probe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	probes = n.withAvailableClients(probes)
	issued := time.Now()
	outcomes := n.send(ctx, probes...)
	n.log.Probed(issued, probes, outcomes)
	return outcomes
}

// send is like Send, but does not record the probes in the timeline. It is for helper requests, such as connectivity tests.
func (n *Network) send(ctx context.Context, probes ...candidate.Probe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	if n.timeoutFactor > 1 {
		probes = slices.Clone(probes)
		for i := range probes {
			if probes[i].Timeout == 0 {
				probes[i].Timeout = candidate.DefaultProbeTimeout
			}
			probes[i].Timeout *= time.Duration(n.timeoutFactor)
		}
	}
	outcomes, err := n.plane.Send(ctx, probes)
	endCheckOnError(err, "send probes")
	for i, os := range outcomes {
		n.controls.NoteOpenPath(&probes[i], os)
		for _, o := range os {
			if o.Result == candidate.Broken {
				Abort("the test client (%s) could not send to %s/%s: %s", probes[i].From, probes[i].To, probes[i].Protocol, o.Error)
			}
			if o.Wire != probes[i].Wire && isAnsweredByPod(o) {
				Abort("the test client (%s) does not know the probe %q; use an agent of this release", probes[i].From, probes[i].Wire)
			}
		}
	}
	if control.PassedWithoutFragments(probes, outcomes) {
		LeaveUnjudged("a pod network with a lower MTU", "the MTU of the pod network is so high that datagrams are not fragmented")
	}
	return outcomes
}

// handleFailedCases handles a failed assertion. If every failed case counts against another requirement, it returns their indexes and the
// check continues. Otherwise it ends the check, with the state of the nodes as evidence.
func (n *Network) handleFailedCases(ctx context.Context, what string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) (reassigned []int) {
	ginkgo.GinkgoHelper()
	n.PodsLive(ctx)
	var failed []int
	var destinations []netip.AddrPort
	for i, c := range cases {
		if !c.Want.Met(outcomes[i]) {
			failed, destinations = append(failed, i), append(destinations, c.To)
		}
	}
	n.Diagnose(ctx, destinations...)
	unexplained := n.diagnosePaths(ctx, what, within, cases, outcomes, failed)
	if len(failed) == 0 || slices.ContainsFunc(unexplained, func(i int) bool { return cases[i].Decides == "" }) {
		state.NoteUnmetUses(n.featureSetsOfFailedCases(cases, outcomes))
		state.NoteCases(n.toReportCases(what, within, relapses, cases, outcomes)...)
		ginkgo.Fail(describeFailedCases(what, within, relapses, cases, outcomes))
	}
	for _, i := range unexplained {
		own := withoutOtherFailures(cases, outcomes, func(k int) bool { return cases[k].Decides == cases[i].Decides })
		n.failAndContinue(cases[i].Decides, n.featuresOfCase(&cases[i]), what, within, relapses, elementsAt(cases, own), elementsAt(outcomes, own))
	}
	return failed
}

// withoutOtherFailures returns the indexes of the cases to show under one requirement: those that passed, and the failed ones that isOwn accepts.
func withoutOtherFailures(cases []Case, outcomes [][]candidate.Outcome, isOwn func(index int) bool) []int {
	return slices.DeleteFunc(indexesUpTo(len(cases)), func(i int) bool { return !cases[i].Want.Met(outcomes[i]) && !isOwn(i) })
}

// Diagnose records the nodes' state for the destinations of failed cases as evidence. It covers at most two destinations.
func (n *Network) Diagnose(ctx context.Context, unmet ...netip.AddrPort) {
	diagnosed := map[netip.AddrPort]bool{}
	for _, to := range unmet {
		if diagnosed[to] || len(diagnosed) == 2 {
			continue
		}
		diagnosed[to] = true
		if text, err := n.plane.Diagnose(ctx, to); err != nil {
			Record("diagnosis of "+to.String(), "failed: %v", err)
		} else if text != "" {
			Record("diagnosis of "+to.String(), "%s", text)
		}
	}
}

// NeedSent returns outcomes unchanged. Wrap it around an assertion that the rest of the check depends on: if none of the
// assertion's cases could be sent, it ends the check, and all the check's requirements are reported as not tested.
func NeedSent(outcomes [][]candidate.Outcome) [][]candidate.Outcome {
	if len(slices.Concat(outcomes...)) == 0 {
		ginkgo.GinkgoHelper()
		state.EndIfUntested()
	}
	return outcomes
}
