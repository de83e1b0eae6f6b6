package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/service-conformance/conformance/framework/spec"
)

// Change is an edit or a deletion of a Service by a client.
type Change struct {
	Name string
	// Needs lists the requirements that define the result. The change is sent only if the first requirement applies to the implementation.
	Needs []spec.ID
	// DualStack and SingleStack say that the change needs such a cluster.
	DualStack, SingleStack bool
	// Field is the path of the affected field, such as "spec.selector". It is set only for invalid changes and changes of optional fields (options.go).
	Field   string
	Invalid bool

	precondition condition
	edit         edit
	verbs        []Verb    // nil means UpdateVerbs
	parts        []*Change // the single changes that a composed change consists of
}

func newChange(name string, needs []spec.ID, precondition condition, edits ...edit) *Change {
	return &Change{Name: name, Needs: needs, precondition: precondition, edit: combineEdits(edits...)}
}

func (c *Change) requiringDualStack() *Change {
	c.DualStack = true
	return c
}

func (c *Change) requiringSingleStack() *Change {
	c.SingleStack = true
	return c
}

func (c *Change) withVerbs(verbs ...Verb) *Change {
	c.verbs = verbs
	return c
}

// Verbs returns the verbs that can express the change.
func (c *Change) Verbs() []Verb {
	if c.verbs == nil {
		return UpdateVerbs
	}
	return c.verbs
}

// AppliesTo reports whether the change makes sense for a manifest.
func (c *Change) AppliesTo(manifest *corev1.Service) bool { return c.precondition(manifest) }

// Of returns a copy of s with the change applied.
func (c *Change) Of(s *corev1.Service, e *Env) *corev1.Service {
	s = s.DeepCopy()
	c.edit(s, e)
	return s
}

var (
	anyService          = allOf()
	typeChangeIDs       = ids(spec.APITypeChange)
	fromExternalNameIDs = ids(spec.APIClusterIPFromExternalName, spec.AllocUpdateToClusterIP, spec.APITypeChange)
	portChangeIDs       = ids(spec.APINodePortChosen)
	upgradeIDs          = ids(spec.APIDualStackUpgrade)
	downgradeIDs        = ids(spec.APIDualStackDowngrade, spec.AllocDowngradeReleasesSecondary)
	// wholeListVerbs send the whole list of ports. With the other verbs, an omitted field of a port keeps its value.
	wholeListVerbs = []Verb{Update, MergePatch, Replace}
)

// The changes that checks refer to by name.
var (
	AddLabel = newChange("add a label", ids(spec.APIMetadataPreserved), anyService, func(s *corev1.Service, _ *Env) {
		s.Labels = labels.Merge(s.Labels, labels.Set{"conformance.example.org/changed": "true"})
	})
	Deletion        = newChange("delete it", ids(spec.APIDeleteRemoves), anyService).withVerbs(Delete, DeleteCollection)
	RemoveFinalizer = newChange("remove the last finalizer", ids(spec.AllocFinalizerKeeps), hasFinalizer, func(s *corev1.Service, _ *Env) { s.Finalizers = nil })

	ToClusterIP    = newChange("change the type to ClusterIP", typeChangeIDs, not(isClusterIP), toClusterIP)
	ToExternalName = newChange("change the type to ExternalName", typeChangeIDs, not(isExternalName), toExternalName)
	ToNodePort     = newChange("change the type to NodePort", typeChangeIDs, allOf(not(isNodePort), not(isHeadless)), toNodePort)
	ToLoadBalancer = newChange("change the type to LoadBalancer", typeChangeIDs, allOf(not(isLoadBalancer), not(isHeadless)), toLoadBalancer)
	ToHealthCheck  = newChange("change to a LoadBalancer with policy Local", typeChangeIDs, allOf(not(isLoadBalancer), not(isHeadless), not(hasLocalPolicy)), toLoadBalancer, setLocalPolicy)

	ToRequestedIP          = newChange("change to a requested cluster IP", fromExternalNameIDs, isExternalName, toClusterIP, requestClusterIP)
	ToRequestedNodePort    = newChange("change to a requested node port", portChangeIDs, allOf(not(hasNodePortType), not(isHeadless)), toNodePort, requestNodePort)
	ToRequestedHealthCheck = newChange("change to a requested health check node port", ids(spec.APIHealthCheckNodePortChosen), allOf(not(hasHealthCheck), not(isHeadless)),
		toLoadBalancer, setLocalPolicy, requestHealthCheck)

	PolicyToLocal   = newChange("set externalTrafficPolicy to Local", ids(spec.APIExternalTrafficPolicyValues), allOf(hasNodePortType, not(hasLocalPolicy)), setLocalPolicy)
	PolicyToCluster = newChange("set externalTrafficPolicy to Cluster", ids(spec.APIExternalTrafficPolicyValues), allOf(hasNodePortType, hasLocalPolicy),
		editSpec(func(s *corev1.ServiceSpec) { s.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyCluster }))

	AddPort          = newChange("add a port", ids(spec.APISpecPreserved), anyService, addPort)
	AddRequestedPort = newChange("add a port with a requested node port", portChangeIDs, hasNodePortType, addPort, requestNodePort)
	ChangeNodePort   = newChange("request another node port", ids(spec.APINodePortChanged), hasNodePortType, requestNodePort)
	EnableNodePorts  = newChange("enable allocateLoadBalancerNodePorts", ids(spec.APILoadBalancerNodePortsDefault), allOf(isLoadBalancer, not(allocatesNodePorts)), setAllocateNodePorts(true))
	RemoveNodePorts  = newChange("remove the node ports, without allocateLoadBalancerNodePorts", ids(spec.APILoadBalancerNodePortsRemoved), allOf(isLoadBalancer, hasNodePort),
		setAllocateNodePorts(false), removeNodePorts)

	Upgrade          = newChange("upgrade to RequireDualStack", upgradeIDs, allOf(not(isDualStack), not(isExternalName)), requireDualStack).requiringDualStack()
	UpgradeRequested = newChange("upgrade with a requested secondary cluster IP", upgradeIDs, allOf(not(isDualStack), hasClusterIP), preferDualStack, requestSecondaryIP).requiringDualStack()
	Downgrade        = newChange("downgrade to SingleStack", downgradeIDs, isDualStack, setSingleStack).requiringDualStack()
	ToDualStack      = newChange("change to a dual-stack ClusterIP", fromExternalNameIDs, isExternalName, toClusterIP, preferDualStack).requiringDualStack()
	ToOtherFamily    = newChange("change to a ClusterIP of the secondary family", fromExternalNameIDs, isExternalName, toClusterIP, setFamilies(1)).requiringDualStack()
)

// requestAllValuesChange makes a new Service request each of its IPs and node ports explicitly, to reveal whether a rejected create leaks any of them.
var requestAllValuesChange = newChange("request all of its values", ids(spec.AllocStaticExact), hasClusterIP, RequestValues).withVerbs(Create)

// Changes lists the valid changes that can affect the cluster IPs and node ports of a Service.
var Changes = []*Change{
	AddLabel, Deletion, RemoveFinalizer,

	ToClusterIP, ToExternalName, ToNodePort, ToLoadBalancer, ToHealthCheck, ToRequestedIP, ToRequestedNodePort, ToRequestedHealthCheck,
	newChange("change to a LoadBalancer without allocateLoadBalancerNodePorts", ids(spec.APILoadBalancerNodePortsDisabled), allOf(not(isLoadBalancer), not(isHeadless)),
		copyStoredNodePorts, toLoadBalancer, setAllocateNodePorts(false)),
	newChange("change to a headless Service", fromExternalNameIDs, isExternalName, toClusterIP, makeHeadless),
	newChange("change the type to ClusterIP, and remove a port", typeChangeIDs, allOf(hasNodePortType, hasMultiplePorts), toClusterIP, removeFirstPort),
	newChange("change the type to ClusterIP, and add a port", typeChangeIDs, hasNodePortType, toClusterIP, addPort),
	newChange("change the type to ClusterIP, with an external IP", typeChangeIDs, allOf(hasNodePortType, hasLocalPolicy), addExternalIP, toClusterIP),

	PolicyToLocal, PolicyToCluster,

	AddPort, AddRequestedPort, ChangeNodePort, EnableNodePorts, RemoveNodePorts,
	newChange("disable allocateLoadBalancerNodePorts", ids(spec.APILoadBalancerNodePortsExplicit), allOf(isLoadBalancer, allocatesNodePorts), copyStoredNodePorts, setAllocateNodePorts(false)),
	newChange("remove the first port", portChangeIDs, hasMultiplePorts, removeFirstPort),
	newChange("remove the last port", portChangeIDs, hasMultiplePorts, editSpec(func(s *corev1.ServiceSpec) { s.Ports = s.Ports[:len(s.Ports)-1] })),
	newChange("reverse the ports", portChangeIDs, hasMultiplePorts, editSpec(func(s *corev1.ServiceSpec) { slices.Reverse(s.Ports) })),
	newChange("replace a port", ids(spec.APINodePortAssigned), allocatesNodePorts, editSpec(func(s *corev1.ServiceSpec) { s.Ports[0] = corev1.ServicePort{Name: "other", Port: 81} })),
	newChange("rename a port", portChangeIDs, hasNodePort, copyStoredNodePorts, func(s *corev1.Service, _ *Env) { lastPort(s).Name = "renamed" }),
	newChange("change a port number", portChangeIDs, hasNodePort, editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].Port = 65535 })),
	newChange("change every protocol", portChangeIDs, hasNodePort, copyStoredNodePorts, flipProtocols),
	newChange("swap two node ports", ids(spec.APINodePortChanged), allOf(allocatesNodePorts, hasMultiplePorts), copyStoredNodePorts,
		editSpec(func(s *corev1.ServiceSpec) {
			s.Ports[0].NodePort, s.Ports[1].NodePort = s.Ports[1].NodePort, s.Ports[0].NodePort
		})),
	newChange("move a node port to a new port", ids(spec.APINodePortChanged), allocatesNodePorts, copyStoredNodePorts, addPort,
		func(s *corev1.Service, e *Env) {
			lastPort(s).NodePort, s.Spec.Ports[0].NodePort = s.Spec.Ports[0].NodePort, e.Port(New)
		}),
	newChange("add two ports that share a node port", ids(spec.APINodePortShared), allOf(isNodePort, not(hasDuplicatePortNumber)), addSharedPorts),

	Upgrade, UpgradeRequested, Downgrade, ToDualStack, ToOtherFamily,
	newChange("upgrade, and change the type to NodePort", upgradeIDs, allOf(not(isDualStack), hasClusterIP, not(isNodePort)), preferDualStack, toNodePort).requiringDualStack(),
	newChange("downgrade, and change the type to NodePort", downgradeIDs, allOf(isDualStack, hasClusterIP), setSingleStack, toNodePort).requiringDualStack(),
	newChange("downgrade, and remove the secondary family", downgradeIDs, allOf(isDualStack, hasClusterIP), setSingleStack, func(s *corev1.Service, e *Env) {
		s.Spec.ClusterIP, s.Spec.ClusterIPs, s.Spec.IPFamilies = e.Stored.Spec.ClusterIP, []string{e.Stored.Spec.ClusterIP}, []corev1.IPFamily{e.family(s, 0)}
	}).requiringDualStack(),
	newChange("change to the other dual-stack policy", ids(spec.APIDualStackPolicyChange), isDualStack, func(s *corev1.Service, e *Env) {
		if p := s.Spec.IPFamilyPolicy; p != nil && *p == corev1.IPFamilyPolicyPreferDualStack {
			requireDualStack(s, e)
		} else {
			preferDualStack(s, e)
		}
	}).requiringDualStack(),
	newChange("omit the fields of dual-stack, like an old client", ids(spec.APIIPFamilyPolicyKept), allOf(isDualStack, hasClusterIP),
		editSpec(func(s *corev1.ServiceSpec) { s.ClusterIPs, s.IPFamilies, s.IPFamilyPolicy = nil, nil, nil })).requiringDualStack(),

	// Add new changes at the end, because the position of a change determines which verb it is sent with.
	newChange("move a node port to the next port, and leave its own blank", ids(spec.APINodePortChanged), allOf(allocatesNodePorts, hasMultiplePorts), moveNodePort(0, 1)).withVerbs(wholeListVerbs...),
	newChange("move a node port to the previous port, and leave its own blank", ids(spec.APINodePortChanged), allOf(allocatesNodePorts, hasMultiplePorts), moveNodePort(1, 0)).withVerbs(wholeListVerbs...),
	newChange("move a node port to a new port, and leave its own blank", ids(spec.APINodePortChanged), allOf(allocatesNodePorts, not(hasMultiplePorts)), addPort, moveNodePort(0, 1)).withVerbs(wholeListVerbs...),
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
