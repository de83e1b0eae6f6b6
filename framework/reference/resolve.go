package reference

import (
	"context"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// The cluster DNS has two replicas, as with kubeadm. They differ only in what they have cached.
const dnsReplicas = 2

// cacheTime is how long a replica keeps an answer, given the time that it is configured with.
var cacheTime = rulebook.Rule(registry, "dns-cache-time", func(_ int, configured time.Duration) time.Duration { return configured }, spec.ProxyDNSClusterIP, spec.ProxyDNSReverse)

type cacheKey struct {
	replica int
	candidate.Question
}

type cacheEntry struct {
	candidate.Resolution
	expires time.Time
}

// fromReplica returns what a random replica answers, if the current records give that resolution.
func (d *dataPlane) fromReplica(q candidate.Question, current candidate.Resolution) candidate.Resolution {
	key := cacheKey{d.world.random.IntN(dnsReplicas), q}
	if cached := d.cached[key]; d.now.Before(cached.expires) {
		cached.TTL = int(cached.expires.Sub(d.now) / time.Second)
		return cached.Resolution
	}
	if ttl := cacheTime.In(d.world.book).Do(key.replica, d.world.dnsCache); ttl > 0 {
		current.TTL = int(ttl / time.Second)
		d.cached[key] = cacheEntry{current, d.now.Add(ttl)}
	}
	return current
}

// Resolve implements candidate.DataPlane.
func (d *dataPlane) Resolve(_ context.Context, questions []candidate.Question) ([]candidate.Resolution, error) {
	_, services, endpoints := d.world.server.ProxySnapshot()
	zone := d.world.dns.Zone(services, endpoints)
	zone.HasEndpointsObject = d.world.server.HasEndpointsObject
	said := make([]candidate.Resolution, len(questions))
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	for i, q := range questions {
		if q.From.Name != "" {
			var err error
			if said[i], err = d.search(zone, q); err != nil {
				return nil, err
			}
			continue
		}
		said[i] = d.fromReplica(q, zone.Resolve(q))
		if q.Type == candidate.PTR && said[i].Said == candidate.Found {
			if before, asked := d.reversed[q.Name]; asked {
				said[i] = reverseForgotten.In(d.world.book).Do(before, said[i])
			} else {
				d.reversed[q.Name] = said[i]
			}
		}
		if at, before := d.missed[q.Name]; before && said[i].Said == candidate.Found && !missForgotten.In(d.world.book).Do(d.now.Sub(at)) {
			said[i] = candidate.Resolution{Said: candidate.NoName}
		}
		if _, before := d.missed[q.Name]; !before && said[i].Said == candidate.NoName {
			d.missed[q.Name] = d.now
		}
	}
	return said, nil
}
