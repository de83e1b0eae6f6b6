package kit

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// StickyTime sets sessionAffinityConfig.clientIP.timeoutSeconds.
func StickyTime(seconds int32) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &seconds}}
	})
}

// Sticky sets sessionAffinity to ClientIP.
func Sticky() check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.SessionAffinity = corev1.ServiceAffinityClientIP })
}

// connectionsPerClient is how many connections each of many clients makes in one assertion. Without affinity, the
// probability that every client stays on one pod by chance is far below the accepted error rate, check.FalseAlarm.
const connectionsPerClient = 4

// ManyClients returns an external client for each available source IP, all with the same gateway node.
func ManyClients(gateway string) []candidate.Client {
	clients := make([]candidate.Client, candidate.ClientAddresses)
	for i := range clients {
		clients[i] = candidate.Client{Gateway: gateway, Address: i}
	}
	return clients
}

// FromEach returns a check.Case from each client to one destination, with no expectation yet.
func FromEach(clients []candidate.Client, to netip.AddrPort, protocol corev1.Protocol) []check.Case {
	cases := make([]check.Case, len(clients))
	for i, c := range clients {
		cases[i] = check.Case{From: c, To: to, Protocol: protocol}
	}
	return cases
}

// Settle waits until each case is always answered by the same one of the pods, and until the nodes have synced. It
// returns the pod that each case is pinned to.
func Settle(ctx context.Context, net *check.Network, what string, cases []check.Case, pods ...candidate.Pod) []candidate.PodName {
	ginkgo.GinkgoHelper()
	for i := range cases {
		cases[i].Want, cases[i].Shots = check.AlwaysBySame(pods...), connectionsPerClient
	}
	outcomes := check.NeedSent(net.Expect(ctx, what, cases...))
	Settled(ctx, net, Hosts(net)...)
	chosen := make([]candidate.PodName, len(cases))
	for i := range cases {
		if len(outcomes[i]) > 0 {
			chosen[i] = outcomes[i][0].Pod
		}
	}
	return chosen
}

// Stay asserts that each case is still answered by the pod that Settle returned for it. Pass the result of Settle as chosen.
func Stay(ctx context.Context, net *check.Network, what string, cases []check.Case, chosen []candidate.PodName) {
	ginkgo.GinkgoHelper()
	for i := range cases {
		cases[i].Want, cases[i].Shots = check.AnsweredBy(candidate.Pod{PodName: chosen[i]}), connectionsPerClient
	}
	net.ExpectNow(ctx, what, cases...)
}
