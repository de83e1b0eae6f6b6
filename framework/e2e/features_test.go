package e2e_test

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/e2e"
	"github.com/service-conformance/conformance/framework/gotest"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"

	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/apischema"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

// TestServices is the test that a user would write. It runs only in the subprocesses that other tests start.
func TestServices(t *testing.T) {
	if testenv == nil {
		t.Skip("it is a part of the other tests")
	}
	testenv.Test(t, e2e.Features(t, e2e.Options{Options: gotest.Options{ReportDir: os.Getenv(userKubeconfigEnvVar) + ".reports", Selection: runner.Selection{
		Focus: []string{"api-port-name-optional", "api-port-names-unique", "api-node-port-unneeded", "alloc-repair-unused", "proxy-clusterip-reachable"},
	}}})...)
}

func startReference(t *testing.T, faults ...string) string {
	t.Helper()
	wrong, err := fault.Parse(faults...)
	if err != nil {
		t.Fatal(err)
	}
	server, err := apiserver.New(apiserver.Options{ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix("10.96.0.0/24")}, TLS: true, Token: "secret", Faults: wrong})
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := server.WriteKubeconfig(kubeconfig); err != nil {
		t.Fatal(err)
	}
	return kubeconfig
}

// runUserTest runs TestServices against a cluster in a subprocess, and returns its output and whether it passed.
func runUserTest(t *testing.T, kubeconfig string, flags ...string) (printed string, passed bool) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], append([]string{"-test.run=^TestServices$", "-test.v"}, flags...)...)
	cmd.Env = append(os.Environ(), userKubeconfigEnvVar+"="+kubeconfig)
	out, err := cmd.CombinedOutput()
	gone, _ := os.ReadFile(kubeconfig + ".gone")
	if string(gone) != "users\n" {
		t.Errorf("the cluster was destroyed: %q, want once\n%s", gone, out)
	}
	return string(out), err == nil
}

// subtestResult returns PASS, FAIL or SKIP for a feature or assessment from the output of go test, or "" if it is not listed.
func subtestResult(printed, name string) string {
	found := regexp.MustCompile(`(?m)^\s*--- (\w+): TestServices/` + regexp.QuoteMeta(strings.ReplaceAll(name, " ", "_")) + ` \(`).FindStringSubmatch(printed)
	if found == nil {
		return ""
	}
	return found[1]
}

func TestAFeatureTellsWhatItsChecksFound(t *testing.T) {
	kubeconfig := startReference(t, "port-names-repeated")
	printed, passed := runUserTest(t, kubeconfig)
	if passed {
		t.Errorf("it passed\n%s", printed)
	}
	for name, want := range map[string]string{
		"api-port-name-optional": "PASS",
		"api-port-name-optional/accepts an unnamed port when it is the only port": "PASS",
		"api-port-names-unique": "FAIL",
		"api-port-names-unique/rejects two ports with the same name":                                             "FAIL",
		"api-node-port-unneeded/rejects a nodePort on a Service of type ExternalName":                            "PASS",
		"alloc-repair-unused/deletes an IPAddress whose parent Service does not exist, and releases the address": "SKIP",
	} {
		if got := subtestResult(printed, name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	for _, want := range []string{
		"Processing Feature: All ports of a Service have different names.",
		"failed (MUST)", "FAILED  api-port-names-unique (MUST)", "create Service ",
		"did not occur",
		"not tested: there are no nodes on which to run test pods (needs a cluster with nodes, and --agent-image)",
		"results for all features:",
	} {
		if !strings.Contains(printed, want) {
			t.Errorf("it does not say %q", want)
		}
	}
	if t.Failed() {
		t.Log(printed)
	}
	if _, err := os.Stat(filepath.Join(kubeconfig+".reports", "report.json")); err != nil {
		t.Error(err)
	}
}

func TestATestThatTestsNothingFails(t *testing.T) {
	for _, flags := range [][]string{{"-feature", "^proxy-"}, {"-assess", "no such title"}} {
		if printed, passed := runUserTest(t, startReference(t), flags...); passed {
			t.Errorf("%q passed\n%s", flags, printed)
		}
	}
}

func TestTheFlagsOfTheEnvironmentSelectWhatRuns(t *testing.T) {
	for _, c := range []struct {
		name  string
		flags []string
		runs  []string // assessments that must pass
		not   []string // features that must be skipped
		count int      // how many checks must run
	}{
		{
			"labels", []string{"-labels", "area=apischema,level=MUST", "-skip-labels", "feature=NodePort"},
			[]string{"api-port-names-unique/rejects two ports with the same name"}, []string{"api-node-port-unneeded", "alloc-repair-unused", "proxy-clusterip-reachable"}, 5,
		},
		{
			"names", []string{"-feature", "^api-port-name-", "-assess", "several ports"},
			[]string{"api-port-name-optional/rejects an unnamed port when the Service has several ports"}, []string{"api-port-names-unique"}, 1,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			kubeconfig := startReference(t)
			printed, passed := runUserTest(t, kubeconfig, c.flags...)
			if !passed {
				t.Error("it failed")
			}
			for _, name := range c.runs {
				if got := subtestResult(printed, name); got != "PASS" {
					t.Errorf("%s: %q", name, got)
				}
			}
			for _, name := range c.not {
				if got := subtestResult(printed, name); got != "SKIP" {
					t.Errorf("%s: %q", name, got)
				}
			}
			if r, err := report.Open(kubeconfig + ".reports"); err != nil || r.Summary.Checks.Conformant != c.count {
				t.Errorf("not %d checks ran: %v", c.count, err)
			}
			if t.Failed() {
				t.Log(printed)
			}
		})
	}
}
