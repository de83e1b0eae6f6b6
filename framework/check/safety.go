package check

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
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
	proxy := &candidate.Description{Version: cmp.Or(what.DataPlane.Version, what.Version)}
	return !harness.InUse(what) && (what.ProxyMode != "nftables" || harness.HasVersion(proxy, ">=1.37"))
}

// guard returns a transport that blocks requests that could harm other workloads. The first blocked request ends the check as not tested.
func (cp *ControlPlane) guard(next http.RoundTripper, disposable bool) http.RoundTripper {
	r := current
	var nodePorts *hazard.NodePorts
	if cp.safeNodePorts != nil {
		first, last := cp.NodePorts()
		nodePorts = &hazard.NodePorts{Range: spec.PortRange{First: first, Last: last}, Safe: *cp.safeNodePorts}
	}
	return &hazard.Guard{
		Next: next, NodePorts: nodePorts, Primary: cp.PrimaryFamily(), DryRun: isClaimed(spec.FeatureDryRun),
		Owns: cp.owns, Disposable: disposable,
		Blocked: func(reason string) {
			if r != nil && !r.inSkippableStep.Load() && r.withheld.CompareAndSwap(nil, &reason) && r.stop != nil {
				r.stop()
			}
		},
	}
}

// withSafeNodePorts returns svc with explicit node ports, on clusters where a dynamically allocated one could shadow a port in use on a node.
func (cp *ControlPlane) withSafeNodePorts(ctx context.Context, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	if cp.safeNodePorts == nil || len(hazard.DynamicNodePorts(svc)) == 0 {
		return svc
	}
	svc, used := svc.DeepCopy(), cp.NodePortsInUse(ctx)
	free := slices.DeleteFunc(cp.workerPortsIn(*cp.safeNodePorts), func(port int32) bool { return used[port] })
	for i, field := range hazard.DynamicNodePorts(svc) {
		if i < len(free) { // if no safe port is left, the field stays unset and cp.guard blocks the request
			*field = free[i]
		}
	}
	return svc
}

// RunLabels returns the labels by which `conformance cleanup` finds the cluster-scoped objects of this run.
func RunLabels() map[string]string {
	return map[string]string{testobjects.RunLabel: harness.Active.RunID}
}

func (cp *ControlPlane) owns(namespace string) bool {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	return slices.Contains(cp.spaces, namespace)
}
