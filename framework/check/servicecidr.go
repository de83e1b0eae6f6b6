package check

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"sync"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
)

// ServiceCIDRs is the path of the ServiceCIDR objects (KEP-1880).
const ServiceCIDRs = "/apis/networking.k8s.io/v1/servicecidrs"

// ServiceCIDR returns a ServiceCIDR object in JSON.
func ServiceCIDR(name string, cidrs ...string) []byte {
	body, err := json.Marshal(&networkingv1.ServiceCIDR{
		TypeMeta:   metav1.TypeMeta{APIVersion: "networking.k8s.io/v1", Kind: "ServiceCIDR"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: RunLabels()},
		Spec:       networkingv1.ServiceCIDRSpec{CIDRs: cidrs},
	})
	Must(err)
	return body
}

// ServiceCIDRPool returns the address ranges in which the check may add ServiceCIDRs. A dedicated API server gets an empty pool, which allows all.
func (cp *ControlPlane) ServiceCIDRPool() environment.ServiceCIDRPool {
	if what := harness.Active.Candidate.Describe(); what.Shared.Meant(spec.ServiceCIDRs(cp.workspace.Lease.ServiceCIDRs()).String(), "") {
		return what.ServiceCIDRPool
	}
	return environment.ServiceCIDRPool{}
}

// AddServiceCIDR creates a ServiceCIDR for the duration of the check, and returns its name. The cleanup deletes the
// Services first, because no address may outlive its range.
func (cp *ControlPlane) AddServiceCIDR(ctx context.Context, cidrs ...string) string {
	ginkgo.GinkgoHelper()
	NeedUnrestricted(environment.NoServiceCIDRs)
	for _, text := range cidrs {
		if cidr, err := netip.ParsePrefix(text); err == nil && !cp.ServiceCIDRPool().Allows(cidr) {
			LeaveUnjudged("a --service-cidr-pool with "+text, "the check adds a ServiceCIDR that is outside of --service-cidr-pool")
		}
	}
	name := cp.Name(cp.Namespace())
	Expect(cp.Do(ctx, "POST", ServiceCIDRs, "application/json", ServiceCIDR(name, cidrs...))).To(BeAccepted())
	ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) {
		cp.Do(ctx, "DELETE", cp.Path(""), "", nil)
		cp.Do(ctx, "DELETE", ServiceCIDRs+"/"+name, "", nil)
	})
	return name
}

// RangeUse says what a check does with a range of the Service CIDR matrix.
type RangeUse string

// The uses.
const (
	Sample   RangeUse = ""       // a bounded number of Services: every range will do
	Fill     RangeUse = "always" // every address is handed out: small ranges only
	FillSlow RangeUse = "slow"   // every address of the large ranges that --slow adds
)

type matrixEntry struct {
	CIDR string   `json:"cidr"`
	Fill RangeUse `json:"fill"`
}

var matrix = sync.OnceValue(func() []matrixEntry {
	var f struct {
		ServiceCIDRs []matrixEntry `json:"serviceCIDRs"`
		Clusters     []any         `json:"clusters"` // of tier kind
	}
	if err := yaml.UnmarshalStrict(fixtures.Read("servicecidrs.yaml"), &f); err != nil {
		panic(fmt.Sprintf("embedded servicecidrs.yaml: %v", err))
	}
	for _, e := range f.ServiceCIDRs {
		netip.MustParsePrefix(e.CIDR)
	}
	return f.ServiceCIDRs
})

// ServiceCIDRMatrix returns the ranges of the Service CIDR matrix that allow the use.
func ServiceCIDRMatrix(use RangeUse) []string {
	var cidrs []string
	for _, e := range matrix() {
		if use == Sample || e.Fill == use {
			cidrs = append(cidrs, e.CIDR)
		}
	}
	return cidrs
}
