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
	// A sweep is a series of timeoutsPerSweep updates, whose client timeouts grow from almost zero to 1.5 times the duration of an update.
	timeoutsPerSweep = 24
	// The sweep is repeated up to maxSweeps times, until at least wantedDisconnects updates have been interrupted. If the server
	// always responds before the client times out, the check passes.
	maxSweeps, wantedDisconnects = 8, 3
)

var _ = ginkgo.Describe("updates whose client goes away", func() {
	declare := func(u allocatingUpdate, options ...any) {
		check.It(spec.AllocCutUpdateLeaksNothing, "does not leak "+u.valueName+" if the client disconnects mid-update", append(options, u.expectNoLeakOnDisconnect)...)
	}
	declare(updateFromExternalName)
	declare(updateToDualStack, check.DualStack())
	declare(updateToNodePort)
	declare(updateAddingNodePort)
	declare(updateAddingHealthCheckPort, check.Claiming(spec.FeatureHealthCheckNodePort))
})

// expectNoLeakOnDisconnect disconnects mid-update, and asserts that the requested IP or port is then either in the Service or free.
func (u allocatingUpdate) expectNoLeakOnDisconnect(ctx context.Context, cp *check.ControlPlane) {
	stored, disconnects, sent := 0, 0, 0
	var updateTime time.Duration // the duration of the fastest complete update
	var services []*corev1.Service
	started := time.Now()
	for i := 0; disconnects < wantedDisconnects && i <= timeoutsPerSweep*maxSweeps || i <= timeoutsPerSweep && time.Since(started) < roundsTimeBudget; i++ {
		if len(services) == 0 {
			services = u.createServices(ctx, cp)
		}
		before := services[0]
		services = services[1:]
		w := u.chooseIPOrPort(ctx, cp, cp.FreeNodePorts(ctx, 1)[0])
		timeout := updateTime * time.Duration(1+i%timeoutsPerSweep) * 3 / 2 / timeoutsPerSweep
		requestCtx, cancel := context.WithTimeout(ctx, timeout)
		if i == 0 {
			cancel()
			requestCtx, cancel = context.WithCancel(ctx)
		}
		began := time.Now()
		_, err := cp.Ask(requestCtx, http.MethodPatch, cp.Path(before.Name), "application/merge-patch+json", []byte(specPatch(u.specFields(before, w))))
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
		next := w.competingService(cp)
		check.Converge(ctx, fmt.Sprintf("%s is either assigned to that Service or free", u.valueName), staticReuseTimeout, func(g Gomega) {
			persisted := func() bool {
				now := cp.Get(ctx, before.Name)
				g.Expect(now).To(check.BeAccepted())
				return w.isHeldBy(now.Service)
			}
			if !persisted() {
				// If the create is rejected, read the Service again: the server may have persisted the update since the first read.
				created := cp.Create(ctx, next)
				if created.Accepted() || !persisted() {
					g.Expect(created).To(check.BeAccepted(), "%s must be free: an update of %s requested it but was not persisted (client timeout: %s)", u.valueName, before.Name, timeout)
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

// createServices returns Services to update. kube-apiserver's repair loop may wrongly release a cluster IP that is allocated in the same second in which its
// Service was created. So for an update that allocates a cluster IP, createServices creates a batch of Services, and then waits for the next second.
func (u allocatingUpdate) createServices(ctx context.Context, cp *check.ControlPlane) (services []*corev1.Service) {
	const batch = 5
	for range batch {
		services = append(services, cp.Arrange(ctx, check.Service(cp.Name("updated"), u.initialOptions...)))
		if u.allocatesNodePort {
			return services
		}
	}
	cp.AwaitNextSecond(ctx, services[batch-1])
	return services
}

func (w *requestedIPOrPort) isHeldBy(svc *corev1.Service) bool {
	if w.ip != "" {
		return slices.Contains(svc.Spec.ClusterIPs, w.ip)
	}
	return svc.Spec.HealthCheckNodePort == w.port || slices.ContainsFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort == w.port })
}

// requestedIPOrPort is the free cluster IP or node port that an update requests.
type requestedIPOrPort struct {
	ip        string
	family    corev1.IPFamily
	port      int32
	portsJSON string // the value of spec.ports for the update
}

// allocatingUpdate is an update of a Service that makes the API server allocate a cluster IP or node port.
type allocatingUpdate struct {
	valueName      string                                                    // names the allocated value in titles and messages
	initialOptions []check.ServiceOption                                     // configure the Service before the update
	specFields     func(before *corev1.Service, w *requestedIPOrPort) string // the spec fields to patch, as JSON without braces

	allocatesPrimaryIP, allocatesSecondaryIP, allocatesNodePort bool
}

func specPatch(fields string) string {
	return fmt.Sprintf(`{"spec":{%s}}`, strings.TrimSuffix(fields, ","))
}

// These are the updates that the checks interrupt.
var (
	updateFromExternalName = allocatingUpdate{
		valueName: "the cluster IP for a change from ExternalName", allocatesPrimaryIP: true, initialOptions: []check.ServiceOption{check.ExternalName("example.org")},
		specFields: func(_ *corev1.Service, w *requestedIPOrPort) string {
			return fmt.Sprintf(`"type":"NodePort","externalName":null,"clusterIP":%q,"ports":%s,`, w.ip, w.portsJSON)
		},
	}
	updateToDualStack = allocatingUpdate{
		valueName: "the cluster IP for an upgrade to dual-stack", allocatesSecondaryIP: true,
		initialOptions: []check.ServiceOption{check.With(func(s *corev1.Service) { s.Spec.IPFamilyPolicy = new(corev1.IPFamilyPolicySingleStack) })},
		specFields: func(before *corev1.Service, w *requestedIPOrPort) string {
			return fmt.Sprintf(`"type":"NodePort","ipFamilyPolicy":"RequireDualStack","clusterIPs":[%q,%q],"ipFamilies":[%q,%q],"ports":%s,`,
				before.Spec.ClusterIP, w.ip, familyOf(before.Spec.ClusterIP), w.family, w.portsJSON)
		},
	}
	updateToNodePort = allocatingUpdate{
		valueName: "the node port for a change to NodePort", allocatesNodePort: true,
		specFields: func(_ *corev1.Service, w *requestedIPOrPort) string {
			return fmt.Sprintf(`"type":"NodePort","ports":%s,`, w.portsJSON)
		},
	}
	updateAddingNodePort = allocatingUpdate{
		valueName: "the node port for an added port", allocatesNodePort: true, initialOptions: []check.ServiceOption{check.OfType(corev1.ServiceTypeNodePort)},
		specFields: func(_ *corev1.Service, w *requestedIPOrPort) string { return fmt.Sprintf(`"ports":%s,`, w.portsJSON) },
	}
	updateAddingHealthCheckPort = allocatingUpdate{
		valueName: "the requested healthCheckNodePort", allocatesNodePort: true,
		specFields: func(_ *corev1.Service, w *requestedIPOrPort) string {
			ports := strings.Replace(w.portsJSON, fmt.Sprintf(`"nodePort":%d`, w.port), `"nodePort":0`, 1)
			return fmt.Sprintf(`"type":"LoadBalancer","loadBalancerClass":"service-conformance/none","externalTrafficPolicy":"Local","healthCheckNodePort":%d,"ports":%s,`, w.port, ports)
		},
	}
)

// chooseIPOrPort picks the value for the update to request: a free cluster IP, or the given free node port.
func (u allocatingUpdate) chooseIPOrPort(ctx context.Context, cp *check.ControlPlane, port int32) *requestedIPOrPort {
	w := &requestedIPOrPort{port: port}
	switch {
	case u.allocatesPrimaryIP:
		w.ip, w.family = freeClusterIP(ctx, cp), cp.PrimaryFamily()
	case u.allocatesSecondaryIP:
		w.family = cp.OtherFamily()
		w.ip = cp.FreeClusterIPs(ctx, w.family, 1)[0].String()
	}
	first := int32(0)
	if u.allocatesNodePort {
		first = port
	}
	w.portsJSON = fmt.Sprintf(`[{"name":"a","port":80,"nodePort":%d},{"name":"b","port":81}]`, first)
	return w
}

func (w *requestedIPOrPort) competingService(cp *check.ControlPlane) *corev1.Service {
	if w.ip != "" {
		return check.Service(cp.Name("next"), check.WithClusterIP(w.ip), check.WithFamilies(w.family))
	}
	return check.Service(cp.Name("next"), requestingNodePort(int(w.port)))
}
