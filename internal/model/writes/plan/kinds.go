package plan

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
)

// Kind is a template for a Service, such as a headless or a NodePort Service. Kinds differ in which cluster IPs and node ports they hold.
type Kind struct {
	Name string
	// Needs lists the requirements that allow such a Service. If the server refuses to create the Service, the first requirement fails.
	Needs       []spec.ID
	DualStack   bool
	Terminating bool
	edits       []edit
	live        *Kind // the kind that this one is a terminating copy of, if any
}

// The kinds that checks refer to by name.
var (
	ClusterIP    = &Kind{Name: "a ClusterIP Service", Needs: ids(spec.APITypeClusterIP)}
	ExternalName = &Kind{Name: "an ExternalName Service", Needs: ids(spec.APITypeExternalName), edits: []edit{toExternalName}}
	NodePort     = &Kind{Name: "a NodePort Service", Needs: ids(spec.APITypeNodePort), edits: []edit{toNodePort}}
	LoadBalancer = &Kind{Name: "a LoadBalancer Service with two ports", Needs: ids(spec.APITypeLoadBalancer), edits: []edit{toLoadBalancer, addSelector, addPort}}
	HealthCheck  = &Kind{Name: "a LoadBalancer Service with a health check node port", Needs: ids(spec.APITypeLoadBalancer), edits: []edit{toLoadBalancer, setLocalPolicy}}
	NoNodePorts  = &Kind{
		Name: "a LoadBalancer Service without node ports", Needs: ids(spec.APILoadBalancerNodePortsDisabled), edits: []edit{toLoadBalancer, setLocalPolicy, setAllocateNodePorts(false)},
	}
	Terminating = &Kind{Name: "a terminating NodePort Service", Needs: ids(spec.AllocFinalizerKeeps), Terminating: true, edits: []edit{toNodePort}}
	DualStack   = &Kind{Name: "a RequireDualStack Service", Needs: ids(spec.APIRequireDualStack), DualStack: true, edits: []edit{requireDualStack}}
	OtherFamily = &Kind{Name: "a Service of the secondary IP family", Needs: ids(spec.APIIPFamiliesChosen), DualStack: true, edits: []edit{setFamilies(1)}}

	// TerminatingClusterIP replaces Terminating for implementations that do not claim node ports.
	TerminatingClusterIP = &Kind{Name: "a terminating ClusterIP Service", Needs: ids(spec.AllocFinalizerKeeps), Terminating: true}
)

// Kinds lists all kinds that the plan covers.
var Kinds = []*Kind{
	ClusterIP,
	{Name: "a Service with external IPs", Needs: ids(spec.APIExternalTrafficPolicyDefault), edits: []edit{addExternalIP, addSelector, setLocalPolicy}},
	{Name: "a headless Service", Needs: ids(spec.APIClusterIPNone), edits: []edit{makeHeadless, addSelector}},
	{Name: "a headless Service without a selector", Needs: ids(spec.APIHeadlessSelectorlessFamilies), edits: []edit{makeHeadless}},
	ExternalName,
	NodePort,
	{Name: "a Service whose TCP and UDP ports share a node port", Needs: ids(spec.APINodePortShared), edits: []edit{toNodePort, setLocalPolicy, addPort, addSharedPorts}},
	LoadBalancer,
	HealthCheck,
	NoNodePorts,
	{
		Name: "a LoadBalancer Service with only a requested node port", Needs: ids(spec.APILoadBalancerNodePortsExplicit),
		edits: []edit{toLoadBalancer, setAllocateNodePorts(false), addPort, func(s *corev1.Service, e *Env) { lastPort(s).NodePort = e.Port("own") }},
	},
	Terminating,
	OtherFamily,
	DualStack,
	{
		Name: "a PreferDualStack LoadBalancer Service with the secondary IP family first", Needs: ids(spec.APIIPFamiliesChosen), DualStack: true,
		edits: []edit{toLoadBalancer, setLocalPolicy, preferDualStack, setFamilies(1, 0)},
	},
	{Name: "a dual-stack headless Service", Needs: ids(spec.APIHeadlessFamilies), DualStack: true, edits: []edit{makeHeadless, addSelector, preferDualStack}},
}

// terminating returns a copy of k for a Service that has been deleted, but still exists because of a finalizer.
func (k *Kind) terminating() *Kind {
	deleted := *k
	deleted.Name, deleted.Terminating, deleted.live = k.Name+" that is terminating", true, k
	return &deleted
}

// Manifest returns an unnamed Service of this kind, as a user would write it.
func (k *Kind) Manifest(e *Env) *corev1.Service {
	s := &corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		// This label makes proxies ignore the Service.
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"service.kubernetes.io/service-proxy-name": "service-conformance-none"}},
		Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, Ports: []corev1.ServicePort{{Name: "web", Port: 80}}},
	}
	if k.Terminating {
		addFinalizer(s, e)
	}
	combineEdits(k.edits...)(s, e)
	return s
}

// RequestValues makes a manifest request every cluster IP and node port that the server would otherwise choose.
func RequestValues(s *corev1.Service, e *Env) {
	if hasClusterIP(s) {
		s.Spec.ClusterIP = e.IP("own", e.family(s, 0))
		if isDualStack(s) {
			s.Spec.ClusterIPs = []string{s.Spec.ClusterIP, e.IP("own", e.family(s, 1))}
		}
	}
	for i := range s.Spec.Ports {
		if p := &s.Spec.Ports[i]; allocatesNodePorts(s) && p.NodePort == 0 {
			p.NodePort = e.Port(p.Name)
		}
	}
	if writes.NeedsHealthCheck(&s.Spec) {
		s.Spec.HealthCheckNodePort = e.Port("health check")
	}
}
