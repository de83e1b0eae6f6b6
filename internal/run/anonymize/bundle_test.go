package anonymize

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/owned"
)

// writeFailure writes a report in which traffic between two nodes went wrong, and returns its directory and what a run prints about it.
func writeFailure(t *testing.T, what candidate.Description, from, to, address string) (dir, log string) {
	t.Helper()
	const message = "wrong backend"
	res := result.Result{Suite: "proxy", Check: "proxy-tcp-forwarded: a kind of test", Failure: &result.Failure{Message: message}}.WithOutcomes([]result.Outcome{{
		Requirement: spec.ProxyTCPForwarded, State: verdict.Violated, Evidence: message,
		Observations: []verdict.Case{{
			Client: verdict.Place{Kind: verdict.FromPod, Name: from + "-client-1", Node: from}, Destination: verdict.Place{Kind: verdict.ToNodePort, Node: to, Address: address + ":30000"},
			Observed: verdict.Observation{Results: []verdict.Tally{{Result: "answered", Backend: "backend-" + to + "-1", Node: to, Count: 1}}},
		}},
	}})
	dir, r := t.TempDir(), report.Build(report.Run{Candidate: what, Selection: &report.Selection{}}, []result.Result{res})
	folder, err := report.OpenFolder(dir)
	if err == nil {
		_, err = folder.Finish(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	r.WriteFailuresOf(&out, report.Palette{}, dir, nil)
	return dir, out.String()
}

// expectAnonymous asserts that no file in dir has a planted value, and returns the files.
func expectAnonymous(g *WithT, dir string) bundle.Files {
	g.THelper()
	files, err := bundle.Open(dir)
	g.Expect(err).NotTo(HaveOccurred())
	for name, data := range files {
		g.Expect(string(data)).NotTo(MatchRegexp(`(?i)planted|10.77.1`), name)
	}
	return files
}

func TestNodesGetPlaceholdersInEveryFormOfTheirNames(t *testing.T) {
	for _, c := range [][4]string{
		{"planted-cluster-worker", "planted-cluster-worker2", "node-1", "node-2"},
		{"ip-10-77-1-4.planted.internal", "ip-10-77-1-5.planted.internal", "node-1", "node-2"},
		{"gke-cluster-pool-planted1", "gke-cluster-pool-planted2", "node-1", "node-2"},
		{"planted", "node-1", "node-2", "node-1"},
		{"a", "kind", "a", "kind"},
	} {
		g, b := NewWithT(t), New()
		b.nodes = map[string][]string{c[0]: nil, c[1]: {"10.77.1.5"}}
		dir, log := writeFailure(t, candidate.Description{}, c[0], c[1], "10.77.1.5")
		g.Expect(log).To(ContainSubstring("10.77.1.5"))
		g.Expect(b.Write(dir, Inputs{Log: log})).Error().NotTo(HaveOccurred())
		want, _ := writeFailure(t, candidate.Description{}, c[2], c[3], "240.0.0.1")
		g.Expect(os.ReadFile(filepath.Join(want, report.JSONFile))).To(MatchJSON(expectAnonymous(g, dir)[report.JSONFile]))
	}
}

func TestInputsAreAnonymized(t *testing.T) {
	g := NewWithT(t)
	what := candidate.Description{LoadBalancer: candidate.LoadBalancerSettings{Annotations: map[string]string{"subnets": "planted-a,planted-b", "internal": "true"}}}
	dir, _ := writeFailure(t, what, "node-1", "node-2", "192.0.2.1")
	g.Expect(owned.Reports.Update(dir, func(d *owned.Dir) error {
		return d.Write(map[string][]byte{"logs/proxy.log": []byte("/opt/planted/proxy uses planted-b")})
	})).To(Succeed())
	arguments, err := New().Write(dir, Inputs{
		Arguments: []string{
			"certify", "--context", "test", "--kubeconfig=kubeconfig", "--out", "bundle", "--kind-config", "planted.yaml", "--namespace-annotation", "team=a", "--namespace-annotation", "inject=false",
			"--agent-image", "planted.example.com/agent:v1", "--base-image", "registry.k8s.io/busybox", "--proxy-command", "/opt/planted/proxy {node} 2>/dev/null",
		},
		Implementation: []byte("loadBalancer:\n  annotations: {subnets: 'planted-a,planted-b', internal: true}\n"),
		KindConfigs: [][]byte{[]byte(`name: planted-name
nodes: [{extraMounts: [{hostPath: /srv/planted, containerPath: /data}]}]
containerdConfigPatches:
- |
  [plugins.cri.registry.configs."planted.example.org".auth]
    username = "planted"
    password = "$planted"
`)},
		Log: "run --context test --namespace-annotation team=a: a test",
	})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(strings.Join(arguments, " ")).To(Equal("certify --context CONTEXT --kubeconfig=KUBECONFIG --out conformance-bundle --kind-config kind-config.yaml " +
		"--namespace-annotation team=REDACTED --namespace-annotation inject=false --agent-image registry.example/agent:v1 --base-image registry.k8s.io/busybox " +
		"--proxy-command $DIR/proxy {node} 2>/dev/null"))
	files := expectAnonymous(g, dir)
	g.Expect(string(files[bundle.LogFile])).To(Equal("run --context CONTEXT --namespace-annotation team=REDACTED: a test"))
	g.Expect(files[bundle.ImplementationFile]).To(MatchYAML(`loadBalancer: {annotations: {subnets: REDACTED, internal: "true"}}`))
	g.Expect(string(files["kind-config.yaml"])).To(ContainSubstring("{hostPath: $DIR, containerPath: /data}"))
	g.Expect(string(files["logs/proxy.log"])).To(Equal("$DIR/proxy uses REDACTED"))
}

func TestAFileOfTheUserIsNeitherPublishedNorChanged(t *testing.T) {
	g := NewWithT(t)
	dir, _ := writeFailure(t, candidate.Description{}, "node-1", "node-2", "192.0.2.1")
	notes := filepath.Join(dir, "notes.txt")
	g.Expect(os.WriteFile(notes, []byte("planted"), 0o600)).To(Succeed())
	g.Expect(New().Write(dir, Inputs{Arguments: []string{"--context", "planted"}})).Error().To(MatchError(ContainSubstring("notes.txt")))
	g.Expect(os.ReadFile(notes)).To(BeEquivalentTo("planted"))
}
