package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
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
		{"internal-local-falls-back", "proxy-internal-local-drops", report.ExitConformant, []string{"start_pod", "expect_outcomes", "any-of refused unreachable dropped reset\n"}},
		{"watch-repeats", "api-watch-from-version", report.ExitUnknown, []string{"no sound script: the check observes a watch", "rerun: conformance run --seed 7 --fault watch-repeats --focus api-watch-from-version"}},
	} {
		dir := t.TempDir()
		ran, _, _ := runConformance(t, dir, "run", "--seed", "7", "--fault", c.fault, "--focus", c.requirement+":*")
		if offered := strings.Contains(ran, "Script    conformance report defect conformance-report "+c.requirement+" --script"); offered != (c.code == report.ExitConformant) {
			t.Errorf("%s: the run offers a reproducer: %t\n%s", c.fault, offered, ran)
		}
		stdout, stderr, code := runConformance(t, dir, "report", "defect", "conformance-report", c.requirement, "--script")
		for _, want := range c.want {
			if code != c.code || !strings.Contains(stdout+stderr, want) {
				t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", c.fault, code, c.code, want, stdout, stderr)
			}
		}
	}
}

func TestReproducersFollowTheRecordedCommand(t *testing.T) {
	r := &report.Report{Seed: 7, Selection: &report.Selection{Arguments: strings.Fields("certify --out bundle --tier cluster --kubeconfig kc --disposable " +
		"--namespace-label team=net --toleration dedicated=test --node-selector pool=test --base-image mirror.example/busybox --image-pull-secret ci/login")}}
	f := flagsFromReport(r)
	if got, want := f.rerunCommand([]string{"--focus", "proxy-hairpin"}), "conformance run --tier cluster --slow --seed 7 --disposable --kubeconfig kc "; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want it to start with %q", got, want)
	}
	p, err := f.reproducerPolicy()
	got := fmt.Sprintln(p.NamespaceLabels, p.Tolerations, p.NodeSelector, p.PullSecret, p.Resources.Limits.Cpu())
	if want := "map[team:net] [dedicated=test] pool=test ci/login 500m\n"; err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestAFailedShouldExplainsAnUnknownMust(t *testing.T) {
	t.Parallel()
	stdout, _, code := runConformance(t, t.TempDir(), "run", "--fault", "restarted-proxy-flushes", "--focus", "proxy-restart-keeps-traffic")
	if code != report.ExitUnknown || !regexp.MustCompile(`leaves MUST requirements inconclusive:\s+proxy-config-not-reloaded`).MatchString(stdout) {
		t.Errorf("exit code %d: %s", code, stdout)
	}
}

func TestExplainAFault(t *testing.T) {
	t.Parallel()
	stdout, stderr, code := runConformance(t, t.TempDir(), "explain", "port-names-repeated")
	if code != report.ExitConformant || !strings.Contains(stdout, "api-port-names-unique (MUST)") || !strings.Contains(stdout, "conformance run --fault port-names-repeated --focus ") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}
