package invariant

import (
	"context"
	"net/http"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/transport"
)

// If a write allocates a cluster IP for a Service that was created in the same second, kube-apiserver's repair loop may release the address
// (syncIPAddress in ipallocator/controller/repairip.go, v1.37.1). A second Service can then get the same address, whose allocation is lost when
// the first Service is deleted. Dedicated checks and known deviations cover that bug. This file keeps all other checks from triggering it.

type withoutDelayKey struct{}

// WithoutDelay returns a context whose writes are sent at once. By default, a write that may allocate a new cluster IP for an
// existing Service waits until the second in that Service's creationTimestamp is over.
func WithoutDelay(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutDelayKey{}, true)
}

// MayDelay reports whether writes with this context may be delayed.
func MayDelay(ctx context.Context) bool { return ctx.Value(withoutDelayKey{}) == nil }

func (x *serviceRequest) avoidRepairRace(q *http.Request, next http.RoundTripper) {
	if !x.mayAllocate() || x.isStatusSubresource || x.query.Has("dryRun") || harness.OnVirtualClock() || !MayDelay(q.Context()) {
		return
	}
	if svc := x.existingServiceToGetIP(); svc != nil {
		get := q.Clone(q.Context())
		get.Method, get.Body, get.GetBody, get.ContentLength, get.URL.RawQuery = http.MethodGet, nil, nil, 0, ""
		if x.method == http.MethodPost {
			get.URL = get.URL.JoinPath(svc.Name)
		}
		x.apiServerClock.waitUntilSecondEnds(svc.CreationTimestamp.Time, get, next.RoundTrip)
	}
}

// existingServiceToGetIP returns the existing Service for which the request may allocate a cluster IP, or nil. That includes a
// create with the name of an existing Service, because the server allocates the address before it detects the conflict.
func (x *serviceRequest) existingServiceToGetIP() *corev1.Service {
	old := x.lastSeen(x.name)
	w, err := x.request().Resolve(old)
	switch requested := w.Requested; {
	case err != nil, requested.Spec.Type == corev1.ServiceTypeExternalName, requested.Spec.ClusterIP == corev1.ClusterIPNone:
	case x.method == http.MethodPost:
		return x.lastSeen(types.NamespacedName{Namespace: x.name.Namespace, Name: requested.Name})
	case old == nil, old.Spec.Type == corev1.ServiceTypeExternalName:
		return old
	case len(old.Spec.ClusterIPs) < len(x.cluster.Families) && ptr.Deref(requested.Spec.IPFamilyPolicy, corev1.IPFamilyPolicySingleStack) != corev1.IPFamilyPolicySingleStack:
		return old
	}
	return nil
}

func (m *Monitor) lastSeen(name types.NamespacedName) *corev1.Service {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.services[name]; t != nil {
		return t.lastSeen
	}
	return nil
}

// serverClock reads the API server's time from Date headers. Delayed writes share one reading, so they are all released together.
type serverClock struct {
	mu  sync.Mutex
	now time.Time
}

// waitUntilSecondEnds blocks until the server's clock is past the second of the given creation time. It reads that clock with a GET request.
func (c *serverClock) waitUntilSecondEnds(created time.Time, get *http.Request, send func(*http.Request) (*http.Response, error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.now.After(created) {
		return
	}
	err := wait.PollUntilContextTimeout(get.Context(), time.Second/8, time.Second, true, func(context.Context) (bool, error) {
		if response, err := send(get); err == nil {
			_, _ = transport.ReadBody(response) // drain the body, so that the connection is reused
			response.Body.Close()
			c.now, _ = http.ParseTime(response.Header.Get("Date"))
		}
		return c.now.After(created), nil
	})
	if err != nil && get.Context().Err() == nil { // the poll timed out after a whole second, so the creation second is over whatever the Date header says
		c.now = created.Add(time.Second)
	}
}

// AwaitNextSecond waits until the second in which a Service was created has passed. It reads the server's clock by sending get.
func (m *Monitor) AwaitNextSecond(svc *corev1.Service, get *http.Request) {
	m.apiServerClock.waitUntilSecondEnds(svc.CreationTimestamp.Time, get, m.workspace.HTTP.Do)
}
