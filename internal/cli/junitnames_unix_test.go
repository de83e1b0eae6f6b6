//go:build unix

package cli

import (
	"encoding/xml"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
)

// runAndListJUnitNames runs a command, and returns the names of the checks in its JUnit file.
func runAndListJUnitNames(t *testing.T, want int, args ...string) []string {
	t.Helper()
	dir := t.TempDir()
	args = append(args, "--focus", "alloc-dynamic-in-range,api-port-names-unique", "--parallel", "1", "--report-dir", "out")
	if stdout, stderr, code := runConformance(t, dir, args...); code != want {
		t.Fatalf("%q: exit code %d, want %d\n%s%s", args, code, want, stdout, stderr)
	}
	cases := junitClassesByName(t, []byte(mustReadFile(t, filepath.Join(dir, "out", report.JUnitFile))))
	maps.DeleteFunc(cases, func(_, class string) bool { return class == "conformance.run" })
	return slices.Sorted(maps.Keys(cases))
}

func TestJUnitNamesSurviveAFailedSetUp(t *testing.T) {
	const cidr = "10.96.0.0/24"
	s, down, m := startFakeCluster(t, fakeClusterOptions{cidrs: cidr}), filepath.Join(t.TempDir(), "down"), newClusterFixture(t)
	writeKubeconfig(t, down, "http://127.0.0.1:1")
	onCluster := s.arguments("run --service-cidr " + cidr)
	want := runAndListJUnitNames(t, 0, onCluster...)
	if !strings.Contains(strings.Join(want, " "), "["+cidr+"]") {
		t.Fatalf("no name has the Service CIDR: %q", want)
	}
	m.create = "false {service-cidr}"
	for how, got := range map[string][]string{
		"unreachable":   runAndListJUnitNames(t, report.ExitUnknown, append(onCluster, "--kubeconfig", down)...),
		"no kubeconfig": runAndListJUnitNames(t, report.ExitUsage, append(onCluster, "--kubeconfig", "missing")...),
		"not created":   runAndListJUnitNames(t, report.ExitUnknown, m.arguments("--service-cidr", cidr)...),
	} {
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", how, got, want)
		}
	}
	t.Setenv("PATH", t.TempDir())
	for _, name := range runAndListJUnitNames(t, report.ExitUsage, "run", "--tier", "kind", "--service-cidr", cidr, "--service-cidr", "10.97.0.0/24") {
		if !strings.HasSuffix(name, "]") {
			t.Errorf("without a container engine, %s lacks the Service CIDR of its cluster", name)
		}
	}
}

func TestReportsHaveTheRerunCommandOfTheTerminal(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stdout, _, _ := runConformance(t, dir, strings.Fields("run --fault port-names-repeated --kubernetes-version v1.35.0 --report-dir out"+focusOneCheckFlag)...)
	_, command, _ := strings.Cut(stdout, "  Rerun     ")
	command, _, _ = strings.Cut(command, "\n")
	for _, name := range []string{report.MarkdownFile, report.HTMLFile, report.JUnitFile, report.RequirementsFile} {
		if !strings.Contains(command, "v1.35.0") || !strings.Contains(mustReadFile(t, filepath.Join(dir, "out", name)), command) {
			t.Errorf("%s lacks %q", name, command)
		}
	}
}

func junitClassesByName(t *testing.T, data []byte) map[string]string {
	t.Helper()
	var file struct {
		Cases []struct {
			Name  string `xml:"name,attr"`
			Class string `xml:"classname,attr"`
		} `xml:"testsuite>testcase"`
	}
	if err := xml.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	classes := map[string]string{}
	for _, c := range file.Cases {
		classes[c.Name] = c.Class
	}
	return classes
}
