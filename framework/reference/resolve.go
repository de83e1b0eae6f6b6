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

// cacheTime returns how long a replica caches an answer, given the configured time.
var cacheTime = rulebook.Rule(registry, "dns-cache-time", func(_ int, configured time.Duration) time.Duration { return configured }, spec.ProxyDNSClusterIP, spec.ProxyDNSReverse)

type cacheKey struct {
	replica int
	candidate.Question
}

type cacheEntry struct {
	candidate.Resolution
	expires time.Time
}

// fromReplica returns the answer of a random DNS replica: its cached answer if that is still valid, and otherwise current.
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
	answers := make([]candidate.Resolution, len(questions))
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	for i, q := range questions {
		if q.From.Name != "" {
			var err error
			if answers[i], err = d.search(zone, q); err != nil {
				return nil, err
			}
			continue
		}
		answers[i] = d.fromReplica(q, zone.Resolve(q))
		if q.Type == candidate.PTR && answers[i].Said == candidate.Found {
			if before, asked := d.firstPTR[q.Name]; asked {
				answers[i] = ptrAnswerFresh.In(d.world.book).Do(before, answers[i])
			} else {
				d.firstPTR[q.Name] = answers[i]
			}
		}
		if at, before := d.firstMissAt[q.Name]; before && answers[i].Said == candidate.Found && !negativeAnswerExpired.In(d.world.book).Do(d.now.Sub(at)) {
			answers[i] = candidate.Resolution{Said: candidate.NoName}
		}
		if _, before := d.firstMissAt[q.Name]; !before && answers[i].Said == candidate.NoName {
			d.firstMissAt[q.Name] = d.now
		}
	}
	return answers, nil
}
