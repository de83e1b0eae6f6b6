package allocation

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const (
	// timeoutSteps is the number of steps in a sweep of the client's timeout, from near zero to 1.5 times an update's duration.
	timeoutSteps = 24
	// The sweep is repeated, up to maxSweeps times, until enoughDisconnects updates were interrupted. A server that
	// always responds before the timeout passes.
	maxSweeps, enoughDisconnects = 8, 3
)

var _ = ginkgo.Describe("updates whose client goes away", func() {
	declare := func(u allocatingUpdate, options ...any) {
		check.It(spec.AllocCutUpdateLeaksNothing, "does not leak "+u.what+" if the client disconnects mid-update", append(options, u.expectNoLeakOnDisconnect)...)
	}
	declare(fromExternalName)
	declare(toDualStack, check.DualStack())
	declare(toNodePort)
	declare(addNodePort)
	declare(addHealthCheckPort, check.Claiming(spec.FeatureHealthCheckNodePort))
})

// expectNoLeakOnDisconnect asserts that after a client disconnects mid-update, the requested value is the Service's or free.
func (u allocatingUpdate) expectNoLeakOnDisconnect(ctx context.Context, cp *check.ControlPlane) {
	stored, disconnects, sent := 0, 0, 0
	var updateTime time.Duration // the duration of the fastest complete update
	var services []*corev1.Service
	started := time.Now()
	for i := 0; disconnects < enoughDisconnects && i <= timeoutSteps*maxSweeps || i <= timeoutSteps && time.Since(started) < roundsBudget; i++ {
		if len(services) == 0 {
			services = u.createServices(ctx, cp)
		}
		before := services[0]
		services = services[1:]
		w := u.chooseValue(ctx, cp, cp.FreeNodePorts(ctx, 1)[0])
		timeout := updateTime * time.Duration(1+i%timeoutSteps) * 3 / 2 / timeoutSteps
		requestCtx, cancel := context.WithTimeout(ctx, timeout)
		if i == 0 {
			cancel()
			requestCtx, cancel = context.WithCancel(ctx)
		}
		began := time.Now()
		_, err := cp.Ask(requestCtx, http.MethodPatch, cp.Path(before.Name), "application/merge-patch+json", []byte(specPatch(u.fields(before, w))))
		cancel()
		sent++
		switch took := time.Since(began); {
		case i == 0:
			check.Must(err)
			updateTime = took
		case err == nil:
			updateTime = min(updateTime, took)
		default:
			disconnects++
		}
		next := w.next(cp)
		check.Converge(ctx, fmt.Sprintf("%s is either assigned to that Service or free", u.what), staticReuseTimeout, func(g Gomega) {
			persisted := func() bool {
				now := cp.Get(ctx, before.Name)
				g.Expect(now).To(check.BeAccepted())
				return w.isHeldBy(now.Service)
			}
			if !persisted() {
				// The server may persist the update between the read and the create, and the create can use up the timeout. So read again.
				if created := cp.Create(ctx, next); created.Accepted() || !persisted() {
					g.Expect(created).To(check.BeAccepted(), "%s must be free: an update of %s requested it but was not persisted (client timeout: %s)", u.what, before.Name, timeout)
					return
				}
			}
			stored++
		})
		cp.Do(ctx, http.MethodDelete, cp.Path(next.Name), "", nil)
		Expect(cp.Delete(ctx, before.Name)).To(check.BeAccepted())
	}
	check.Record("updates", "%d sent, %d persisted, %d interrupted by a client disconnect", sent, stored, disconnects)
}

// createServices returns Services that can be updated without delay. Those that gain a cluster IP come in batches, to share one wait.
func (u allocatingUpdate) createServices(ctx context.Context, cp *check.ControlPlane) (services []*corev1.Service) {
	const batch = 5
	for range batch {
		services = append(services, cp.Arrange(ctx, check.Service(cp.Name("updated"), u.from...)))
		if u.port {
			return services
		}
	}
	cp.AwaitNextSecond(ctx, services[batch-1])
	return services
}

func (w *requestedValue) isHeldBy(svc *corev1.Service) bool {
	if w.ip != "" {
		return slices.Contains(svc.Spec.ClusterIPs, w.ip)
	}
	return svc.Spec.HealthCheckNodePort == w.port || slices.ContainsFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort == w.port })
}

// requestedValue is the free cluster IP or node port that an update requests. ports is the JSON of two spec.ports entries.
type requestedValue struct {
	ip     string
	family corev1.IPFamily // declare ip
	port   int32
	ports  string
}

// allocatingUpdate is an update that makes the server allocate a value. from configures the Service before the update.
type allocatingUpdate struct {
	what   string
	from   []check.ServiceOption
	fields func(before *corev1.Service, w *requestedValue) string // the spec fields to patch, as JSON without braces
	ip     bool                                                   // allocates a cluster IP of the primary family
	second bool                                                   // allocates a cluster IP of the secondary family
	port   bool                                                   // allocates a node port
}

func specPatch(fields string) string {
	return fmt.Sprintf(`{"spec":{%s}}`, strings.TrimSuffix(fields, ","))
}

// These are the updates that the checks interrupt.
var (
	fromExternalName = allocatingUpdate{
		what: "the cluster IP for a change from ExternalName", ip: true, from: []check.ServiceOption{check.ExternalName("example.org")},
		fields: func(_ *corev1.Service, w *requestedValue) string {
			return fmt.Sprintf(`"type":"NodePort","externalName":null,"clusterIP":%q,"ports":%s,`, w.ip, w.ports)
		},
	}
	toDualStack = allocatingUpdate{
		what: "the cluster IP for an upgrade to dual-stack", second: true,
		from: []check.ServiceOption{check.With(func(s *corev1.Service) { s.Spec.IPFamilyPolicy = new(corev1.IPFamilyPolicySingleStack) })},
		fields: func(before *corev1.Service, w *requestedValue) string {
			return fmt.Sprintf(`"type":"NodePort","ipFamilyPolicy":"RequireDualStack","clusterIPs":[%q,%q],"ipFamilies":[%q,%q],"ports":%s,`,
				before.Spec.ClusterIP, w.ip, before.Spec.IPFamilies[0], w.family, w.ports)
		},
	}
	toNodePort = allocatingUpdate{
		what: "the node port for a change to NodePort", port: true,
		fields: func(_ *corev1.Service, w *requestedValue) string {
			return fmt.Sprintf(`"type":"NodePort","ports":%s,`, w.ports)
		},
	}
	addNodePort = allocatingUpdate{
		what: "the node port for an added port", port: true, from: []check.ServiceOption{check.OfType(corev1.ServiceTypeNodePort)},
		fields: func(_ *corev1.Service, w *requestedValue) string { return fmt.Sprintf(`"ports":%s,`, w.ports) },
	}
	addHealthCheckPort = allocatingUpdate{
		what: "the requested healthCheckNodePort", port: true,
		fields: func(_ *corev1.Service, w *requestedValue) string {
			ports := strings.Replace(w.ports, fmt.Sprintf(`"nodePort":%d`, w.port), `"nodePort":0`, 1)
			return fmt.Sprintf(`"type":"LoadBalancer","loadBalancerClass":"service-conformance/none","externalTrafficPolicy":"Local","healthCheckNodePort":%d,"ports":%s,`, w.port, ports)
		},
	}
)

// chooseValue picks the value for the update to request: a free cluster IP, or the given free node port.
func (u allocatingUpdate) chooseValue(ctx context.Context, cp *check.ControlPlane, port int32) *requestedValue {
	w := &requestedValue{port: port}
	switch {
	case u.ip:
		w.ip, w.family = freeAddress(ctx, cp), cp.PrimaryFamily()
	case u.second:
		w.family = cp.OtherFamily()
		w.ip = cp.FreeClusterIPs(ctx, w.family, 1)[0].String()
	}
	first := int32(0)
	if u.port {
		first = port
	}
	w.ports = fmt.Sprintf(`[{"name":"a","port":80,"nodePort":%d},{"name":"b","port":81}]`, first)
	return w
}

// next returns another Service that requests the same value.
func (w *requestedValue) next(cp *check.ControlPlane) *corev1.Service {
	if w.ip != "" {
		return check.Service(cp.Name("next"), check.WithClusterIP(w.ip), check.WithFamilies(w.family))
	}
	return check.Service(cp.Name("next"), onNodePort(int(w.port)))
}
