package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// A job that is green with a baseline stays green when its user upgrades, and one with a new bug stays red.
func TestReleasedJobsKeepTheirExitCodes(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, path := range releasedFiles(t, "jobs.yaml") {
		var jobs []struct {
			Name, Command string
			ExitCode      int
		}
		if err := yaml.UnmarshalStrict([]byte(fileText(t, path)), &jobs); err != nil || len(jobs) == 0 {
			t.Fatalf("%s: %d jobs, error %v", path, len(jobs), err)
		}
		release := filepath.Dir(path)
		for _, job := range jobs {
			t.Run(filepath.Base(release)+"/"+job.Name, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				if err := os.CopyFS(dir, os.DirFS(release)); err != nil {
					t.Fatal(err)
				}
				if stdout, stderr, code := conformance(t, dir, strings.Fields(job.Command)...); code != job.ExitCode {
					t.Errorf("in %s, `conformance %s` exits %d, but was released with %d\n%s%s", release, job.Command, code, job.ExitCode, stdout, stderr)
				}
			})
		}
	}
}
