package cli

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
)

// planRun plans a run, and returns its flags, its output so far and its error.
func planRun(t *testing.T, config, args string) (f *runFlags, printed string, err error) {
	t.Helper()
	f = parsedFlags(t, strings.Fields(args)...)
	f.ReportDir = t.TempDir()
	if config != "" {
		f.configFile = filepath.Join(t.TempDir(), "run.yaml")
		mustWriteFile(t, f.configFile, config)
	}
	var out strings.Builder
	if err = f.readConfig(); err == nil {
		_, err = f.plan(&out)
	}
	return f, out.String(), f.withConfigHint(err)
}

func TestWhatIsNamedRunsOrIsRefused(t *testing.T) {
	proxyOnly := filepath.Join(t.TempDir(), "proxy.yaml")
	mustWriteFile(t, proxyOnly, "suites: [proxy]")
	const api, traffic = "api-port-names-unique-1", "proxy-affinity-timeout-7"
	for args, want := range map[string]string{
		"--smoke --focus " + api + "," + traffic:                                `--focus "` + traffic + `" has no check in --smoke`,
		"--smoke --shard 1/1 --focus " + api + "," + traffic:                    "has no check in --smoke",
		"--quick --focus " + api + ",proxy-restart-keeps-traffic:*":             "has no check in --quick",
		"--smoke --seed 7 --focus proxy-gap-foll*":                              "or run:\n  conformance run --seed 7 --focus 'proxy-gap-foll*'",
		"--suite proxy --focus " + api + "," + traffic:                          `--focus "` + api + `" has no check in the suites of --suite`,
		"--implementation " + proxyOnly + " --focus " + api + "," + traffic:     "has no check in the suites of the implementation file",
		"--implementation " + proxyOnly + " --suite proxy,allocation":           "--suite allocation has no check in the suites of the implementation file",
		"--service-cidr 10.96.0.0/23 --focus " + api + ",alloc-example-24-size": "needs a different Service CIDR",
		"--focus " + api + "," + requirementWithoutChecks(t):                    "has no check; remove it",
		"--shard 1/2 --focus " + api + "," + traffic:                            "",
		"--suite proxy,allocation --focus " + traffic:                           "",
		"--skip " + traffic + " --focus " + api + "," + traffic:                 "",
		"--smoke --focus api-*,proxy-*":                                         "",
		"--tier kind --service-cidr 10.96.0.0/23 --focus alloc-example-24-size": "",
	} {
		if _, _, err := planRun(t, "", args); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", args, err, want)
		}
	}
}

func requirementWithoutChecks(t *testing.T) string {
	t.Helper()
	for _, r := range spec.Default().Requirements {
		if r.Unchecked != "" {
			return string(r.ID)
		}
	}
	t.Fatal("every requirement has a check")
	return ""
}

func TestAFlagBeatsTheConfigFile(t *testing.T) {
	for _, c := range []struct{ yaml, args, applied, ignored string }{
		{"quick: true\nseed: 3", "--smoke", "--seed 3", "quick"},
		{"smoke: true", "--quick", "", "smoke"},
		{"quick: yes", "--slow", "", "quick"},
		{"strict: true", "--expectations none", "", "strict"},
		{"expectations: missing.yaml", "--strict", "", "expectations"},
		{"tier: kind\nworkers: 3\nseed: 3", "--tier reference", "--seed 3", "workers"},
		{"tier: kind\nworkers: 3", "--reuse mine", "--tier kind", "workers"},
		{"slow: false", "--quick", "--slow=false", ""},
		{"quick: true", "--smoke=false", "--quick", ""},
	} {
		f, printed, err := planRun(t, c.yaml, c.args)
		if got := strings.Join(f.appliedConfig.Arguments, " "); err != nil || got != c.applied {
			t.Errorf("%q with %s: applied %q, want %q; error %v", c.yaml, c.args, got, c.applied, err)
		}
		if strings.Contains(printed, c.ignored+" is ignored, because of "+strings.Fields(c.args)[0]) != (c.ignored != "") {
			t.Errorf("%q with %s printed %q", c.yaml, c.args, printed)
		}
	}
}

func TestAnErrorNamesTheOptionsOfTheConfigFile(t *testing.T) {
	for config, args := range map[string]string{"quick: true\nsmoke: true": "", "workers: 3": "--tier reference", "suite: proxy": "--focus api-*"} {
		if _, _, err := planRun(t, config, args); err == nil || !strings.Contains(err.Error(), "run.yaml sets --") {
			t.Errorf("%q with %q: %v", config, args, err)
		}
	}
}

func TestEachExclusionHoldsBothWays(t *testing.T) {
	table := parsedFlags(t).optionTable
	argument := func(name string) string {
		i := slices.IndexFunc(table, func(o options.Option) bool { return o.Name == name })
		if i < 0 {
			t.Fatalf("there is no flag --%s", name)
		}
		return nonDefaultArgument(table[i])
	}
	for name, others := range conflictingFlags {
		for _, other := range others {
			for flag, option := range map[string]string{name: other, other: name} {
				f := parsedFlags(t, argument(flag))
				_, value, _ := strings.Cut(argument(option), "=")
				applied, err := f.optionTable.ApplyFile(f.flagSet, "f", []byte(option+": "+cmp.Or(value, "true")))
				if err != nil || f.flagSet.Changed(option) || len(applied.Warnings) != 1 {
					t.Errorf("--%s with %s in the file: %+v, %v", flag, option, applied, err)
				}
			}
		}
	}
}

func TestARerunBeatsTheFocusOfTheConfigFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustWriteFile(t, filepath.Join(dir, "run.yaml"), "focus: [api-port-names-unique-1, api-type-values-1]\nfault: port-names-repeated")
	expectExit(t, dir, 1, "run --config run.yaml --report-dir first")
	expectExitAndOutput(t, dir, 1, "focus is ignored, because of --rerun", "run", "--config", "run.yaml", "--rerun", "first")
	if r := openDefaultReport(t, dir); len(r.Checks) != 1 {
		t.Errorf("%d checks ran again, want 1", len(r.Checks))
	}
}

func TestEveryInputFileIsRefusedPastItsLimits(t *testing.T) {
	var keys strings.Builder
	for i := range 95_000 {
		fmt.Fprintf(&keys, "k%d: 1\n", i)
	}
	aliased := func(n int) string { return "[&a k=" + strings.Repeat("v", 400_000) + strings.Repeat(", *a", n) + "]" }
	aliases := aliased(20_000)
	const kind = "kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\n"
	clusters := func(flag string) func(string) error {
		return func(path string) error {
			f := parsedFlags(t, flag, path)
			_, err := f.kind.clustersFromFlagsOrFiles(f)
			return err
		}
	}
	readers := map[string]func(path string) error{
		"--config":              func(path string) error { return parsedFlags(t, "--config", path).readConfig() },
		"--implementation":      func(path string) error { _, err := readImplementation(path); return err },
		"--expectations":        func(path string) error { _, err := report.ReadExpectations(path); return err },
		"--outside":             func(path string) error { _, err := cluster.ReadOutside(path); return err },
		"--proxy-configuration": func(path string) error { return readProxyConfiguration(&dataplane.ProxyOptions{Configuration: path}) },
		"--kind-config":         clusters("--kind-config"),
		"--kind-cluster":        clusters("--kind-cluster"),
		"kindcluster.ReadFile":  func(path string) error { _, err := kindcluster.ReadFile(path); return err },
	}
	path := filepath.Join(t.TempDir(), "f.yaml")
	for _, c := range []struct{ only, text, want string }{
		{"", strings.Repeat("a: 1\n", 1<<20), "larger than the limit of 1 MiB"},
		{"", keys.String(), "more keys than the limit"},
		{"", strings.Repeat("a: 1\n", 20_000), "more keys than the limit"},
		{"", strings.Repeat("a: 1\n", 900), "f.yaml:2: a appears twice"},
		{"", "junit-property: " + aliased(100_000), "more items than the limit"},
		{"", "junit-property: " + aliases, "expand the file beyond the limit"},
		{"", "a: " + strings.Repeat("[", 5000) + strings.Repeat("]", 5000), "nested deeper than the limit"},
		{"--kind-config", kind + "kubeadmConfigPatches: ['a: " + aliases + "']", "expand the file beyond the limit"},
		{"--config", "focus: " + strings.Repeat("x", 900_000), "a value of focus is longer than the limit"},
		{"--config", "focus: [" + strings.Repeat("name, ", 100_000) + "]", "more items than the limit"},
		{"--config", "focus: [" + strings.Repeat("name, ", 6000) + "]", "focus has more items than the limit"},
		{"--config", "skip: " + strings.Repeat("x,", 50_000), "skip has more items than the limit"},
	} {
		mustWriteFile(t, path, c.text)
		for name, read := range readers {
			if c.only != "" && c.only != name {
				continue
			}
			if err := read(path); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s with %.30q: got the error %.200v, want %q", name, c.text, err, c.want)
			}
		}
	}
}

func TestBadPatternsGetAShortError(t *testing.T) {
	for _, focus := range []string{strings.Repeat("*", 100_000), strings.Repeat("x", 100_000), strings.Repeat("x,", 50_000)} {
		if _, _, err := planRun(t, "", "--focus "+focus); err == nil || len(err.Error()) > 2000 {
			t.Errorf("%.10q: %.200v", focus, err)
		}
	}
}
