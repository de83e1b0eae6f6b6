package control

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/contract"
)

// UnassignedIPv4 and unassignedIPv6 are addresses for documentation (RFC 5737, RFC 3849), which no host has.
var (
	UnassignedIPv4 = netip.MustParseAddr("203.0.113.113")
	unassignedIPv6 = netip.MustParseAddr("2001:db8:dead::113")
)

// UnassignedAddress returns an unused address in the IP family of the given address. It prefers the cluster's networks, so that probes do not leave them.
func UnassignedAddress(what *candidate.Description, like netip.Addr) netip.Addr {
	for _, a := range what.Nobody {
		if a.Is6() == like.Is6() {
			return a
		}
	}
	if like.Is6() {
		return unassignedIPv6
	}
	return UnassignedIPv4
}

// VerifyNoCatchAllResponder makes the check inconclusive if the network responds on every address, as a transparent proxy does. It acts only
// if something other than a test pod responded to the failed cases. It probes an unassigned address, and a free address next to the cluster IP,
// which the network routes like a cluster IP that the Service proxy does not intercept.
func (k *Controls) VerifyNoCatchAllResponder(ctx context.Context, cases []Case) {
	ginkgo.GinkgoHelper()
	var probes []candidate.Probe
	for _, c := range cases {
		switch {
		case c.Met(c.Outcomes):
			continue
		case !slices.ContainsFunc(c.Outcomes, describe.IsFromUnexpectedResponder):
			return // this case fails regardless of unexpected responders
		// Skip this client: verifyUnroutedClients saw an unused port refuse its connection, so its network does not respond to everything.
		case k.IsUnrouted(c.From):
			continue
		}
		controls := []netip.Addr{UnassignedAddress(k.description, c.To.Addr())}
		if free := nextFreeAddress(c.To.Addr(), k.net.AddressesInUse(ctx, netip.PrefixFrom(c.To.Addr(), 0))); free.IsValid() {
			controls = append(controls, free)
		}
		for _, a := range controls {
			p := c.Probe
			p.To, p.Count, p.SourcePort, p.Connection = netip.AddrPortFrom(a, c.To.Port()), 1, 0, ""
			if !slices.Contains(probes, p) {
				probes = append(probes, p)
			}
		}
	}
	if len(probes) == 0 {
		return
	}
	for i, o := range k.net.Send(ctx, probes...) {
		if describe.IsFromUnexpectedResponder(o[0]) {
			state.Abort("negative control: the client (%s) got a response from the unassigned address %s; "+
				"the upstream network responds on any address, so unexpected responses cannot be attributed to the proxy", probes[i].From, probes[i].To)
		}
	}
}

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

// MarkRouterErrors returns the outcomes of p, with Unreachable changed to unreachableFromRouter where a router sent the error, not the
// proxy. A TCP reset or "port unreachable" comes from a host that has the address, but any router can report that it has no route.
func (k *Controls) MarkRouterErrors(ctx context.Context, p candidate.Probe, outcomes []candidate.Outcome) []candidate.Outcome {
	if !anyHas(outcomes, candidate.Unreachable) {
		return outcomes
	}
	ginkgo.GinkgoHelper()
	icmpError, marked := k.icmpErrorForUnassignedAddress(ctx, p), slices.Clone(outcomes)
	for i, o := range marked {
		if o.Result == candidate.Unreachable && unreachableErrorText(&o) == icmpError {
			marked[i].Result = unreachableFromRouter
		}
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

// icmpErrorForUnassignedAddress returns the ICMP error that the client of p gets for an unassigned address, or noICMPError if it gets none.
func (k *Controls) icmpErrorForUnassignedAddress(ctx context.Context, p candidate.Probe) string {
	ginkgo.GinkgoHelper()
	if k.IsUnrouted(p.From) { // this client may send only to nodes and load balancers
		return noICMPError
	}
	key := clientAndIPFamily{p.From, p.To.Addr().Is6()}
	if known, ok := k.unassignedAddressErrors.Load(key); ok {
		return known.(string)
	}
	p.To = netip.AddrPortFrom(UnassignedAddress(k.description, p.To.Addr()), p.To.Port())
	p.Count, p.SourcePort, p.Connection, p.Path = 1, 0, "", ""
	p.Timeout, p.Repeats = icmpErrorTimeout, contract.UDPRetransmissions
	icmpError := noICMPError
	if o := k.net.Send(ctx, p)[0][0]; o.Result == candidate.Unreachable {
		icmpError = unreachableErrorText(&o)
	}
	k.unassignedAddressErrors.Store(key, icmpError)
	return icmpError
}

const noICMPError = "silence"

// icmpErrorTimeout is how long to wait for an ICMP error. It allows for the kernel's limit of one error per second for each client.
const icmpErrorTimeout = 3 * time.Second
