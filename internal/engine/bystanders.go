package engine

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// maxLostRequests is how many requests to unrelated pods and Services one check may lose without failing. A lost request is
// resent at once, so a lasting outage exceeds this limit.
const maxLostRequests = 1

// unrelatedProbe is a probe to a pod or Service that no scenario changes. The probe succeeded at first, and must keep succeeding.
type unrelatedProbe struct {
	description string
	probe       candidate.Probe
	pod         candidate.PodName // the pod that must answer
}

// unrelatedTrafficMonitor verifies that the scenarios do not disrupt traffic to unrelated pods and Services. Reports call
// that traffic "bystanders". The methods of a nil value do nothing.
type unrelatedTrafficMonitor struct {
	net *check.Network
	// These hold the probes to repeat until the check ends, and those to repeat until the current batch of scenarios ends.
	probedUntilCheckEnds, probedUntilBatchEnds []unrelatedProbe
	testsSourcePortReuse                       bool
	sentCount                                  int
	lossMessages                               []string
	suspectServices                            []string       // the Services that had just changed at the first loss
	lossCases                                  []verdict.Case // one for each lost request
}

// filterAnswered sends each of the given probes once, and returns the probes that the expected pod answered.
func (b *unrelatedTrafficMonitor) filterAnswered(ctx context.Context, candidates []unrelatedProbe) (all []unrelatedProbe) {
	ginkgo.GinkgoHelper()
	outcomes := b.send(ctx, candidates)
	for i, c := range candidates {
		if c.answeredByExpectedPod(&outcomes[i][0]) {
			all = append(all, c)
		}
	}
	return all
}

func (b *unrelatedTrafficMonitor) send(ctx context.Context, all []unrelatedProbe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	if len(all) == 0 {
		return nil
	}
	probes := make([]candidate.Probe, len(all))
	for i := range all {
		probes[i] = all[i].probe
	}
	return b.net.Send(ctx, probes...)
}

func (by *unrelatedProbe) answeredByExpectedPod(o *candidate.Outcome) bool {
	return o.Result == candidate.Answered && o.Pod == by.pod
}

// addDirectPodProbes adds probes that connect from the client straight to each pod, in each IP family. Those that work now are repeated until the check ends.
func (b *unrelatedTrafficMonitor) addDirectPodProbes(ctx context.Context, what string, from candidate.Client, port int, pods ...candidate.Pod) {
	ginkgo.GinkgoHelper()
	if b == nil {
		return
	}
	var all []unrelatedProbe
	for _, pod := range pods {
		for _, family := range []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol} {
			if a := check.AddressOf(pod.Addresses, family); a.IsValid() && b.net.CIDROf(family).IsValid() {
				all = append(all, unrelatedProbe{what, candidate.Probe{From: from, To: netip.AddrPortFrom(a, uint16(port)), Protocol: corev1.ProtocolTCP}, pod.PodName})
			}
		}
	}
	b.probedUntilCheckEnds = append(b.probedUntilCheckEnds, b.filterAnswered(ctx, all)...)
}

// addUnchangedServiceProbes adds probes to the Service of m, which does not change, until the batch ends. Each client makes new connections, and keeps one open.
func (b *unrelatedTrafficMonitor) addUnchangedServiceProbes(ctx context.Context, m *batchMember) {
	ginkgo.GinkgoHelper()
	if b == nil || m.stopped || m.rejected {
		return
	}
	var all []unrelatedProbe
	for _, p := range m.States[0].Probes {
		if probe, ok := m.scenarioObjects.Probe(p); ok {
			pod := m.scenarioObjects.Backend(0, m.lastBackendByProbe[p]).PodName
			all = append(all, unrelatedProbe{"a new connection to an unchanged Service", probe, pod})
			probe.Connection = fmt.Sprintf("bystander of %s", m.scenarioObjects.DNSName(0))
			all = append(all, unrelatedProbe{"an established connection to an unchanged Service", probe, pod})
		}
	}
	b.probedUntilBatchEnds = b.filterAnswered(ctx, all)
}

// probeAll repeats every probe of unrelated traffic. At the first lost request, it records the Services that have just changed as likely causes.
func (b *unrelatedTrafficMonitor) probeAll(ctx context.Context, after string, changed func() []string) {
	ginkgo.GinkgoHelper()
	if b == nil {
		return
	}
	b.probeAndRecordLosses(ctx, after, slices.Concat(b.probedUntilCheckEnds, b.probedUntilBatchEnds))
	if len(b.lossMessages) > 0 && b.suspectServices == nil {
		b.suspectServices = changed()
	}
}

// probeFromSameSourcePort connects to a backend directly, from the source port that has just reached that backend through a Service.
func (b *unrelatedTrafficMonitor) probeFromSameSourcePort(ctx context.Context, t *probeTrial, o *candidate.Outcome, pod candidate.Pod) {
	ginkgo.GinkgoHelper()
	if b == nil || !b.testsSourcePortReuse || t.probe.From.External() && !b.net.Has(spec.RoutedClient) {
		return
	}
	to := netip.AddrPortFrom(pod.Addresses[slices.IndexFunc(pod.Addresses, func(a netip.Addr) bool { return a.Is4() == t.To.Addr().Is4() })], uint16(o.PodPort))
	what := fmt.Sprintf("a direct connection from the source port of an earlier one to the %s", t.probe.To)
	for _, direct := range b.filterAnswered(ctx, []unrelatedProbe{{what, candidate.Probe{From: t.From, To: to, Protocol: corev1.ProtocolTCP}, pod.PodName}}) {
		direct.probe.SourcePort = t.SourcePort
		b.probeAndRecordLosses(ctx, "a client connects through a Service", []unrelatedProbe{direct})
	}
}

func (b *unrelatedTrafficMonitor) probeAndRecordLosses(ctx context.Context, after string, all []unrelatedProbe) {
	ginkgo.GinkgoHelper()
	for i := range all {
		all[i].probe.Timeout = check.LossTimeout
	}
	for len(all) > 0 && len(b.lossMessages) <= maxLostRequests {
		var again []unrelatedProbe
		for i, outcomes := range b.send(ctx, all) {
			if by, o := all[i], &outcomes[0]; !by.answeredByExpectedPod(o) {
				b.lossMessages = append(b.lossMessages, strings.TrimSpace(fmt.Sprintf("after %s: %s, from the %s to %s: %s %s", after, by.description, by.probe.From, by.probe.To, o.Result, o.Pod.Name)))
				b.lossCases = append(b.lossCases, verdict.Case{
					Step: after, Subject: fmt.Sprintf("%s, from the %s to %s", by.description, by.probe.From, by.probe.To),
					Expected: verdict.Observation{Text: "answered by " + by.pod.Name + ", as before"}, Observed: verdict.Observation{Text: strings.TrimSpace(fmt.Sprint(o.Result, " ", o.Pod.Name))},
				})
				again = append(again, by)
			}
		}
		b.sentCount, all = b.sentCount+len(all), again
	}
}

// endBatch drops the probes to the unchanged Service, which is deleted with the current batch of scenarios.
func (b *unrelatedTrafficMonitor) endBatch() {
	if b != nil {
		b.probedUntilBatchEnds = nil
	}
}

// findings records the number of lost requests, and returns a finding if that number exceeds maxLostRequests.
func (b *unrelatedTrafficMonitor) findings(ctx context.Context) []check.Finding {
	ginkgo.GinkgoHelper()
	if b == nil {
		return nil
	}
	check.Record("bystanders", "%d of %d requests were lost; the budget is %d", len(b.lossMessages), b.sentCount, maxLostRequests)
	if len(b.lossMessages) <= maxLostRequests {
		return nil
	}
	b.net.PodsLive(ctx)
	note := fmt.Sprintf("%d of %d such requests were lost, the first when these Services had just changed:", len(b.lossMessages), b.sentCount)
	return []check.Finding{{
		Requirement:  spec.ProxyOtherTrafficUnaffected,
		Message:      fmt.Sprintf("%d of %d requests were lost, and the budget is %d:\n%s", len(b.lossMessages), b.sentCount, maxLostRequests, strings.Join(b.lossMessages, "\n")),
		Observations: b.lossCases, Context: &verdict.Context{Notes: append([]string{note}, b.suspectServices...)},
	}}
}

// monitorUnrelatedTraffic starts watching unrelated traffic: to a pod and, if WatchAllBystanders was called, to a host-network process.
func (st *Stage) monitorUnrelatedTraffic(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if st.wrapBatchWrites != nil || st.env.Node != nil || st.env.AwaitIngress != nil || !st.net.CanTest(spec.ProxyOtherTrafficUnaffected) {
		return
	}
	st.unrelatedTraffic = &unrelatedTrafficMonitor{net: st.net, testsSourcePortReuse: st.probesAllUnrelatedTraffic}
	st.unrelatedTraffic.addDirectPodProbes(ctx, "a direct connection to a pod", st.env.ClientPods[1], scenario.BackendPort, st.env.Backends[0])
	if !st.probesAllUnrelatedTraffic || st.hasRestriction(environment.NoHostNetwork) {
		return
	}
	program, port := kit.HostBackend(ctx, st.net, "program", st.env.Nodes[0].Name)
	program.Addresses = st.env.Nodes[0].Addresses
	clients := []candidate.Client{st.env.ClientPods[0], st.env.ClientPods[1], check.Host(st.env.Nodes[1].Name)}
	if st.net.Has(spec.RoutedClient) {
		clients = append(clients, check.Outside(st.env.Nodes[0].Name))
	}
	for _, from := range clients {
		st.unrelatedTraffic.addDirectPodProbes(ctx, "a connection to another port of a node", from, port, program)
	}
}
