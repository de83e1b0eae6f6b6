package steps

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Setting changes a Service or its endpoints. Many settings, such as TypeNodePort, do nothing if the implementation lacks the feature (Builder.Supports).
type Setting func(*Draft)

// Draft is a Service and its endpoints under construction. Each Setting modifies it.
type Draft struct {
	*scenario.Service
	Endpoints      []scenario.Endpoint
	hasManualSlice bool
	builder        *Builder
}

// All combines settings.
func All(settings ...Setting) Setting {
	return func(d *Draft) {
		for _, set := range settings {
			set(d)
		}
	}
}

func ifSupported(id spec.ID, set Setting) Setting {
	return func(d *Draft) {
		if d.builder.Supports(id) {
			set(d)
		}
	}
}

// Selects gives the Service a selector that matches exactly the given pods. A pod has only one label, so any two selectors in a scenario must match either the
// same pods or disjoint sets. Selects can be used only in steps that state their expected results with Traffic.Gets.
func Selects(backends ...Backend) Setting {
	return func(d *Draft) {
		label := d.builder.Names[d.ID]
		for _, v := range d.builder.State().Services {
			if v.Selector.Selects(backends[0].Pod) {
				label = v.Selector.Labels()["app"]
			}
		}
		d.Selector = scenario.Group(label, backendNumbers(backends)...)
	}
}

// Selector gives the Service one of the predefined selectors of package scenario. Unlike Selects, it works in steps whose results the oracle computes.
func Selector(s scenario.Selector) Setting {
	return ifSupported(spec.ProxySelectorAllLabels, func(d *Draft) { d.Selector = s })
}

// Endpoints lists exactly these backends in a manually managed EndpointSlice.
func Endpoints(backends ...Backend) Setting {
	return func(d *Draft) {
		d.Endpoints, d.hasManualSlice = nil, true
		for _, b := range backends {
			d.Endpoints = append(d.Endpoints, scenario.Endpoint(b))
		}
	}
}

func setType(t corev1.ServiceType) Setting { return func(d *Draft) { d.Kind, d.Type = "", t } }

// These settings change the Service's spec. TypeLoadBalancer uses a class that no controller implements, so only the Ingress setting fills in the status.
var (
	TypeClusterIP            = setType("")
	TypeNodePort             = ifSupported(spec.ProxyNodePortReachable, setType(corev1.ServiceTypeNodePort))
	TypeLoadBalancer         = setType(corev1.ServiceTypeLoadBalancer)
	TypeExternalName Setting = func(d *Draft) { d.Kind, d.Target = scenario.ExternalName, "host.example.com" }

	InternalLocal           = ifSupported(spec.ProxyInternalLocalNodeEndpoints, func(d *Draft) { d.InternalLocal = true })
	InternalCluster Setting = func(d *Draft) { d.InternalLocal = false }
	ExternalLocal           = ifSupported(spec.ProxyExternalLocalNodeEndpoints, func(d *Draft) { d.ExternalLocal = true })
	ExternalCluster Setting = func(d *Draft) { d.ExternalLocal = false }

	AffinityClientIP         = ifSupported(spec.ProxyAffinityClientIP, func(d *Draft) { d.Affinity = true })
	AffinityNone     Setting = func(d *Draft) { d.Affinity = false }

	PreferClose             = ifSupported(spec.ProxyTrafficDistributionSameZone, func(d *Draft) { d.Distribution = corev1.ServiceTrafficDistributionPreferClose })
	PreferSameNode          = ifSupported(spec.ProxyTrafficDistributionSameNode, func(d *Draft) { d.Distribution = corev1.ServiceTrafficDistributionPreferSameNode })
	PublishNotReady         = ifSupported(spec.ProxyPublishNotReadyTraffic, func(d *Draft) { d.PublishNotReady = true })
	NoNodePorts     Setting = func(d *Draft) { d.NoBalancerPorts = true }
)

// Exposed gives the Service node ports, an external IP and, if load balancers are supported, a load balancer IP.
var Exposed = All(TypeNodePort, ExternalIPs(0), Ingress(1))

// OtherProxy sets or removes the label service.kubernetes.io/service-proxy-name.
func OtherProxy(on bool) Setting { return func(d *Draft) { d.OtherProxy = on } }

// Family is an IP family of the cluster.
type Family int

// Primary and Secondary are the cluster's first and second IP family. Despite the numbers, Primary need not be IPv4.
const (
	Primary   Family = 4
	Secondary Family = 6
)

// Families sets ipFamilies. The default is Primary.
func Families(families ...Family) Setting {
	return func(d *Draft) {
		d.Families = ""
		for _, f := range families {
			d.Families += string(rune('0' + f))
		}
	}
}

// DualStack gives the Service both IP families.
var DualStack = Families(Primary, Secondary)

// TCP returns a TCP Service port.
func TCP(name string, number, target int32) scenario.Port {
	return scenario.Port{Name: name, Protocol: corev1.ProtocolTCP, Number: number, Target: target}
}

// UDP returns a UDP Service port.
func UDP(name string, number, target int32) scenario.Port {
	return scenario.Port{Name: name, Protocol: corev1.ProtocolUDP, Number: number, Target: target}
}

// Ports replaces the Service's ports.
func Ports(ports ...scenario.Port) Setting { return func(d *Draft) { d.Ports = slices.Clone(ports) } }

// PortNumber sets the port number of all the Service's ports. 0 selects numbers that no other Service uses.
func PortNumber(number int32) Setting {
	return func(d *Draft) {
		for i := range d.Ports {
			d.Ports[i].Number = number
		}
	}
}

var portWithoutEndpoints = TCP("idle", DefaultPort+2, 0)

// IdlePortFirst inserts a port without endpoints at the start of the Service's ports.
func IdlePortFirst(d *Draft) { d.Ports = slices.Insert(d.Ports, 0, portWithoutEndpoints) }

// OnlyProtocol removes the ports of other protocols.
func OnlyProtocol(protocol corev1.Protocol) Setting {
	return func(d *Draft) {
		d.Ports = slices.DeleteFunc(d.Ports, func(p scenario.Port) bool { return p.Protocol != protocol })
	}
}

// ExternalIPs sets externalIPs. Each number, from 0 to 3, stands for an address: ExternalIPs(1) and Ingress(1) use the same IP.
func ExternalIPs(numbers ...int) Setting {
	return ifSupported(spec.ProxyExternalIPReachable, func(d *Draft) { d.External = numbers })
}

// Ingress makes a LoadBalancer Service whose status has one IP for each number. The numbers stand for the same addresses as in ExternalIPs.
func Ingress(numbers ...int) Setting {
	return ifSupported(spec.ProxyLoadBalancerReachable, func(d *Draft) {
		d.Type, d.Ingress = corev1.ServiceTypeLoadBalancer, nil
		for _, number := range numbers {
			d.Ingress = append(d.Ingress, scenario.Ingress{Address: number})
		}
	})
}

// IPMode sets the ipMode of each load balancer IP.
func IPMode(mode corev1.LoadBalancerIPMode) Setting {
	return func(d *Draft) {
		for i := range d.Ingress {
			d.Ingress[i].Mode = mode
		}
	}
}

// SourceRanges sets loadBalancerSourceRanges.
func SourceRanges(sources ...scenario.Source) Setting {
	return ifSupported(spec.ProxyLoadBalancerSourceRanges, func(d *Draft) { d.Sources = sources })
}

// The remaining settings can be used only in steps whose expected results package oracle computes, that is, steps without Traffic.Gets.

// RequestsClusterIP sets spec.clusterIP. The number, 1 or higher, stands for an IP, so Services with the same number request the same IP.
func RequestsClusterIP(number int) Setting { return func(d *Draft) { d.Address = number } }

// NodePortSets is the highest number that RequestsNodePorts accepts. It exceeds the number of Services, so one set of node ports is always free.
const NodePortSets = scenario.MaxServices + 1

// RequestsNodePorts requests a specific node port for each port. Equal numbers request the same node ports.
func RequestsNodePorts(number int) Setting {
	return ifSupported(spec.ProxyNodePortReachable, func(d *Draft) {
		d.Type = cmp.Or(d.Type, corev1.ServiceTypeNodePort)
		for i := range d.Ports {
			d.Ports[i].NodePort = number + i*NodePortSets
		}
	})
}

// Provisioned lets the implementation provision a load balancer. It uses only TCP and a unique port number, because some implementations need that.
var Provisioned = All(TypeLoadBalancer, OnlyProtocol(corev1.ProtocolTCP), PortNumber(0), func(d *Draft) { d.Provisioned = true })

// RequestsAddressOf sets loadBalancerIP to the first load balancer IP that the named Service was given.
func RequestsAddressOf(service string) Setting {
	return func(d *Draft) { d.Requests = new(d.builder.serviceID(service)) }
}

// SingleAddressPool takes the load balancer IP from a pool with a single address.
func SingleAddressPool(d *Draft) { d.SingleAddressPool = true }

// Pending sets whether it is acceptable that a Provisioned Service has no load balancer address yet.
func Pending(on bool) Setting { return func(d *Draft) { d.Pending = on } }
