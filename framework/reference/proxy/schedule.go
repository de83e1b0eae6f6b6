package proxy

import (
	"hash/fnv"
	"net/netip"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// choose picks the endpoint of a connection: at random or, in ipvs mode, as the scheduler says (virtual-ips#proxy-mode-ipvs).
func (c *connection) choose(among []*Endpoint) *Endpoint {
	if !c.ipvs() {
		return anyEndpoint.In(c.book).Do(c, among)
	}
	switch c.config.Scheduler {
	case "", "rr":
		return roundRobin.In(c.book).Do(c, among)
	case "lc":
		return leastConnection.In(c.book).Do(c, among)
	case "sed":
		return shortestDelay.In(c.book).Do(c, among)
	case "nq":
		return neverQueue.In(c.book).Do(c, among)
	case "dh":
		return destinationHash.In(c.book).Do(c, among)
	case "sh":
		return sourceHash.In(c.book).Do(c, among)
	}
	return atRandom(c, among)
}

var anyEndpoint = rulebook.Rule(registry, "proxy-endpoint-at-random", atRandom,
	spec.ProxyIptablesRandom, spec.ProxyIptablesAffinityOrRandom, spec.ProxyIptablesNoRetry, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints)

// atRandom gives each endpoint the same probability. Nobody looks whether the endpoint answers.
func atRandom(c *connection, among []*Endpoint) *Endpoint {
	if c.Pick != nil {
		return among[c.Pick(c.Packet, c.dest.port.flow())%len(among)]
	}
	return among[c.random.IntN(len(among))]
}

// Rules for the IPVS schedulers.
var (
	roundRobin = rulebook.Rule(registry, "proxy-scheduler-rr", func(c *connection, among []*Endpoint) *Endpoint {
		c.turns[c.dest.port]++
		return among[c.turns[c.dest.port]%len(among)]
	}, spec.ProxyIPVSSchedulerRr)

	leastConnection = rulebook.Rule(registry, "proxy-scheduler-lc", leastConnected, spec.ProxyIPVSSchedulerLc)

	// All weights are the same, so the delay of one connection more is the shortest where the fewest are open.
	shortestDelay = rulebook.Rule(registry, "proxy-scheduler-sed", leastConnected, spec.ProxyIPVSSchedulerSed)

	neverQueue = rulebook.Rule(registry, "proxy-scheduler-nq", func(c *connection, among []*Endpoint) *Endpoint {
		for _, e := range among {
			if c.open(e.Address) <= 0 {
				return e
			}
		}
		return leastConnected(c, among)
	}, spec.ProxyIPVSSchedulerNq)

	destinationHash = rulebook.Rule(registry, "proxy-scheduler-dh", func(c *connection, among []*Endpoint) *Endpoint {
		return among[hashed(c.To.Addr())%len(among)]
	}, spec.ProxyIPVSSchedulerDh)

	sourceHash = rulebook.Rule(registry, "proxy-scheduler-sh", func(c *connection, among []*Endpoint) *Endpoint {
		return among[hashed(c.Source.Addr())%len(among)]
	}, spec.ProxyIPVSSchedulerSh)
)

func leastConnected(c *connection, among []*Endpoint) *Endpoint {
	best := among[0]
	for _, e := range among[1:] {
		if max(0, c.open(e.Address)) < max(0, c.open(best.Address)) {
			best = e
		}
	}
	return best
}

func hashed(a netip.Addr) int {
	h := fnv.New32a()
	_, _ = h.Write(a.AsSlice())
	return int(h.Sum32() & 0x7fffffff)
}
