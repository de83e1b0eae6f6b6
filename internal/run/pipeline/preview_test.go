package pipeline

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

func describeDisposableCluster(allowDisruptive bool) candidate.Description {
	return candidate.Description{
		Version: "v1.37.1", Careful: !allowDisruptive, Disposable: true, Declarations: map[spec.Declarable]string{spec.LoadBalancers: "another-way"},
		Capabilities: []spec.Capability{spec.DataPlane, spec.LoadBalancer, spec.EndpointControllers, spec.ExhaustibleRange, spec.SingleStack},
		Shared:       &environment.SharedRanges{ServiceCIDRs: "10.43.0.0/16", NodePorts: spec.DefaultNodePorts.String()},
	}
}

func TestThePreviewListsTheEffectsOfWhatRuns(t *testing.T) {
	for _, test := range []struct {
		suite, effect string
		allowed, want bool
	}{
		{"allocation", "deletes the DNS Service", false, true}, {"allocation", "exhaust the node ports", false, true},
		{"proxy", "deletes the DNS Service", true, false}, {"proxy", "load balancers", false, false},
		{"proxy", "at most 6 at a time", true, true}, {"proxy", "excludes a node", true, true},
	} {
		p := &Plan{Config: Config{Selection: runner.Selection{Suites: []string{test.suite}, ServiceCIDRs: []string{"10.43.0.0/16"}, OtherRanges: true, Slow: true}}}
		if text := p.Preview(runner.Described{Description: describeDisposableCluster(test.allowed)}); strings.Contains(text, test.effect) != test.want {
			t.Errorf("%+v:\n%s", test, text)
		}
	}
}

func TestCertifyingLoadBalancersNeedsPermissionToProvisionThem(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		gap := ProfileGaps(new(describeDisposableCluster(allowed)), []string{"10.43.0.0/16"}, []spec.Profile{spec.ProfileDistribution, spec.FeatureLoadBalancer})[spec.FeatureLoadBalancer]
		if allowed != (gap == "") || !allowed && !strings.Contains(gap, result.ByDisruptive) {
			t.Errorf("allowed %t: %q", allowed, gap)
		}
		undeclared := describeDisposableCluster(allowed)
		undeclared.Declarations = nil
		if gap := ProfileGaps(&undeclared, []string{"10.43.0.0/16"}, []spec.Profile{spec.ProfileDistribution})[spec.FeatureLoadBalancer]; gap != "" {
			t.Errorf("allowed %t: distribution alone needs load balancers: %s", allowed, gap)
		}
	}
}

// loadBalancerCounter wraps a candidate. After each API write, it counts the LoadBalancer Services and keeps the highest count in peakCount.
type loadBalancerCounter struct {
	candidate.Candidate
	mu                       sync.Mutex
	access                   candidate.Access
	declaredCount, peakCount int
}

type planeWithAccess struct {
	candidate.DataPlane
	access candidate.Access
}

func (p planeWithAccess) Access() candidate.Access { return p.access }

func (m *loadBalancerCounter) DataPlane(ctx context.Context, request candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	plane, err := m.Candidate.DataPlane(ctx, request)
	if err != nil {
		return nil, err
	}
	access := plane.Access()
	m.access, m.declaredCount = access, request.LoadBalancers
	access.Direct = m
	return planeWithAccess{plane, access}, nil
}

func (m *loadBalancerCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet {
		defer m.count(r.Context())
	}
	return m.access.Direct.RoundTrip(r)
}

func (m *loadBalancerCounter) count(ctx context.Context) {
	m.mu.Lock()
	defer m.mu.Unlock()
	client, _ := apiclient.New(&rest.Config{Host: m.access.URL, BearerToken: m.access.Token, Transport: m.access.Direct, QPS: -1})
	if list, err := client.CoreV1().Services("").List(ctx, metav1.ListOptions{}); err == nil {
		m.peakCount = max(m.peakCount, len(slices.DeleteFunc(list.Items, func(s corev1.Service) bool {
			return s.Spec.Type != corev1.ServiceTypeLoadBalancer || s.Spec.LoadBalancerClass != nil || s.DeletionTimestamp != nil
		})))
	}
}

func TestChecksRequestNoMoreLoadBalancersThanTheyDeclare(t *testing.T) {
	r, err := reference.New(reference.Options{Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close(t.Context())
	what := r.Describe()
	what.Lacks = []spec.Capability{spec.OwnNodes, spec.ProxyConfiguration, spec.RestartControlPlane, spec.RestartControllers, spec.ProxyStops}
	m, total := &loadBalancerCounter{Candidate: runner.Described{Candidate: r, Description: what}}, 0
	o := runner.Options{Candidate: m, Seed: 1, Sink: func(e result.Event) {
		if e.Result != nil {
			if m.peakCount > min(m.declaredCount, candidate.MaxLoadBalancers) {
				t.Errorf("%s has %d load balancers, and declares %d", e.Check, m.peakCount, m.declaredCount)
			}
			total, m.peakCount = total+m.peakCount, 0
		}
	}}
	o.Focus = []string{"proxy-loadbalancer-*: *"}
	runner.InTurn(t.Context(), []runner.Turn{{Options: o}})
	if total == 0 {
		t.Error("no load balancer was counted")
	}
}
