package fault

import "github.com/service-conformance/conformance/framework/spec"

// How node ports are handed out and given back.
var (
	PortRangeOnePool        = New("node-port-one-pool", "The node port range is not split into bands.", spec.AllocNodePortBandOffset, spec.AllocNodePortUpperBandFirst)
	PortRangeLowerBandFirst = New("node-port-lower-band-first", "Dynamic node port allocation uses the static band before the dynamic band.", spec.AllocNodePortUpperBandFirst)
	PortRangeLowerUnused    = New("node-port-lower-band-unused", "The node port range is reported as full as soon as the dynamic band is full.", spec.AllocNodePortLowerBandAfterUpper)
	PortRangeAscending      = New("node-port-ascending", "Dynamic allocation picks the first free node port of a band.", spec.AllocNodePortRandom)
	PortRangeRepeated       = New("node-port-given-twice", "Every eighth dynamically allocated node port repeats the previous one.", spec.AllocNodePortConcurrentDynamic)
	PortRangeOnlyUpperBand  = New("node-port-static-only-upper-band", "Node ports in the static band cannot be requested.", spec.AllocNodePortStaticAnyBand, spec.APINodePortChosen)
	PortRangeExhaustedGives = New("node-port-exhausted-gives-taken", "An exhausted node port range allocates ports that are already in use.", spec.AllocNodePortExhaustedRefused)
	PortRangeForEveryone    = New("node-port-for-everyone", "Every Service consumes a node port, even if its spec shows none.", spec.AllocNodePortExhaustedOthersUnaffected)
	PortRangeRefusedKeeps   = New("refused-create-keeps-node-ports", "A rejected create leaks its node ports.", spec.AllocNodePortRefusedCreateLeaksNothing, spec.APINodePortRefusedWhole)
	PortRangeDeleteKeeps    = New("delete-keeps-node-ports", "Deleting a Service does not release its node ports.", spec.AllocNodePortDeleteReleases, spec.AllocNodePortExhaustedRefused)
	PortRangeDuplicate      = New("node-port-duplicate-accepted", "A request for an already allocated node port is accepted.", spec.AllocNodePortConcurrentStatic, spec.APINodePortInUse)
)
