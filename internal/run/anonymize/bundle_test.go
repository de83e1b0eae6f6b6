package anonymize

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"al.essio.dev/pkg/shellescape"
	. "github.com/onsi/gomega"
	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/util/owned"
)

// A site has the values that a cluster and its user contribute to a report.
type site struct{ from, to, address, subnet, creator, context, cluster string }

// writeFailure writes a report in which traffic between two nodes went wrong, and a request was refused. It returns the directory.
func writeFailure(t *testing.T, s site) string {
	t.Helper()
	const message = "wrong backend on the port web of app-1, for tcp"
	backend := "backend-" + s.to + "-1"
	service := fmt.Sprintf(`{"metadata":{"name":"app","annotations":{"by":%q,"example.com/team":"web","name":%q}},`+
		`"spec":{"selector":{"app":"app-1"},"ports":[{"name":"web"},{"name":"tcp"},{"name":"first-port"}]}}`, s.creator, s.subnet)
	slice := fmt.Sprintf(`{"endpoints":[{"nodeName":%q,"hints":{"forNodes":[{"name":%q},{"name":%[1]q}]},"targetRef":{"name":%[3]q}}]}`, s.to, s.from, backend)
	failed := result.Result{Suite: "proxy", Check: "proxy-tcp-forwarded: a kind of test", Failure: &result.Failure{
		Message: message, Reproduce: []string{"kubectl create -f - <<<" + shellescape.Quote(service)},
	}}.WithOutcomes([]result.Outcome{{
		Requirement: spec.ProxyTCPForwarded, State: verdict.Violated, Evidence: message,
		Observations: []verdict.Case{{
			Client:      verdict.Place{Kind: verdict.FromPod, Name: s.from + "-client-1", Node: s.from},
			Destination: verdict.Place{Kind: verdict.ToNodePort, Node: s.to, Address: s.address + ":30000"},
			Observed:    verdict.Observation{Results: []verdict.Tally{{Result: "answered", Backend: backend, Node: s.to, Count: 1}}},
			Facts:       bug.Facts{Observed: bug.WrongEndpoint},
		}},
		Context: &verdict.Context{Steps: []string{fmt.Sprintf("annotations: unset (was {example.com/team: web, name: %q})", s.subnet)}},
		Transcript: &transcript.Transcript{Nodes: []transcript.Node{{Name: s.from}, {Name: s.to, Addresses: []string{s.address}}}, Steps: []transcript.Step{
			{Pod: &transcript.Pod{Name: s.from + "-client-1", Node: s.from}},
			{Request: &transcript.Request{Body: service}, Response: &transcript.Response{Body: service}},
			{Request: &transcript.Request{Body: slice}}, {Probes: []transcript.Probe{{To: "10.96.0.1:443"}}},
		}},
	}})
	refused := result.Result{Suite: "proxy", Check: "proxy-udp-forwarded: a test", Verdict: result.Unknown, Requirements: []spec.ID{spec.ProxyUDPForwarded},
		Reason: fmt.Sprintf("no context %q for %s", s.context, s.cluster)}
	what := candidate.Description{
		LoadBalancer: candidate.LoadBalancerSettings{Annotations: map[string]string{"name": s.subnet}},
		Admission:    &environment.Admission{Annotations: []string{"by"}},
	}
	run := report.Run{Candidate: what, Selection: &report.Selection{ServiceCIDRs: []string{"10.96.0.0/16"}, Arguments: []string{"--context", s.context}}}
	dir := filepath.Join(t.TempDir(), "bundle")
	folder, err := report.OpenFolder(dir)
	if err == nil {
		_, err = folder.Finish(report.Build(run, []result.Result{failed, refused}))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// inputsWith returns inputs with a command line, each of whose flags takes a text.
func inputsWith(arguments ...string) Inputs {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, word := range arguments {
		word, _, _ = strings.Cut(word, "=")
		if name, ok := strings.CutPrefix(word, "--"); ok && flags.Lookup(name) == nil {
			flags.String(name, "", "")
		}
	}
	return Inputs{Flags: flags, Arguments: arguments, Out: io.Discard}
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

// A bundle's report is the one that a cluster with the placeholders for names would have given, so its scripts are the same too.
func TestPrivateValuesChangeNothingButTheirFields(t *testing.T) {
	ownWords := []string{"web", "app", "tcp", "app-1", "kind", "a"}
	values := append([]string{"name", "first-port", "clusterIP", bug.WrongEndpoint, "planted", `planted's "a", {b}`, "arn:planted/é"}, ownWords...)
	nodes := [][2]string{
		{"plantedx-worker", "plantedx-worker2"}, {"ip-10-77-1-4.planted.internal", "ip-10-77-1-5.planted.internal"},
		{"planted1", "planted2"}, {"planted", "plantedtoo"},
	}
	for seed := range effort.Samples[uint64](64) {
		g, b, random := NewWithT(t), New(), rand.New(rand.NewPCG(seed, 0))
		draw := func(from []string) string { return from[random.IntN(len(from))] }
		pair := nodes[random.IntN(len(nodes))]
		private := site{pair[0], pair[1], "10.77.1.5", draw(values), draw(values), strings.ReplaceAll(draw(values), `"`, ""), "cluster-planted"}
		public := site{"node-1", "node-2", "240.0.0.1", "REDACTED", "REDACTED", "CONTEXT", "CLUSTER"}
		if pair == nodes[0] {
			private.cluster = "plantedx"
		}
		if random.IntN(2) == 0 { // a node keeps a name that the checks use too
			private.from = draw(ownWords)
			if public.from = private.from; private.to < private.from {
				public.to = "node-1"
			}
		}
		b.nodes, b.addresses = map[string][]string{private.from: nil, private.to: {private.address}}, []string{"10.96.0.1"}
		in := inputsWith("--context", private.context, "--namespace-annotation", "team="+draw(values), "--kubeconfig", draw(values),
			"--reuse", private.cluster)
		in.Implementation = fmt.Appendf(nil, "loadBalancer: {annotations: {name: %q}}", private.subnet)
		dir := writeFailure(t, private)
		g.Expect(b.Write(dir, in)).Error().NotTo(HaveOccurred())
		want, err := os.ReadFile(filepath.Join(writeFailure(t, public), report.JSONFile))
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(string(expectAnonymous(g, dir)[report.JSONFile])).To(Equal(string(want)), "seed %d: %q", seed, private)
	}
}

func TestInputsAreAnonymized(t *testing.T) {
	g := NewWithT(t)
	dir := writeFailure(t, site{subnet: "planted-a,planted-b", context: "test"})
	in := inputsWith(strings.Fields("certify --context test --kubeconfig=kubeconfig --out bundle --kind-config planted.yaml --tier kind " +
		"--namespace-annotation team=a --namespace-annotation inject=false --junit-property job=https://planted --a-new-flag planted " +
		"--agent-image planted.example.com/agent:v1 --base-image registry.k8s.io/busybox --object-label team=a")...)
	in.Implementation = []byte("# for planted-b\nloadBalancer:\n  annotations: {name: 'planted-a,planted-b', internal: true}\n")
	in.KindConfigs = [][]byte{[]byte(`name: planted-name # planted
networking: {serviceSubnet: 10.33.0.0/20, disableDefaultCNI: true, apiServerAddress: 10.77.1.1, dnsSearch: [planted.org]}
nodes: [{role: worker, labels: {zone: a}, extraMounts: [{hostPath: /srv/planted, containerPath: /data}]}]
kubeadmConfigPatches:
- "{kind: ClusterConfiguration, apiServer: {extraArgs: [{name: feature-gates, value: A=true}, {name: oidc-client-id, value: planted}]}}"
containerdConfigPatches: ['identity = "planted"']
`)}
	arguments, err := New().Write(dir, in)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(strings.Join(arguments, " ")).To(Equal("certify --context CONTEXT --kubeconfig=KUBECONFIG --out conformance-bundle " +
		"--kind-config kind-config.yaml --tier kind --namespace-annotation team=REDACTED --namespace-annotation inject=false " +
		"--junit-property job=REDACTED --a-new-flag A_NEW_FLAG --agent-image registry.example/agent:v1 " +
		"--base-image registry.k8s.io/busybox --object-label team=a"))
	files := expectAnonymous(g, dir)
	g.Expect(string(files[bundle.LogFile])).To(And(ContainSubstring("FAILED  proxy-tcp-forwarded"), ContainSubstring("verdict: ")))
	g.Expect(files[bundle.ImplementationFile]).To(MatchYAML(`loadBalancer: {annotations: {name: REDACTED, internal: "true"}}`))
	g.Expect(files["kind-config.yaml"]).To(MatchYAML(`name: CLUSTER
networking: {serviceSubnet: 10.33.0.0/20, disableDefaultCNI: true, apiServerAddress: REDACTED, dnsSearch: [REDACTED]}
nodes: [{role: worker, labels: {zone: a}, extraMounts: [{hostPath: REDACTED, containerPath: /data}]}]
kubeadmConfigPatches:
- |
  apiServer:
    extraArgs:
    - name: feature-gates
      value: A=true
    - name: oidc-client-id
      value: REDACTED
  kind: ClusterConfiguration
containerdConfigPatches: ["# REDACTED"]
`))
}

func TestOtherFilesAreNeitherPublishedNorLost(t *testing.T) {
	g := NewWithT(t)
	dir := writeFailure(t, site{})
	g.Expect(os.WriteFile(filepath.Join(dir, "notes.txt"), []byte("planted"), 0o600)).To(Succeed())
	g.Expect(owned.Reports.Update(dir, func(d *owned.Dir) error {
		return d.Write(map[string][]byte{"logs/proxy.log": []byte("planted")})
	})).To(Succeed())
	g.Expect(New().Write(dir, inputsWith())).Error().NotTo(HaveOccurred())
	expectAnonymous(g, dir)
	for _, name := range []string{"notes.txt", "logs/proxy.log"} {
		moved, _ := filepath.Glob(filepath.Join(PrivateDir(dir), "*", name))
		g.Expect(moved).To(HaveLen(1))
		g.Expect(os.ReadFile(moved[0])).To(BeEquivalentTo("planted"))
	}
}
