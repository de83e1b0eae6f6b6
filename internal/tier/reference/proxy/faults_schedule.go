package proxy

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var schedulerFaults = []faultEdit{
	{fault.New("balanced-unevenly", "One endpoint gets most of the connections.",
		spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints,
		spec.ProxyIptablesRandom), defaultScheduler.Wrapped(func(right schedulerRule) schedulerRule {
		return func(c *connection, eligible []*Endpoint) *Endpoint {
			if len(eligible) > 1 && c.random.IntN(10) < 8 {
				return eligible[0]
			}
			return right(c, eligible)
		}
	})},
	{fault.New("dead-endpoint-retried", "A connection to a Pod that does not respond is retried on another one.",
		spec.ProxyIptablesNoRetry), defaultScheduler.Wrapped(func(right schedulerRule) schedulerRule {
		return func(c *connection, eligible []*Endpoint) *Endpoint {
			if live := slices.DeleteFunc(slices.Clone(eligible), func(e *Endpoint) bool { return c.countConnections(e.Address) < 0 }); len(live) > 0 {
				eligible = live
			}
			return right(c, eligible)
		}
	})},
	{fault.New("last-endpoint-gets-the-rest", "Endpoints are tried in order with the same fixed probability, so the last one gets all remaining connections.",
		spec.ProxyInternalClusterAllEndpoints), defaultScheduler.Replaced(func(c *connection, eligible []*Endpoint) *Endpoint {
		for _, e := range eligible[:len(eligible)-1] {
			if c.random.IntN(len(eligible)) == 0 {
				return e
			}
		}
		return eligible[len(eligible)-1]
	})},
	{fault.New("scheduler-rr-random", "The IPVS rr scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerRr), func(b *book) { roundRobinScheduler.In(b).Replace(pickRandomEndpoint) }},
	{fault.New("scheduler-lc-random", "The IPVS lc scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerLc), func(b *book) { leastConnectionScheduler.In(b).Replace(pickRandomEndpoint) }},
	{fault.New("scheduler-sed-random", "The IPVS sed scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerSed), func(b *book) { shortestDelayScheduler.In(b).Replace(pickRandomEndpoint) }},
	{fault.New("scheduler-nq-random", "The IPVS nq scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerNq), func(b *book) { neverQueueScheduler.In(b).Replace(pickRandomEndpoint) }},
	{fault.New("scheduler-dh-random", "The IPVS dh scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerDh), func(b *book) { destinationHashScheduler.In(b).Replace(pickRandomEndpoint) }},
	{fault.New("scheduler-sh-random", "The IPVS sh scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerSh), func(b *book) { sourceHashScheduler.In(b).Replace(pickRandomEndpoint) }},
}
