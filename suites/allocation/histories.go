package allocation

import (
	"context"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/workload"
)

const (
	// highContentionCIDR is large enough to have two bands, but has only 29 free addresses, so concurrent clients compete for them.
	highContentionCIDR = "10.96.32.0/27"
	// highContentionDualStackCIDRs is highContentionCIDR plus an IPv6 CIDR that is too large to fill up.
	highContentionDualStackCIDRs = highContentionCIDR + ",fd00:10:96:32::/112"
)

// alsoReleaseOnUpdateOption marks a check as also testing that an update releases an IP or node port only after the update is persisted.
var alsoReleaseOnUpdateOption = check.Also(spec.AllocUpdateFreesWhenStored)

// skipInQuickRunOption lets a quick run skip a check, provided that another check tests the requirement AllocUpdateFreesWhenStored. One check below omits this
// option, so that every run tests that requirement.
var skipInQuickRunOption = check.Deepens(spec.AllocUpdateFreesWhenStored)

var _ = ginkgo.Describe("the history of several clients", func() {
	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably for concurrent clients of one API server", alsoReleaseOnUpdateOption, skipInQuickRunOption, check.Exclusive(), check.OnServiceCIDR(highContentionCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.ClusterIPs, cp).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably across two API servers that share storage", alsoReleaseOnUpdateOption, skipInQuickRunOption, check.Exclusive(), check.OnServiceCIDR(highContentionCIDR),
		check.Needs(spec.SeveralAPIServers),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.ClusterIPs, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably while one of two API servers is killed and restarted", alsoReleaseOnUpdateOption, check.Exclusive(), check.OnServiceCIDR(highContentionCIDR),
		check.Needs(spec.SeveralAPIServers, spec.RestartControlPlane), check.Timeout(2*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.RecordWithRestart(ctx, workload.ClusterIPs, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably during dual-stack upgrades and downgrades on two API servers", alsoReleaseOnUpdateOption, skipInQuickRunOption, check.Exclusive(),
		check.Needs(spec.DualStack, spec.SeveralAPIServers), check.OnServiceCIDR(highContentionDualStackCIDRs),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.DualStack, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocNodePortHistoryExplained, "allocates node ports linearizably for concurrent clients of one API server", alsoReleaseOnUpdateOption, skipInQuickRunOption, check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.NodePorts, cp).Validate(ctx, spec.AllocNodePortHistoryExplained)
		})

	check.It(spec.AllocNodePortHistoryExplained, "allocates node ports linearizably while one of two API servers is killed and restarted", alsoReleaseOnUpdateOption, skipInQuickRunOption, check.NodePorts(smallPortRange),
		check.Needs(spec.SeveralAPIServers, spec.RestartControlPlane), check.Timeout(2*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.RecordWithRestart(ctx, workload.NodePorts, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocNodePortHistoryExplained)
		})
})
