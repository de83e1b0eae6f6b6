package check

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

var _ = ginkgo.Describe("a check with a timeline", func() {
	const id = "proxy-clusterip-reachable"
	text := "keeps who answered whom, and not what its controls met"
	wantResults[id+": "+text] = wantResult{verdict: result.NonConformant, message: []string{"after: the pod is replaced"}, extraAssertions: func(t *testing.T, f checkRun) {
		i := slices.IndexFunc(f.Evidence, func(e result.Evidence) bool { return e.Timeline != nil })
		if i < 0 {
			t.Fatalf("no timeline among %+v", f.Evidence)
		}
		kept := f.Evidence[i].Timeline
		if err := kept.Sound(); err != nil {
			t.Error(err)
		}
		if len(kept.Lanes) != 1 || kept.Lanes[0].To != "10.96.0.7:80/TCP" || len(kept.Marks) != 2 {
			data, _ := json.Marshal(kept)
			t.Errorf("%s", data)
		}
	}}
	It(id, text, KeepsTimeline(), func(ctx context.Context, net *Network) {
		pod := net.Backends(ctx, "app", "node-0")[0]
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			o := fakeCandidate.respondWithoutProxy(p)
			if p.To == serviceVIP {
				o = candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName}
			}
			o.Start = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC).Add(fakeCandidate.virtualTime)
			return o
		}
		net.Expect(ctx, "the Service is created", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(pod)})
		net.Expect(ctx, "the pod is replaced", Case{From: Host("node-0"), To: serviceVIP, Want: Dropped()})
	})
})
