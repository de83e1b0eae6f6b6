package preflight

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/cluster"
)

// checkCanAddServiceCIDRs finds out with a dry run whether checks can add ServiceCIDRs of one IP family.
func checkCanAddServiceCIDRs(ctx context.Context, client apiclient.Interface, pool environment.ServiceCIDRPool, ipv6 bool, found *environment.Admission) Finding {
	const (
		name        = "ServiceCIDRs"
		consequence = "so band offsets are tested only on the cluster's own Service CIDR, and distribution may be conformant only in part"
	)
	ranges := pool.Ranges(ipv6)
	if len(ranges) == 0 {
		return Finding{
			Name: name, Severity: Warning, Detail: "--service-cidr-pool has no range of the primary IP family, " + consequence,
			Fix: "name an unused range with it; with Antrea, which has none by default, one next to the Service CIDR",
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	first := ranges[0].Addr()
	trial := &networkingv1.ServiceCIDR{ObjectMeta: metav1.ObjectMeta{Name: "conformance-trial"}}
	trial.Spec.CIDRs = []string{netip.PrefixFrom(first, first.BitLen()-6).String()}
	if _, err := client.NetworkingV1().ServiceCIDRs().Create(ctx, trial, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}); err != nil {
		if cluster.RefusedByPolicy(err) {
			found.Restrict(environment.NoServiceCIDRs, err.Error())
		}
		return Finding{
			Name: name, Severity: Warning, Detail: fmt.Sprintf("the cluster refuses a ServiceCIDR for %s, %s: %v", trial.Spec.CIDRs[0], consequence, err),
			Fix: "allow it during the run, or name an allowed range with --service-cidr-pool",
		}
	}
	return Finding{Name: name, Detail: fmt.Sprintf("temporary ones can be added from %v (see --service-cidr-pool)", ranges)}
}
