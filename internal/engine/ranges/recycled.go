package ranges

import (
	"context"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// A server that always reuses the last released IP or port never leaves the upper band in a sample of dynamic allocations. To expose such a server,
// these functions release a lower-band value just before a dynamic allocation. They ignore rejected requests, which other checks cover.

func checkLowerBandIPNotReused(ctx context.Context, cp *check.ControlPlane) {
	cidr, ip := Primary(cp), cp.FreeClusterIPs(ctx, cp.PrimaryFamily(), 1)[0]
	lower := cp.Create(ctx, check.Service(cp.Name("lower"), check.Unserved(), check.WithClusterIP(ip.String())))
	if b := check.BandsOf(cidr); !lower.Accepted() || !b.InStatic(ip) {
		return
	}
	cp.Delete(ctx, lower.Service.Name)
	if next := cp.Create(ctx, check.Service(cp.Name("next"), check.Unserved())); ClusterIP(next) == ip {
		reportLowerBandReuse(cp, next, RoomIn(ctx, cp, cidr), spec.AllocUpperBandFirst)
	}
}

func checkLowerBandPortNotReused(ctx context.Context, cp *check.ControlPlane, room func() Room) {
	port, lower := cp.RequestUnusedNodePort(ctx, func(port int) check.Response {
		svc := check.Service(cp.Name("lower"), check.Unserved(), WithNodePorts(1))
		svc.Spec.Ports[0].NodePort = int32(port)
		return cp.Create(ctx, svc)
	})
	if !lower.Accepted() {
		return
	}
	cp.Delete(ctx, lower.Service.Name)
	if next := cp.Create(ctx, check.Service(cp.Name("next"), check.Unserved(), WithNodePorts(1))); next.Accepted() && slices.Contains(NodePorts(next.Service), port) {
		reportLowerBandReuse(cp, next, room(), spec.AllocNodePortUpperBandFirst)
	}
}

// reportLowerBandReuse reports that the server reused a lower-band value that had just been released, and lets the check
// continue. Package check also tests the band of every allocation, but would miss this bug: it counts every sampled value as
// still in use, and its finding can be suppressed by a later failure of the check.
func reportLowerBandReuse(cp *check.ControlPlane, next check.Response, free Room, order spec.ID) {
	free.Need()
	for _, v := range cp.Invariants().Trial(func() {
		cp.Violated(next, invariant.Violation{
			Breaks: []spec.ID{order}, Kind: bug.WrongValue, Subject: "what the API server chose from the " + free.rangeName,
			Expected: "a value of the upper band, which has free ones", Observed: "the value of the lower band that had just been released",
		})
	}) {
		cp.Invariants().Report(v)
	}
}
