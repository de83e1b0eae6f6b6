package clusterrun

import (
	"io"
	"strings"
	"testing"
	"time"

	_ "github.com/service-conformance/conformance/suites/proxy"
)

func TestAReusedClusterHasAnEstimate(t *testing.T) {
	if w := (&Run{cidrs: []string{""}}).work()[0]; w.checks < 100 || w.seconds < 120 {
		t.Errorf("the proxy suite is planned as %d checks in %.0f s", w.checks, w.seconds)
	}
}

func TestTheEstimateLeavesOutALateCluster(t *testing.T) {
	now := time.Now()
	p := newProgress(io.Discard, false, []work{{checks: 1}}, func() time.Time { return now })
	if now = now.Add(5 * time.Minute); !strings.HasSuffix(p.line(), "about 1 min left once the cluster is ready") {
		t.Error(p.line())
	}
}
