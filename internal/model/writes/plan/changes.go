package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/service-conformance/conformance/framework/spec"
)

// Change is something that a client does to a Service.
type Change struct {
	Name string
	// Needs are the requirements that say what the server does with it. The first must apply to the implementation.
	Needs     []spec.ID
	DualStack bool
	// Field is the one that an option sets, or that an invalid change makes invalid.
	Field   string
	Invalid bool

	when  condition
	edit  edit
	verbs []Verb    // if not those of an update
	parts []*Change // of a composed change
}

func change(name string, needs []spec.ID, when condition, edits ...edit) *Change {
	return &Change{Name: name, Needs: needs, when: when, edit: all(edits...)}
}

func (c *Change) dualStack() *Change {
	c.DualStack = true
	return c
}

func (c *Change) by(verbs ...Verb) *Change {
	c.verbs = verbs
	return c
}

// Verbs returns those that can express the change.
func (c *Change) Verbs() []Verb {
	if c.verbs == nil {
		return UpdateVerbs
	}
	return c.verbs
}

// AppliesTo reports whether the change makes sense for a manifest.
func (c *Change) AppliesTo(manifest *corev1.Service) bool { return c.when(manifest) }

// Of returns a changed copy of a Service.
func (c *Change) Of(s *corev1.Service, e *Env) *corev1.Service {
	s = s.DeepCopy()
	c.edit(s, e)
	return s
}

var (
	always     = both()
	typeChange = ids(spec.APITypeChange)
	fromAlias  = ids(spec.APIClusterIPFromExternalName, spec.AllocUpdateToClusterIP, spec.APITypeChange)
	portChange = ids(spec.APINodePortChosen)
	upgrade    = ids(spec.APIDualStackUpgrade)
	downgrade  = ids(spec.APIDualStackDowngrade, spec.AllocDowngradeReleasesSecondary)
	// blanking are the verbs that send the whole list of ports. With the others, a field that is left out keeps its value.
	blanking = []Verb{Update, MergePatch, Replace}
)

// The changes that checks name.
var (
	AddLabel = change("add a label", ids(spec.APIMetadataPreserved), always, func(s *corev1.Service, _ *Env) {
		s.Labels = labels.Merge(s.Labels, labels.Set{"conformance.example.org/changed": "true"})
	})
	Deletion        = change("delete it", ids(spec.APIDeleteRemoves), always).by(Delete, DeleteCollection)
	RemoveFinalizer = change("remove the last finalizer", ids(spec.AllocFinalizerKeeps), isTerminating, func(s *corev1.Service, _ *Env) { s.Finalizers = nil })

	ToClusterIP    = change("change the type to ClusterIP", typeChange, not(isClusterIP), toClusterIP)
	ToExternalName = change("change the type to ExternalName", typeChange, not(isExternalName), toExternalName)
	ToNodePort     = change("change the type to NodePort", typeChange, both(not(isNodePort), not(isHeadless)), toNodePort)
	ToLoadBalancer = change("change the type to LoadBalancer", typeChange, both(not(isLoadBalancer), not(isHeadless)), toLoadBalancer)
	ToHealthCheck  = change("change to a LoadBalancer with policy Local", typeChange, both(not(isLoadBalancer), not(isHeadless), not(isLocal)), toLoadBalancer, local)

	ToRequestedIP          = change("change to a requested cluster IP", fromAlias, isExternalName, toClusterIP, requestClusterIP)
	ToRequestedNodePort    = change("change to a requested node port", portChange, both(not(isExposed), not(isHeadless)), toNodePort, requestNodePort)
	ToRequestedHealthCheck = change("change to a requested health check node port", ids(spec.APIHealthCheckNodePortChosen), both(not(hasHealthCheck), not(isHeadless)),
		toLoadBalancer, local, requestHealthCheck)

	PolicyToLocal   = change("set externalTrafficPolicy to Local", ids(spec.APIExternalTrafficPolicyValues), both(isExposed, not(isLocal)), local)
	PolicyToCluster = change("set externalTrafficPolicy to Cluster", ids(spec.APIExternalTrafficPolicyValues), both(isExposed, isLocal),
		set(func(s *corev1.ServiceSpec) { s.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyCluster }))

	AddPort          = change("add a port", ids(spec.APISpecPreserved), always, addPort)
	AddRequestedPort = change("add a port with a requested node port", portChange, isExposed, addPort, requestNodePort)
	ChangeNodePort   = change("request another node port", ids(spec.APINodePortChanged), isExposed, requestNodePort)
	EnableNodePorts  = change("enable allocateLoadBalancerNodePorts", ids(spec.APILoadBalancerNodePortsDefault), both(isLoadBalancer, not(allocates)), allocateNodePorts(true))
	RemoveNodePorts  = change("remove the node ports, without allocateLoadBalancerNodePorts", ids(spec.APILoadBalancerNodePortsRemoved), both(isLoadBalancer, hasNodePort),
		allocateNodePorts(false), removeNodePorts)

	Upgrade          = change("upgrade to RequireDualStack", upgrade, both(not(isDualStack), not(isExternalName)), requireDualStack).dualStack()
	UpgradeRequested = change("upgrade with a requested secondary cluster IP", upgrade, both(not(isDualStack), hasAddress), preferDualStack, requestSecondaryIP).dualStack()
	Downgrade        = change("downgrade to SingleStack", downgrade, isDualStack, singleStack).dualStack()
	ToDualStack      = change("change to a dual-stack ClusterIP", fromAlias, isExternalName, toClusterIP, preferDualStack).dualStack()
	ToOtherFamily    = change("change to a ClusterIP of the secondary family", fromAlias, isExternalName, toClusterIP, families(1)).dualStack()
)

// requestEverything names each value of a new Service, so that it shows if a rejected create keeps one.
var requestEverything = change("request all of its values", ids(spec.AllocStaticExact), hasAddress, RequestValues).by(Create)

// Changes are the valid changes that can affect what a Service holds.
var Changes = []*Change{
	AddLabel, Deletion, RemoveFinalizer,

	ToClusterIP, ToExternalName, ToNodePort, ToLoadBalancer, ToHealthCheck, ToRequestedIP, ToRequestedNodePort, ToRequestedHealthCheck,
	change("change to a LoadBalancer without allocateLoadBalancerNodePorts", ids(spec.APILoadBalancerNodePortsDisabled), both(not(isLoadBalancer), not(isHeadless)),
		keepNodePorts, toLoadBalancer, allocateNodePorts(false)),
	change("change to a headless Service", fromAlias, isExternalName, toClusterIP, headless),
	change("change the type to ClusterIP, and remove a port", typeChange, both(isExposed, hasTwoPorts), toClusterIP, removeFirstPort),
	change("change the type to ClusterIP, and add a port", typeChange, isExposed, toClusterIP, addPort),
	change("change the type to ClusterIP, with an external IP", typeChange, both(isExposed, isLocal), externalIP, toClusterIP),

	PolicyToLocal, PolicyToCluster,

	AddPort, AddRequestedPort, ChangeNodePort, EnableNodePorts, RemoveNodePorts,
	change("disable allocateLoadBalancerNodePorts", ids(spec.APILoadBalancerNodePortsExplicit), both(isLoadBalancer, allocates), keepNodePorts, allocateNodePorts(false)),
	change("remove the first port", portChange, hasTwoPorts, removeFirstPort),
	change("remove the last port", portChange, hasTwoPorts, set(func(s *corev1.ServiceSpec) { s.Ports = s.Ports[:len(s.Ports)-1] })),
	change("reverse the ports", portChange, hasTwoPorts, set(func(s *corev1.ServiceSpec) { slices.Reverse(s.Ports) })),
	change("replace a port", ids(spec.APINodePortAssigned), allocates, set(func(s *corev1.ServiceSpec) { s.Ports[0] = corev1.ServicePort{Name: "other", Port: 81} })),
	change("rename a port", portChange, hasNodePort, keepNodePorts, func(s *corev1.Service, _ *Env) { last(s).Name = "renamed" }),
	change("change a port number", portChange, hasNodePort, set(func(s *corev1.ServiceSpec) { s.Ports[0].Port = 65535 })),
	change("change every protocol", portChange, hasNodePort, keepNodePorts, flipProtocols),
	change("swap two node ports", ids(spec.APINodePortChanged), both(allocates, hasTwoPorts), keepNodePorts,
		set(func(s *corev1.ServiceSpec) {
			s.Ports[0].NodePort, s.Ports[1].NodePort = s.Ports[1].NodePort, s.Ports[0].NodePort
		})),
	change("move a node port to a new port", ids(spec.APINodePortChanged), allocates, keepNodePorts, addPort,
		func(s *corev1.Service, e *Env) {
			last(s).NodePort, s.Spec.Ports[0].NodePort = s.Spec.Ports[0].NodePort, e.Port(New)
		}),
	change("add two ports that share a node port", ids(spec.APINodePortShared), both(isNodePort, not(sharesNodePort)), addSharedPorts),

	Upgrade, UpgradeRequested, Downgrade, ToDualStack, ToOtherFamily,
	change("upgrade, and change the type to NodePort", upgrade, both(not(isDualStack), hasAddress, not(isNodePort)), preferDualStack, toNodePort).dualStack(),
	change("downgrade, and change the type to NodePort", downgrade, both(isDualStack, hasAddress), singleStack, toNodePort).dualStack(),
	change("downgrade, and remove the secondary family", downgrade, both(isDualStack, hasAddress), singleStack, func(s *corev1.Service, e *Env) {
		s.Spec.ClusterIP, s.Spec.ClusterIPs, s.Spec.IPFamilies = e.Stored.Spec.ClusterIP, []string{e.Stored.Spec.ClusterIP}, []corev1.IPFamily{e.family(s, 0)}
	}).dualStack(),
	change("change to the other dual-stack policy", ids(spec.APIDualStackPolicyChange), isDualStack, func(s *corev1.Service, e *Env) {
		if p := s.Spec.IPFamilyPolicy; p != nil && *p == corev1.IPFamilyPolicyPreferDualStack {
			requireDualStack(s, e)
		} else {
			preferDualStack(s, e)
		}
	}).dualStack(),
	change("omit the fields of dual-stack, like an old client", ids(spec.APIIPFamilyPolicyKept), both(isDualStack, hasAddress),
		set(func(s *corev1.ServiceSpec) { s.ClusterIPs, s.IPFamilies, s.IPFamilyPolicy = nil, nil, nil })).dualStack(),

	// New changes go last, because a change's position decides its verb.
	change("move a node port to the next port, and leave its own blank", ids(spec.APINodePortChanged), both(allocates, hasTwoPorts), handOverNodePort(0, 1)).by(blanking...),
	change("move a node port to the previous port, and leave its own blank", ids(spec.APINodePortChanged), both(allocates, hasTwoPorts), handOverNodePort(1, 0)).by(blanking...),
	change("move a node port to a new port, and leave its own blank", ids(spec.APINodePortChanged), both(allocates, not(hasTwoPorts)), addPort, handOverNodePort(0, 1)).by(blanking...),
}

func removeFirstPort(s *corev1.Service, _ *Env) { s.Spec.Ports = s.Spec.Ports[1:] }

func flipProtocols(s *corev1.Service, _ *Env) {
	for i := range s.Spec.Ports {
		if p := &s.Spec.Ports[i]; p.Protocol == corev1.ProtocolUDP {
			p.Protocol = corev1.ProtocolTCP
		} else {
			p.Protocol = corev1.ProtocolUDP
		}
	}
}
