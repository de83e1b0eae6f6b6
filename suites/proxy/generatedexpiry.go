package proxy

import (
	"context"
	"fmt"
	"math/bits"
	"reflect"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/result/bug"
)

var _ = ginkgo.Describe("generated scenarios", func() {
	check.It(spec.ProxyAffinityTimeout, "generated: expires session affinity for pairs of field values", check.Long(), diagnosing,
		func(ctx context.Context, net *check.Network) {
			settableTimeout(net)
			st := newStage(net)
			scenarios, err := st.lifecycle().Expiring(st.supportsAll)
			check.Must(err)
			st.runScenarios(ctx, scenarios, len(scenarios), 0, "")
		})
})

// expire fails the trials whose session must expire and does not. All clients are idle together, and connect again until they
// get another pod. Their order is random, so that a round-robin proxy does not repeat itself.
func (st *stage) expire(ctx context.Context, trials []trial, seen []check.Observation) []check.Observation {
	ginkgo.GinkgoHelper()
	const idle = 2 * scenario.ShortTimeout * time.Second
	waiting := slices.DeleteFunc(st.net.Rand().Perm(len(trials)), func(i int) bool { return !trials[i].expires || seen[i].Failure != "" || len(seen[i].Outcomes) == 0 })
	rounds := check.TrialsUntil(0.5) + bits.Len(uint(len(waiting)))
	for round := 0; round < rounds && len(waiting) > 0; round++ {
		st.net.Pass(ctx, idle)
		st.net.Rand().Shuffle(len(waiting), reflect.Swapper(waiting))
		var probes []candidate.Probe
		for _, i := range waiting {
			t := &trials[i]
			probes = append(probes, candidate.Probe{From: t.From, To: t.To, Protocol: t.Protocol, Unconnected: t.Unconnected, Timeout: check.LossTimeout, Repeats: 3})
		}
		var still []int
		for k, now := range st.net.Send(ctx, probes...) {
			if now[0].Result != candidate.Answered || now[0].Pod == seen[waiting[k]].Outcomes[0].Pod {
				still = append(still, waiting[k])
			}
		}
		waiting = still
	}
	for _, i := range waiting {
		seen[i].Failure = fmt.Sprintf("the client (%s) made %d connections to %s/%s, and none that moved to another pod after being idle for %s with an affinity timeout of %ds",
			trials[i].From, rounds, trials[i].To, trials[i].Protocol, idle, scenario.ShortTimeout)
		c := &seen[i].Case
		c.Facts = st.net.FactsOf(trials[i].Case, bug.AffinityKept)
		c.Met, c.Waited, c.Expected.Text = false, 0, fmt.Sprintf("another backend at least once, after the client was idle for %s", idle)
		c.Observed.Text, c.Observed.Results = fmt.Sprintf("%s after each of %d idle periods", seen[i].Outcomes[0].Pod.Name, rounds), nil
	}
	return seen
}
