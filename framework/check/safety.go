package check

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// InUse reports whether the cluster has real workloads. If so, the suite blocks any request that could affect them.
func (cp *ControlPlane) InUse() bool {
	what := harness.Active.Candidate.Describe()
	return harness.InUse(&what)
}

// Guarded reports whether the suite blocks writes that could make a load balancer provider provision a load balancer.
func (cp *ControlPlane) Guarded() bool {
	return harness.Guarded(new(harness.Active.Candidate.Describe()))
}

// ToleratesLongestNames reports whether it is safe to create a Service whose name and port name both have the maximum length.
// Before 1.37, such a Service stops kube-proxy in nftables mode from syncing any Service.
func (n *Network) ToleratesLongestNames() bool { return toleratesLongestNames(&n.description) }

func toleratesLongestNames(what *candidate.Description) bool {
	proxy := &candidate.Description{Version: what.KubeProxyVersion()}
	return !harness.InUse(what) && (what.ProxyMode != "nftables" || harness.HasVersion(proxy, ">=1.37"))
}

// withSafeNodePorts returns svc with explicit node ports, on clusters where a dynamically allocated one could shadow a port in use on a node.
func (cp *ControlPlane) withSafeNodePorts(ctx context.Context, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	if cp.description.SafeNodePorts == nil || len(hazard.DynamicNodePorts(svc)) == 0 {
		return svc
	}
	svc, used := svc.DeepCopy(), cp.NodePortsInUse(ctx)
	free := slices.DeleteFunc(cp.workerPortsIn(*cp.description.SafeNodePorts), func(port int32) bool { return used[port] })
	for i, field := range hazard.DynamicNodePorts(svc) {
		if i < len(free) { // if no safe port is left, the field stays unset and the request is blocked
			*field = free[i]
		}
	}
	return svc
}

// RunLabels returns the labels by which `conformance cleanup` finds the cluster-scoped objects of this run.
func RunLabels() map[string]string {
	return map[string]string{testobjects.RunLabel: harness.Active.RunID}
}
