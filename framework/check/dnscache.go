package check

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

// cacheDetector recognizes a DNS cache, such as NodeLocal DNSCache: it repeats an answer with a lower TTL, whereas an authoritative
// server always gives the full TTL. A cached answer may be stale until its TTL expires, which is not a bug.
type cacheDetector struct {
	lookups             []Lookup
	lastWrongAnswers    []candidate.Resolution // one for each lookup
	longestTTL          int                    // the longest TTL of a cached answer, in seconds
	hasGrantedExtraWait bool
}

// observe detects a cache: if a wrong answer repeats the previous one with a lower TTL, it updates longestTTL.
func (c *cacheDetector) observe(answers []candidate.Resolution) {
	for i, l := range c.lookups {
		if l.Want.Met(l.Question, answers[i]) {
			continue
		}
		before := c.lastWrongAnswers[i]
		if answers[i].TTL > 0 && answers[i].TTL < before.TTL && answers[i].Said == before.Said && slices.Equal(answers[i].Records, before.Records) {
			c.longestTTL = max(c.longestTTL, before.TTL)
		}
		c.lastWrongAnswers[i] = answers[i]
	}
}

// maxCacheWait bounds the wait for a cache. kubeadm configures CoreDNS with a TTL of 30 seconds.
const maxCacheWait = 30 * time.Second

// extraWait returns how much longer to wait for cached answers to expire. It returns 0 if no cache was seen, and on every call but the first.
func (c *cacheDetector) extraWait() time.Duration {
	if c.hasGrantedExtraWait {
		return 0
	}
	c.hasGrantedExtraWait = true
	return min(maxCacheWait, time.Duration(c.longestTTL)*time.Second)
}
