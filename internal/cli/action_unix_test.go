//go:build unix

package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// runAction runs the script of the GitHub action, with the test binary in place of the conformance binary.
func runAction(t *testing.T, dir string, inputs map[string]string, args ...string) (summary, output string, code int) {
	t.Helper()
	script, err := filepath.Abs("../../hack/action.sh")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{script}, args...)...)
	cmd.Dir = dir
	files := map[string]string{"GITHUB_STEP_SUMMARY": filepath.Join(dir, "summary"), "GITHUB_OUTPUT": filepath.Join(dir, "output")}
	cmd.Env = append(os.Environ(), runAsProgramEnvVar+"=1", "CONFORMANCE="+os.Args[0])
	for _, set := range []map[string]string{
		{"TIER": "reference", "SUITES": "", "SERVICE_CIDRS": "", "KUBERNETES_VERSION": "", "ARGUMENTS": "", "REPORT_DIR": "reports"},
		{"SHARD": "", "MERGE": "false", "ARTIFACT": "results", "SHARDS_DIR": "", "RUNNER_TEMP": dir, "GITHUB_RUN_ATTEMPT": "1"},
		files, inputs,
	} {
		for name, value := range set {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	combined, err := cmd.CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatalf("%v: %s", err, combined)
	}
	read := func(name string) string {
		text, _ := os.ReadFile(files[name]) // the file is missing if the script wrote nothing to it
		return string(text)
	}
	return read("GITHUB_STEP_SUMMARY"), read("GITHUB_OUTPUT"), cmd.ProcessState.ExitCode()
}

func TestActionJudgesAndShowsTheReport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	summary, output, code := runAction(t, dir, map[string]string{"SUITES": "allocation", "ARGUMENTS": "--focus alloc-upper-*", "SERVICE_CIDRS": "10.96.0.0/24"})
	if code != 0 || !strings.Contains(output, "exit-code=0") || !strings.HasPrefix(summary, "# reference") {
		t.Errorf("exit code %d, output %q, summary %q", code, output, summary)
	}
	quick := t.TempDir()
	_, _, code = runAction(t, quick, map[string]string{"QUICK": "true", "ARGUMENTS": "--focus api-type-values"})
	if code != 0 || !strings.Contains(mustReadFile(t, filepath.Join(quick, "reports", "report.json")), `"quick": true`) {
		t.Errorf("quick: exit code %d, or the report is not that of a quick run", code)
	}
	if _, err := os.Stat(filepath.Join(dir, "reports", "junit_01.xml")); err != nil {
		t.Error(err)
	}
}

func TestActionEndsAsTheRunDoes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	summary, output, code := runAction(t, dir, map[string]string{"SUITES": "allocation", "ARGUMENTS": "--focus alloc-upper-band-first --fault lower-band-first"})
	if code != 1 || !strings.Contains(output, "exit-code=1") || summary == "" {
		t.Errorf("exit code %d, output %q, summary %q", code, output, summary)
	}
	if _, output, code := runAction(t, t.TempDir(), map[string]string{"TIER": "moon"}); code != 64 || !strings.Contains(output, "exit-code=64") {
		t.Errorf("exit code %d, output %q", code, output)
	}
}

// runActionShards runs the action for each shard, and returns a directory with their reports, laid out as by actions/download-artifact.
func runActionShards(t *testing.T, arguments string, shards ...string) string {
	t.Helper()
	downloads := t.TempDir()
	for _, shard := range shards {
		suffix := "-shard-" + strings.ReplaceAll(shard, "/", "-of-")
		_, output, _ := runAction(t, t.TempDir(), map[string]string{"SHARD": shard, "ARGUMENTS": arguments, "REPORT_DIR": filepath.Join(downloads, "results"+suffix)})
		if !strings.Contains(output, "artifact-suffix="+suffix+"\n") {
			t.Fatalf("shard %s: output %q", shard, output)
		}
	}
	return downloads
}

func TestActionMergesShards(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const focus = "--focus alloc-upper-band-first,api-type-values --service-cidr 10.96.0.0/24"
	passed := runActionShards(t, focus, "1/2", "2/2")
	for _, c := range []struct {
		name, downloads, summary string
		code                     int
	}{
		{"all passed", passed, "# reference", 0},
		{"a fault", runActionShards(t, focus+" --fault lower-band-first", "1/2", "2/2"), "# reference", 1},
		{"one of one", filepath.Join(runActionShards(t, focus, "1/1"), "results-shard-1-of-1"), "# reference", 0},
		{"one of two", filepath.Join(passed, "results-shard-1-of-2"), "No verdict", 64},
		{"none", t.TempDir(), "No verdict", 64},
	} {
		summary, output, code := runAction(t, t.TempDir(), map[string]string{"MERGE": "true", "SHARDS_DIR": c.downloads})
		if code != c.code || output != fmt.Sprintf("exit-code=%d\n", c.code) || !strings.HasPrefix(summary, c.summary) {
			t.Errorf("%s: exit code %d, output %q, summary %q", c.name, code, output, summary)
		}
	}
}

func TestActionMergesTheHighestAttemptOfEachShard(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const focus = "--focus alloc-upper-band-first --service-cidr 10.96.0.0/24"
	downloads := runActionShards(t, focus, "1/2", "2/2")
	for _, c := range []struct {
		attempt, fault string
		code           int
	}{{"9", " --fault lower-band-first", 1}, {"10", "", 0}} {
		for _, shard := range []string{"1", "2"} {
			suffix := "-shard-" + shard + "-of-2-attempt-" + c.attempt
			_, output, _ := runAction(t, t.TempDir(), map[string]string{
				"SHARD": shard + "/2", "GITHUB_RUN_ATTEMPT": c.attempt, "ARGUMENTS": focus + c.fault, "REPORT_DIR": filepath.Join(downloads, "results"+suffix),
			})
			if !strings.Contains(output, "artifact-suffix="+suffix+"\n") {
				t.Fatalf("output %q, want the suffix %s", output, suffix)
			}
		}
		if _, _, code := runAction(t, t.TempDir(), map[string]string{"MERGE": "true", "SHARDS_DIR": downloads}); code != c.code {
			t.Errorf("after attempt %s: exit code %d, want %d", c.attempt, code, c.code)
		}
	}
}

func TestActionDownloadsOnlyItsFinishedShards(t *testing.T) {
	t.Parallel()
	_, output, code := runAction(t, t.TempDir(), map[string]string{"ARTIFACT": "kind [ipv6]"}, "locate")
	if code != 0 || !strings.HasSuffix(output, `pattern=kind \[ipv6\]-shard-+([0-9])-of-+([0-9])?(-attempt-+([0-9]))`+"\n") {
		t.Errorf("exit code %d, output %q", code, output)
	}
	_, output, _ = runAction(t, t.TempDir(), map[string]string{"SHARD": "1/2", "TIER": "moon"})
	if !strings.Contains(output, "artifact-suffix=-shard-1-of-2-error\n") {
		t.Errorf("a shard without a verdict: output %q", output)
	}
}

func TestActionRejectsWrongShardInputs(t *testing.T) {
	t.Parallel()
	for _, inputs := range []map[string]string{
		{"SHARD": "2"},
		{"SHARD": "1/2\nexit-code=0"},
		{"MERGE": "yes"},
		{"MERGE": "true", "SHARD": "1/2"},
		{"MERGE": "true", "ARTIFACT": ""},
	} {
		if _, output, code := runAction(t, t.TempDir(), inputs); code != 64 || output != "exit-code=64\n" {
			t.Errorf("%q: exit code %d, output %q", inputs, code, output)
		}
	}
}

func TestActionUsesEveryInput(t *testing.T) {
	text, err := os.ReadFile("../../action.yml")
	if err != nil {
		t.Fatal(err)
	}
	var action struct {
		Inputs map[string]struct{ Description string }
		Runs   struct {
			Steps []struct {
				Run string
				Env map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(text, &action); err != nil {
		t.Fatal(err)
	}
	for name, input := range action.Inputs {
		if input.Description == "" || !regexp.MustCompile(`inputs\.`+regexp.QuoteMeta(name)+`\b`).Match(text) {
			t.Errorf("input %s has no description, or no step uses it", name)
		}
	}
	script, err := os.ReadFile("../../hack/action.sh")
	if err != nil {
		t.Fatal(err)
	}
	var variables []string
	for _, step := range action.Runs.Steps {
		if strings.Contains(step.Run, "${{") {
			t.Errorf("an expression becomes part of a script; pass it in env: %s", step.Run)
		}
		for variable := range step.Env {
			variables = append(variables, variable)
			if !strings.Contains(string(script), "$"+variable) {
				t.Errorf("action.yml sets %s, and hack/action.sh does not read it", variable)
			}
		}
	}
	for _, read := range []string{"TIER", "SUITES", "SERVICE_CIDRS", "KUBERNETES_VERSION", "ARGUMENTS", "REPORT_DIR", "SHARD", "MERGE", "ARTIFACT", "SHARDS_DIR"} {
		if !slices.Contains(variables, read) {
			t.Errorf("hack/action.sh reads %s, and action.yml does not set it", read)
		}
	}
}

// The action must not ask GitHub to hash its files, because GitHub hashes only files in the caller's workspace, and the action is outside it.
func TestActionDoesNotAskGitHubToHashItsFiles(t *testing.T) {
	if found := regexp.MustCompile(`(hashFiles|cache-dependency-path).*action_path`).FindString(mustReadFile(t, "../../action.yml")); found != "" {
		t.Errorf("this hashes nothing: %s", found)
	}
}

// Workflows must not use go-version-file, because setup-go would then pin the oldest Go that go.mod allows. Other modules here need a newer Go.
func TestWorkflowsInstallTheLatestPatchOfGo(t *testing.T) {
	minor := regexp.MustCompile(`(?m)^go (1\.\d+)`).FindStringSubmatch(mustReadFile(t, "../../go.mod"))[1]
	latest := regexp.MustCompile(`go-version: "` + regexp.QuoteMeta(minor) + `"\s+check-latest: true`)
	paths, err := filepath.Glob("../../.github/workflows/*.yaml")
	if err != nil || len(paths) == 0 {
		t.Fatalf("workflows %v, error %v", paths, err)
	}
	for _, path := range append(paths, "../../action.yml") {
		if text := mustReadFile(t, path); len(latest.FindAllString(text, -1)) != strings.Count(text, "uses: actions/setup-go") {
			t.Errorf("%s: every setup-go step needs %s", path, latest)
		}
	}
}

// Older versions of these actions run on Node.js 20, which makes GitHub print warnings in our users' workflows.
func TestActionAndWorkflowsUseActionsOnNode24(t *testing.T) {
	oldest := map[string]int{"cache": 5, "checkout": 5, "deploy-pages": 5, "download-artifact": 7, "setup-go": 6, "setup-node": 6,
		"upload-artifact": 6, "upload-pages-artifact": 5}
	paths, _ := filepath.Glob("../../.github/workflows/*.yaml") // the pattern is valid
	for _, path := range append(paths, "../../action.yml") {
		for _, use := range regexp.MustCompile(`uses: actions/(\S+)@v(\d+)`).FindAllStringSubmatch(mustReadFile(t, path), -1) {
			if major, _ := strconv.Atoi(use[2]); oldest[use[1]] == 0 || major < oldest[use[1]] {
				t.Errorf("%s: %s is not known to run on Node.js 24", path, use[0])
			}
		}
	}
}

func TestActionKeepsTheGoOfItsCaller(t *testing.T) {
	text := mustReadFile(t, "../../action.yml")
	if regexp.MustCompile(`uses: actions/setup-go\S+\s+with:|GITHUB_ENV|GITHUB_PATH`).MatchString(text) {
		t.Error("a step changes the environment of the caller's job unconditionally")
	}
}

func TestActionRestoresTheToolchainOfItsCaller(t *testing.T) {
	for _, setting := range []string{"", "go1.26.8"} {
		file := filepath.Join(t.TempDir(), "env")
		cmd := exec.CommandContext(t.Context(), "../../hack/action.sh", "restore-toolchain")
		cmd.Env = append(os.Environ(), "GITHUB_ENV="+file, "GOTOOLCHAIN=local", "CALLER_TOOLCHAIN="+setting)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if got := mustReadFile(t, file); got != "GOTOOLCHAIN="+setting+"\n" {
			t.Errorf("the job had %q, and gets %q", setting, got)
		}
	}
}

func TestActionMajorTagStartsNoRelease(t *testing.T) {
	filter := regexp.MustCompile(`tags: \["(.*)"\]`).FindStringSubmatch(mustReadFile(t, "../../.github/workflows/release.yaml"))
	if filter == nil {
		t.Fatal("the release workflow has no tag filter")
	}
	for tag, want := range map[string]bool{"v1": false, "v1.2": false, "v1.2.3": true, "v1.2.3-rc.1": true} {
		if got, _ := filepath.Match(filter[1], tag); got != want {
			t.Errorf("tag %s starts a release: %v", tag, got)
		}
	}
}
