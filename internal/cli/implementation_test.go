package cli

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference"
)

func TestTheExampleOfAnImplementationNamesEveryDeclaration(t *testing.T) {
	i, err := readImplementation("../../fixtures/implementation.example.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for name := range spec.Declarables {
		if i.Declarations[name] == "" {
			t.Errorf("the example does not show %s", name)
		}
		if spec.About(name) == "" {
			t.Errorf("nothing says what %s is about", name)
		}
	}
	c, err := reference.New(reference.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if what := declaredBy(t, i, c); what.DataPlane.Name != "my-proxy" || what.Declarations[spec.AffinityScope] != "service" {
		t.Errorf("described as %+v", what)
	}
}

func TestAWrongImplementationFileSaysWhatIsWrong(t *testing.T) {
	for content, want := range map[string]string{
		"declarations:\n  affinity-scope: pod\n":    `:2: affinity-scope must be port or service, not "pod"`,
		"declarations: {colour: red}":               `:1: unknown declaration "colour"`,
		"title: x":                                  `:1: unknown field "title"`,
		"name: x\nfeatures: [NodePort, Teleport]\n": `:2: unknown feature "Teleport"`,
		"name: x\nsuites: [dns]\n":                  `:2: unknown suite "dns"`,
		"name: x\n\nprofiles:\n- core\n- corr\n":    `:5: unknown profile "corr"`,
		"features: [NodePort]\ndeclarations:\n  no-endpoints: drop\n  affinity-timer: fixed": `:4: affinity-timer is declared, but the feature SessionAffinity is not claimed`,
		"profiles: [core]\ndeclarations: {node-port-loopback: served}":                       `:2: node-port-loopback is declared, but the feature NodePort is not claimed`,
		"controlPlane: {name: x}\ndataPlane: {name: x}":                                      `:2: controlPlane and dataPlane are both "x"`,
		"name: x\ndataPlane: {name: y}":                                                      `:2: dataPlane conflicts with name on line 1`,
		"dataPlane: {version: \"1\"}":                                                        `:1: dataPlane needs a name`,
		"dataPlane: {name: x, colour: red}":                                                  `:1: unknown field "colour" of dataPlane`,
		"suites: [proxy]\nprofiles: [distribution]":                                          `:2: the profile distribution needs every suite`,
		"name: x\nname: y": `:2: name appears twice`,
		"- x":              `:1: an implementation file must be a mapping`,
		"{organization: o, project: p, version: v, url: 'https://example.com', contact: [{email: x}]}": ": each contact must be plain text",
		"name: [x":           `:1: `,
		"features: NodePort": `:1: features must be a list`,
	} {
		path := filepath.Join(t.TempDir(), "i.yaml")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := readImplementation(path)
		if err == nil || !strings.HasPrefix(err.Error(), path+want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q: %v, want one line that begins with the file and %s", content, err, want)
		}
	}
}

// Setting dataPlane in the implementation file must not change the name of the API server in the description.
func TestPartsAreNamedByThemselves(t *testing.T) {
	c, err := reference.New(reference.Options{})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "i.yaml")
	if err := os.WriteFile(path, []byte("dataPlane: {name: my-proxy, version: 1.2.3}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	i, err := readImplementation(path)
	if err != nil {
		t.Fatal(err)
	}
	what := declaredBy(t, i, c)
	if what.Implementation != reference.Implementation || what.DataPlane != (candidate.Implementation{Name: "my-proxy", Version: "1.2.3"}) {
		t.Errorf("described as %+v", what)
	}
}

func TestAFileCanClaimEverySuiteThatHasChecks(t *testing.T) {
	suites := map[string]bool{}
	runner.Plan(runner.Selection{})
	for _, d := range harness.Declarations() {
		suites[d.Suite] = true
	}
	if got := slices.Sorted(maps.Keys(suites)); !slices.Equal(got, suiteNames) {
		t.Errorf("a file can claim %q; there are checks of %q", suiteNames, got)
	}
}

// The implementation file declares that something other than the service controller provisions load balancers.
func TestLoadBalancersOfAnotherWayAreJudged(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "implementation.yaml")
	if err := os.WriteFile(file, []byte("declarations: {load-balancers: another-way}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for fault, want := range map[string]string{
		"":                                     "verdict: conformant",
		"load-balancer-uses-excluded-nodes":    "failed  proxy-loadbalancer-node-exclusion (",
		"load-balancer-serves-on":              "failed  proxy-loadbalancer-cleanup-type (",
		"load-balancer-asks-health-check-once": "failed  proxy-loadbalancer-local (",
	} {
		args := []string{"run", "--implementation", file, "--focus", "proxy-loadbalancer-*", "--report-dir", filepath.Join(dir, "report")}
		if fault != "" {
			args = append(args, "--fault", fault, "--skip", "*generated:*")
		}
		if out, _, _ := runConformance(t, dir, args...); !strings.Contains(out, want) {
			t.Errorf("fault %q: %q is not in\n%s", fault, want, out)
		}
	}
}

func declaredBy(t *testing.T, i *implementation, c candidate.Candidate) candidate.Description {
	t.Helper()
	what := c.Describe()
	if err := i.declare(&what); err != nil {
		t.Fatal(err)
	}
	return what
}

func TestAFileThatNamesAnotherKubernetesVersionIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustWriteFile(t, filepath.Join(dir, "i.yaml"), "controlPlane: {name: acme, version: v1.35.0}")
	expectCommandPrints(t, dir, 64, "v1.35.0, but the API server reports v1.", "run --implementation i.yaml"+focusOneCheckFlag)
}
