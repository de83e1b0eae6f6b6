package invariant

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/internal/check/harness"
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
				m := &Monitor{services: map[types.NamespacedName]*trackedService{}}
				m.cluster.Families = []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}
				for _, svc := range []*corev1.Service{
					{ObjectMeta: metav1.ObjectMeta{Name: "alias"}, Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "example.org"}},
					{ObjectMeta: metav1.ObjectMeta{Name: "plain"}, Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.20", ClusterIPs: []string{"10.96.0.20"}}},
				} {
					svc.CreationTimestamp = metav1.Now()
					m.services[types.NamespacedName{Namespace: "n", Name: svc.Name}] = &trackedService{lastSeen: svc}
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
				m.Observe(q, history.NewRequest(q), conflictServer(!c.undated))(http.StatusConflict, nil)
				if got := time.Since(began); got != c.want {
					t.Errorf("delayed by %s, want %s", got, c.want)
				}
			})
		})
	}
}
