package cli

import (
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

// The fake API server times out on some Service creations, as an overloaded one does.
func TestAnEnvironmentThatRecoversGetsASecondAttempt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		timeouts int64
		parallel string
		code     int
		verdict  result.Verdict
		first    bool // whether a result must record a failed first attempt
	}{
		"never":              {0, "2", report.ExitConformant, result.Conformant, false},
		"once":               {1, "2", report.ExitConformant, result.Conformant, true},
		"once, in a process": {1, "1", report.ExitConformant, result.Conformant, true},
		"always":             {1 << 40, "2", report.ExitUnknown, result.Unknown, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			creations := atomic.Int64{}
			s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", shouldTimeOut: func(r *http.Request) bool {
				return r.Method == http.MethodPost && isFromAPICheck(r) && strings.HasSuffix(r.URL.Path, "/services") && !r.URL.Query().Has("dryRun") && creations.Add(1) <= c.timeouts
			}})
			dir := t.TempDir()
			out, errs, code := runConformance(t, dir, "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--parallel", c.parallel, "--focus", "api-annotation-syntax,api-session-affinity-timeout-*")
			if code != c.code {
				t.Errorf("exit code %d, want %d:\n%s%s", code, c.code, out, errs)
			}
			if got := strings.Count(out, "postponed"); (got > 0) != c.first {
				t.Errorf("%d checks are said to be postponed:\n%s", got, out)
			}
			r, err := report.Open(filepath.Join(dir, "conformance-report", "report.json"))
			if err != nil {
				t.Fatal(err)
			}
			hasFirstAttempt, worst := false, result.Conformant
			for _, res := range r.Checks {
				if res.Verdict == result.Unknown {
					worst = result.Unknown
				}
				for _, e := range res.Evidence {
					hasFirstAttempt = hasFirstAttempt || e.Name == result.EarlierAttempt && strings.Contains(e.Value, "504")
				}
			}
			if hasFirstAttempt != c.first || worst != c.verdict {
				t.Errorf("the report tells of a first attempt: %t, want %t; verdict %s, want %s", hasFirstAttempt, c.first, worst, c.verdict)
			}
		})
	}
}
