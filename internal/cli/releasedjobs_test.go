package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// newlyDetectedFailures lists the released CI jobs that now fail. It maps "release/job" to the broken MUST requirement that the release missed.
var newlyDetectedFailures = map[string]string{
	// With this fault, a client also stays pinned to a remote endpoint when the traffic policy becomes Local.
	"38256140/affinity-to-lost-endpoint": "proxy-internal-local-node-endpoints",
	"c41e5149/affinity-to-lost-endpoint": "proxy-internal-local-node-endpoints",
	"c41e5149/another-seed":              "proxy-internal-local-node-endpoints",
}

// A CI job that passes with a baseline must still pass after an upgrade, and a job with a new bug must still fail.
func TestReleasedJobsKeepTheirExitCodes(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, path := range filesOfPastReleases(t, "jobs.yaml") {
		var jobs []struct {
			Name, Command string
			ExitCode      int
		}
		if err := yaml.UnmarshalStrict([]byte(mustReadFile(t, path)), &jobs); err != nil || len(jobs) == 0 {
			t.Fatalf("%s: %d jobs, error %v", path, len(jobs), err)
		}
		release := filepath.Dir(path)
		for _, job := range jobs {
			name := filepath.Base(release) + "/" + job.Name
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				if err := os.CopyFS(dir, os.DirFS(release)); err != nil {
					t.Fatal(err)
				}
				stdout, stderr, code := runConformance(t, dir, strings.Fields(job.Command)...)
				if id := newlyDetectedFailures[name]; id != "" {
					if code != 1 || !strings.Contains(stdout, "FAILED  "+id) {
						t.Errorf("`conformance %s` exits %d, but should fail %s\n%s%s", job.Command, code, id, stdout, stderr)
					}
				} else if code != job.ExitCode {
					t.Errorf("in %s, `conformance %s` exits %d, but was released with %d\n%s%s", release, job.Command, code, job.ExitCode, stdout, stderr)
				}
			})
		}
	}
}
