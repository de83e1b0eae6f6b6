package allocation

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

var _ = ginkgo.Describe("restart", func() {
	check.It(spec.AllocRecordSurvivesRestart, "keeps cluster IPs allocated across an API server restart", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			static := cp.Arrange(ctx, check.Service("static", check.WithClusterIP("10.96.0.6")))
			dynamic := cp.Arrange(ctx, check.Service("dynamic"))
			cp.Restart(ctx)
			for _, svc := range []string{static.Spec.ClusterIP, dynamic.Spec.ClusterIP} {
				expectIPInUseRejected(ctx, cp, svc)
			}
			for range 3 {
				Expect(cp.Create(ctx, check.Service(cp.Name("later")))).To(check.BeAccepted())
			}
			Expect(cp.Create(ctx, check.Service("late"))).To(check.BeExhausted())
		})

	check.It(spec.AllocNodePortRecordSurvivesRestart, "keeps node ports allocated across an API server restart", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("static", requestingNodePort(30063)))
			dynamic := cp.Arrange(ctx, check.Service("dynamic", ranges.WithNodePorts(62)))
			cp.Restart(ctx)
			for _, port := range []int{30063, ranges.NodePorts(dynamic)[0]} {
				Expect(cp.Create(ctx, check.Service(cp.Name("duplicate"), requestingNodePort(port)))).To(check.BeRefusedNodePort(), "node port %d is in use", port)
			}
			Expect(cp.Create(ctx, check.Service("last", ranges.WithNodePorts(1)))).To(check.BeAccepted())
			Expect(cp.Create(ctx, check.Service("late", ranges.WithNodePorts(1)))).To(check.BeExhausted())
		})

	// kube-apiserver rebuilds its record of node ports before it becomes ready. This check catches a rebuild that overlooks healthCheckNodePort.
	check.It(spec.AllocNodePortRecordSurvivesRestart, "keeps a healthCheckNodePort allocated across an API server restart", check.NodePorts(smallPortRange), check.Claiming(spec.FeatureHealthCheckNodePort),
		func(ctx context.Context, cp *check.ControlPlane) {
			local := func(name string, port int32) *corev1.Service {
				return check.Service(name, check.OfType(corev1.ServiceTypeLoadBalancer), check.With(func(s *corev1.Service) {
					s.Spec.LoadBalancerClass = new("service-conformance/none")
					s.Spec.ExternalTrafficPolicy, s.Spec.HealthCheckNodePort = corev1.ServiceExternalTrafficPolicyLocal, port
				}))
			}
			port := cp.Arrange(ctx, local("first", 0)).Spec.HealthCheckNodePort
			cp.Restart(ctx)
			Expect(cp.Create(ctx, local("second", port))).To(check.BeRefusedNodePort(), "healthCheckNodePort %d is in use", port)
			cp.Arrange(ctx, local("control", 0))
		})

	check.It(spec.AllocRestartDuringCreates, "allocates unique cluster IPs to Services created before, during and after an API server restart", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, cp *check.ControlPlane) {
			createServicesDuringDisruption(ctx, cp, func(ctx context.Context) { cp.Restart(ctx) })
			services := cp.List(ctx)
			check.Record("Services created around the restart", "%d", len(services))
			owner := map[string]string{}
			for i := range services {
				ip := services[i].Spec.ClusterIP
				Expect(ip, check.As("the cluster IP of Service %s", services[i].Name)).To(check.BeInRange(cp.CIDR()))
				Expect(owner[ip], ranges.HeldTwice("cluster IP", ip, owner[ip], services[i].Name)).To(BeEmpty(), "%s belongs to %s and to %s", ip, owner[ip], services[i].Name)
				owner[ip] = services[i].Name
			}
			for ip := range owner {
				expectIPInUseRejected(ctx, cp, ip)
			}
		})
})

const (
	concurrentCreatorCount = 4
	// createsPerPhase is how many Services are created before the disruption, and again after it.
	createsPerPhase     = 40
	createRetryInterval = 20 * time.Millisecond
)

// createServicesDuringDisruption has several clients create Services before, during and after a call of disrupt. Creates may fail while disrupt runs.
func createServicesDuringDisruption(ctx context.Context, cp *check.ControlPlane, disrupt func(context.Context)) {
	ginkgo.GinkgoHelper()
	var before, after atomic.Int64
	var begun, done atomic.Bool
	// Before 1.33, kube-apiserver becomes ready only after it has rewritten the allocation bitmap. Each concurrent create makes that
	// write conflict, and the server gives up after four tries (runOnce in ipallocator/controller/repair.go). So with these
	// versions, each client pauses after its first successful create until the server is ready.
	needsPause := cp.OfVersion("<1.33")
	ready := make(chan struct{})
	firstPhaseDone := make(chan struct{})
	stopped := make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	defer func() { cancel(); <-stopped }()
	createLoop := func(int) {
		sawOutage := false
		for after.Load() < createsPerPhase && ctx.Err() == nil {
			_, err := cp.Client().CoreV1().Services(cp.Namespace()).Create(ctx, check.Service(cp.Name("storm")), metav1.CreateOptions{})
			refused := apierrors.IsInvalid(err) || apierrors.IsInternalError(err) && !begun.Load()
			switch {
			case refused && !transport.HasNoResponse(err):
				Expect(err).NotTo(HaveOccurred(), "creating a Service with a dynamically allocated cluster IP")
			case err != nil && !begun.Load() && !transport.Transient(err):
				check.Must(err) // the server has not been disrupted yet, so a retry would fail too
			case err != nil:
				sawOutage = begun.Load()
				select {
				case <-ctx.Done():
				case <-time.After(createRetryInterval):
				}
			case done.Load():
				after.Add(1)
			case sawOutage && needsPause:
				select {
				case <-ctx.Done():
				case <-ready:
				}
			case before.Add(1) == createsPerPhase:
				close(firstPhaseDone)
			}
		}
	}
	go func() {
		defer close(stopped)
		check.Guarded(func() { check.Concurrently(concurrentCreatorCount, createLoop) })
	}()
	select {
	case <-firstPhaseDone:
	case <-stopped: // a client goroutine has failed an assertion
		return
	case <-ctx.Done():
		check.Abort("fewer than %d Services could be created beforehand: %v", createsPerPhase, ctx.Err())
	}
	begun.Store(true)
	disrupt(ctx)
	done.Store(true)
	close(ready)
	select {
	case <-stopped:
	case <-ctx.Done():
		check.Abort("fewer than %d Services could be created afterwards: %v", createsPerPhase, ctx.Err())
	}
}
