package check

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/result/history"
)

// conflictServer responds to every request with 409 Conflict. If its value is true, the responses have a Date header.
type conflictServer bool

func (d conflictServer) RoundTrip(*http.Request) (*http.Response, error) {
	header := http.Header{}
	if d {
		header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	}
	return &http.Response{StatusCode: http.StatusConflict, Header: header, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

func TestOnlyWritesThatRaceTheRepairLoopAreDelayed(t *testing.T) {
	defer func(old harness.Setup) { harness.Active = old }(harness.Active)
	harness.Active = harness.Setup{}
	const left, toClusterIP = time.Second / 2, `{"spec":{"type":"ClusterIP"}}`
	for name, c := range map[string]struct {
		target, body     string
		undated, noDelay bool
		want             time.Duration
	}{
		"from ExternalName":     {target: "/alias", body: toClusterIP, want: left},
		"to dual-stack":         {target: "/plain", body: `{"spec":{"ipFamilyPolicy":"PreferDualStack"}}`, want: left},
		"a name in use":         {body: `{"metadata":{"name":"plain"}}`, want: left},
		"no Date header":        {target: "/alias", body: toClusterIP, undated: true, want: time.Second},
		"a check of the race":   {target: "/alias", body: toClusterIP, noDelay: true},
		"a dry run":             {target: "/alias?dryRun=All", body: toClusterIP},
		"a new name":            {body: `{"metadata":{"name":"other"}}`},
		"still ExternalName":    {target: "/alias", body: `{"spec":{"externalName":"example.com"}}`},
		"the same cluster IP":   {target: "/plain", body: `{"spec":{"type":"NodePort"}}`},
		"a malformed request":   {target: "/alias", body: `{`},
		"a nonexistent Service": {target: "/other", body: toClusterIP},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cp := &ControlPlane{log: &history.Log{}, workspace: &workspace.Workspace{Config: &rest.Config{}}}
				cp.invariants = &invariants{cp: cp, services: map[types.NamespacedName]*trackedService{}}
				cp.invariants.cluster.Families = []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}
				for _, svc := range []*corev1.Service{Service("alias", ExternalName("example.org")), Service("plain", WithClusterIPs("10.96.0.20"))} {
					svc.CreationTimestamp = metav1.Now()
					cp.invariants.services[types.NamespacedName{Namespace: "n", Name: svc.Name}] = &trackedService{lastSeen: svc}
				}
				time.Sleep(time.Second - left)
				ctx, method, contentType := context.Background(), http.MethodPatch, string(types.MergePatchType)
				if c.target == "" {
					method, contentType = http.MethodPost, "application/json"
				}
				if c.noDelay {
					ctx = WithoutDelay(ctx)
				}
				q, _ := http.NewRequestWithContext(ctx, method, "http://server/api/v1/namespaces/n/services"+c.target, strings.NewReader(c.body))
				q.Header.Set("Content-Type", contentType)
				began := time.Now()
				response, err := cp.recording(conflictServer(!c.undated)).RoundTrip(q)
				if err != nil {
					t.Fatal(err)
				}
				response.Body.Close()
				if got := time.Since(began); got != c.want {
					t.Errorf("delayed by %s, want %s", got, c.want)
				}
			})
		})
	}
}

type leaseWithCIDR struct{ candidate.ControlPlane }

func (leaseWithCIDR) ServiceCIDRs() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("10.96.0.0/24")}
}

func TestRaceRepairLoopTriesTheLowerBandAndThenDynamicAllocation(t *testing.T) {
	defer func(old harness.Setup) { harness.Active = old }(harness.Active)
	harness.Configure(harness.Setup{})
	empty := statusCodeTransport(func(string) int { return http.StatusOK })
	client, err := apiclient.New(&rest.Config{Host: "http://server", QPS: -1, Transport: empty})
	if err != nil {
		t.Fatal(err)
	}
	cp := &ControlPlane{workspace: &workspace.Workspace{Lease: leaseWithCIDR{}, Client: client}, random: seeded("race")}
	var calls [][]string
	cp.RaceRepairLoop(t.Context(), corev1.IPv4Protocol, 50, func(ctx context.Context, requests []string) {
		calls = append(calls, requests)
		if ctx.Value(withoutDelayKey{}) == nil {
			t.Error("the updates are delayed, so they cannot race")
		}
	})
	// The lower band has 16 addresses, of which the first, the tenth and the last are reserved.
	if len(calls) != 2 || len(calls[0]) != 13 || !slices.Equal(calls[1], make([]string, 37)) {
		t.Fatalf("requests %q, want 13 addresses and then 37 dynamic allocations", calls)
	}
	for _, ip := range calls[0] {
		if netip.MustParseAddr(ip).As4()[3] > 16 {
			t.Errorf("%s is in the upper band", ip)
		}
	}
}
