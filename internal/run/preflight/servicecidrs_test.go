package preflight

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/environment"
)

func TestAPolicyAgainstServiceCIDRsIsFoundBeforeTheRun(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Query().Get("dryRun") != "All" {
			t.Errorf("%s is no dry run", r.URL)
		}
		if !strings.Contains(string(body), "172.21.0.0/26") {
			http.Error(w, "denied by policy", http.StatusForbidden)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]string{"apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR"})
	}))
	defer server.Close()
	client, err := apiclient.New(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	for flag, want := range map[string]string{
		"":              "warning ServiceCIDRs: the cluster refuses a ServiceCIDR for 198.18.0.0/26",
		"none":          "warning ServiceCIDRs: --service-cidr-pool has no range",
		"fd00:5::/64":   "warning ServiceCIDRs: --service-cidr-pool has no range",
		"172.21.0.0/18": "ok ServiceCIDRs: temporary ones can be added from [172.21.0.0/18]",
	} {
		pool, err := environment.ParseServiceCIDRPool(strings.Fields(flag))
		if err != nil {
			t.Fatal(err)
		}
		if f := checkCanAddServiceCIDRs(t.Context(), client, pool, false, &environment.Admission{}); !strings.HasPrefix(f.Severity.String()+" "+f.String(), want) {
			t.Errorf("pool %q: %s %s, want %s", flag, f.Severity, f, want)
		}
	}
}
