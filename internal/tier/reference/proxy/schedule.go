package proxy

import (
	"hash/fnv"
	"net/netip"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// chooseEndpoint picks an endpoint at random or, in ipvs mode, with the configured scheduler (Kubernetes docs, virtual-ips#proxy-mode-ipvs).
func (c *connection) chooseEndpoint(eligible []*Endpoint) *Endpoint {
	if !c.isIPVSMode() {
		return defaultScheduler.In(c.book).Do(c, eligible)
	}
	switch c.config.Scheduler {
	case "", "rr":
		return roundRobinScheduler.In(c.book).Do(c, eligible)
	case "lc":
		return leastConnectionScheduler.In(c.book).Do(c, eligible)
	case "sed":
		return shortestDelayScheduler.In(c.book).Do(c, eligible)
	case "nq":
		return neverQueueScheduler.In(c.book).Do(c, eligible)
	case "dh":
		return destinationHashScheduler.In(c.book).Do(c, eligible)
	case "sh":
		return sourceHashScheduler.In(c.book).Do(c, eligible)
	}
	return pickRandomEndpoint(c, eligible)
}

var defaultScheduler = rulebook.Rule(registry, "proxy-endpoint-at-random", pickRandomEndpoint,
	spec.ProxyIptablesRandom, spec.ProxyIptablesAffinityOrRandom, spec.ProxyIptablesNoRetry, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints)

// pickRandomEndpoint picks each endpoint with equal probability, without checking that it responds.
func pickRandomEndpoint(c *connection, eligible []*Endpoint) *Endpoint {
	if c.Pick != nil {
		return eligible[c.Pick(c.Packet, c.dest.port.key())%len(eligible)]
	}
	return eligible[c.random.IntN(len(eligible))]
}

var (
	roundRobinScheduler = rulebook.Rule(registry, "proxy-scheduler-rr", func(c *connection, eligible []*Endpoint) *Endpoint {
		c.roundRobinCounters[c.dest.port]++
		return eligible[c.roundRobinCounters[c.dest.port]%len(eligible)]
	}, spec.ProxyIPVSSchedulerRr)

	leastConnectionScheduler = rulebook.Rule(registry, "proxy-scheduler-lc", pickLeastConnectedEndpoint, spec.ProxyIPVSSchedulerLc)

	// All weights are equal, so the endpoint with the fewest connections has the shortest expected delay.
	shortestDelayScheduler = rulebook.Rule(registry, "proxy-scheduler-sed", pickLeastConnectedEndpoint, spec.ProxyIPVSSchedulerSed)

	neverQueueScheduler = rulebook.Rule(registry, "proxy-scheduler-nq", func(c *connection, eligible []*Endpoint) *Endpoint {
		for _, e := range eligible {
			if c.countConnections(e.Address) <= 0 {
				return e
			}
		}
		return pickLeastConnectedEndpoint(c, eligible)
	}, spec.ProxyIPVSSchedulerNq)

	destinationHashScheduler = rulebook.Rule(registry, "proxy-scheduler-dh", func(c *connection, eligible []*Endpoint) *Endpoint {
		return eligible[hashAddress(c.To.Addr())%len(eligible)]
	}, spec.ProxyIPVSSchedulerDh)

	sourceHashScheduler = rulebook.Rule(registry, "proxy-scheduler-sh", func(c *connection, eligible []*Endpoint) *Endpoint {
		return eligible[hashAddress(c.Source.Addr())%len(eligible)]
	}, spec.ProxyIPVSSchedulerSh)
)

func pickLeastConnectedEndpoint(c *connection, eligible []*Endpoint) *Endpoint {
	best := eligible[0]
	for _, e := range eligible[1:] {
		if max(0, c.countConnections(e.Address)) < max(0, c.countConnections(best.Address)) {
			best = e
		}
	}
	return best
}

func hashAddress(a netip.Addr) int {
	h := fnv.New32a()
	_, _ = h.Write(a.AsSlice())
	return int(h.Sum32() & 0x7fffffff)
}
