package clusterrun

import (
	"io"
	"strings"
	"testing"
	"time"

	_ "github.com/service-conformance/conformance/suites/proxy"
)

func TestAReusedClusterHasAnEstimate(t *testing.T) {
	p := newProgress(io.Discard, false, (&Run{cidrs: []string{""}}).plannedChecks(), time.Now)
	if len(p.pendingByCluster[0]) < 100 || p.timeLeft() < 3*time.Minute {
		t.Error(p.line(logLineWidth))
	}
}

func TestTheEstimateLeavesOutALateCluster(t *testing.T) {
	now := time.Now()
	p := newProgress(io.Discard, false, []pendingChecks{{"a": 0}}, func() time.Time { return now })
	now = now.Add(5 * time.Minute)
	if !strings.HasSuffix(p.line(logLineWidth), "about 1 min left once the cluster is ready") {
		t.Error(p.line(logLineWidth))
	}
}
