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
	// contested has 29 addresses besides that of the Service "kubernetes", and both bands.
	contested = "10.96.32.0/27"
	// contestedDualStack adds a CIDR that never fills up.
	contestedDualStack = contested + ",fd00:10:96:32::/112"
)

// freesWhenStored binds a history to the requirement that it decides beside its own.
var freesWhenStored = check.Also(spec.AllocUpdateFreesWhenStored)

// anotherHistory marks all histories but one, which decides that requirement alone in a quick run.
var anotherHistory = check.Deepens(spec.AllocUpdateFreesWhenStored)

var _ = ginkgo.Describe("the history of several clients", func() {
	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably for concurrent clients of one API server", freesWhenStored, anotherHistory, check.Exclusive(), check.OnServiceCIDR(contested),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.ClusterIPs, cp).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably across two API servers that share storage", freesWhenStored, anotherHistory, check.Exclusive(), check.OnServiceCIDR(contested),
		check.Needs(spec.SeveralAPIServers),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.ClusterIPs, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably while one of two API servers is killed and restarted", freesWhenStored, check.Exclusive(), check.OnServiceCIDR(contested),
		check.Needs(spec.SeveralAPIServers, spec.RestartControlPlane), check.Timeout(2*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.RecordWithRestart(ctx, workload.ClusterIPs, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocHistoryExplained, "allocates cluster IPs linearizably during dual-stack upgrades and downgrades on two API servers", freesWhenStored, anotherHistory, check.Exclusive(),
		check.Needs(spec.DualStack, spec.SeveralAPIServers), check.OnServiceCIDR(contestedDualStack),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.DualStack, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocHistoryExplained)
		})

	check.It(spec.AllocNodePortHistoryExplained, "allocates node ports linearizably for concurrent clients of one API server", freesWhenStored, anotherHistory, check.NodePorts(fewPorts),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.Record(ctx, workload.NodePorts, cp).Validate(ctx, spec.AllocNodePortHistoryExplained)
		})

	check.It(spec.AllocNodePortHistoryExplained, "allocates node ports linearizably while one of two API servers is killed and restarted", freesWhenStored, anotherHistory, check.NodePorts(fewPorts),
		check.Needs(spec.SeveralAPIServers, spec.RestartControlPlane), check.Timeout(2*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			workload.RecordWithRestart(ctx, workload.NodePorts, cp, cp.Another(ctx, nil)).Validate(ctx, spec.AllocNodePortHistoryExplained)
		})
})
