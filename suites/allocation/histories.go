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
	// contestedCIDR is large enough to have two bands, but has only 29 free addresses, so concurrent clients compete for them.
	contestedCIDR = "10.96.32.0/27"
	// contestedDualStackCIDRs is contestedCIDR plus an IPv6 CIDR that is too large to fill up.
	contestedDualStackCIDRs = contestedCIDR + ",fd00:10:96:32::/112"
)

// alsoTestsReleaseOnUpdate declares that a check also tests that an update releases a cluster IP or node port only once it is stored.
var alsoTestsReleaseOnUpdate = check.Also(spec.AllocUpdateFreesWhenStored)

// optionalInQuickRun lets a quick run skip a check. All checks below but one have it, as one is enough for AllocUpdateFreesWhenStored.
var optionalInQuickRun = check.Deepens(spec.AllocUpdateFreesWhenStored)

var _ = ginkgo.Describe("the history of several clients", func() {
	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably for concurrent clients of one API server", alsoTestsReleaseOnUpdate, optionalInQuickRun, check.Exclusive(), check.OnServiceCIDR(contestedCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.ClusterIPs, cp).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably across two API servers that share storage", alsoTestsReleaseOnUpdate, optionalInQuickRun, check.Exclusive(), check.OnServiceCIDR(contestedCIDR),
		check.Needs(spec.SeveralAPIServers),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.ClusterIPs, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably while one of two API servers is killed and restarted", alsoTestsReleaseOnUpdate, check.Exclusive(), check.OnServiceCIDR(contestedCIDR),
		check.Needs(spec.SeveralAPIServers, spec.RestartControlPlane), check.Timeout(2*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.RecordWithRestart(ctx, workload.ClusterIPs, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably during dual-stack upgrades and downgrades on two API servers", alsoTestsReleaseOnUpdate, optionalInQuickRun, check.Exclusive(),
		check.Needs(spec.DualStack, spec.SeveralAPIServers), check.OnServiceCIDR(contestedDualStackCIDRs),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.DualStack, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocNodePortHistoryExplained, "allocates node ports linearizably for concurrent clients of one API server", alsoTestsReleaseOnUpdate, optionalInQuickRun, check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.NodePorts, cp).Validate(ctx, spec.AllocNodePortHistoryExplained)
		})

	check.It(spec.AllocNodePortHistoryExplained, "allocates node ports linearizably while one of two API servers is killed and restarted", alsoTestsReleaseOnUpdate, optionalInQuickRun, check.NodePorts(smallPortRange),
		check.Needs(spec.SeveralAPIServers, spec.RestartControlPlane), check.Timeout(2*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.RecordWithRestart(ctx, workload.NodePorts, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocNodePortHistoryExplained)
		})
})
