// Package scenario describes Services, their endpoints and how both change, independently of any cluster.
// Nodes, pods and addresses are numbers, which an Environment resolves. Start at Scenario and Environment.Place.
//
// The generated checks and the differential tests share this model, its applier (Placement) and its shrinker.
// The zero value of every optional field is the ordinary case, so Shrink needs to know only the few other fields.
package scenario

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Limits of a scenario. Backend i runs on node i%Nodes.
const (
	Nodes    = 3
	Backends = 6
	// The backends from Backends up to AllPods use the host network. A Service has only one of the two kinds.
	AllPods     = Backends + 2
	Externals   = 4 // external addresses of each IP family
	MaxServices = 3
	MaxPorts    = 8
	// defaultPorts is the number of ports of a Service that may leave their number to the default.
	defaultPorts = 2
)

// ShortTimeout is the one affinity timeout, in seconds, that need not outlast a scenario.
const ShortTimeout = 1

// Backends listen on both of these ports, for TCP and UDP. In the host network they have only the first, which stands for
// Environment.HostPort. The second is the highest that the API accepts.
const (
	BackendPort       = 8080
	SecondBackendPort = 65535
)

// Scenario is a sequence of states. An object that a state omits is deleted.
type Scenario struct {
	States []State `json:"states"`
}

// State is the objects that exist at one time, and the traffic and DNS queries that test them.
type State struct {
	Services  []Service  `json:"services"`
	Slices    []Slice    `json:"slices,omitempty"`
	Probes    []Probe    `json:"probes,omitempty"`
	Questions []Question `json:"questions,omitempty"`
	// Pods has the state of each backend, by its number. Only table rows with explicit expected results can change it.
	Pods [AllPods]PodState `json:"pods,omitzero"`
	// Node is the state of the ChangingNode. It needs Environment.ControlNode.
	Node Node `json:"node,omitzero"`
	// IdleSeconds pass between the previous state and this one.
	IdleSeconds int `json:"idleSeconds,omitempty"`
	// SlicesFirst deletes EndpointSlices before Services. Those of a Service that is replaced are then replaced too.
	SlicesFirst bool `json:"slicesFirst,omitempty"`
	// Epilogue marks a state that was appended after the states that the scenario was planned for.
	Epilogue bool `json:"epilogue,omitempty"`
}

// PodState is the state of a backend's Pod.
type PodState string

// The states of a Pod. One that is terminating still passes its readiness probe.
const (
	Ready       PodState = ""
	Unready     PodState = "unready"
	Terminating PodState = "terminating"
	Absent      PodState = "absent"
)

// Kind determines whether a Service has a cluster IP. The zero value means Virtual.
type Kind string

// The kinds of Service.
const (
	Virtual      Kind = "virtual"
	Headless     Kind = "headless"
	ExternalName Kind = "alias"
)

// Service keeps its ID from state to state.
type Service struct {
	ID   int  `json:"id"`
	Kind Kind `json:"kind,omitempty"`
	// Incarnation replaces the Service if it differs from the previous state: it is deleted, and created again at once.
	Incarnation int `json:"incarnation,omitempty"`
	// Inherits is the ID of a Service of the previous state, whose cluster IPs and node ports this one is created with.
	Inherits *int `json:"inherits,omitempty"`
	// Address requests a specific cluster IP if it is not 0. Equal values stand for the same one. See SimilarAddresses.
	Address int `json:"address,omitempty"`
	// Type applies to a Virtual Service, and defaults to ClusterIP.
	Type corev1.ServiceType `json:"type,omitempty"`
	// Families is "4", "6", "46" or "64". An ExternalName Service has none.
	Families string `json:"families,omitempty"`
	// PreferDualStack requests only the first of them. Families must list all that the cluster has.
	PreferDualStack bool   `json:"preferDualStack,omitempty"`
	Ports           []Port `json:"ports,omitempty"`
	// Target is the externalName. "service N" stands for the DNS name of another Service.
	Target string `json:"target,omitempty"`
	// Digit starts the name with a digit. LongName pads it to 63 characters, of which only the last is unique.
	Digit    bool `json:"digit,omitempty"`
	LongName bool `json:"longName,omitempty"`
	// PrefixName gives it a name that starts with those of all such Services with a lower ID.
	PrefixName bool `json:"prefixName,omitempty"`
	// Labeled gives it a label and an annotation that mean nothing to Kubernetes.
	Labeled bool `json:"labeled,omitempty"`
	// Managed gives it what tools and controllers add: a generateName, more labels and annotations, and a condition beside its Ingress.
	Managed bool `json:"managed,omitempty"`
	// OtherProxy sets the label service.kubernetes.io/service-proxy-name.
	OtherProxy bool     `json:"otherProxy,omitempty"`
	Selector   Selector `json:"selector,omitempty"`
	// Mirrored writes an Endpoints object in place of the Service's Slices, whose endpoints must be ready.
	Mirrored bool `json:"mirrored,omitempty"`
	// InternalLocal and ExternalLocal set the traffic policies to Local.
	InternalLocal bool `json:"internalLocal,omitempty"`
	ExternalLocal bool `json:"externalLocal,omitempty"`
	// Leftovers sets externalName and loadBalancerIP, which have no effect on the types ClusterIP and NodePort.
	Leftovers bool `json:"leftovers,omitempty"`
	// Affinity sets sessionAffinity to ClientIP. AffinityTimeout is in seconds. It must outlast the scenario, unless sessions are timed.
	AffinityTimeout int32  `json:"affinityTimeout,omitempty"`
	Affinity        bool   `json:"affinity,omitempty"`
	Distribution    string `json:"distribution,omitempty"`
	PublishNotReady bool   `json:"publishNotReady,omitempty"`
	// External are the externalIPs. Each number stands for one address of each of the Service's families.
	External []int `json:"external,omitempty"`

	// The remaining fields apply to type LoadBalancer.

	// Provisioned leaves the load balancer and its status to the implementation. Otherwise the status is Ingress.
	Provisioned bool      `json:"provisioned,omitempty"`
	Ingress     []Ingress `json:"ingress,omitempty"`
	// HostnameIngress adds a last entry that has only a hostname.
	HostnameIngress bool `json:"hostnameIngress,omitempty"`
	// Requests sets loadBalancerIP to the first address that the Provisioned Service with this ID got.
	Requests *int `json:"requests,omitempty"`
	// SingleAddressPool takes the address of a Provisioned Service from a pool that has only one.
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
	// Number defaults to one that no other placed scenario uses.
	Number int32 `json:"number,omitempty"`
	// Target is the targetPort, and defaults to BackendPort. Without a selector it has no effect, and can be any number.
	Target int32 `json:"target,omitempty"`
	// TargetByName refers to it by its PortName.
	TargetByName bool `json:"targetByName,omitempty"`
	// NodePort requests a specific node port if it is not 0. Equal values stand for the same port.
	NodePort    int    `json:"nodePort,omitempty"`
	AppProtocol string `json:"appProtocol,omitempty"`
	// SameAsNodePort uses the requested node port in place of Number.
	SameAsNodePort bool `json:"sameAsNodePort,omitempty"`
}

// Padding is repeated at the start of a port name to make it longer. Shrink removes it.
const Padding = "x"

// PortName is the name of a container port of the backends.
func PortName(protocol corev1.Protocol, number int32) string {
	if number == SecondBackendPort {
		return strings.ToLower(string(protocol)) + "-2"
	}
	return strings.ToLower(string(protocol))
}

// Selector names a group of backends.
type Selector string

// The selectors. The back half includes UnreadyBackend.
const (
	AllBackends Selector = "all"
	FrontHalf   Selector = "front"
	BackHalf    Selector = "back"
	HostNetwork Selector = "host"
	// OnePod has several labels, like the selector of a Service for one member of a StatefulSet.
	OnePod Selector = "pod"
	// TwoLabels selects the front half by two labels, as the selectors of most charts do.
	TwoLabels Selector = "two-labels"
)

// UnreadyBackend is the last backend that selectors match. Its Pod is not ready.
const UnreadyBackend = 4

// Group returns the selector app=label, for a scenario that has backends of its own. These have that label, and the states in State.Pods.
func Group(label string, backends ...int) Selector {
	return Selector(fmt.Sprint(label, "=", backends))
}

// Unready reports whether the Pod of a backend that the selector matches is not ready.
func (s Selector) Unready(backend int) bool {
	return backend == UnreadyBackend && !strings.Contains(string(s), "=")
}

func (s Selector) inHostNetwork() bool { return s.Selects(Backends) || s.Selects(Backends+1) }

// Selects reports whether the selector matches a backend.
func (s Selector) Selects(backend int) bool {
	if _, backends, isGroup := strings.Cut(string(s), "="); isGroup {
		return strings.ContainsRune(backends, rune('0'+backend))
	}
	if backend >= Backends {
		return s == HostNetwork
	}
	return backend <= UnreadyBackend && (s == AllBackends || s == halfOf(backend) || s == OnePod && backend == 0 || s == TwoLabels && halfOf(backend) == FrontHalf)
}

// Labels returns the selector as a Service has it.
func (s Selector) Labels() map[string]string {
	if label, _, isGroup := strings.Cut(string(s), "="); isGroup {
		return map[string]string{"app": label}
	}
	switch s {
	case "":
		return nil
	case OnePod:
		return Labels(0)
	case TwoLabels:
		return map[string]string{"app": string(AllBackends), "half": string(FrontHalf)}
	case AllBackends, HostNetwork:
		return map[string]string{"app": string(s)}
	}
	return map[string]string{"half": string(s)}
}

func halfOf(backend int) Selector {
	if backend < 2 {
		return FrontHalf
	}
	return BackHalf
}

// Labels returns the labels that a backend needs for selectors to match it.
func Labels(backend int) map[string]string {
	if backend >= Backends {
		return HostNetwork.Labels()
	}
	if backend > UnreadyBackend {
		return map[string]string{"number": fmt.Sprint(backend)}
	}
	return map[string]string{"app": string(AllBackends), "half": string(halfOf(backend)), "number": fmt.Sprint(backend)}
}

// Ingress is an entry of status.loadBalancer.ingress, with the number of an external address.
type Ingress struct {
	Address int                       `json:"address"`
	Mode    corev1.LoadBalancerIPMode `json:"mode,omitempty"`
	// Hostname adds a hostname and the status of a port.
	Hostname bool `json:"hostname,omitempty"`
}

// Source is a source range, named after the clients in it.
type Source string

// The source ranges. FirstPod is the client pod on node 0, and FirstExternal is the client FromOutside.
const (
	Everybody     Source = "everybody"
	Nobody        Source = "nobody"
	FirstPod      Source = "pod-0"
	FirstNode     Source = "node-0"
	FirstExternal Source = "external-0"
)

// Unused returns one of several different source ranges that have no client in them.
func Unused(number int) Source { return Source(fmt.Sprintf(unusedFormat, number)) }

const unusedFormat = "unused-%d"

// Slice is a manually managed EndpointSlice. It keeps its ID from state to state, and may precede its Service.
type Slice struct {
	ID      int `json:"id"`
	Service int `json:"service"`
	// Family is 4 or 6.
	Family    int         `json:"family"`
	Ports     []SlicePort `json:"ports,omitempty"`
	Endpoints []Endpoint  `json:"endpoints,omitempty"`
	// TargetRefs makes each endpoint refer to its Pod.
	TargetRefs bool `json:"targetRefs,omitempty"`
}

func (l *Slice) inHostNetwork() bool {
	return slices.ContainsFunc(l.Endpoints, func(e Endpoint) bool { return e.Pod >= Backends })
}

// InHostNetwork reports whether the backends of a Service use the host network.
func (s *State) InHostNetwork(v *Service) bool {
	return v.Selector.inHostNetwork() || slices.ContainsFunc(s.Slices, func(l Slice) bool { return l.Service == v.ID && l.inHostNetwork() })
}

// PodsOf returns the backends that the EndpointSlices of the Service with an ID list.
func (s *State) PodsOf(id int) (pods []int) {
	for _, l := range s.Slices {
		for _, e := range l.Endpoints {
			if l.Service == id {
				pods = append(pods, e.Pod)
			}
		}
	}
	return pods
}

// SlicePort is a port of an EndpointSlice. Zero values leave the field unset.
type SlicePort struct {
	Name     *string         `json:"name,omitempty"`
	Protocol corev1.Protocol `json:"protocol,omitempty"`
	Number   int32           `json:"number,omitempty"`
}

// Endpoint is an endpoint of an EndpointSlice.
type Endpoint struct {
	// Pod is the number of a backend.
	Pod int `json:"pod"`
	// Address is what saved DNS scenarios may have in place of Pod. Parse moves it there.
	Address     int      `json:"address,omitempty"`
	Hostname    string   `json:"hostname,omitempty"`
	Ready       *bool    `json:"ready,omitempty"`
	Serving     *bool    `json:"serving,omitempty"`
	Terminating *bool    `json:"terminating,omitempty"`
	Node        NodeName `json:"node,omitempty"`
	// Zones and Nodes are hints, for the zones and names of the nodes with these numbers.
	Zones []int `json:"zones,omitempty"`
	Nodes []int `json:"nodes,omitempty"`
}

// Elsewhere stands in a hint for a zone or a node that does not exist.
const Elsewhere = Nodes

// NodeName selects the nodeName of an endpoint.
type NodeName string

// The node names: the correct one, none, that of the next node, and one that no node has.
const (
	OwnNode     NodeName = ""
	NoNode      NodeName = "none"
	OtherNode   NodeName = "other"
	UnknownNode NodeName = "unknown"
)

// IdleBefore returns the time that passes before the state with an index is written.
func (s Scenario) IdleBefore(index int) time.Duration {
	if index == 0 {
		return 0
	}
	return time.Duration(s.States[index].IdleSeconds) * time.Second
}

// Idles reports whether time passes between any two states.
func (s Scenario) Idles() bool {
	return slices.ContainsFunc(s.States[1:], func(state State) bool { return state.IdleSeconds > 0 })
}

// Service returns the Service with an ID, or nil.
func (s *State) Service(id int) *Service {
	if i := slices.IndexFunc(s.Services, func(v Service) bool { return v.ID == id }); i >= 0 {
		return &s.Services[i]
	}
	return nil
}

// SameObjects reports whether two states have the same Services and EndpointSlices.
func (s *State) SameObjects(other *State) bool {
	return reflect.DeepEqual(s.Services, other.Services) && reflect.DeepEqual(s.Slices, other.Slices)
}

// Contends reports whether the state requests a cluster IP, which another client may take first.
func (s *State) Contends() bool {
	return slices.ContainsFunc(s.Services, func(v Service) bool { return v.Inherits != nil || v.Address != 0 })
}

// IPFamilies returns Families as the numbers 4 and 6.
func (v *Service) IPFamilies() (families []int) {
	for _, digit := range v.Families {
		families = append(families, int(digit-'0'))
	}
	return families
}

// HasClusterIP reports whether the Service is Virtual.
func (v *Service) HasClusterIP() bool { return v.Kind != Headless && v.Kind != ExternalName }

// IsLoadBalancer reports whether the fields for load balancers apply.
func (v *Service) IsLoadBalancer() bool {
	return v.HasClusterIP() && v.Type == corev1.ServiceTypeLoadBalancer
}

// Clone returns a deep copy of a scenario or of a part of one.
func Clone[T Scenario | State](original T) (clone T) {
	data, _ := json.Marshal(original) // these types always encode and decode
	_ = json.Unmarshal(data, &clone)
	return clone
}
