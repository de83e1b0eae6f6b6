package fault

import "github.com/service-conformance/conformance/framework/spec"

// Fields of type LoadBalancer.
var (
	BalancerNodePortsOff        = New("balancer-node-ports-off", "allocateLoadBalancerNodePorts is false by default.", spec.APILoadBalancerNodePortsDefault)
	BalancerNodePortsAlways     = New("balancer-node-ports-always", "allocateLoadBalancerNodePorts false is ignored.", spec.APILoadBalancerNodePortsDisabled, spec.APILoadBalancerNodePortsExplicit)
	BalancerNodePortsDropped    = New("balancer-node-ports-dropped", "Setting allocateLoadBalancerNodePorts to false removes explicitly requested node ports.", spec.APILoadBalancerNodePortsExplicit, spec.APILoadBalancerNodePortsDisabledLater)
	BalancerNodePortsAnyType    = New("balancer-node-ports-any-type", "allocateLoadBalancerNodePorts is accepted on every type.", spec.APILoadBalancerNodePortsType)
	BalancerNodePortsNotCleared = New("balancer-node-ports-not-cleared", "A type change does not clear allocateLoadBalancerNodePorts.", spec.APILoadBalancerNodePortsCleared, spec.APITypeChange)

	BalancerClassDropped      = New("balancer-class-dropped", "loadBalancerClass is dropped.", spec.APILoadBalancerClassMeaning)
	BalancerClassDefaulted    = New("balancer-class-defaulted", "loadBalancerClass has a default.", spec.APILoadBalancerClassMeaning)
	BalancerClassUnchecked    = New("balancer-class-unchecked", "loadBalancerClass accepts any string.", spec.APILoadBalancerClassSyntax)
	BalancerClassPrefixNeeded = New("balancer-class-prefix-needed", "loadBalancerClass needs a prefix.", spec.APILoadBalancerClassSyntax)
	BalancerClassAnyType      = New("balancer-class-any-type", "loadBalancerClass is accepted on every type.", spec.APILoadBalancerClassType)
	BalancerClassLate         = New("balancer-class-late", "loadBalancerClass can be added to an existing LoadBalancer Service.", spec.APILoadBalancerClassWhenSet)
	BalancerClassCreateOnly   = New("balancer-class-create-only", "loadBalancerClass can be set on create only.", spec.APILoadBalancerClassWhenSet)
	BalancerClassMutable      = New("balancer-class-mutable", "loadBalancerClass can be changed.", spec.APILoadBalancerClassImmutable)
	BalancerClassNotCleared   = New("balancer-class-not-cleared", "A type change does not clear loadBalancerClass.", spec.APILoadBalancerClassCleared)

	BalancerIPDropped      = New("balancer-ip-dropped", "loadBalancerIP is dropped.", spec.APILoadBalancerIP)
	SourceRangesUnchecked  = New("source-ranges-unchecked", "loadBalancerSourceRanges is not validated.", spec.APILoadBalancerSourceRanges, spec.APILoadBalancerSourceRangesStrict)
	SourceRangesUntrimmed  = New("source-ranges-untrimmed", "loadBalancerSourceRanges rejects CIDRs surrounded by spaces.", spec.APILoadBalancerSourceRanges)
	SourceRangesSloppy     = New("source-ranges-sloppy", "loadBalancerSourceRanges accepts host bits and leading zeros.", spec.APILoadBalancerSourceRangesStrict)
	SourceRangesAnyType    = New("source-ranges-any-type", "loadBalancerSourceRanges is accepted on every type.", spec.APILoadBalancerSourceRangesType)
	BalancerSingleProtocol = New("balancer-single-protocol", "All ports of a LoadBalancer Service must use the same protocol.", spec.APILoadBalancerMixedProtocols)
)

// The health check node port.
var (
	HealthCheckAlways      = New("health-check-always", "Every LoadBalancer Service gets a health check node port.", spec.APIHealthCheckNodePortApplies)
	HealthCheckNever       = New("health-check-never", "No LoadBalancer Service is considered to need a health check node port.", spec.APIHealthCheckNodePortApplies, spec.APIHealthCheckNodePortAssigned, spec.APIHealthCheckNodePortChosen)
	HealthCheckNotReserved = New("health-check-not-reserved", "Health check node ports are not reserved.",
		spec.APIHealthCheckNodePortAssigned, spec.APIHealthCheckNodePortChosen, spec.APIHealthCheckNodePortInUse)
	HealthCheckAnyNumber     = New("health-check-any-number", "A health check node port outside the range is accepted.", spec.APIHealthCheckNodePortOutOfRange)
	HealthCheckServerError   = New("health-check-server-error", "A request for an unavailable healthCheckNodePort returns a server error.", spec.APIHealthCheckNodePortClientError)
	HealthCheckUnneeded      = New("health-check-unneeded", "healthCheckNodePort is accepted on a Service that does not need it.", spec.APIHealthCheckNodePortUnneeded)
	HealthCheckNotCleared    = New("health-check-not-cleared", "A health check node port that is no longer needed is not cleared.", spec.APIHealthCheckNodePortCleared)
	HealthCheckUpdateLeaks   = New("health-check-update-leaks", "A health check node port that is no longer needed is not released.", spec.APIHealthCheckNodePortCleared, spec.APITypeChange)
	HealthCheckDeletionLeaks = New("health-check-deletion-leaks", "Deleting a Service does not release its health check node port.", spec.APIHealthCheckNodePortReleased)
	HealthCheckMutable       = New("health-check-mutable", "The health check node port can be changed.", spec.APIHealthCheckNodePortImmutable)
	HealthCheckNotKept       = New("health-check-not-kept", "An update that omits healthCheckNodePort clears it.", spec.APIHealthCheckNodePortImmutable, spec.APITypeChange)
)
