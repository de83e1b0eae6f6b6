package proxy

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// What can be wrong with the choice of an endpoint.
var scheduleFaults = []wrong{
	{rulebook.Fault("balanced-unevenly", "One endpoint gets most of the connections.",
		spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyIptablesRandom), func(b *book) {
		anyEndpoint.In(b).Wrap(func(right choosing) choosing {
			return func(c *connection, among []*Endpoint) *Endpoint {
				if len(among) > 1 && c.random.IntN(10) < 8 {
					return among[0]
				}
				return right(c, among)
			}
		})
	}},
	{rulebook.Fault("dead-endpoint-retried", "A connection to a Pod that does not respond is retried on another one.",
		spec.ProxyIptablesNoRetry), func(b *book) { // it looks whether the endpoint is there, and takes another one if it is not
		anyEndpoint.In(b).Wrap(func(right choosing) choosing {
			return func(c *connection, among []*Endpoint) *Endpoint {
				if live := slices.DeleteFunc(slices.Clone(among), func(e *Endpoint) bool { return c.open(e.Address) < 0 }); len(live) > 0 {
					among = live
				}
				return right(c, among)
			}
		})
	}},
	{rulebook.Fault("last-endpoint-gets-the-rest", "Endpoints are tried in order with the same fixed probability, so the last one gets all remaining connections.",
		spec.ProxyInternalClusterAllEndpoints), func(b *book) {
		anyEndpoint.In(b).Replace(func(c *connection, among []*Endpoint) *Endpoint {
			for _, e := range among[:len(among)-1] {
				if c.random.IntN(len(among)) == 0 {
					return e
				}
			}
			return among[len(among)-1]
		})
	}},
	{rulebook.Fault("scheduler-rr-random", "The IPVS rr scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerRr), func(b *book) { roundRobin.In(b).Replace(atRandom) }},
	{rulebook.Fault("scheduler-lc-random", "The IPVS lc scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerLc), func(b *book) { leastConnection.In(b).Replace(atRandom) }},
	{rulebook.Fault("scheduler-sed-random", "The IPVS sed scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerSed), func(b *book) { shortestDelay.In(b).Replace(atRandom) }},
	{rulebook.Fault("scheduler-nq-random", "The IPVS nq scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerNq), func(b *book) { neverQueue.In(b).Replace(atRandom) }},
	{rulebook.Fault("scheduler-dh-random", "The IPVS dh scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerDh), func(b *book) { destinationHash.In(b).Replace(atRandom) }},
	{rulebook.Fault("scheduler-sh-random", "The IPVS sh scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerSh), func(b *book) { sourceHash.In(b).Replace(atRandom) }},
}
