// Package scenario describes Services, their endpoints and how both change, independently of any cluster.
// Nodes, pods and addresses are numbers, which an Environment resolves. Start at Scenario and Environment.Place.
//
// The generated checks and the differential tests both use this package to apply scenarios (Environment.Place) and to minimize failing ones (Shrink).
// The zero value of an optional field is its simplest case, so Shrink can simplify most fields just by clearing them.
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
	// AllPods also counts the host-network backends, numbered from Backends on. A Service never mixes them with pod-network backends.
	AllPods     = Backends + 2
	Externals   = 4 // external addresses of each IP family
	MaxServices = 3
	MaxPorts    = 8
	// maxUnnumberedPorts is how many of a Service's first ports may leave Port.Number unset.
	maxUnnumberedPorts = 2
)

// ShortTimeout is a session affinity timeout, in seconds, that may expire during a scenario. Other timeouts normally outlast the scenario.
const ShortTimeout = 1

// Backend pods listen on BackendPort and, if a scenario needs it, on SecondBackendPort (the highest valid port number), for TCP and UDP.
// Host-network backends listen only on Environment.HostPort, which scenarios refer to as BackendPort.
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
	// Pods holds the state of each backend pod, indexed by backend number. Only hand-written scenarios with explicit expected results may set this field.
	Pods [AllPods]PodState `json:"pods,omitzero"`
	// Node is the state of the one node that scenarios can change (ChangingNode). To use this field, call Environment.ControlNode first.
	Node Node `json:"node,omitzero"`
	// IdleSeconds is how long to wait after the previous state before applying this one.
	IdleSeconds int `json:"idleSeconds,omitempty"`
	// SlicesFirst deletes EndpointSlices before Services. It also deletes and recreates the EndpointSlices of any Service that is recreated.
	SlicesFirst bool `json:"slicesFirst,omitempty"`
	// Epilogue marks an extra state, such as a final deletion, that follows the states that the scenario mainly tests.
	Epilogue bool `json:"epilogue,omitempty"`
}

// PodState is the state of a backend's Pod.
type PodState string

// The states of a Pod. A terminating Pod still passes its readiness probe.
const (
	Ready       PodState = ""
	Unready     PodState = "unready"
	Terminating PodState = "terminating"
	Absent      PodState = "absent"
)

// Padding is repeated at the start of a port name to lengthen the name. Shrink removes the padding.
const Padding = "x"

// PortName returns the name of the backend pods' container port with the given protocol and number.
func PortName(protocol corev1.Protocol, number int32) string {
	if number == SecondBackendPort {
		return strings.ToLower(string(protocol)) + "-2"
	}
	return strings.ToLower(string(protocol))
}

// Selector names a group of backends.
type Selector string

// The predefined selectors. FrontHalf matches backends 0 and 1. BackHalf matches backends 2 to 4, which include UnreadyBackend.
const (
	AllBackends Selector = "all"
	FrontHalf   Selector = "front"
	BackHalf    Selector = "back"
	HostNetwork Selector = "host"
	// OnePod matches only backend 0, by several labels, like the selector of a Service for one member of a StatefulSet.
	OnePod Selector = "pod"
	// TwoLabels matches the same pods as FrontHalf, but by two labels, like the selectors of most Helm charts.
	TwoLabels Selector = "two-labels"
)

// UnreadyBackend is the number of the backend whose Pod is never ready. It is the last pod-network backend that the predefined selectors match.
const UnreadyBackend = 4

// Group returns the selector app=label, which matches the given backends. Those pods belong to one scenario, and State.Pods sets their readiness.
func Group(label string, backends ...int) Selector {
	return Selector(fmt.Sprint(label, "=", backends))
}

// Unready reports whether the given backend is the permanently unready pod. A selector built by Group, which contains "=", has no such pod.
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

// Labels returns the value for the Service's spec.selector.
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

// Ingress is an entry of status.loadBalancer.ingress. Address is the number of an external address, as in Service.External.
type Ingress struct {
	Address int                       `json:"address"`
	Mode    corev1.LoadBalancerIPMode `json:"mode,omitempty"`
	// Hostname also sets the entry's hostname and ports fields.
	Hostname bool `json:"hostname,omitempty"`
}

// Source is an entry of loadBalancerSourceRanges, named after the clients that it allows.
type Source string

// The source ranges. FirstPod is the client pod on node 0, and FirstExternal is the client FromOutside.
const (
	Everybody     Source = "everybody"
	Nobody        Source = "nobody"
	FirstPod      Source = "pod-0"
	FirstNode     Source = "node-0"
	FirstExternal Source = "external-0"
)

// Unused returns a source range that contains no client. Each number gives a different range.
func Unused(number int) Source { return Source(fmt.Sprintf(unusedSourceFormat, number)) }

const unusedSourceFormat = "unused-%d"

// Slice is a manually managed EndpointSlice. It keeps its ID from state to state, and may be created before its Service.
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

// PodsOf returns the numbers of the backends in the EndpointSlices of Service id.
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
	// Address is an alias of Pod that saved DNS scenarios may use. Parse moves its value to Pod.
	Address     int      `json:"address,omitempty"`
	Hostname    string   `json:"hostname,omitempty"`
	Ready       *bool    `json:"ready,omitempty"`
	Serving     *bool    `json:"serving,omitempty"`
	Terminating *bool    `json:"terminating,omitempty"`
	Node        NodeName `json:"node,omitempty"`
	// Zones and Nodes are topology hints, given as node numbers: forZones gets the zones of those nodes, and forNodes gets their names.
	Zones []int `json:"zones,omitempty"`
	Nodes []int `json:"nodes,omitempty"`
}

// Elsewhere is a node number for Endpoint.Zones and Endpoint.Nodes that yields a hint for a nonexistent zone or node.
const Elsewhere = Nodes

// NodeName selects the nodeName of an endpoint.
type NodeName string

// The choices of nodeName: the pod's real node, unset, the next node, and a node that does not exist.
const (
	OwnNode     NodeName = ""
	NoNode      NodeName = "none"
	OtherNode   NodeName = "other"
	UnknownNode NodeName = "unknown"
)

// IdleBefore returns how long to wait before applying s.States[index].
func (s Scenario) IdleBefore(index int) time.Duration {
	if index == 0 {
		return 0
	}
	return time.Duration(s.States[index].IdleSeconds) * time.Second
}

// Idles reports whether the scenario has an idle period between any two states.
func (s Scenario) Idles() bool {
	return slices.ContainsFunc(s.States[1:], func(state State) bool { return state.IdleSeconds > 0 })
}

// Service returns the Service with the given ID, or nil.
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

// Contends reports whether a Service requests a specific cluster IP, which another API client could allocate first.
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

// HasClusterIP reports whether the Service is neither headless nor of type ExternalName.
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
