package check

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/contract"
)

// unreachableFromRouter replaces the result Unreachable if an unassigned address gives the same error, so the error is not from the proxy.
const unreachableFromRouter candidate.Result = "unreachable, like any unassigned address"

const freeAddressSearchLimit = 64

// nextFreeAddress returns the first address after the cluster IP a that is not in InUse, the cluster IPs of all
// Services. The result is invalid if a is not a cluster IP, or no free address is near.
func nextFreeAddress(a netip.Addr, inUse map[netip.Addr]bool) netip.Addr {
	if !inUse[a] {
		return netip.Addr{}
	}
	for range freeAddressSearchLimit {
		a = a.Next()
		if a.IsValid() && !inUse[a] {
			return a
		}
	}
	return netip.Addr{}
}

// markRouterErrors returns the outcomes, with Unreachable changed to unreachableFromRouter where a router sent the error, not the
// proxy. A TCP reset or "port unreachable" comes from a host that has the address, but any router can report that it has no route.
func (n *Network) markRouterErrors(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	unreachable := func(o candidate.Outcome) bool { return o.Result == candidate.Unreachable }
	var marked [][]candidate.Outcome
	for i, seen := range outcomes {
		if c := &cases[i]; c.Want.connectionRefused && slices.ContainsFunc(seen, unreachable) {
			icmpError := n.icmpErrorForUnassignedAddress(ctx, c)
			seen = slices.Clone(seen)
			for k, o := range seen {
				if unreachable(o) && unreachableErrorText(&o) == icmpError {
					seen[k].Result = unreachableFromRouter
				}
			}
		}
		marked = append(marked, seen)
	}
	return marked
}

// unreachableErrorText returns the error of o, with a prefix if connect(2) failed locally. A proxy that rejects the connect
// call can use the same errno as a router's ICMP error, and the prefix tells the two apart.
func unreachableErrorText(o *candidate.Outcome) string {
	if o.AtConnect {
		return "connect: " + o.Error
	}
	return o.Error
}

// clientAndIPFamily is a client and an IP family. The network's response to an unassigned address is probed once for each.
type clientAndIPFamily struct {
	from candidate.Client
	ipv6 bool
}

// icmpErrorForUnassignedAddress returns the ICMP error that the client of c gets for an unassigned address, or noICMPError if it gets none.
func (n *Network) icmpErrorForUnassignedAddress(ctx context.Context, c *Case) string {
	ginkgo.GinkgoHelper()
	if n.isUnroutedExternalClient(c.From) { // this client may send only to nodes and load balancers
		return noICMPError
	}
	key := clientAndIPFamily{c.From, c.To.Addr().Is6()}
	n.mu.Lock()
	icmpError, known := n.unassignedAddressErrors[key]
	n.mu.Unlock()
	if !known {
		p := c.probe()
		p.To, p.Count, p.SourcePort, p.Connection, p.Path = netip.AddrPortFrom(control.UnassignedAddress(&n.description, c.To.Addr()), c.To.Port()), 1, 0, "", ""
		p.Timeout, p.Repeats = icmpErrorTimeout, contract.UDPRetransmissions
		icmpError = noICMPError
		if o := n.send(ctx, p)[0][0]; o.Result == candidate.Unreachable {
			icmpError = unreachableErrorText(&o)
		}
		n.mu.Lock()
		n.unassignedAddressErrors[key] = icmpError
		n.mu.Unlock()
	}
	return icmpError
}

const noICMPError = "silence"

// icmpErrorTimeout is how long to wait for an ICMP error. It allows for the kernel's limit of one error per second for each client.
const icmpErrorTimeout = 3 * time.Second
