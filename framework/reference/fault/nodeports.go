package fault

import "github.com/service-conformance/conformance/framework/spec"

// Node ports.
var (
	NodePortFirstOnly = New("node-port-first-only", "Only the first port is assigned a node port.", spec.APINodePortAssigned, spec.APILoadBalancerNodePortsDefault, spec.APITypeNodePort)
	NodePortIgnored   = New("node-port-ignored", "A requested node port is replaced with a dynamically allocated one.",
		spec.APINodePortChosen, spec.APINodePortChanged, spec.APILoadBalancerNodePortsExplicit, spec.AllocNodePortStaticAnyBand)
	NodePortAnyNumber          = New("node-port-any-number", "A node port outside the range is accepted.", spec.APINodePortOutOfRange)
	NodePortTwice              = New("node-port-twice", "A node port that belongs to another Service is accepted.", spec.APINodePortInUse, spec.AllocNodePortConcurrentStatic)
	NodePortForTwo             = New("node-port-for-two", "Two ports of a Service may have the same node port and protocol.", spec.APINodePortDistinct)
	NodePortServerError        = New("node-port-server-error", "A request for an unavailable node port returns a server error.", spec.APINodePortClientError)
	NodePortNotShared          = New("node-port-not-shared", "Ports with the same number and different protocols cannot share a node port.", spec.APINodePortShared)
	NodePortOnClusterIP        = New("node-port-on-cluster-ip", "A node port is stored for type ClusterIP.", spec.APINodePortUnneeded)
	NodePortOnAlias            = New("node-port-on-alias", "An ExternalName Service stores a node port, and deleting the Service releases that port.", spec.APINodePortUnneeded, spec.APINodePortOwner)
	NodePortNotCleared         = New("node-port-not-cleared", "Node ports survive a change to a type that has none, and are released only when the Service is deleted.", spec.APINodePortCleared, spec.APINodePortOwner, spec.APITypeChange)
	NodePortFreedEarly         = New("node-port-freed-early", "A Service's allocations are released while a finalizer still blocks its deletion.", spec.APINodePortOwner, spec.AllocFinalizerKeeps)
	NodePortReassigned         = New("node-port-reassigned", "An update that omits node ports allocates new ones.", spec.APINodePortKept, spec.APITypeChange)
	NodePortLeaks              = New("node-port-leaks", "Node ports that an update removes are not released.", spec.APINodePortCleared, spec.APINodePortChanged)
	RefusedUpdateKeepsNodePort = New("refused-update-keeps-node-port", "An update that is rejected after allocation leaks its new node ports.",
		spec.AllocNodePortRefusedUpdateLeaksNothing, spec.APIUpdateRefusedWhole, spec.APINodePortRefusedWhole)
	UpdateDrawsNodePortFirst = New("update-draws-node-port-first", "An update allocates dynamic node ports before reserving those requested later in the list.", spec.APINodePortChosen)
	DryRunNextNodePort       = New("dry-run-next-node-port", "A dry-run update fills an unspecified nodePort with the number that follows the ports requested earlier in the list.", spec.APIDryRunUpdate)
	NodePortRefusalLeaks     = New("node-port-refusal-leaks", "A rejected request does not release the node ports allocated for it.",
		spec.APINodePortRefusedWhole, spec.APIHealthCheckNodePortRefusedWhole, spec.APIUpdateRefusedWhole, spec.AllocNodePortRefusedCreateLeaksNothing, spec.AllocNodePortRefusedUpdateLeaksNothing)
	NodePortRefusalFrees = New("node-port-refusal-frees", "Node ports that an update removes are released even if the update is rejected.", spec.APINodePortRefusedWhole, spec.APIUpdateRefusedWhole)
)
