package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestExploringPassesTheReferenceInPart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	expectExit(t, dir, 0, "run --explore 1ms --seed 1")
	r := openDefaultReport(t, dir)
	for _, c := range r.Checks {
		if c.Verdict != result.Conformant || slices.ContainsFunc(harness.All(), func(d harness.Declaration) bool { return d.Name == c.Check }) {
			t.Errorf("%s is %s, or is in the catalogue", c.Check, c.Verdict)
		}
	}
	if len(r.Checks) != 3 || !r.Selection.Partial() {
		t.Errorf("%d checks ran, selection %+v", len(r.Checks), r.Selection)
	}
}

// --explore stops at its first failure, so the test does not take the full ten minutes.
func TestExploringAndThePlanShrinkABugThatNeedsTwoChanges(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const fault = "run --seed 1 --suite allocation --fault last-update-leaks "
	for _, selection := range []string{"--explore 10m", "--focus *generated:?keeps?the?fields*?NodePort?Service?right*"} {
		dir := t.TempDir()
		stdout, _, code := runConformance(t, dir, strings.Fields(fault+selection)...)
		r := openDefaultReport(t, dir)
		if code != 1 || len(r.Roots) != 1 || r.Roots[0].Requirement != spec.AllocFinalizerKeeps || !strings.Contains(stdout, "conflicts          failed") {
			t.Fatalf("%s: exit code %d\n%s", selection, code, stdout)
		}
		// The minimal sequence has four steps: create, delete, the last update, and a request for the leaked value. A type change may add a fifth.
		if !strings.Contains(stdout, "Action    1. ") || !strings.Contains(stdout, "  4. ") || strings.Contains(stdout, "  6. ") {
			t.Errorf("%s: the failure was not shrunk:\n%s", selection, stdout)
		}
	}
}

func TestExploringGoesOnPastAKnownDeviation(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	dir := t.TempDir()
	mustWriteFile(t, dir+"/known.yaml", "format: 2\ndeviations:\n- {requirement: alloc-finalizer-keeps, request: create, observed: http-422, reason: known}\n")
	stdout, _, code := runConformance(t, dir, strings.Fields("run --seed 1 --suite allocation --explore 10m --expectations known.yaml --fault last-update-leaks,protocol-change-frees-node-port")...)
	if code != 1 || !strings.Contains(stdout, "FAILED  "+string(spec.APINodePortInUse)) {
		t.Errorf("the second bug was not found: exit code %d\n%s", code, stdout)
	}
}
