package main

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/report"
)

func TestDefectScript(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fault, requirement string
		code               int
		want               []string
	}{
		{"port-names-repeated", "api-port-names-unique", report.ExitConformant, []string{"#!/usr/bin/env bash\n", "expect status is 422"}},
		{"update-keeps-address", "alloc-external-name-releases", report.ExitConformant, []string{"request PATCH", "retry"}},
		{"watch-repeats", "api-watch-from-version", report.ExitUnknown, []string{"no sound script: the check observes a watch", "rerun: conformance run --fault watch-repeats --focus api-watch-from-version"}},
	} {
		dir := t.TempDir()
		ran, _, _ := conformance(t, dir, "run", "--fault", c.fault, "--focus", c.requirement)
		if offered := strings.Contains(ran, "reproducer: conformance report defect conformance-report "+c.requirement+" --script"); offered != (c.code == report.ExitConformant) {
			t.Errorf("%s: the run offers a reproducer: %t\n%s", c.fault, offered, ran)
		}
		stdout, stderr, code := conformance(t, dir, "report", "defect", "conformance-report", c.requirement, "--script")
		for _, want := range c.want {
			if code != c.code || !strings.Contains(stdout+stderr, want) {
				t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", c.fault, code, c.code, want, stdout, stderr)
			}
		}
	}
}

func TestExplainAFault(t *testing.T) {
	stdout, stderr, code := conformance(t, t.TempDir(), "explain", "port-names-repeated")
	if code != report.ExitConformant || !strings.Contains(stdout, "api-port-names-unique (MUST)") || !strings.Contains(stdout, "conformance run --fault port-names-repeated --focus ") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}
