package ranges

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// A server that first reuses what was released last never leaves the upper band in a sample of dynamic allocations. These functions
// release a value of the lower band just before such an allocation. The band invariant, which sees every write, checks the result.

func allocateAfterLowerAddress(ctx context.Context, cp *check.ControlPlane) {
	allocateAfter(ctx, cp, spec.AllocUpperBandFirst, check.Service(cp.Name("next"), check.Unserved()), func() check.Response {
		ip := cp.FreeClusterIPs(ctx, cp.PrimaryFamily(), 1)[0]
		return cp.Create(ctx, check.Service(cp.Name("lower"), check.Unserved(), check.WithClusterIP(ip.String())))
	})
}

func allocateAfterLowerPort(ctx context.Context, cp *check.ControlPlane) {
	allocateAfter(ctx, cp, spec.AllocNodePortUpperBandFirst, check.Service(cp.Name("next"), check.Unserved(), WithNodePorts(1)), func() check.Response {
		_, created := cp.RequestUnusedNodePort(ctx, func(port int) check.Response {
			svc := check.Service(cp.Name("lower"), check.Unserved(), WithNodePorts(1))
			svc.Spec.Ports[0].NodePort = int32(port)
			return cp.Create(ctx, svc)
		})
		return created
	})
}

// allocateAfter deletes the Service that createLower returns, and creates next. It reports only a violation of order, even if the check
// later fails for another reason. Other checks test the rest of such requests.
func allocateAfter(ctx context.Context, cp *check.ControlPlane, order spec.ID, next *corev1.Service, createLower func() check.Response) {
	violations := cp.Trial(func() {
		if lower := createLower(); lower.Accepted() {
			cp.Delete(ctx, lower.Service.Name)
			cp.Create(ctx, next)
		}
	})
	for _, v := range violations {
		if v.Breaks[0] == order {
			cp.Report(v)
		}
	}
}
