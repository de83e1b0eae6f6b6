package title

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/explain"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/glob"
)

// facts parses "FROM TO OBSERVED SETTING...". A dash stands for the result of a case that passed.
func facts(text string) bug.Facts {
	words := strings.Fields(text)
	return bug.Facts{From: words[0], To: words[1], Observed: strings.TrimPrefix(words[2], "-"), When: bug.Settings(bug.SetOf(words[3:]...))}
}

func failure(id spec.ID, check, step string, cases ...string) explain.Failure {
	generated := strings.HasPrefix(check, "generated: ")
	f := explain.Failure{Outcome: &verdict.Outcome{Requirement: id, State: verdict.Violated, Incidental: generated}, Title: check, Main: !generated}
	for _, text := range cases {
		c := facts(text)
		f.Observations = append(f.Observations, verdict.Case{Step: step, Facts: c, Met: c.Observed == ""})
	}
	f.Cases = f.Facts(false)
	return f
}

func service(t *testing.T, text string) []Trait {
	t.Helper()
	var svc corev1.Service
	if err := yaml.UnmarshalStrict([]byte("spec: {"+text+"}"), &svc); err != nil {
		t.Fatal(err)
	}
	return TraitsOf(&svc)
}

func TestOf(t *testing.T) {
	const pairs, created = "generated: routes traffic correctly for pairs of field values, group 1", "the objects are created"
	for _, c := range []struct {
		want     string
		failures []explain.Failure
		// passed says that the requirement held in another check. named and spared are the specs of Services.
		passed        bool
		named, spared []string
	}{{
		want: "With sessionAffinity: ClientIP, clients stay with a pod that becomes unready.",
		failures: []explain.Failure{failure(spec.ProxyAffinityBackendLost, "moves clients", "a pod becomes unready",
			"external nodePort answered-by-unready-endpoint sessionAffinity=ClientIP type=NodePort ports=several")},
		named: []string{"sessionAffinity: ClientIP"}, spared: []string{"type: NodePort", "sessionAffinity: ClientIP, clusterIP: None"},
	}, {
		want: "With externalTrafficPolicy: Local, external clients reach pods on other nodes at the external IP.",
		failures: []explain.Failure{failure(spec.ProxyExternalLocalNodeEndpoints, "sends traffic", "the Service is created",
			"external externalIP answered-by-remote-endpoint externalTrafficPolicy=Local externalIPs=set type=LoadBalancer",
			"external nodePort - externalTrafficPolicy=Local externalIPs=set type=LoadBalancer")},
		named: []string{"externalTrafficPolicy: Local, externalIPs: [192.0.2.1]"}, spared: []string{"externalTrafficPolicy: Local, type: NodePort"},
	}, {
		want: "The proxy does not forward large payloads when the link has a smaller MTU: clients cannot reach the Service.",
		failures: []explain.Failure{failure(spec.ProxyNarrowLinks, "forwards large payloads when the link has a smaller MTU", "the Service is created",
			"pod clusterIP no-answer")},
		named: []string{""}, spared: []string{"type: ExternalName"},
	}, {
		// The run cannot tell which of the two settings matters.
		want:     "In some cases, with internalTrafficPolicy: Local and appProtocol, external clients cannot reach the node port.",
		failures: []explain.Failure{failure(spec.ProxyNodePortReachable, pairs, created, "external nodePort no-answer internalTrafficPolicy=Local appProtocol=set")},
		passed:   true,
		named:    []string{"type: NodePort, internalTrafficPolicy: Local", "type: LoadBalancer, ports: [{appProtocol: http}]"},
		spared:   []string{"type: NodePort", "type: LoadBalancer, allocateLoadBalancerNodePorts: false, internalTrafficPolicy: Local"},
	}, {
		// A second failure rules one out.
		want: "With internalTrafficPolicy: Local, external clients cannot reach the node port.",
		failures: []explain.Failure{
			failure(spec.ProxyNodePortReachable, pairs, created, "external nodePort no-answer internalTrafficPolicy=Local appProtocol=set targetPort=name protocol=UDP"),
			failure(spec.ProxyNodePortReachable, pairs, created, "external nodePort no-answer internalTrafficPolicy=Local sessionAffinity=ClientIP hints=set"),
		},
		passed: true, named: []string{"type: NodePort, internalTrafficPolicy: Local"}, spared: []string{"type: NodePort, ports: [{appProtocol: http}]"},
	}} {
		id, passes := c.failures[0].Requirement, explain.Passes{}
		if c.passed {
			passes[id] = []string{""}
		}
		got := Of(&explain.Group(c.failures, passes, spec.Default())[0], passes)
		if len(got) != 1 || got[0].String() != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
		for _, text := range slices.Concat(c.named, c.spared) {
			if named := got[0].Services.Matches(service(t, text)); named != slices.Contains(c.named, text) {
				t.Errorf("%s: named {%s}: %t", c.want, text, named)
			}
		}
	}
}

func TestNegate(t *testing.T) {
	for title, want := range map[string]string{
		"matches ports by name": "does not match ports by name",
		"applies an update":     "does not apply an update",
		"releases an address":   "does not release an address",
		"does not proxy a headless Service and leaves its pods be": "proxies a headless Service",
		"does not create or modify EndpointSlices":                 "creates or modifies EndpointSlices",
		"loses no connection in a rolling update":                  "loses connections in a rolling update",
		"neither releases nor allocates a port":                    "releases or allocates a port",
		"proxies a Service even if it has a label":                 "does not proxy a Service if it has a label",
		"keeps a session and expires it afterwards":                "fails to keep a session and expire it afterwards",
		"silently drops traffic":                                   "does not silently drop traffic",
		"rejects a name twice":                                     "accepts a name twice",
		"My own check":                                             "",
	} {
		if got := negate(title, true); got != want {
			t.Errorf("%q: got %q, want %q", title, got, want)
		}
	}
}

// A misspelled ID or trait in the vocabulary would silently spare Services.
func TestVocabularyIsConsistent(t *testing.T) {
	var conditions []Condition
	for _, s := range words().Requirements {
		conditions = append(conditions, s.Services)
		for _, pattern := range s.IDs {
			if !slices.ContainsFunc(spec.Default().Requirements, func(q spec.Requirement) bool { return glob.Compile(pattern)(string(q.ID)) }) {
				t.Errorf("%s matches no requirement", pattern)
			}
		}
	}
	for feature, c := range words().Features {
		conditions = append(conditions, c)
		if !slices.Contains(spec.Default().FeaturesWithout(), feature) {
			t.Errorf("unknown feature %s", feature)
		}
	}
	for name, values := range spec.Declarables {
		conditions = append(conditions, words().Declarations[name].Services)
		for _, value := range values {
			if words().Declarations[name].Values[value] == "" {
				t.Errorf("no wording for %s: %s", name, value)
			}
		}
	}
	for _, trait := range slices.Concat(slices.Concat(conditions...)...) {
		if w, _ := wordingOf(trait); w.Field == "" {
			t.Errorf("%s is no trait of a Service", trait)
		}
	}
}
