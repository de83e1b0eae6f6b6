package allocation

import (
	"net/netip"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/service-conformance/conformance/framework/check"
)

// This file has the words in which several checks describe a failure.

// What a check has done before an assertion about many allocations.
const (
	createdDynamic = "created %d Services without a clusterIP"
	filled         = "created Services without a clusterIP until the Service CIDR was full"
	allocatedPorts = "had %d node ports allocated dynamically"
)

// clusterIPOf is clusterIP with its subject.
func clusterIPOf(a check.Response) (netip.Addr, *check.Subject) {
	return clusterIP(a), check.As("spec.clusterIP").Got(a)
}

func hasClusterIP(a check.Response) *check.Subject {
	return check.As("spec.clusterIP").Got(a).Expected("an allocated address").Observed("none")
}

func inCIDR(addr netip.Addr, cidr netip.Prefix) *check.Subject {
	return check.As("a dynamically allocated cluster IP").Expected("an address in Service CIDR %s", cidr).Observed("%s", addr)
}

func notReady(cidr *networkingv1.ServiceCIDR) *check.Subject {
	return check.As("status.conditions of ServiceCIDR %s", cidr.Name).Expected("Ready is True").Observed("%v", cidr.Status.Conditions)
}

func heldTwice(what string, value any, first, second string) *check.Subject {
	return check.As("Services with %s %v", what, value).Expected("one").Observed("two: %s and %s", first, second)
}

func inOrder[T any](what, order string, values []T) *check.Subject {
	return check.As("the order of dynamically allocated %s", what).Expected("random").Observed("%s: %v", order, values[:min(len(values), 8)])
}

// allInBand is the subject of the assertions that addresses, which come after earlier ones, are all in one band.
func allInBand(band check.Band, cidr netip.Prefix, addrs []netip.Addr, earlier int) *check.Subject {
	b := check.BandsOf(cidr)
	in, other, while := b.InDynamic, "lower", "while the upper band had free addresses"
	if band == check.Lower {
		in, other, while = b.InStatic, "upper", "after as many as the upper band should hold"
	}
	subject := check.As("cluster IPs allocated from %s", cidr).
		After(createdDynamic+", %s", len(addrs), while).Expected("none in the %s band", other)
	if first := slices.IndexFunc(addrs, func(a netip.Addr) bool { return !in(a) }); first >= 0 {
		wrong := slices.DeleteFunc(slices.Clone(addrs), in)
		subject.Observed("%d in the %s band; the first was %s, on create %d", len(wrong), other, wrong[0], earlier+first+1)
	}
	return subject
}
