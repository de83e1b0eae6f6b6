package check

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/control"
)

// This file connects a Network to package control.

// controlNetwork implements control.Network.
type controlNetwork struct{ *Network }

func (n controlNetwork) Send(ctx context.Context, probes ...candidate.Probe) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	return n.send(ctx, probes...)
}

func (n controlNetwork) StartPod(ctx context.Context, node string, mayBePooled bool) candidate.Pod {
	ginkgo.GinkgoHelper()
	return n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("control")}, Node: node, AnyName: mayBePooled})
}

func (n controlNetwork) OtherNode(from candidate.Client) string { return n.otherNode(from) }

// controlCases converts cases for the controls. The outcomes may be nil.
func controlCases(cases []Case, outcomes [][]candidate.Outcome) []control.Case {
	all := make([]control.Case, len(cases))
	for i := range cases {
		all[i] = control.Case{Probe: cases[i].probe(), Met: cases[i].Want.Met, Silent: cases[i].Want.Silent}
		if outcomes != nil {
			all[i].Outcomes = outcomes[i]
		}
	}
	return all
}

// verifyUnansweredClients ends the check as inconclusive if its environment explains why cases got no response.
func (n *Network) verifyUnansweredClients(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	sent := controlCases(cases, outcomes)
	n.controls.VerifyUnanswered(ctx, sent)
	for i := range sent {
		if sent[i].IsUnanswered() {
			n.verifyIngressStatus(ctx, &cases[i])
		}
	}
	n.controls.VerifyNoFirewall(ctx, sent)
}

// markRouterErrors returns the outcomes. Where a case expects a rejection, an error from a router no longer counts as one.
func (n *Network) markRouterErrors(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	marked := slices.Clone(outcomes)
	for i := range marked {
		if cases[i].Want.connectionRefused {
			marked[i] = n.controls.MarkRouterErrors(ctx, cases[i].probe(), marked[i])
		}
	}
	return marked
}

// verifyIngressStatus aborts the check if a load balancer IP got no response because something removed it from the Service's status.
func (n *Network) verifyIngressStatus(ctx context.Context, c *Case) {
	ginkgo.GinkgoHelper()
	lists := func(svc corev1.Service) bool {
		return slices.ContainsFunc(svc.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) bool { return in.IP == c.To.Addr().String() })
	}
	if n.description.Preexisting && !c.Want.Silent && slices.Contains(n.featuresOfCase(c), spec.FeatureLoadBalancer) && !slices.ContainsFunc(n.List(ctx), lists) {
		Abort("something has removed %s from status.loadBalancer.ingress, although nothing implements the Service's loadBalancerClass", c.To.Addr())
	}
}
