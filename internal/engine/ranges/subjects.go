package ranges

import (
	"net/netip"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
)

// This file defines the failure descriptions (check.Subject) that several checks share.

// These texts describe, in a failure message, what the check did before the assertion.
const (
	dynamicCreatesFormat = "created %d Services without a clusterIP"
	AfterFill            = "created Services without a clusterIP until the Service CIDR was full"
	AfterPorts           = "had %d node ports allocated dynamically"
)

// ClusterIPOf returns the cluster IP in a response and its failure subject, to be passed to Expect.
func ClusterIPOf(a check.Response) (netip.Addr, *check.Subject) {
	return ClusterIP(a), check.As("spec.clusterIP").Got(a)
}

// InCIDR returns the failure description for an address that is outside the Service CIDR.
func InCIDR(addr netip.Addr, cidr netip.Prefix) *check.Subject {
	return check.As("a dynamically allocated cluster IP").Expected("an address in Service CIDR %s", cidr).Observed("%s", addr)
}

// HeldTwice returns the failure description for two Services that have the same cluster IP or node port.
func HeldTwice(what string, value any, first, second string) *check.Subject {
	return check.As("Services with %s %v", what, value).Expected("one").Observed("two: %s and %s", first, second)
}

// InOrder returns the failure description for values that were allocated in sorted order instead of randomly.
func InOrder[T any](what, order string, values []T) *check.Subject {
	return check.As("the order of dynamically allocated %s", what).Expected("random").Observed("%s: %v", order, values[:min(len(values), 8)])
}

// bandSubject returns the failure description for addresses outside the given band. The last parameter counts the allocations before addrs.
func bandSubject(band check.Band, cidr netip.Prefix, addrs []netip.Addr, earlier int) *check.Subject {
	b := check.BandsOf(cidr)
	in, other, while := b.InDynamic, "lower", "while the upper band had free addresses"
	if band == check.Lower {
		in, other, while = b.InStatic, "upper", "after as many as the upper band should hold"
	}
	subject := check.As("cluster IPs allocated from %s", cidr).
		After(dynamicCreatesFormat+", %s", len(addrs), while).Expected("none in the %s band", other)
	if first := slices.IndexFunc(addrs, func(a netip.Addr) bool { return !in(a) }); first >= 0 {
		wrong := slices.DeleteFunc(slices.Clone(addrs), in)
		subject.Observed("%d in the %s band; the first was %s, on create %d", len(wrong), other, wrong[0], earlier+first+1)
	}
	return subject
}
