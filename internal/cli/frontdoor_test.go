package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func runInProcess(t *testing.T, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	root := newRoot()
	root.SetArgs(args)
	root.SetOut(&out)
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	return out.String()
}

func TestTheHelpIsShortAndEveryFlagIsInATopic(t *testing.T) {
	for _, command := range []string{"run", "doctor", "init", "certify"} {
		if lines := strings.Count(runInProcess(t, command, "--help"), "\n"); lines > 50 {
			t.Errorf("%s --help has %d lines", command, lines)
		}
	}
	short, all, topics := runInProcess(t, "run", "--help"), runInProcess(t, "run", "--help", topicAll), ""
	for _, topic := range helpTopics {
		if !strings.Contains(short, "\n  "+topic.name+" ") {
			t.Errorf("run --help does not name the topic %s", topic.name)
		}
		topics += runInProcess(t, "run", "--help", topic.name)
	}
	for _, o := range parsedFlags(t).optionTable {
		row := regexp.MustCompile(`\n      --` + o.Name + `[ \[]`)
		if shown := o.Traits&options.Internal == 0; row.MatchString(topics) != shown || row.MatchString(all) != shown {
			t.Errorf("--%s is in the help: %v, want %v", o.Name, !shown, shown)
		}
	}
	forUsers, forMaintainers, _ := strings.Cut(runInProcess(t, "--help"), "maintainers")
	if !strings.Contains(forUsers, "\n  run ") || !strings.Contains(forMaintainers, "\n  selftest ") {
		t.Errorf("the commands are not set apart:\n%s", forUsers)
	}
}

func TestListShowsWhatARunTests(t *testing.T) {
	t.Parallel()
	selection := []string{"--focus", "api-port-*,api-dry-run-*", "--skip", "api-port-names-unique", "--feature=-DryRun"}
	var listed []harness.Declaration
	if err := json.Unmarshal([]byte(runInProcess(t, append([]string{"list", "-o", "json"}, selection...)...)), &listed); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	out, errs, code := runConformance(t, dir, append([]string{"run", "--report-dir", ".", "--junit-property", "job=a=<b>,c"}, selection...)...)
	r, err := report.Open(dir)
	if err != nil || code != report.ExitConformant {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, out, errs)
	}
	excluded := 0
	for _, c := range r.Checks {
		isListed := slices.ContainsFunc(listed, func(d harness.Declaration) bool { return d.Name == c.Check })
		if spec.Default().Get(c.Requirements[0]).Feature == "DryRun" {
			excluded++
			if isListed || c.Verdict != result.NotApplicable {
				t.Errorf("%s is %s, listed: %v", c.Check, c.Verdict, isListed)
			}
		} else if !isListed {
			t.Errorf("%s ran and was not listed", c.Check)
		}
	}
	if excluded == 0 || len(listed) == 0 || len(listed) > len(r.Checks)-excluded {
		t.Errorf("%d checks are listed, and %d of %d excluded", len(listed), excluded, len(r.Checks))
	}
	if junit, _ := os.ReadFile(filepath.Join(dir, report.JUnitFile)); !bytes.Contains(junit, []byte(`<property name="job" value="a=&lt;b&gt;,c">`)) {
		t.Errorf("the property is missing:\n%s", junit)
	}
}

func TestAFailedSetUpIsAJUnitError(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{"--kubeconfig missing": "no such file", "--kubeconfig down --context other": "has no context"} {
		dir := t.TempDir()
		writeKubeconfig(t, filepath.Join(dir, "down"), "http://127.0.0.1:1")
		_, errs, code := runConformance(t, dir, strings.Fields("run --tier cluster --focus api-annotation-syntax --report-dir out --junit-property job=7 "+args)...)
		junit, _ := os.ReadFile(filepath.Join(dir, "out", report.JUnitFile))
		for _, part := range []string{"<error", want, `name="job"`} {
			if code != report.ExitUsage || !strings.Contains(string(junit), part) {
				t.Errorf("%s: exit code %d, want %q\n%s%s", args, code, part, errs, junit)
			}
		}
	}
}

func TestKeepLeavesOnlyTheObjectsOfAFailedCheck(t *testing.T) {
	t.Parallel()
	faults, err := fault.Parse("port-names-repeated")
	if err != nil {
		t.Fatal(err)
	}
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: faults}), t.TempDir()
	left := func() (names []string) {
		list, err := s.admin.CoreV1().Namespaces().List(t.Context(), metav1.ListOptions{LabelSelector: testobjects.RunLabel})
		if err != nil {
			t.Fatal(err)
		}
		for _, ns := range list.Items {
			names = append(names, ns.Name)
		}
		return names
	}
	if out, errs, code := runConformance(t, dir, s.arguments("run --focus api-annotation-syntax --keep")...); code != report.ExitConformant || len(left()) > 0 {
		t.Fatalf("exit code %d, left %v\n%s%s", code, left(), out, errs)
	}
	out, errs, code := runConformance(t, dir, s.arguments("run --focus api-port-names-unique,api-session-affinity-* --keep --parallel 1 --seed 1")...)
	kept := left()
	if code != report.ExitNonConformant || len(kept) != 1 || !strings.Contains(out, "kept: namespace "+kept[0]) {
		t.Fatalf("exit code %d, left %v\n%s%s", code, kept, out, errs)
	}
	if services, err := s.admin.CoreV1().Services(kept[0]).List(t.Context(), metav1.ListOptions{}); err != nil || len(services.Items) == 0 {
		t.Errorf("no Service was kept: %v", err)
	}
	if _, errs, code := runConformance(t, dir, "cleanup", "--kubeconfig", s.kubeconfig); code != 0 || len(left()) > 0 {
		t.Errorf("cleanup: exit code %d, left %v\n%s", code, left(), errs)
	}
}

func TestPodsStayOnlyInAKeptNamespace(t *testing.T) {
	t.Parallel()
	for _, keep := range []bool{false, true} {
		s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"})
		o := s.clusterOptions()
		o.KeepPods = keep
		ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "conformance-check", Annotations: map[string]string{testobjects.CheckAnnotation: "a check"}}}
		_, err := s.admin.CoreV1().Namespaces().Create(t.Context(), ns, metav1.CreateOptions{})
		c, opened := cluster.Open(t.Context(), o)
		if err := errors.Join(err, opened); err != nil {
			t.Fatal(err)
		}
		lease, err := c.DataPlane(t.Context(), candidate.DataPlaneRequest{})
		if err != nil {
			t.Fatal(err)
		}
		_, err = lease.StartPod(t.Context(), candidate.Pod{PodName: candidate.PodName{Namespace: ns.Name, Name: "app"}, Node: lease.Nodes()[0].Name})
		lease.Release()
		if err := errors.Join(err, c.Close(t.Context())); err != nil {
			t.Fatal(err)
		}
		if _, err := s.admin.CoreV1().Pods(ns.Name).Get(t.Context(), "app", metav1.GetOptions{}); (err == nil) != keep {
			t.Errorf("keep is %v, and getting the pod gives %v", keep, err)
		}
	}
}
