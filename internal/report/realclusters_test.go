package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// ignoredLocalPolicyResult is the result of a proxy that ignores internalTrafficPolicy, with pods named as on a cluster.
func ignoredLocalPolicyResult(nodes ...string) result.Result {
	id := spec.ProxyInternalLocalNodeEndpoints
	service := verdict.Service{Name: "app", Settings: []string{"10.96.0.40:80/TCP", "internalTrafficPolicy: Local"}}
	var answers []verdict.Tally
	for _, node := range nodes {
		service.Backends = append(service.Backends, verdict.Backend{Name: "backend-" + node + "-1", Node: node})
		answers = append(answers, verdict.Tally{Result: "answered", Backend: "backend-" + node + "-1", Node: node, Count: 10})
	}
	o := result.Outcome{Requirement: id, State: verdict.Violated, Evidence: "a message", Context: &verdict.Context{Services: []verdict.Service{service}}}
	for _, b := range service.Backends {
		o.Observations = append(o.Observations, verdict.Case{
			Step: "the Service is created", Waited: 30, Client: verdict.Place{Kind: verdict.FromPod, Name: b.Node + "-client-1", Node: b.Node},
			Destination: verdict.Place{Kind: verdict.ToClusterIP, Name: "app", Address: "10.96.0.40:80", Protocol: "TCP"},
			Expected:    verdict.Observation{Text: "answered by " + b.Name}, Observed: verdict.Observation{Results: answers},
		})
	}
	r := result.Result{Suite: "proxy", Check: string(id) + ": routes to local endpoints", Failure: &result.Failure{Message: o.Evidence}}
	return r.WithOutcomes([]result.Outcome{o})
}

// UPDATE_GOLDEN=1 rewrites the files.
func TestFailuresWithTheNodeNamesOfRealClusters(t *testing.T) {
	for name, nodes := range map[string][]string{
		"kind": {"conformance-l4tvmo-1-worker", "conformance-l4tvmo-1-worker2", "conformance-l4tvmo-1-control-plane"},
		"eks":  {"ip-10-0-1-23.us-west-2.compute.internal", "ip-10-0-1-234.us-west-2.compute.internal"},
		"gke":  {"gke-staging-default-pool-3f2a1b9c-x7k2", "gke-staging-default-pool-3f2a1b9c-9qwd"},
	} {
		r := Build(Run{}, []result.Result{ignoredLocalPolicyResult(nodes...)})
		stored := string(asJSON(r))
		var out strings.Builder
		r.WriteFailures(&out, Palette{}, nil)
		got, path := out.String()+r.Checks[0].Line()+"\n", filepath.Join("testdata", "names-"+name+".golden")
		if os.Getenv("UPDATE_GOLDEN") != "" {
			os.WriteFile(path, []byte(got), 0o644)
		}
		if want, err := os.ReadFile(path); got != string(want) {
			t.Errorf("%s: error %v, got\n%s\nwant\n%s", name, err, got, want)
		}
		if string(asJSON(r)) != stored {
			t.Errorf("%s: report.json has lost the full names", name)
		}
	}
}

func TestAReportSaysWhichProxyItTestedAndHowToTestItAgain(t *testing.T) {
	onExtraServer := resultOf(spec.AllocUnique, "a", result.Conformant)
	onExtraServer.ServiceCIDR = "fd00:10:96::/112"
	for proxy, title := range map[string]string{"": "with a service proxy not identified as kube-proxy: ", "cilium": "with cilium: "} {
		r := Build(Run{
			Candidate: candidate.Description{
				Implementation: "kubernetes", Version: "v1.37.1", Tier: "kind", DataPlane: candidate.Implementation{Name: proxy},
				Capabilities: []spec.Capability{spec.DataPlane}, Shared: &environment.SharedRanges{ServiceCIDRs: "10.96.0.0/16"},
			},
			Selection: &Selection{RerunFlags: []string{"--tier", "kind", "--kind-setup", "helm install"}},
		}, []result.Result{onExtraServer, ignoredLocalPolicyResult("a", "b")})
		text, _ := r.Markdown()
		for _, want := range []string{"# kubernetes v1.37.1 " + title, "traffic over IPv4 only", "conformance run --tier kind --kind-setup 'helm install' --focus "} {
			if !strings.Contains(string(text), want) {
				t.Errorf("no %q in\n%s", want, text)
			}
		}
	}
}

func TestEachRequirementOfACheckShowsItsOwnEvidence(t *testing.T) {
	var outcomes []result.Outcome
	for _, id := range []spec.ID{spec.ProxyHairpin, spec.ProxyExternalLocalDrops} {
		outcomes = append(outcomes, result.Outcome{Requirement: id, State: verdict.Violated, Evidence: string(id), Observations: []verdict.Case{{Subject: string(id)}}})
	}
	r := Build(Run{}, []result.Result{resultOf(spec.ProxyHairpin, "a", result.NonConformant).WithOutcomes(outcomes)})
	for _, o := range outcomes {
		if why := r.Why(o.Requirement, result.NonConformant); !strings.HasPrefix(why, o.Evidence) {
			t.Errorf("%s: %s", o.Requirement, why)
		}
	}
}

func TestEveryFailedMustIsPrintedInFull(t *testing.T) {
	var results []result.Result
	for _, b := range sixbehaviors.All() {
		results = append(results, resultOf(b.DefinedBy[0], "a", result.NonConformant))
	}
	r := Build(Run{}, results)
	var out strings.Builder
	r.WriteFailuresOf(&out, Palette{}, "out", nil)
	if n := strings.Count(out.String(), "FAILED  "); n < 4 || n != len(r.failureViews()) {
		t.Errorf("%d failures are printed:\n%s", n, &out)
	}
}

func TestABugOfKubeProxyIsNotGivenAsTheCauseInAnotherProxy(t *testing.T) {
	for proxy, want := range map[string]bool{"kube-proxy": false, "cilium": true, "": true} {
		all, err := RunExpectations(&candidate.Description{Implementation: "kubernetes", DataPlane: candidate.Implementation{Name: proxy}})
		if got := strings.Contains(string(asJSON(all)), "the cause may differ"); err != nil || got != want {
			t.Errorf("%q: got %t, error %v", proxy, got, err)
		}
	}
}
