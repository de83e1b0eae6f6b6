package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Kind determines whether a Service has a cluster IP. The zero value means Virtual.
type Kind string

// The kinds of Service.
const (
	Virtual      Kind = "virtual"
	Headless     Kind = "headless"
	ExternalName Kind = "alias"
)

// Service describes a Kubernetes Service in one State. The same ID in different states means the same Service.
type Service struct {
	ID   int  `json:"id"`
	Kind Kind `json:"kind,omitempty"`
	// Incarnation is a counter. If it differs from the previous state's value, the Service is deleted and immediately recreated.
	Incarnation int `json:"incarnation,omitempty"`
	// Inherits is the ID of a Service in the previous state. This Service is created with that Service's cluster IPs and node ports.
	Inherits *int `json:"inherits,omitempty"`
	// Address, if not 0, requests a specific cluster IP: the nth of Environment.FreeClusterIPs. Equal values request the same IP.
	Address int `json:"address,omitempty"`
	// Type applies to a Virtual Service, and defaults to ClusterIP.
	Type corev1.ServiceType `json:"type,omitempty"`
	// Families is "4", "6", "46" or "64". An ExternalName Service has none.
	Families string `json:"families,omitempty"`
	// PreferDualStack sets ipFamilyPolicy to PreferDualStack, and requests only the first IP family. Families must then list all cluster families.
	PreferDualStack bool   `json:"preferDualStack,omitempty"`
	Ports           []Port `json:"ports,omitempty"`
	// Target is the externalName. "service N" stands for the DNS name of another Service.
	Target string `json:"target,omitempty"`
	// Digit starts the Service's name with a digit. LongName pads the name to as many as 63 characters, of which only the last differs between Services.
	Digit    bool `json:"digit,omitempty"`
	LongName bool `json:"longName,omitempty"`
	// PrefixName names the Service so that the name of each PrefixName Service with a lower ID is a prefix of its name.
	PrefixName bool `json:"prefixName,omitempty"`
	// Labeled gives the Service a label and an annotation that mean nothing to Kubernetes.
	Labeled bool `json:"labeled,omitempty"`
	// Managed adds what tools and controllers typically add: a generateName, labels, annotations and, if Ingress is set, a status condition.
	Managed bool `json:"managed,omitempty"`
	// OtherProxy sets the label service.kubernetes.io/service-proxy-name.
	OtherProxy bool     `json:"otherProxy,omitempty"`
	Selector   Selector `json:"selector,omitempty"`
	// Mirrored writes an Endpoints object in place of the Service's Slices, whose endpoints must be ready.
	Mirrored bool `json:"mirrored,omitempty"`
	// InternalLocal and ExternalLocal set the traffic policies to Local.
	InternalLocal bool `json:"internalLocal,omitempty"`
	ExternalLocal bool `json:"externalLocal,omitempty"`
	// Leftovers sets externalName and loadBalancerIP, as if left over from another type. They have no effect on the types ClusterIP and NodePort.
	Leftovers bool `json:"leftovers,omitempty"`
	// Affinity sets sessionAffinity to ClientIP. AffinityTimeout is in seconds, and must outlast the scenario unless the check tests expiry.
	AffinityTimeout int32  `json:"affinityTimeout,omitempty"`
	Affinity        bool   `json:"affinity,omitempty"`
	Distribution    string `json:"distribution,omitempty"`
	PublishNotReady bool   `json:"publishNotReady,omitempty"`
	// External are the externalIPs. Each number stands for one address of each of the Service's families.
	External []int `json:"external,omitempty"`

	// The remaining fields apply to type LoadBalancer.

	// Provisioned means that the implementation provisions a load balancer and sets the status. Otherwise the test writes Ingress to the status.
	Provisioned bool      `json:"provisioned,omitempty"`
	Ingress     []Ingress `json:"ingress,omitempty"`
	// HostnameIngress appends a status.loadBalancer.ingress entry that has a hostname but no IP.
	HostnameIngress bool `json:"hostnameIngress,omitempty"`
	// Requests is the ID of another Provisioned Service. This Service sets loadBalancerIP to the first load balancer IP that the other was given.
	Requests *int `json:"requests,omitempty"`
	// SingleAddressPool takes the address of a Provisioned Service from a pool with a single address.
	SingleAddressPool bool `json:"singleAddressPool,omitempty"`
	// Pending means that a Provisioned Service need not have an address yet.
	Pending bool `json:"pending,omitempty"`
	// Sources are the loadBalancerSourceRanges.
	Sources []Source `json:"sources,omitempty"`
	// NoBalancerPorts sets allocateLoadBalancerNodePorts to false.
	NoBalancerPorts bool `json:"noBalancerPorts,omitempty"`
}

// Port is a port of a Service.
type Port struct {
	Name     string          `json:"name,omitempty"`
	Protocol corev1.Protocol `json:"protocol"`
	// Number is the port number. It defaults to a number that no other scenario in the Environment uses.
	Number int32 `json:"number,omitempty"`
	// Target is the targetPort, and defaults to BackendPort. Without a selector it has no effect, and can be any number.
	Target int32 `json:"target,omitempty"`
	// TargetByName sets targetPort to the name of the container port (see PortName) instead of its number.
	TargetByName bool `json:"targetByName,omitempty"`
	// NodePort, if not 0, is a placeholder for a free node port to request. Equal values in one scenario stand for the same port.
	NodePort    int    `json:"nodePort,omitempty"`
	AppProtocol string `json:"appProtocol,omitempty"`
	// SameAsNodePort uses the requested node port in place of Number.
	SameAsNodePort bool `json:"sameAsNodePort,omitempty"`
}

const firstDefaultPort = 1000

// nameOf returns metadata.name for Service id, based on its settings in the current state, or else in the first state that has the Service.
func (p *Applier) nameOf(id int) string {
	if p.env.ServiceName != nil {
		return p.env.ServiceName(id)
	}
	v := &Service{}
	for _, state := range slices.Concat([]State{p.state}, p.scenario.States) {
		if found := state.Service(id); found != nil {
			v = found
			break
		}
	}
	name := fmt.Sprintf("%d-service-", p.slot)
	if !v.Digit {
		name = "s" + name
	}
	if v.LongName {
		name += strings.Repeat("x", max(0, p.longNameLength(id)-len(name)-1))
	}
	if v.PrefixName && !v.LongName {
		return name + strings.Repeat("0", id+1)
	}
	return fmt.Sprint(name, id)
}

// longNameLength returns the length to which a Service with LongName is padded. The length is safe for the port names of every state.
func (p *Applier) longNameLength(id int) int {
	length := validation.DNS1035LabelMaxLength
	for _, state := range p.scenario.States {
		if v := state.Service(id); v != nil && p.env.MaxServiceName != nil {
			for _, port := range v.Ports {
				length = min(length, p.env.MaxServiceName(p.env.Namespace, port.Name))
			}
		}
	}
	return length
}

func (p *Applier) buildService(v *Service) *corev1.Service {
	svc := &corev1.Service{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{Name: p.nameOf(v.ID), Namespace: p.env.Namespace},
	}
	spec := &svc.Spec
	for i, port := range v.Ports {
		spec.Ports = append(spec.Ports, p.buildPort(v, i, port))
	}
	switch v.Kind {
	case ExternalName:
		spec.Type, spec.ExternalName = corev1.ServiceTypeExternalName, v.Target
		var id int
		if n, _ := fmt.Sscanf(v.Target, "service %d", &id); n == 1 {
			spec.ExternalName = p.DNSName(id) + ".cluster.local"
		}
		return svc
	case Headless:
		spec.Type, spec.ClusterIP = corev1.ServiceTypeClusterIP, corev1.ClusterIPNone
	default:
		spec.Type, spec.ClusterIP = cmp.Or(v.Type, corev1.ServiceTypeClusterIP), p.requestedAddress(v)
	}
	spec.IPFamilyPolicy, spec.PublishNotReadyAddresses = new(corev1.IPFamilyPolicySingleStack), v.PublishNotReady
	if len(v.Families) > 1 {
		spec.IPFamilyPolicy = new(corev1.IPFamilyPolicyRequireDualStack)
	}
	for _, f := range v.IPFamilies() {
		spec.IPFamilies = append(spec.IPFamilies, p.env.Family(f))
	}
	if v.OtherProxy {
		svc.Labels = map[string]string{"service.kubernetes.io/service-proxy-name": "conformance-none"}
	}
	if v.Labeled {
		svc.Annotations = map[string]string{"example.com/team": "web"}
		svc.Labels = labels.Merge(svc.Labels, svc.Annotations)
	}
	if v.Managed {
		added := map[string]string{"example.com/managed-by": "a-tool", "example.com/release": "stable"}
		svc.GenerateName, svc.Labels, svc.Annotations = "web-", labels.Merge(svc.Labels, added), labels.Merge(svc.Annotations, added)
	}
	spec.Selector = v.Selector.Labels()
	if v.InternalLocal {
		spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
	}
	if v.ExternalLocal {
		spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
	}
	if v.Affinity {
		spec.SessionAffinity = corev1.ServiceAffinityClientIP
		if v.AffinityTimeout != 0 {
			spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: new(v.AffinityTimeout)}}
		}
	}
	if v.Leftovers && !v.IsLoadBalancer() {
		spec.ExternalName, spec.LoadBalancerIP = "leftover.example.com", "203.0.113.1"
	}
	spec.TrafficDistribution = nilIfZero(v.Distribution)
	for _, number := range v.External {
		spec.ExternalIPs = append(spec.ExternalIPs, p.externalIPsOf(number, spec.IPFamilies)...)
	}
	if v.IsLoadBalancer() {
		p.addLoadBalancer(svc, v)
	}
	if v.PreferDualStack {
		spec.IPFamilyPolicy, spec.IPFamilies = new(corev1.IPFamilyPolicyPreferDualStack), spec.IPFamilies[:1]
	}
	return svc
}

func nilIfZero[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

func (p *Applier) buildPort(v *Service, index int, port Port) corev1.ServicePort {
	out := corev1.ServicePort{
		Name: port.Name, Protocol: port.Protocol, AppProtocol: nilIfZero(port.AppProtocol),
		Port:       p.env.loadBalancerPort(cmp.Or(port.Number, int32(firstDefaultPort+(p.slot%Slots*MaxServices+v.ID)*maxUnnumberedPorts+index))),
		TargetPort: intstr.FromInt32(cmp.Or(port.Target, BackendPort)),
	}
	if v.Selector.inHostNetwork() {
		out.TargetPort = intstr.FromInt32(p.env.HostPort)
		if port.Number == BackendPort {
			out.Port = p.env.HostPort
		}
	}
	if port.TargetByName {
		out.TargetPort = intstr.FromString(PortName(port.Protocol, port.Target))
	}
	if port.NodePort != 0 && p.env.FreeNodePort != nil {
		if p.nodePorts[port.NodePort] == 0 {
			p.nodePorts[port.NodePort] = p.env.FreeNodePort()
		}
		out.NodePort = p.nodePorts[port.NodePort]
		if port.SameAsNodePort {
			out.Port = out.NodePort
		}
	}
	return out
}

func (p *Applier) externalIPsOf(number int, families []corev1.IPFamily) (ips []string) {
	for _, family := range families {
		ips = append(ips, nthAddress(p.env.Externals, family, (p.slot*Externals+number)%(Externals*p.env.Capacity())).String())
	}
	return ips
}

func (p *Applier) addLoadBalancer(svc *corev1.Service, v *Service) {
	spec := &svc.Spec
	if v.NoBalancerPorts {
		spec.AllocateLoadBalancerNodePorts = new(false)
	}
	for _, source := range v.Sources {
		for _, family := range spec.IPFamilies {
			for _, r := range p.sourceRanges(source, family) {
				if !slices.Contains(spec.LoadBalancerSourceRanges, r.String()) {
					spec.LoadBalancerSourceRanges = append(spec.LoadBalancerSourceRanges, r.String())
				}
			}
		}
	}
	if v.Provisioned {
		spec.LoadBalancerClass, svc.Annotations = p.env.LoadBalancerClass, p.env.LoadBalancerAnnotations
		if v.SingleAddressPool {
			svc.Annotations = labels.Merge(svc.Annotations, p.env.SingleAddressPool)
		}
		if v.Requests != nil {
			spec.LoadBalancerIP = p.firstIngressIPs[*v.Requests]
		}
		return
	}
	spec.LoadBalancerClass = new(testobjects.NoLoadBalancerClass)
	for _, in := range v.Ingress {
		for _, ip := range p.externalIPsOf(in.Address, spec.IPFamilies) {
			point := corev1.LoadBalancerIngress{IP: ip, IPMode: nilIfZero(in.Mode)}
			if in.Hostname && len(spec.Ports) > 0 {
				point.Hostname, point.Ports = "lb.example.com", []corev1.PortStatus{{Port: spec.Ports[0].Port, Protocol: spec.Ports[0].Protocol}}
			}
			svc.Status.LoadBalancer.Ingress = append(svc.Status.LoadBalancer.Ingress, point)
		}
	}
	if v.HostnameIngress {
		svc.Status.LoadBalancer.Ingress = append(svc.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{Hostname: "other-lb.example.com"})
	}
	if v.Managed && len(v.Ingress) > 0 {
		svc.Status.Conditions = []metav1.Condition{{
			Type: "example.com/Provisioned", Status: metav1.ConditionTrue, Reason: "Provisioned", LastTransitionTime: metav1.Unix(1e9, 0),
		}}
	}
}
