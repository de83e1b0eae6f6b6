package histories

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Example is a check of one requirement, whose history is written by hand.
type Example struct {
	Requirement spec.ID
	Title       string
	// Needs has spec.OwnNodes if the history has events of the scenario.ChangingNode.
	Needs []spec.Capability
	// Features are those that the implementation must claim.
	Features []string
	// Provisions says that the implementation makes the load balancers, and Machines that the history needs World.Machines.
	Provisions, Machines bool
	steps                []step
	// ignores is a kind of address that the Services have and the requirement is not about. It gets no traffic.
	ignores scenario.To
}

// Written returns the history of an example.
func (w *World) Written(e *Example) []scenario.Scenario {
	s := w.history(e.steps...).probed(0, everyNode...)
	for i := range s.States {
		s.States[i].Probes = slices.DeleteFunc(s.States[i].Probes, func(p scenario.Probe) bool { return p.To == e.ignores })
	}
	return []scenario.Scenario{s}
}

// Idles reports whether the history of an example waits for minutes.
func (e *Example) Idles() bool { return e.draft().Idles() }

// ExhaustsPool reports whether it needs scenario.Environment.SingleAddressPool.
func (e *Example) ExhaustsPool() bool {
	return slices.ContainsFunc(e.draft().States[0].Services, func(v scenario.Service) bool { return v.SingleAddressPool })
}

// draft returns the history without probes and optional features.
func (e *Example) draft() scenario.Scenario {
	return (&World{Supports: func(...spec.ID) bool { return false }}).history(e.steps...).Scenario
}

var (
	routed   = []spec.Capability{spec.RoutedClient}
	ownNodes = []spec.Capability{spec.OwnNodes, spec.TwoNodes}

	sharingIngress = atOnce(put(0, ingress(0), pods(0, 1)), put(1, ingress(0), port(secondPort), pods(2)))
)

// Examples are the histories that are written by hand.
var Examples = []Example{
	{Requirement: spec.ProxyServiceRemoved, Title: "routes a deleted Service's addresses to the endpoints of the Service that reuses them", steps: []step{
		put(0, clusterIP(1), nodePorts(1), externalIP(0), ingress(1), pods(0, 1)),
		atOnce(remove(0), put(1, clusterIP(1), nodePorts(1), externalIP(0), ingress(1), pods(2))),
	}},
	{Requirement: spec.ProxyExternalIPReachable, Title: "routes each port of a shared external IP to the Service that defines it", steps: []step{
		atOnce(put(0, externalIP(0), pods(0)), put(1, externalIP(0), port(secondPort), idlePortFirst, pods(1))),
	}},
	{
		Requirement: spec.ProxyExternalIPShared, Title: "keeps the policies, endpoints and deletion of two Services on one external IP independent",
		Needs: routed, ignores: scenario.ToNodePort, steps: []step{
			atOnce(put(0, nodePorts(1), externalIP(0), local(true), affinity(true), pods(0, 1)), put(1, nodePorts(2), externalIP(0), port(secondPort), pods(1, 2))),
			atOnce(put(0, local(false), affinity(false)), put(1, local(true))),
			atOnce(remove(0), put(1, local(false))),
		},
	},
	{Requirement: spec.ProxyLoadBalancerReachable, Title: "routes a load balancer IP to the Service whose status currently lists it", Needs: routed, steps: []step{
		atOnce(put(0, ingress(0), pods(0, 1)), put(1, ingress(1), pods(2))),
		atOnce(put(0, ingress()), put(1, ingress())), // nothing is promised while two Services have the same address
		atOnce(put(0, ingress(1)), put(1, ingress(0))),
	}},
	{Requirement: spec.ProxyLoadBalancerAddressShared, Title: "routes to the right Service after two Services on one load balancer IP swap ports", steps: []step{
		sharingIngress, atOnce(put(0, port(secondPort)), put(1, port(firstPort))),
	}},
	{Requirement: spec.ProxyLoadBalancerAddressShared, Title: "serves both Services that share a load balancer IP after the proxy restarts", Needs: ownNodes, steps: []step{
		sharingIngress, atOnce(restart, put(2, pods(0))),
	}},
	{Requirement: spec.ProxyLoadBalancerAddressShared, Title: "serves two new Services that share a load balancer IP while a third Service is deleted", steps: []step{
		put(2, ingress(1), pods(0, 1)), atOnce(sharingIngress, remove(2)),
	}},
	{Requirement: spec.ProxyLoadBalancerAddressShared, Title: "serves a TCP and a UDP Service independently on the same load balancer IP and port", Features: []string{spec.FeatureUDP}, steps: []step{
		atOnce(put(0, ingress(0), only(corev1.ProtocolTCP), pods(0, 1)), put(1, ingress(0), only(corev1.ProtocolUDP), pods(2))), remove(0),
	}},
	{
		Requirement: spec.ProxyLoadBalancerLocal, Title: "generated: load-balances to a node that joins and gets the only endpoint, with externalTrafficPolicy Local",
		Needs: ownNodes, Features: []string{spec.FeatureHealthCheckNodePort}, Provisions: true, Machines: true, steps: []step{
			atOnce(leave, put(0, provisioned, local(true), pods(1))), atOnce(join, put(0, pods(scenario.ChangingNode))), atOnce(leave, put(0, pods(0))),
		},
	},
	{Requirement: spec.ProxyLoadBalancerCreated, Title: "generated: provisions a Service that waits for its loadBalancerIP once the holder is deleted", Provisions: true, steps: []step{
		put(2, provisioned, pods(0)),
		atOnce(remove(2), put(1, provisioned, requesting(2), pods(1))), // which shows that a released address can be requested
		// Service 1 is written last, so the provider has seen Service 0 by the time that the new port is served.
		atOnce(put(0, provisioned, requesting(2), pending(true), pods(2)), put(1, port(secondPort))),
		atOnce(remove(1), put(0, pending(false))),
	}},
	{Requirement: spec.ProxyLoadBalancerCreated, Title: "generated: provisions a Service that found the address pool exhausted once an address is released", Provisions: true, steps: []step{
		put(1, provisioned, singleAddressPool, pods(1)),
		atOnce(put(0, provisioned, singleAddressPool, pending(true), pods(2)), put(1, port(secondPort))),
		atOnce(remove(1), put(0, pending(false))),
	}},
	{Requirement: spec.ProxyEndpointRemoved, Title: "generated: follows updates of Services that have been unchanged for minutes", steps: []step{
		atOnce(put(0, pods(0, 1)), put(1, nodePorts(1), externalIP(0), pods(1)), put(2, ingress(1), pods(2))),
		atOnce(idle, put(0, pods(1, 2)), put(1, nodePorts(2), port(secondPort)), remove(2)),
	}},
}
