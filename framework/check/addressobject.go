package check

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// AddressObject returns the UID of the IPAddress object for an address, or "" if there is none. The repair loop of kube-apiserver can
// allocate a released address again if its cache is stale. A changed UID then proves that the address was released.
func (cp *ControlPlane) AddressObject(ctx context.Context, ip string) types.UID {
	ginkgo.GinkgoHelper()
	if _, err := netip.ParseAddr(ip); err != nil { // an ExternalName Service has "", and a headless Service has "None"
		return ""
	}
	object, err := cp.Client().NetworkingV1().IPAddresses().Get(ctx, ip, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return ""
	}
	Must(err)
	return object.UID
}

// TakenAgain reports whether the IPAddress object for ip has been replaced: it exists, but no longer has the given UID. That
// proves that ip was released and reallocated, and is recorded as evidence. A check that relies on this must also call StaysFree.
func (cp *ControlPlane) TakenAgain(ctx context.Context, ip string, object types.UID) bool {
	ginkgo.GinkgoHelper()
	now := cp.AddressObject(ctx, ip)
	if object == "" || now == "" || now == object {
		return false
	}
	Record(ip+" was released and reallocated", "its IPAddress object is now %s instead of %s", now, object)
	return true
}

// StaysFree asserts that a released and reallocated address either belongs to a Service or becomes free. A failure
// counts only against spec.AllocFreedStaysFree, and the check continues, because the release itself is proven.
func (cp *ControlPlane) StaysFree(ctx context.Context, ip string) {
	ginkgo.GinkgoHelper()
	unmet, cases := converge(ctx, "a Service that has "+ip, ownerListingTimeout, nil, func(g gomega.Gomega) {
		if cp.AddressObject(ctx, ip) == "" {
			return
		}
		all, err := cp.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
		Must(err)
		g.Expect(slices.ContainsFunc(all.Items, func(s corev1.Service) bool { return slices.Contains(s.Spec.ClusterIPs, ip) }), Kind(bug.Leaked)).
			To(gomega.BeTrue(), "a Service owns %s, which was released and reallocated", ip)
	})
	if unmet != "" {
		recordFailureAndContinue(Finding{Requirement: spec.AllocFreedStaysFree, Message: unmet, Observations: cases})
		return
	}
	ShownFree()
}

// ShownFree marks spec.AllocFreedStaysFree as passed. Call it after seeing that a released address was allocated to another Service.
func ShownFree() {
	note(func(l *ledger) { l.passedRequirements = append(l.passedRequirements, spec.AllocFreedStaysFree) })
}

// ownerListingTimeout is how long an address may be allocated before its Service shows up in a list.
const ownerListingTimeout = 5 * time.Second
