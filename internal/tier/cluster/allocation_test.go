package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
	"github.com/service-conformance/conformance/internal/environment"
)

func TestNoDistantServiceCIDRIsAddedToAntrea(t *testing.T) {
	distant := netip.MustParsePrefix("198.18.0.0/24")
	for _, row := range []struct {
		component string
		pool      []netip.Prefix
		allowed   bool
	}{{"antrea-agent", nil, false}, {"antrea-agent", []netip.Prefix{netip.MustParsePrefix("198.18.0.0/18")}, true}, {"kube-proxy", nil, true}} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "p", Labels: map[string]string{"component": row.component}}}
		c := &Cluster{options: Options{Disposable: true, ServiceCIDRPool: environment.ServiceCIDRPool{CIDRs: row.pool}}}
		err := c.avoidDistantServiceCIDRs(t.Context(), fromclientset.Of(fake.NewClientset(pod)))
		if c.describeOwn(); err != nil || c.description.ServiceCIDRPool.Allows(distant) != row.allowed {
			t.Errorf("%+v: the pool is %+v, error %v", row, c.description.ServiceCIDRPool, err)
		}
	}
}

func TestDualWritesAreReadFromTheMetrics(t *testing.T) {
	for _, row := range []struct {
		version      string
		status, gate int
		want         bool
	}{
		{"v1.34.3", http.StatusOK, 0, true}, {"v1.34.3", http.StatusOK, 1, false}, {"v1.34.3", http.StatusForbidden, 0, false},
		{"v1.33.4", http.StatusOK, 0, false}, {"v1.35.0", http.StatusOK, 0, false},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(row.status)
			fmt.Fprintln(w, `kubernetes_feature_enabled{name="Other",stage="ALPHA"} 0`)
			fmt.Fprintf(w, "kubernetes_feature_enabled{name=\"DisableAllocatorDualWrite\",stage=\"\"} %d\n", row.gate)
		}))
		t.Cleanup(server.Close)
		client, err := apiclient.New(&rest.Config{Host: server.URL})
		if err != nil {
			t.Fatal(err)
		}
		if got := keepsDualWrites(t.Context(), client, row.version); got != row.want {
			t.Errorf("%+v: got %t", row, got)
		}
	}
}
