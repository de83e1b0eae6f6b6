// Package control sends the positive and negative controls of traffic checks. They bypass Services, and so tell a broken network
// from a broken proxy. A control that fails ends the running check as inconclusive.
package control

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/topology"
)

// Network is what the controls need of a check.
type Network interface {
	// Send sends probes that are no part of the check's history.
	Send(ctx context.Context, probes ...candidate.Probe) [][]candidate.Outcome
	// StartPod starts a pod with the default ports. Unless mayBePooled is set, it is a new one.
	StartPod(ctx context.Context, node string, mayBePooled bool) candidate.Pod
	// OtherNode returns a shared node that the client is not on, if there is one.
	OtherNode(from candidate.Client) string
	// Watcher returns the client, or one on its node that can send if it cannot.
	Watcher(ctx context.Context, client candidate.Client) candidate.Client
	// AddressesInUse returns the cluster IPs within cidr of all Services.
	AddressesInUse(ctx context.Context, cidr netip.Prefix) map[netip.Addr]bool
}

// Controls sends the controls of one check, and remembers what they have shown. Its methods are safe for concurrent use.
type Controls struct {
	net         Network
	topology    *topology.Topology
	description *candidate.Description

	stoppingGateways        sync.Map // the results of StopsAtGateway
	reachableUDPNodePorts   sync.Map // the set of client and node pairs for which a UDP node port has answered or refused
	unassignedAddressErrors sync.Map // the ICMP error that each clientAndIPFamily gets for an unassigned address
}

// New returns the controls of a check.
func New(net Network, t *topology.Topology, what *candidate.Description) *Controls {
	return &Controls{net: net, topology: t, description: what}
}

// Case is a traffic case of an assertion, and its latest outcomes if it has been sent.
type Case struct {
	candidate.Probe
	Outcomes []candidate.Outcome
	// Met reports whether outcomes meet the case. Silent is set if a client without any connectivity would meet it too.
	Met    func([]candidate.Outcome) bool
	Silent bool
}

// IsUnanswered reports whether the case failed, and none of its requests was answered.
func (c *Case) IsUnanswered() bool {
	return !c.Met(c.Outcomes) && !anyHas(c.Outcomes, candidate.Answered)
}

func anyHas(outcomes []candidate.Outcome, result candidate.Result) bool {
	return slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Result == result })
}

// IsUnrouted reports whether a client is external and has no routes into the cluster, so it reaches only nodes and load balancers.
func (k *Controls) IsUnrouted(from candidate.Client) bool {
	return (from.Gateway != "" || from.Balanced) && !k.description.Has(spec.RoutedClient)
}
