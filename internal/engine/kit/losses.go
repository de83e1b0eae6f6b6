package kit

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Unbroken asserts that every TCP connection from the clients to the address has the wanted result while change()
// runs. If the Service is new, first call Settled, which waits until the proxies have finished programming it.
func Unbroken(ctx context.Context, net *check.Network, to netip.AddrPort, want check.Want, change func(), clients ...candidate.Client) {
	ginkgo.GinkgoHelper()
	EveryRequest(ctx, net, change, Connections(EachWay(to, want, clients...))...)
}

// EveryRequest has each client send probes back to back while change() runs, and asserts that every probe meets its
// case's Want. If a case names a Connection, each probe is a request on that connection.
func EveryRequest(ctx context.Context, net *check.Network, change func(), cases ...check.Case) {
	ginkgo.GinkgoHelper()
	cases = net.WithinClaims(cases...)
	if len(cases) == 0 {
		change()
		return
	}
	lost := probeDuringChange(ctx, net, change, cases...)
	Expect(lost, lostTrafficSubject(lost)).To(BeEmpty(), "traffic during the change")
}

// Lossless is like EveryRequest, but a lost probe fails requirement id instead of the requirement that the check declares.
func Lossless(ctx context.Context, net *check.Network, id spec.ID, change func(), cases ...check.Case) {
	ginkgo.GinkgoHelper()
	cases = net.WithinClaims(check.About(id, cases...)...)
	if lost := probeDuringChange(ctx, net, change, cases...); len(cases) > 0 {
		lostTrafficSubject(lost).AssertAbout(id, strings.Join(lost, "\n"))
	}
}

func lostTrafficSubject(lost []string) *check.Subject {
	return check.As("traffic that failed during the change").Expected("none").Observed("%s", strings.Join(lost, "\n"))
}

// probeDuringChange sends the cases throughout a change, and describes each case that had an unexpected outcome.
func probeDuringChange(ctx context.Context, net *check.Network, change func(), cases ...check.Case) (lost []string) {
	ginkgo.GinkgoHelper()
	if len(cases) == 0 {
		change()
		return nil
	}
	c, what := cases[0], "connections"
	if c.Connection != "" {
		what = "requests on one connection"
	}
	outcomes := net.During(ctx, candidate.Probe{From: c.From, To: c.To, Protocol: c.Protocol, Path: c.Path, SourcePort: c.SourcePort, Connection: c.Connection}, func() {
		ginkgo.GinkgoHelper()
		lost = probeDuringChange(ctx, net, change, cases[1:]...)
	})
	failed := map[string]int{}
	for _, o := range outcomes {
		if !c.Want.Met([]candidate.Outcome{o}) {
			failed[cmp.Or(o.Pod.Name, string(o.Result))]++
		}
	}
	var counts []string
	for _, outcome := range slices.Sorted(maps.Keys(failed)) {
		counts = append(counts, fmt.Sprintf("%s (%d)", outcome, failed[outcome]))
	}
	unexpected := cmp.Or(strings.Join(counts, ", "), "none")
	check.Record(fmt.Sprintf("%s from the %s to %s", what, c.From, c.To), "%d in total; unexpected outcomes: %s", len(outcomes), unexpected)
	if len(failed) > 0 {
		net.PodsLive(ctx)
		net.Diagnose(ctx, c.To)
		lost = append(lost, fmt.Sprintf("%s from the %s to %s, out of %d, that were not %s: %s", what, c.From, c.To, len(outcomes), c.Want.Text, unexpected))
	}
	return lost
}
