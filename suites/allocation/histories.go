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
	// contestedCIDR has both bands, and only 29 addresses besides that of the Service "kubernetes", so clients compete for them.
	contestedCIDR = "10.96.32.0/27"
	// contestedDualStackCIDRs adds a CIDR that never fills up.
	contestedDualStackCIDRs = contestedCIDR + ",fd00:10:96:32::/112"
)

// alsoFreesWhenStored adds the requirement that every history check decides besides its own.
var alsoFreesWhenStored = check.Also(spec.AllocUpdateFreesWhenStored)

// deepensFreesWhenStored marks all history checks but one, because one is enough to decide that requirement in a quick run.
var deepensFreesWhenStored = check.Deepens(spec.AllocUpdateFreesWhenStored)

var _ = ginkgo.Describe("the history of several clients", func() {
	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably for concurrent clients of one API server", alsoFreesWhenStored, deepensFreesWhenStored, check.Exclusive(), check.OnServiceCIDR(contestedCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.ClusterIPs, cp).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably across two API servers that share storage", alsoFreesWhenStored, deepensFreesWhenStored, check.Exclusive(), check.OnServiceCIDR(contestedCIDR),
		check.Needs(spec.SeveralAPIServers),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.ClusterIPs, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably while one of two API servers is killed and restarted", alsoFreesWhenStored, check.Exclusive(), check.OnServiceCIDR(contestedCIDR),
		check.Needs(spec.SeveralAPIServers, spec.RestartControlPlane), check.Timeout(2*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.RecordWithRestart(ctx, workload.ClusterIPs, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably during dual-stack upgrades and downgrades on two API servers", alsoFreesWhenStored, deepensFreesWhenStored, check.Exclusive(),
		check.Needs(spec.DualStack, spec.SeveralAPIServers), check.OnServiceCIDR(contestedDualStackCIDRs),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.DualStack, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocNodePortHistoryExplained, "allocates node ports linearizably for concurrent clients of one API server", alsoFreesWhenStored, deepensFreesWhenStored, check.NodePorts(fewPorts),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.NodePorts, cp).Validate(ctx, spec.AllocNodePortHistoryExplained)
		})

	check.It(spec.AllocNodePortHistoryExplained, "allocates node ports linearizably while one of two API servers is killed and restarted", alsoFreesWhenStored, deepensFreesWhenStored, check.NodePorts(fewPorts),
		check.Needs(spec.SeveralAPIServers, spec.RestartControlPlane), check.Timeout(2*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.RecordWithRestart(ctx, workload.NodePorts, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocNodePortHistoryExplained)
		})
})
