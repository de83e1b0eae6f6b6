package ranges

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
)

// A server that first reuses what was released last never leaves the upper band in a sample of dynamic allocations. These functions
// release a value of the lower band just before such an allocation. The band invariant, which sees every write, checks the result.

func allocateAfterLowerAddress(ctx context.Context, cp *check.ControlPlane) {
	_, requested := cp.RequestFreeClusterIP(ctx, cp.PrimaryFamily(), func(ip string) check.Response {
		return cp.Create(ctx, check.Service(cp.Name("lower"), check.Unserved(), check.WithClusterIP(ip)))
	})
	replace(ctx, cp, requested, check.Service(cp.Name("next"), check.Unserved()))
}

func allocateAfterLowerPort(ctx context.Context, cp *check.ControlPlane) {
	_, requested := cp.RequestUnusedNodePort(ctx, func(port int) check.Response {
		svc := check.Service(cp.Name("lower"), check.Unserved(), WithNodePorts(1))
		svc.Spec.Ports[0].NodePort = int32(port)
		return cp.Create(ctx, svc)
	})
	replace(ctx, cp, requested, check.Service(cp.Name("next"), check.Unserved(), WithNodePorts(1)))
}

// replace deletes a Service, then creates and deletes the next one. Other checks test that such requests are accepted.
func replace(ctx context.Context, cp *check.ControlPlane, created check.Response, next *corev1.Service) {
	if !created.Accepted() {
		return
	}
	cp.Delete(ctx, created.Service.Name)
	if cp.Create(ctx, next).Accepted() {
		cp.Delete(ctx, next.Name)
	}
}
