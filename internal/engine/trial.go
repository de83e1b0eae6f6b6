package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	"github.com/service-conformance/conformance/internal/model/sessions"
)

const requestsPerBriefProbe = 2

// probeTrial is one probe of one scenario state, with its expected outcome.
type probeTrial struct {
	*batchMember
	probe      scenario.Probe
	stateIndex int
	expected   *oracle.Outcome
	// requirementBrokenByMove is the requirement that is broken if the client has wrongly left its pinned backend, and otherwise "".
	requirementBrokenByMove spec.ID
	// findViolation returns the requirement that the outcomes break, or "". Pass complete=true if the outcomes cover all requests of the probe.
	findViolation func(outcomes []candidate.Outcome, complete bool) spec.ID
	requirements  []spec.ID
	// session is set if the probe's affinity timeout is tested too.
	session *sessions.Session
	check.Case
}

// brokenRequirement returns the requirement that the outcomes of a failed probe break.
func (t *probeTrial) brokenRequirement(outcomes []candidate.Outcome) spec.ID {
	if id := cmp.Or(t.requirementBrokenByMove, t.findViolation(outcomes, false), t.findViolation(outcomes, true)); id != "" || t.session == nil {
		return id
	}
	if t.session.Timeout == time.Duration(corev1.DefaultClientIPServiceAffinitySeconds)*time.Second {
		return spec.ProxyAffinityTimeoutDefault
	}
	return spec.ProxyAffinityTimeout
}

func casesOf(trials []probeTrial) []check.Case {
	cases := make([]check.Case, len(trials))
	for i := range trials {
		cases[i] = trials[i].Case
	}
	return cases
}

func (st *Stage) buildProbeTrials(batch, active []*batchMember, index int, flows, countsInResults bool) (trials []probeTrial) {
	ginkgo.GinkgoHelper()
	for _, m := range active {
		for _, p := range m.States[index].Probes {
			if (p.Flow || p.SamePort) != flows || !m.shouldSend(&m.States[index], p) {
				continue
			}
			out, specified := st.cluster.Expect(m.Scenario, index, p)
			probe, exists := m.scenarioObjects.Probe(p)
			if !specified || !exists || p.Former && slices.ContainsFunc(batch, func(other *batchMember) bool { return other.scenarioObjects.Claims(probe) }) {
				continue
			}
			if !st.canSend(p, &out) {
				if countsInResults {
					st.tally.skippedProbes++
				}
				continue
			}
			t := probeTrial{batchMember: m, probe: p, stateIndex: index, expected: &out, requirements: out.Requirements()}
			t.findViolation = st.newViolationFinder(m.env, &out, &probe, st.env.Family(p.Family))
			t.session = st.sessionOf(m, m.States[index].Service(p.Service), p, &out)
			want := check.Want{Met: func(os []candidate.Outcome) bool { return t.findViolation(os, true) == "" }}
			want.Still = &check.Want{Met: func(os []candidate.Outcome) bool { return t.findViolation(os, false) == "" }}
			want.Text, want.Shots = describeExpected(m.env, &out)
			want.AboutSource, want.AboutPort = out.KeepsSource, out.Port != scenario.BackendPort && out.Backends != 0
			// If a rerun of a failure passes, what it left out is blamed. It must not pass only because it missed the backend that failed.
			meetsAll := st.isDiagnosing && countsInResults && !m.isControl || listsOtherBackends(&m.States[index], p, &out)
			if v := m.States[index].Service(p.Service); meetsAll && out.Backends != 0 && v != nil && !v.Affinity && !p.Flow && !p.SamePort {
				want.Shots = max(want.Shots, check.TrialsUntil(1/float64(out.Backends.Len()+1)))
			} else if p.Brief {
				want.Shots = min(want.Shots, requestsPerBriefProbe)
			}
			if p.Wire != "" {
				want.Text, want.Shots = want.Text+", then "+p.Wire.Expectation(), 1
			}
			if change := m.describeDeletion(index); change != "" && p.Service == 0 {
				want.Text += ", as the Service " + change
			} else if change != "" && !st.runsHistories {
				want.Text += ", after another Service on that address or with those backends " + change
			}
			// If no answer is expected, Silent adds a probe straight to a pod to verify the client's connectivity. A load balancer's client may be
			// unable to reach pods, so omit that probe once the Service is deleted: the client's success before the deletion proves its connectivity.
			want.Silent = out.Backends == 0 && out.Health == 0 && !(probe.From.Balanced && m.States[index].Service(p.Service) == nil)
			if p.SamePort && probe.Protocol == corev1.ProtocolTCP {
				probe.SourcePort = st.sourcePort(&probe)
			}
			t.Case = check.Case{
				From: probe.From, To: probe.To, Protocol: probe.Protocol, Path: probe.Path, Connection: probe.Connection, Unconnected: probe.Unconnected,
				SourcePort: probe.SourcePort, Wire: probe.Wire, ToExternalIP: p.To == scenario.ToExternal, ToLoadBalancerIP: p.To == scenario.ToIngress, Want: want,
			}
			trials = append(trials, t)
		}
	}
	return trials
}

// listsOtherBackends reports whether the probed Service has an endpoint that must not answer. Even a brief probe must then be large enough to meet it.
func listsOtherBackends(state *scenario.State, p scenario.Probe, out *oracle.Outcome) bool {
	return slices.ContainsFunc(state.Slices, func(l scenario.Slice) bool {
		return l.Service == p.Service && slices.ContainsFunc(l.Endpoints, func(e scenario.Endpoint) bool { return !out.Backends.Has(e.Pod) })
	})
}

func (st *Stage) recordObservation(ctx context.Context, t *probeTrial, o check.Observation, index int, countsInResults bool) {
	ginkgo.GinkgoHelper()
	switch {
	case o.Failure != "" && t.probe.Former && st.isTakenElsewhere(ctx, t):
		o.Outcomes = nil
	case o.Failure != "":
		overwritten, err := t.scenarioObjects.StatusOverwritten(ctx, t.probe.Service)
		check.Must(err)
		observed := naming.Observation{Violated: t.brokenRequirement(o.Outcomes), StatusOverwritten: overwritten && t.probe.To == scenario.ToIngress}
		observed.Pinned = o.Case.Facts.Evident() == spec.ProxyAffinityBackendLost ||
			observed.Violated == spec.ProxyTerminatingAvoided && index > 0 && o.Case.Facts.When.Get("sessionAffinity") == "ClientIP"
		requirement := st.requirementChooser().Observe(observed)
		f := finding{
			scenario: t.Focus(index, t.probe), requirement: requirement, message: o.Failure, isControl: t.isControl, reportedCase: t.addScenarioDetails(o.Case, index, requirement), scenarioObjects: t.scenarioObjects,
			dependsOnPinnedBackend: st.dependsOnSession(t, &o),
			unanswered:             !slices.ContainsFunc(o.Outcomes, func(o candidate.Outcome) bool { return o.Result == candidate.Answered }),
		}
		f.serviceNames = t.serviceNames
		if st.search != nil && requirement == spec.ProxyAffinityTimeoutDefault { // a search draws the timeout at random, and the default is one of its values
			f.reportedCase.Facts.Breaks = spec.ProxyAffinityTimeout
		}
		f.hurried = o.Case.Waited > 0 && o.Case.Waited < check.Bounded(st.net.Patiently(st.convergenceTimeout)).Seconds()
		if observed.StatusOverwritten {
			f.addNote("something replaced status.loadBalancer.ingress, although nothing implements the Service's loadBalancerClass")
		}
		t.stopped, t.findings = true, append(t.findings, f)
		t.failedProbes = append(t.failedProbes, t.probe)
		return
	case len(o.Outcomes) > 0 && t.backendOf(&o.Outcomes[0]) >= 0:
		t.lastBackendByProbe[t.probe] = t.backendOf(&o.Outcomes[0])
		if countsInResults && t.SourcePort != 0 && t.lastBackendByProbe[t.probe] < scenario.Backends {
			st.unrelatedTraffic.probeFromSameSourcePort(ctx, t, &o.Outcomes[0], st.env.Backends[t.lastBackendByProbe[t.probe]])
		}
	}
	switch {
	case !countsInResults || t.isControl:
	case o.Outcomes == nil:
		st.tally.skippedProbes++
	case t.States[index].Epilogue:
		st.tally.passedEpilogueProbes++
	case index == len(t.States)-1 || t.States[index+1].Epilogue:
		st.tally.passedProbes++
	}
}

// backendOf returns the number of the backend that answered, or -1.
func (m *batchMember) backendOf(o *candidate.Outcome) int {
	backend, _ := m.env.Answerer(o)
	return backend
}

func (tb *testbed) newViolationFinder(env *scenario.Environment, out *oracle.Outcome, probe *candidate.Probe, family corev1.IPFamily,
) func([]candidate.Outcome, bool) spec.ID {
	ginkgo.GinkgoHelper()
	kept := func(o *candidate.Outcome) bool {
		return !slices.Contains(kit.NodeAddresses(tb.net), o.Source.Addr().Unmap())
	}
	if out.KeepsSource && !probe.From.Balanced { // the address of a load balancer's client cannot be looked up
		own := tb.env.AddressOf(probe.From, family)
		kept = func(o *candidate.Outcome) bool { return o.Source.Addr().Unmap() == own }
	}
	return func(outcomes []candidate.Outcome, complete bool) spec.ID {
		answers := make([]oracle.Answer, len(outcomes))
		for i := range outcomes {
			o := &outcomes[i]
			answers[i].Backend, answers[i].Port = env.Answerer(o)
			answers[i].SourceKept, answers[i].Mishap = out.KeepsSource && kept(o), o.Mishap != ""
			if o.HTTP != nil {
				answers[i].Status = o.HTTP.Code
			}
		}
		// The first wrong answer names the requirement, which must not depend on the order in which the proxy chose the backends.
		slices.SortFunc(answers, func(a, b oracle.Answer) int { return a.Backend - b.Backend })
		return out.Violation(answers, complete)
	}
}

const sourceIPKeptText = ", seen from the client's address"

// describeExpected returns a description of the expected outcome, and the number of requests needed to test that outcome.
func describeExpected(env *scenario.Environment, out *oracle.Outcome) (text string, requests int) {
	var pods []candidate.Pod
	var names []string
	for b, pod := range env.Backends {
		if out.Backends.Has(b) {
			pods, names = append(pods, pod), append(names, pod.Name)
		}
	}
	// This many requests find a wrong backend that gets half of the traffic.
	text, requests = "answered by ", check.TrialsUntil(0.5)
	switch {
	case out.Health != 0:
		return fmt.Sprintf("HTTP %d", out.Health), 1
	case slices.Contains(out.Requirements(), spec.ProxyHealthCheckPortCloses):
		return "not answered", 1
	case out.Backends == 0:
		return "not answered by any backend", 1
	case out.Affinity:
		text = "always answered by the same pod among "
	case out.Each:
		text, requests = "answered by each of ", check.AnsweredByEach(pods...).Shots
	}
	port := out.Port
	if out.Backends>>scenario.Backends != 0 {
		port = env.HostPort
	}
	text += fmt.Sprintf("%s on %d", strings.Join(names, ", "), port)
	if out.KeepsSource {
		text += sourceIPKeptText
	}
	return text, requests
}
