package fault

import "github.com/service-conformance/conformance/framework/spec"

// Changes of the type, and what else an update does as a whole.
var (
	TypeChangeLeaksClusterIPs = New("type-change-leaks-cluster-ips", "A change to ExternalName clears the cluster IPs but does not release them.",
		spec.APITypeChange, spec.APIClusterIPCleared, spec.AllocExternalNameReleases)
	TypeChangeKeepsClusterIPs = New("type-change-keeps-cluster-ips", "A change to ExternalName is rejected because clusterIPs, ipFamilies and ipFamilyPolicy are not cleared.",
		spec.APITypeChange, spec.APIClusterIPCleared, spec.APIIPFamiliesCleared, spec.APITypeChangeHeadless)
	TypeChangeFreesClusterIPs = New("type-change-frees-cluster-ips", "Every update releases the cluster IPs that the Service still uses.", spec.APITypeChange)
	TypeChangeReassigns       = New("type-change-reassigns", "A type change allocates a new cluster IP.", spec.APITypeChange, spec.APITypeChangeKeepsClusterIP, spec.AllocWellKnownStays)
	TypeChangeNotHeld         = New("type-change-not-held", "The cluster IP assigned by a change from ExternalName is not reserved.", spec.APITypeChangeHoldsClusterIP, spec.AllocUpdateToClusterIP)
	TypeChangeLeaksNodePorts  = New("type-change-leaks-node-ports", "A change to a type without node ports clears them but does not release them.", spec.APITypeChange, spec.APINodePortCleared)
	TypeChangeLeaksHealthPort = New("type-change-leaks-health-check-node-port", "A type change clears healthCheckNodePort but does not release the port.", spec.APITypeChange, spec.APIHealthCheckNodePortCleared)
	TypeChangeNewNodePorts    = New("type-change-new-node-ports", "A change between NodePort and LoadBalancer assigns new node ports.", spec.APITypeChange)

	UpdateDropsChanges = New("update-drops-changes", "A type change clears fields even if the same request modifies them.",
		spec.APIUpdateClearsUnchanged, spec.APIClusterIPToExternalName)
	AliasTakesClusterIP = New("alias-takes-cluster-ip", "An update to ExternalName can set a new clusterIP if it omits clusterIPs.", spec.APIClusterIPToExternalName)
	CreateDropsFields   = New("create-drops-fields", "On create, fields that do not apply to the Service type are cleared instead of rejected.",
		spec.APICreateClearsNothing, spec.APIExternalNameOtherFields, spec.APIClusterIPExternalNameRefused)
	RefusalKeepsNew  = New("refusal-keeps-new", "A rejected request leaks its allocations.", spec.AllocRefusedUpdateLeaksNothing, spec.AllocNodePortRefusedUpdateLeaksNothing, spec.AllocRefusedCreateLeaksNothing, spec.APIUpdateRefusedWhole, spec.APIDualStackUpgradeRefused)
	RefusalFreesHeld = New("refusal-frees-held", "A rejected request releases allocations as if it had been accepted.", spec.AllocRefusedUpdateLeaksNothing, spec.AllocNodePortRefusedUpdateLeaksNothing, spec.AllocRefusedCreateLeaksNothing, spec.APIUpdateRefusedWhole, spec.APIDualStackUpgradeRefused, spec.APINodePortRefusedWhole)
)
