package fault

import "github.com/service-conformance/conformance/framework/spec"

// What a dry run does with addresses and node ports.
var (
	DryRunReserves           = New("dry-run-reserves", "A dry run persists its allocations.", spec.AllocDryRunCreateKeepsNothing, spec.AllocDryRunUpdateKeepsNothing)
	DryRunFrees              = New("dry-run-frees", "A dry-run update releases the allocations that a real update would release.", spec.AllocDryRunUpdateKeepsNothing)
	DryRunDeleteFrees        = New("dry-run-delete-frees", "A dry-run delete releases the Service's cluster IPs and node ports.", spec.AllocDryRunDeleteKeepsAddress)
	DryRunOutOfRange         = New("dry-run-out-of-range-accepted", "A dry run accepts a cluster IP outside the Service CIDR.", spec.AllocDryRunOutOfRangeRefused)
	DryRunDuplicate          = New("dry-run-duplicate-accepted", "A dry run accepts an already allocated cluster IP.", spec.AllocDryRunDuplicateRefused)
	DryRunNodePortTaken      = New("dry-run-node-port-in-use-accepted", "A dry run accepts an already allocated node port.", spec.AllocDryRunNodePortInUseRefused)
	DryRunNodePortOutOfRange = New("dry-run-node-port-out-of-range-accepted", "A dry run accepts a node port outside the range.", spec.AllocDryRunNodePortOutOfRangeRefused)
)
