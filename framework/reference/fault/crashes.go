package fault

import "github.com/service-conformance/conformance/framework/spec"

// Requests of which a server has lost its way: it panicked, or forgot what was to be done.
var (
	SameNumberPatchFails = New("same-number-patch-fails", "A no-op patch fails on a Service that uses one node port for two protocols.",
		spec.APIStrategicMergeSameNumber, spec.APINodePortShared)
	NumberlessPortFails = New("numberless-port-fails", "An update (PUT) that adds a port without a nodePort fails.",
		spec.APINodePortKept, spec.APIUpdateReplaces)
	StatusFinalizerKeeps = New("status-finalizer-keeps", "A Service's allocations leak if a status update removes its last finalizer.",
		spec.AllocFinalizerKeeps, spec.AllocNodePortDeleteReleases, spec.AllocDeleteReleases)
	ChosenBothRefused = New("chosen-both-refused", "Creating a dual-stack Service that requests both cluster IPs fails as if they were already allocated.",
		spec.APIClusterIPsChosen, spec.AllocStaticExact)
	ApplyProtocolRequired = New("apply-protocol-required", "Server-side apply rejects ports that do not specify a protocol.",
		spec.APIApplyPortProtocolDefault, spec.APIApplyCreates, spec.APIApplyYaml)
	TypeAlonePatchFails = New("type-alone-patch-fails", "A strategic merge patch that only sets type LoadBalancer fails on a Service with two ports.",
		spec.APITypeChange, spec.APILoadBalancerNodePortsDefault)
)
