package observe

import (
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
)

// undeclaredCandidate hides a candidate's declarations, so that an observer cannot copy the expected value from them.
type undeclaredCandidate struct{ candidate.Candidate }

func (s undeclaredCandidate) Describe() candidate.Description {
	what := s.Candidate.Describe()
	what.Declarations = nil
	return what
}

func TestEveryValueOfEveryDeclarationIsObserved(t *testing.T) {
	t.Setenv(enableEnvVar, "1")
	type trial struct {
		name    string
		want    map[spec.Declarable]string
		results []result.Result
	}
	var trials []*trial
	var turns []runner.Turn
	for d, values := range spec.Declarables {
		for _, value := range values {
			r, err := reference.New(reference.Options{Behaviors: map[spec.Declarable]string{d: value}, Seed: 1})
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close(t.Context())
			one := &trial{name: string(d) + ": " + value, want: r.Describe().Declarations}
			if one.want[spec.AffinityTimeout] == "fixed" {
				delete(one.want, spec.AffinityTimer)
			}
			if one.want[spec.HostAccess] == "not-served" { // only the host network has the loopback address
				one.want[spec.NodePortLoopback] = "not-served"
			}
			trials = append(trials, one)
			turns = append(turns, runner.Turn{Options: runner.Options{Candidate: undeclaredCandidate{r}, Seed: 1, Sink: func(e result.Event) {
				if e.Result != nil {
					one.results = append(one.results, *e.Result)
				}
			}}})
		}
	}
	runner.InTurn(t.Context(), turns)
	for _, one := range trials {
		if f := Read(report.Build(report.Run{}, one.results)); !maps.Equal(f.Declarations, one.want) {
			t.Errorf("%s:\nobserved %v\nwant     %v\nnot observed: %v", one.name, f.Declarations, one.want, f.Unobserved)
		}
	}
}

func TestEveryOptionalFeatureIsSampled(t *testing.T) {
	for _, p := range spec.Default().Profiles() {
		if spec.IsOptional(string(p)) && basicRequirements[p] == nil && declarationByProfile[p] == "" {
			t.Errorf("nothing shows whether %s works", p)
		}
		for _, id := range basicRequirements[p] {
			if got := spec.Default().Get(id).Profile; got != p {
				t.Errorf("the sample %s of %s belongs to %s", id, p, got)
			}
		}
	}
}

func TestWhatTheNetworkDoesAnywayIsNotCreditedToTheProxy(t *testing.T) {
	around := []environment.Surrounding{{Clients: "pods", Protocol: corev1.ProtocolTCP, Says: "silence"}}
	if !isExplainedByNetwork("drop", around) || isExplainedByNetwork("reject", around) || isExplainedByNetwork("", around) {
		t.Error("in a silent network, only a drop is the network's doing")
	}
}

func TestFileClaimsOnlyWhatWorksAndKeepsReasonsInComments(t *testing.T) {
	f := &Findings{
		Declarations: map[spec.Declarable]string{spec.Hairpin: "cluster-ip", spec.NodePortLoopback: "served"},
		Unobserved:   map[spec.Declarable]string{spec.UDPFlows: "denied\nsuites: [proxy]\u2028name: x"},
		Missing:      map[spec.Profile]string{spec.FeatureNodePort: "failed\rfeatures: [UDP]"},
		ServiceCIDRs: []string{"fd00::/112,10.96.0.0/16"},
	}
	text := f.File(map[spec.Declarable]string{spec.NodePortLoopback: spec.FeatureNodePort})
	var got struct {
		Profiles     []string
		Declarations map[string]string
	}
	if err := yaml.UnmarshalStrict(text, &got); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	if !slices.Contains(got.Profiles, "UDP") || slices.Contains(got.Profiles, "NodePort") || slices.Contains(got.Profiles, "distribution") ||
		!maps.Equal(got.Declarations, map[string]string{"hairpin": "cluster-ip"}) || !strings.Contains(string(text), "IP families: IPv6 and IPv4") {
		t.Errorf("wrong claim:\n%s", text)
	}
}
