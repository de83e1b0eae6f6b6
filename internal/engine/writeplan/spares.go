package writeplan

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
)

// freeValueSource finds free cluster IPs and node ports for cases to request. Most come from the upper (dynamic) band of each range, because
// each parallel test process has only a small share of the lower (static) band, and a server that leaks values would soon exhaust that share.
type freeValueSource struct {
	cp *check.ControlPlane
	// valuesToAvoid holds the values that were in use at the last listing of Services, and the values drawn since then.
	valuesToAvoid map[writes.Value]bool
	// sharedPort is the node port for the cases that use one number for TCP and UDP: 0 until chosen, and -1 once abandoned. It is
	// reserved, because kube-apiserver releases such a port twice (releaseAllocatedResources in
	// pkg/registry/core/service/storage/alloc.go). The second release would free the port even if another Service had taken it by then.
	sharedPort int32
	// skipRefusedPorts makes drawPort test each port first. It is set after a suspicious rejection, because no list of Services shows leaked ports.
	skipRefusedPorts bool
}

// env returns a plan.Env that supplies fresh cluster IPs and node ports. If the parameter static is true, they come from the lower bands.
func (s *freeValueSource) env(ctx context.Context, static bool) *plan.Env {
	cp, ips, ports := s.cp, map[string]string{}, map[string]int32{}
	e := &plan.Env{Families: [2]corev1.IPFamily{cp.PrimaryFamily(), cp.OtherFamily()}, PolicyOfExternalIPs: cp.Invariants().Model().PolicyOfExternalIPs}
	e.NodePorts.First, e.NodePorts.Last = cp.NodePorts()
	e.IP = func(purpose string, family corev1.IPFamily) string {
		purpose += string(family)
		switch {
		case ips[purpose] != "":
		case static:
			ips[purpose] = cp.FreeClusterIPs(ctx, family, 1)[0].String()
		default:
			ips[purpose] = s.draw(ctx, e.Stored, func() writes.Value { return writes.Value{IP: cp.RandomClusterIP(family)} }).IP.String()
		}
		return ips[purpose]
	}
	e.Port = func(purpose string) int32 {
		switch {
		case ports[purpose] != 0:
		case purpose == plan.Shared && s.sharedPort == 0:
			s.sharedPort = cp.FreeNodePorts(ctx, 1)[0]
			fallthrough
		case purpose == plan.Shared && s.sharedPort > 0:
			ports[purpose] = s.sharedPort
		case static:
			unsent := slices.DeleteFunc(slices.Collect(maps.Values(ports)), func(p int32) bool { return slices.Contains(writes.Held(e.Stored), writes.Value{Port: p}) })
			ports[purpose] = slices.DeleteFunc(cp.FreeNodePorts(ctx, len(unsent)+1), func(p int32) bool { return slices.Contains(unsent, p) })[0]
		default:
			ports[purpose] = s.drawPort(ctx, e)
		}
		return ports[purpose]
	}
	return e
}

// envRequesting returns a plan.Env that supplies v as the cluster IP or node port to request, for the cases of plan.WaysToRequest.
func (s *freeValueSource) envRequesting(ctx context.Context, v writes.Value) *plan.Env {
	e := s.env(ctx, false)
	spare := e.Port
	e.IP = func(string, corev1.IPFamily) string { return v.IP.String() }
	e.Port = func(purpose string) int32 {
		if purpose == plan.New {
			return v.Port
		}
		return spare(purpose)
	}
	return e
}

// abandonSharedPort stops using sharedPort, because the server has leaked it. Later cases get a random port instead.
func (s *freeValueSource) abandonSharedPort() { s.sharedPort = -1 }

func (s *freeValueSource) randomPort(r spec.PortRange) writes.Value {
	return writes.Value{Port: int32(r.Last - s.cp.Rand().IntN(r.Size()-check.NodePortBand(r.First, r.Last)))}
}

// maxPortProbes limits the search for a port that has not leaked. If the server refuses that many, the case runs anyway and reports the bug.
const maxPortProbes = 64

// drawPort returns a port of the upper band that is probably free. With skipRefusedPorts, it skips the ports that a plain Service
// cannot get, so that an earlier leak is not blamed on a request that happens to use the port.
func (s *freeValueSource) drawPort(ctx context.Context, e *plan.Env) int32 {
	for probes := 0; ; probes++ {
		port := s.draw(ctx, e.Stored, func() writes.Value { return s.randomPort(e.NodePorts) }).Port
		if !s.skipRefusedPorts || probes == maxPortProbes || s.cp.GrantsNodePort(ctx, port) {
			return port
		}
	}
}

// draw returns a random value that is not in s.valuesToAvoid, and so is probably free. It also skips the values of owner (which may
// be nil): they may be missing from s.valuesToAvoid, and requesting a value that the Service already holds would change nothing.
func (s *freeValueSource) draw(ctx context.Context, owner *corev1.Service, random func() writes.Value) writes.Value {
	for range 2 {
		for i := 0; i < 256 && s.valuesToAvoid != nil; i++ {
			if v := random(); !s.valuesToAvoid[v] && !slices.Contains(writes.Held(owner), v) {
				s.valuesToAvoid[v] = true
				return v
			}
		}
		s.valuesToAvoid = valuesInUse(ctx, s.cp)
	}
	check.LeaveUnjudged(check.ByFreeRange, "the upper band with %s has too few free values", random())
	return writes.Value{}
}

func valuesInUse(ctx context.Context, cp *check.ControlPlane) map[writes.Value]bool {
	all, err := cp.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	check.Must(err)
	used := map[writes.Value]bool{}
	for i := range all.Items {
		for _, v := range writes.Held(&all.Items[i]) {
			used[v] = true
		}
	}
	return used
}
