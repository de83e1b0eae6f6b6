package fault

import "github.com/service-conformance/conformance/framework/spec"

// Ownership of an address, from when until when.
var (
	DuplicateAccepted = New("duplicate-accepted", "A request for an already allocated cluster IP is accepted.",
		spec.AllocDuplicateRefused, spec.AllocUnique, spec.AllocConcurrentStatic, spec.AllocFirstAddressKubernetes, spec.AllocDNSAddressConflict,
		spec.AllocUpdateToClusterIP, spec.APIClusterIPInUse)
	DynamicMissing = New("dynamic-missing", "Every Service must request a specific cluster IP.", spec.AllocDynamicAssigned, spec.AllocClusterIPAssigned)
	HiddenAddress  = New("hidden-address", "Services that need no cluster IP consume a hidden one.", spec.AllocExhaustedOthersUnaffected)
	LowPortsOnly   = New("low-ports-only", "Ports above 32767 are rejected.", spec.AllocAnyPort)
	FamilyIgnored  = New("family-without-range-ignored", "An IP family that has no Service CIDR is ignored.", spec.AllocNoRangeNoAddress, spec.APIIPFamiliesNotConfigured)

	RefusedUpdateKeepsAddress = New("refused-update-keeps-address", "An update that is rejected after allocation leaks its new cluster IP.",
		spec.AllocRefusedUpdateLeaksNothing, spec.APIUpdateRefusedWhole, spec.APIDualStackUpgradeRefused)
	RefusedCreateKeepsAddress = New("refused-create-keeps-address", "A create that is rejected after allocation leaks its cluster IPs.",
		spec.AllocRefusedCreateLeaksNothing, spec.AllocRefusedDualStackCreateLeaksNothing, spec.AllocNodePortRefusedCreateLeaksNothing, spec.APIDualStackUpgradeRefused)
	RefusedCreateStored     = New("refused-create-stored", "A rejected create still persists the Service.", spec.AllocRefusedCreateLeaksNothing, spec.AllocExhaustedRefused)
	RefusedCreateFreesTaken = New("refused-create-frees-taken", "A create that requests an allocated cluster IP is rejected, but releases that address.", spec.AllocRefusedCreateLeaksNothing, spec.AllocDuplicateRefused)
	RefusedDualStackKeeps   = New("refused-dual-stack-keeps-address", "A dual-stack request that cannot allocate one cluster IP leaks the other.",
		spec.AllocRefusedUpdateLeaksNothing, spec.AllocRefusedDualStackCreateLeaksNothing, spec.APIDualStackUpgradeRefused)
	FailureUnexplained = New("failure-unexplained", "The error for a failed cluster IP allocation does not give the cause.", spec.AllocFailureNamed)

	DeleteKeepsAddress = New("delete-keeps-address", "Deleting a Service does not release its cluster IPs.",
		spec.AllocDeleteReleases, spec.AllocDeleteCollectionReleases, spec.AllocIPAddressPerClusterIP)
	UpdateKeepsAddress = New("update-keeps-address", "Cluster IPs that an update removes from a Service stay allocated.",
		spec.AllocExternalNameReleases, spec.AllocDowngradeReleasesSecondary, spec.APITypeChange)
	FreedTakenAgain      = New("freed-address-taken-again", "A cluster IP released by an update is reserved again for its previous Service.", spec.AllocFreedStaysFree)
	UpdateAddressNotHeld = New("update-address-not-held", "A cluster IP assigned by an update is not reserved.",
		spec.AllocUpgradeSecondaryUnique, spec.AllocUpdateToClusterIP, spec.APITypeChangeHoldsClusterIP)
	UpdateNeedsAddress = New("update-needs-address", "An update must include the Service's existing cluster IP.", spec.AllocWellKnownStays, spec.APITypeChange)
	UpdateNeedsFree    = New("update-needs-free-address", "Updates are rejected while the Service CIDR is exhausted.", spec.AllocExhaustedOthersUnaffected)
	AddressHeldLate    = New("address-held-late", "A cluster IP is reserved shortly after its Service becomes visible.", spec.AllocAddressBeforeService, spec.AllocDuplicateRefused)
	FullRangeBlocksAll = New("full-range-blocks-all", "Exhausting the Service CIDR of one IP family blocks allocation in the other.", spec.AllocDualStackEachFamily)
	RestartForgets     = New("restart-forgets", "Allocations are kept only in memory and are lost on restart.",
		spec.AllocRecordSurvivesRestart, spec.AllocNodePortRecordSurvivesRestart, spec.AllocRestartDuringCreates)
	SecondRangeIgnored      = New("second-range-ignored", "An API server restarted with dual-stack Service CIDRs keeps using its previous CIDRs.", spec.APIDualStackEnabledNew)
	ExistingBecomeDualStack = New("existing-become-dual-stack", "Enabling dual-stack on the cluster changes the ipFamilyPolicy of existing Services.", spec.APIDualStackEnabledExisting)
	SecondServerOwnRecord   = New("second-server-own-record", "Each API server knows only the allocations that existed at its startup and those it made itself.",
		spec.AllocRecordShared, spec.AllocNodePortRecordShared, spec.AllocRecordMigrates)
	BitmapNotShared = New("bitmap-not-shared", "API servers that use a bitmap and those that use IPAddress objects do not see each other's allocations.", spec.AllocRecordMigrates)
	RepairFreesNew  = New("repair-frees-new", "On startup, an API server releases the cluster IPs of Services created in the last minute.", spec.AllocRepairKeepsUsed)
)
