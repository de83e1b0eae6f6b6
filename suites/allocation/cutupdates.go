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
	// goings is for how many updates clients wait a little longer than for the one before, for the last one longer than an update takes.
	goings = 24
	// goingsAgain is how often they do so at most until some have gone in the middle of an update, and fewGone how many are enough. Of a server that always answers
	// before, nothing is asked.
	goingsAgain, fewGone = 8, 3
)

var _ = ginkgo.Describe("updates whose client goes away", func() {
	of := func(u updated, options ...any) {
		check.It(spec.AllocCutUpdateLeaksNothing, "does not leak "+u.what+" if the client disconnects mid-update", append(options, u.isOfOne)...)
	}
	of(fromAlias)
	of(secondFamily, check.DualStack())
	of(portOfNewType)
	of(furtherPort)
	of(healthPort, check.Claiming(spec.FeatureHealthCheckNodePort))
})

// isOfOne demands of updates whose client did not wait for the answer that what they ask for is the Service's, or can be had by another one.
func (u updated) isOfOne(ctx context.Context, cp *check.ControlPlane) {
	stored, cut, sent := 0, 0, 0
	var whole time.Duration // what an update takes that a client waits for
	var services []*corev1.Service
	started := time.Now()
	for i := 0; cut < fewGone && i <= goings*goingsAgain || i <= goings && time.Since(started) < roundsTime; i++ {
		if len(services) == 0 {
			services = u.createServices(ctx, cp)
		}
		before := services[0]
		services = services[1:]
		w := u.wants(ctx, cp, cp.FreeNodePorts(ctx, 1)[0])
		patience := whole * time.Duration(1+i%goings) * 3 / 2 / goings
		short, gone := context.WithTimeout(ctx, patience)
		if i == 0 {
			gone()
			short, gone = context.WithCancel(ctx)
		}
		began := time.Now()
		_, err := cp.Ask(short, http.MethodPatch, cp.Path(before.Name), "application/merge-patch+json", []byte(specPatch(u.fields(before, w))))
		gone()
		sent++
		switch took := time.Since(began); {
		case i == 0:
			check.Must(err)
			whole = took
		case err == nil:
			whole = min(whole, took)
		default:
			cut++
		}
		next := w.next(cp)
		check.Converge(ctx, fmt.Sprintf("%s is either assigned to that Service or free", u.what), named, func(g Gomega) {
			persisted := func() bool {
				now := cp.Get(ctx, before.Name)
				g.Expect(now).To(check.BeAccepted())
				return w.isHeldBy(now.Service)
			}
			if !persisted() {
				// The server may persist the update between the read and the create, which can take all the time allowed.
				if created := cp.Create(ctx, next); created.Accepted() || !persisted() {
					g.Expect(created).To(check.BeAccepted(), "%s must be free: an update of %s requested it but was not persisted (client timeout: %s)", u.what, before.Name, patience)
					return
				}
			}
			stored++
		})
		cp.Do(ctx, http.MethodDelete, cp.Path(next.Name), "", nil)
		Expect(cp.Delete(ctx, before.Name)).To(check.BeAccepted())
	}
	check.Record("updates", "%d sent, %d persisted, %d interrupted by a client disconnect", sent, stored, cut)
}

// createServices returns Services that can be updated without delay. Those that gain a cluster IP come in batches, to share one wait.
func (u updated) createServices(ctx context.Context, cp *check.ControlPlane) (services []*corev1.Service) {
	const batch = 5
	for range batch {
		if services = append(services, cp.Arrange(ctx, check.Service(cp.Name("updated"), u.from...))); u.port {
			return services
		}
	}
	cp.AwaitNextSecond(ctx, services[batch-1])
	return services
}

// isHeldBy reports whether a Service has what an update asked for.
func (w *wanted) isHeldBy(svc *corev1.Service) bool {
	if w.ip != "" {
		return slices.Contains(svc.Spec.ClusterIPs, w.ip)
	}
	return svc.Spec.HealthCheckNodePort == w.port || slices.ContainsFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort == w.port })
}

// wanted is what an update asks for that has to be allocated: a free address and a free node port. ports are two entries of a Service of type NodePort.
type wanted struct {
	ip     string
	family corev1.IPFamily // of ip
	port   int32
	ports  string
}

// updated is an update that has something allocated, and what it is made to.
type updated struct {
	what   string
	from   []check.ServiceOption
	fields func(before *corev1.Service, w *wanted) string // of the spec, as JSON without braces
	ip     bool                                           // an address of the primary family is allocated
	second bool                                           // an address of the other family is
	port   bool                                           // a node port is
}

func specPatch(fields string) string {
	return fmt.Sprintf(`{"spec":{%s}}`, strings.TrimSuffix(fields, ","))
}

// The updates that have something allocated.
var (
	fromAlias = updated{
		what: "the cluster IP for a change from ExternalName", ip: true, from: []check.ServiceOption{check.ExternalName("example.org")},
		fields: func(_ *corev1.Service, w *wanted) string {
			return fmt.Sprintf(`"type":"NodePort","externalName":null,"clusterIP":%q,"ports":%s,`, w.ip, w.ports)
		},
	}
	secondFamily = updated{
		what: "the cluster IP for an upgrade to dual-stack", second: true,
		from: []check.ServiceOption{check.With(func(s *corev1.Service) { s.Spec.IPFamilyPolicy = new(corev1.IPFamilyPolicySingleStack) })},
		fields: func(before *corev1.Service, w *wanted) string {
			return fmt.Sprintf(`"type":"NodePort","ipFamilyPolicy":"RequireDualStack","clusterIPs":[%q,%q],"ipFamilies":[%q,%q],"ports":%s,`,
				before.Spec.ClusterIP, w.ip, before.Spec.IPFamilies[0], w.family, w.ports)
		},
	}
	portOfNewType = updated{
		what: "the node port for a change to NodePort", port: true,
		fields: func(_ *corev1.Service, w *wanted) string {
			return fmt.Sprintf(`"type":"NodePort","ports":%s,`, w.ports)
		},
	}
	furtherPort = updated{
		what: "the node port for an added port", port: true, from: []check.ServiceOption{check.OfType(corev1.ServiceTypeNodePort)},
		fields: func(_ *corev1.Service, w *wanted) string { return fmt.Sprintf(`"ports":%s,`, w.ports) },
	}
	healthPort = updated{
		what: "the requested healthCheckNodePort", port: true,
		fields: func(_ *corev1.Service, w *wanted) string {
			ports := strings.Replace(w.ports, fmt.Sprintf(`"nodePort":%d`, w.port), `"nodePort":0`, 1)
			return fmt.Sprintf(`"type":"LoadBalancer","loadBalancerClass":"service-conformance/none","externalTrafficPolicy":"Local","healthCheckNodePort":%d,"ports":%s,`, w.port, ports)
		},
	}
)

// wants is what the update asks for: a free address or the free port.
func (u updated) wants(ctx context.Context, cp *check.ControlPlane, port int32) *wanted {
	w := &wanted{port: port}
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

// next is a Service that asks for the same.
func (w *wanted) next(cp *check.ControlPlane) *corev1.Service {
	if w.ip != "" {
		return check.Service(cp.Name("next"), check.WithClusterIP(w.ip), check.WithFamilies(w.family))
	}
	return check.Service(cp.Name("next"), onNodePort(int(w.port)))
}
