package allocation

import (
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/writeplan"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
)

// These checks are generated from tables. They apply every change that affects cluster IPs or node ports to every kind of Service, with every API verb. See
// docs/contributing/write-model.md.
var _ = ginkgo.Describe("generated writes", func() {
	for _, kind := range plan.Kinds {
		check.It(spec.AllocUnique, "generated: keeps the fields and allocations of "+kind.Name+" right through every write", writeplan.Changes(kind.DualStack, kind)...)
	}
	singleStack := slices.DeleteFunc(slices.Clone(plan.Kinds), func(k *plan.Kind) bool { return k.DualStack })
	check.It(spec.AllocUnique, "generated: keeps the fields and allocations of every kind of Service right when it becomes dual-stack", writeplan.Changes(true, singleStack...)...)
	check.It(spec.AllocUnique, "generated: keeps fields and allocations right through one write of each change", writeplan.FirstSlice(false, false)...)
	check.It(spec.AllocUnique, "generated: keeps fields and allocations right through one dual-stack write of each change", writeplan.FirstSlice(true, false)...)

	check.It(spec.AllocUnique, "explored: keeps allocations right in random histories", writeplan.Exploring(false)...)
	check.It(spec.AllocUnique, "explored: keeps allocations right in random dual-stack histories", writeplan.Exploring(true)...)
})

var _ = ginkgo.Describe("generated allocations", func() {
	const dualStack = "10.96.0.0/27,fd00:10:96::/123"
	addresses, limit := check.Also(spec.AllocLowerBandAfterUpper, spec.AllocExhaustedRefused), check.Timeout(writeplan.Timeout)
	check.It(spec.AllocUpperBandFirst, "generated: follows the bands of the primary Service CIDR in every request, until it is exhausted and afterwards",
		addresses, limit, check.Exclusive(), check.Needs(spec.DualStack), check.OnServiceCIDR(dualStack), writeplan.Bands(plan.PrimaryCIDR))
	check.It(spec.AllocUpperBandFirst, "generated: follows the bands of the secondary Service CIDR in every request, until it is exhausted and afterwards",
		addresses, limit, check.Exclusive(), check.Needs(spec.DualStack), check.OnServiceCIDR(dualStack), writeplan.Bands(plan.SecondaryCIDR))
	check.It(spec.AllocNodePortUpperBandFirst, "generated: follows the bands of the node port range in every request, until it is exhausted and afterwards",
		check.Also(spec.AllocNodePortLowerBandAfterUpper, spec.AllocNodePortExhaustedRefused), limit, check.NodePorts(smallPortRange), writeplan.Bands(plan.NodePortRange))
	check.It(spec.AllocUnique, "generated: keeps what every kind of Service holds, and the bands of every range, across an API server restart",
		check.Also(spec.AllocUpperBandFirst, spec.AllocNodePortUpperBandFirst), check.Claiming(spec.FeatureNodePort), limit,
		check.Needs(spec.DualStack, spec.RestartControlPlane), check.OnServiceCIDR(dualStack), check.NodePorts(smallPortRange), writeplan.AcrossRestart)
})

var _ = ginkgo.Describe("updates that are not persisted", func() {
	for _, u := range []struct {
		id     spec.ID
		what   string
		kind   *plan.Kind
		change *plan.Change
	}{
		{spec.AllocRefusedUpdateLeaksNothing, "the cluster IP for a change from ExternalName", plan.ExternalName, plan.ToRequestedIP},
		{spec.AllocRefusedUpdateLeaksNothing, "the cluster IP for an upgrade to dual-stack", plan.ClusterIP, plan.UpgradeRequested},
		{spec.AllocNodePortRefusedUpdateLeaksNothing, "the node port for a change to NodePort", plan.ClusterIP, plan.ToRequestedNodePort},
		{spec.AllocNodePortRefusedUpdateLeaksNothing, "the node port for an added port", plan.NodePort, plan.AddRequestedPort},
		{spec.AllocNodePortRefusedUpdateLeaksNothing, "the requested healthCheckNodePort", plan.ClusterIP, plan.ToRequestedHealthCheck},
	} {
		check.It(u.id, "leaves "+u.what+" free if the update is not persisted", writeplan.Of(plan.Unpersisted(u.kind, u.change)...)...)
	}
})
