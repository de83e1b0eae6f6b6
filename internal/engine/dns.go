package engine

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Resolve takes scenarios of equal length through their states, and asserts the documented DNS records of each. field names what the states change.
func (tb *testbed) Resolve(ctx context.Context, field string, scenarios ...scenario.Scenario) {
	ginkgo.GinkgoHelper()
	if len(scenarios) == 0 {
		check.LeaveUnjudged(check.ByImplementation, "the Services need the endpoint controllers")
	}
	if len(scenarios) > 1 || slices.ContainsFunc(scenarios[0].States, func(state scenario.State) bool { return state.Services[0].Selector != "" }) {
		tb.startBackends(ctx, scenarios)
	}
	var placements []*scenario.Applier
	for slot, s := range scenarios {
		placements = append(placements, tb.env.Place(slot, s))
	}
	what := "the Service is created"
	for i := range scenarios[0].States {
		var lookups []check.Lookup
		for k, placement := range placements {
			tb.applyState(ctx, placement, i, true)
			if len(scenarios[k].States[0].Slices) > 0 && !scenarios[k].States[0].Services[0].Mirrored {
				tb.net.CopySlicesToEndpoints(ctx, placement.Stored()[0])
			}
			for q, records := range oracle.Answers(scenarios[k].States[:i+1]) {
				if question, ok := placement.Question(q); ok {
					lookups = append(lookups, check.Lookup{Question: question, Want: expectedRecords(placement, question.Type, records)})
				}
			}
		}
		if len(lookups) > 0 {
			tb.net.ExpectRecordsWithin(ctx, what, kit.MissBound, lookups...)
		}
		what = field + " is updated"
	}
}

func expectedRecords(p *scenario.Applier, t candidate.RecordType, r oracle.Records) check.RecordsWant {
	family := corev1.IPv4Protocol
	if t == candidate.AAAA {
		family = corev1.IPv6Protocol
	}
	var addresses []netip.Addr
	switch {
	case r == oracle.Records{}:
		return check.NoRecords()
	case r.Target != "":
		return check.AliasFor(r.Target + ".")
	case r.Port != 0:
		return check.LeadsTo(check.Target{Name: p.DNSName(0), Port: int(r.Port)})
	case r.ClusterIP:
		return check.ResolvesTo(p.ClusterIP(0, family))
	}
	for b := range scenario.AllPods {
		if r.Backends.Has(b) {
			addresses = append(addresses, check.AddressOf(p.Backend(0, b).Addresses, family))
		}
	}
	return check.ResolvesTo(addresses...)
}
