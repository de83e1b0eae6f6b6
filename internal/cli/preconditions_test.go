package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestARangeThatAllocatesNothingIsNotReportedAsANamingBug(t *testing.T) {
	t.Parallel()
	for want, namedToo := range map[string]bool{"api-name-required": false, "alloc-dynamic-assigned": true} {
		s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/28", intercept: func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/services") {
				return false
			}
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			var svc metav1.PartialObjectMetadata
			return json.Unmarshal(body, &svc) == nil && (svc.Name+svc.GenerateName == "" || namedToo && svc.Name == "named") && respondJSON(w, http.StatusInternalServerError, metav1.Status{
				Status: metav1.StatusFailure, Code: http.StatusInternalServerError, Reason: metav1.StatusReasonInternalError, Message: "failed to allocate a serviceIP: range is full",
			})
		}})
		stdout, stderr, code := runConformance(t, t.TempDir(), s.arguments("run --disposable --focus api-name-required-2")...)
		if code != 1 || strings.Count(stdout, "FAILED  ") != 1 || !strings.Contains(stdout, "FAILED  "+want) {
			t.Errorf("want only %s to fail, got exit code %d\n%s%s", want, code, stdout, stderr)
		}
	}
}

func TestALateEndpointsObjectDoesNotChangeTheResultOfMirroring(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	var reads atomic.Int32
	var tooLate atomic.Bool
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/24", intercept: func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPatch && strings.HasSuffix(r.URL.Path, "/services/app") && reads.Load() < 3 {
			tooLate.Store(true)
		}
		return strings.HasSuffix(r.URL.Path, "/endpoints/app") && (reads.Add(1) < 3 || tooLate.Load()) && respondJSON(w, http.StatusNotFound, metav1.Status{})
	}})
	const run = "run --focus proxy-selectorless-endpoints-mirrored-6"
	if stdout, stderr, code := runConformance(t, t.TempDir(), s.arguments(run+" --agent-image agent")...); code != 0 || reads.Load() < 3 {
		t.Errorf("exit code %d after %d reads\n%s%s", code, reads.Load(), stdout, stderr)
	}
	expectExit(t, t.TempDir(), 1, run+" --fault mirror-after-selector-missing")
}

func TestACheckEndsAtABrokenPrecondition(t *testing.T) {
	t.Parallel()
	const writes = "alloc-unique-9"
	for _, c := range effort.Cases([]struct{ fault, focus string }{
		{"health-check-never", "api-health-check-node-port-in-use-1"},
		{"type-no-node-ports", "api-type-nodeport-1"},
		{"dry-run-stores-change", writes},
		{"dry-run-stores-new", "api-warning-headless-ignored-1"},
		{"dry-run-deletes", writes},
		{"affinity-unsupported", "alloc-unique-6"},
	}) {
		r, _ := runOnReference(t, "--fault", c.fault, "--focus", c.focus)
		breaks := fault.All()[slices.IndexFunc(fault.All(), func(f *fault.Fault) bool { return f.Name == c.fault })].Breaks
		failed := violatedRequirements(r)
		if r.ExitCode() != report.ExitNonConformant || slices.ContainsFunc(failed, func(id spec.ID) bool { return !slices.Contains(breaks, id) }) {
			t.Errorf("%s: exit code %d, and failed requirements %v", c.fault, r.ExitCode(), failed)
		}
	}
}

func TestABrokenPreconditionThatIsSkippedLeavesTheCheckInconclusive(t *testing.T) {
	t.Parallel()
	r, _ := runOnReference(t, "--fault", "health-check-never", "--focus", "api-health-check-node-port-in-use-1", "--skip", "api-health-check-node-port-assigned")
	if failed := violatedRequirements(r); len(failed) > 0 || r.ExitCode() != report.ExitUnknown {
		t.Errorf("exit code %d, and failed requirements %v", r.ExitCode(), failed)
	}
}

func TestRequiredLabelsAreNoChangeByADryRun(t *testing.T) {
	t.Parallel()
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/24"})
	if stdout, stderr, code := runConformance(t, t.TempDir(), s.arguments("run --object-label team=net --focus api-dry-run-delete")...); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
}
