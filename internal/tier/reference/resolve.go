package reference

import (
	"context"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// The cluster DNS has two replicas, as in a kubeadm cluster. The replicas differ only in their caches.
const dnsReplicaCount = 2

// dnsCacheTTL returns how long a DNS replica caches an answer. That is the configured TTL, unless an injected bug changes it.
var dnsCacheTTL = rulebook.Rule(registry, "dns-cache-time", func(_ int, configured time.Duration) time.Duration { return configured }, spec.ProxyDNSClusterIP, spec.ProxyDNSReverse)

type dnsCacheKey struct {
	replica int
	candidate.Question
}

type dnsCacheEntry struct {
	candidate.Resolution
	expires time.Time
}

// answerFromRandomReplica returns a random DNS replica's cached answer to q. On a cache miss, it returns current, the up-to-date answer.
func (d *dataPlane) answerFromRandomReplica(q candidate.Question, current candidate.Resolution) candidate.Resolution {
	key := dnsCacheKey{d.randomFor(flowKey{}).IntN(dnsReplicaCount), q}
	if cached := d.dnsCacheEntries[key]; d.now.Before(cached.expires) {
		cached.TTL = int(cached.expires.Sub(d.now) / time.Second)
		return cached.Resolution
	}
	if ttl := dnsCacheTTL.In(d.world.book).Do(key.replica, d.world.dnsTTL); ttl > 0 {
		current.TTL = int(ttl / time.Second)
		d.dnsCacheEntries[key] = dnsCacheEntry{current, d.now.Add(ttl)}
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
		if !q.Direct && !reachesDNSService.In(d.world.book).Do() {
			answers[i].Said = candidate.Unanswered
			continue
		}
		if q.From.Name != "" {
			var err error
			answers[i], err = d.resolveWithSearchList(zone, q)
			if err != nil {
				return nil, err
			}
			continue
		}
		answers[i] = d.answerFromRandomReplica(q, zone.Resolve(q))
		if q.Type == candidate.PTR && answers[i].Said == candidate.Found {
			if before, asked := d.firstPTRAnswers[q.Name]; asked {
				answers[i] = choosePTRAnswer.In(d.world.book).Do(before, answers[i])
			} else {
				d.firstPTRAnswers[q.Name] = answers[i]
			}
		}
		if at, before := d.firstNXDOMAINTimes[q.Name]; before && answers[i].Said == candidate.Found && !negativeAnswerExpired.In(d.world.book).Do(d.now.Sub(at)) {
			answers[i] = candidate.Resolution{Said: candidate.NoName}
		}
		if _, before := d.firstNXDOMAINTimes[q.Name]; !before && answers[i].Said == candidate.NoName {
			d.firstNXDOMAINTimes[q.Name] = d.now
		}
	}
	return answers, nil
}
