package kit

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// StickyTime sets the sticky time in seconds.
func StickyTime(seconds int32) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &seconds}}
	})
}

// Sticky switches session affinity on.
func Sticky() check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.SessionAffinity = corev1.ServiceAffinityClientIP })
}

// stickyShots is how many connections each of many clients makes at a time. Without affinity, all clients would stay at
// one pod each by chance with a probability far below check.FalseAlarm.
const stickyShots = 4

// ManyClients is every client address outside of the cluster, by one gateway.
func ManyClients(gateway string) []candidate.Client {
	clients := make([]candidate.Client, candidate.ClientAddresses)
	for i := range clients {
		clients[i] = candidate.Client{Gateway: gateway, Address: i}
	}
	return clients
}

// FromEach sends from each of the clients to one destination.
func FromEach(clients []candidate.Client, to netip.AddrPort, protocol corev1.Protocol) []check.Case {
	cases := make([]check.Case, len(clients))
	for i, c := range clients {
		cases[i] = check.Case{From: c, To: to, Protocol: protocol}
	}
	return cases
}

// Settle sends each case several times until each has one pod of its own, out of the given ones, that always answers.
// It waits until the nodes are settled, and returns which pod each has.
func Settle(ctx context.Context, net *check.Network, what string, cases []check.Case, pods ...candidate.Pod) []candidate.PodName {
	ginkgo.GinkgoHelper()
	for i := range cases {
		cases[i].Want, cases[i].Shots = check.AlwaysBySame(pods...), stickyShots
	}
	outcomes := check.NeedSent(net.Expect(ctx, what, cases...))
	Settled(ctx, net, pods[0], Hosts(net)...)
	chosen := make([]candidate.PodName, len(cases))
	for i := range cases {
		if len(outcomes[i]) > 0 {
			chosen[i] = outcomes[i][0].Pod
		}
	}
	return chosen
}

// Stay demands that each case goes on to be answered by the pod that it has.
func Stay(ctx context.Context, net *check.Network, what string, cases []check.Case, chosen []candidate.PodName) {
	ginkgo.GinkgoHelper()
	for i := range cases {
		cases[i].Want, cases[i].Shots = check.AnsweredBy(candidate.Pod{PodName: chosen[i]}), stickyShots
	}
	net.ExpectNow(ctx, what, cases...)
}
