package fault

import "github.com/service-conformance/conformance/framework/spec"

// ServiceCIDR and IPAddress objects.
var (
	ServiceCIDRNotReady    = New("service-cidr-not-ready", "The default ServiceCIDR is never ready.", spec.AllocServiceCIDRDefault)
	ServiceCIDRNotRestored = New("service-cidr-not-restored", "The default ServiceCIDR is not recreated after deletion.", spec.AllocServiceCIDRDefaultRestored)
	ServiceCIDREditKept    = New("service-cidr-edit-kept", "The default ServiceCIDR stays Ready with CIDRs that the API server is not configured with.", spec.AllocServiceCIDRDefaultEdited)
	ServiceCIDRIgnored     = New("service-cidr-ignored", "An added ServiceCIDR is stored but has no effect.",
		spec.AllocServiceCIDRAddsRange, spec.AllocServiceCIDROwnBands, spec.AllocRangeIPv430)
	ServiceCIDRHostBits     = New("service-cidr-host-bits", "A ServiceCIDR with host bits set is accepted.", spec.AllocServiceCIDRValidation)
	ServiceCIDRMutable      = New("service-cidr-mutable", "The CIDRs of a ServiceCIDR can be changed.", spec.AllocServiceCIDRImmutable)
	ServiceCIDRGoneInUse    = New("service-cidr-gone-in-use", "A deleted ServiceCIDR is removed while Services still use its addresses.", spec.AllocServiceCIDRDeletionWaits)
	ServiceCIDRGoneFrees    = New("service-cidr-gone-frees", "Removing a ServiceCIDR releases cluster IPs that Services still use.", spec.AllocOutOfRangeKept)
	ServiceCIDRDeletedGives = New("service-cidr-deleted-gives", "A terminating ServiceCIDR is still used for new allocations.", spec.AllocNoRangeNoAddress, spec.AllocServiceCIDRDeletionWaits)
	NoRangeKeepsAddress     = New("no-range-keeps-address", "A create that is rejected because the only ServiceCIDR is terminating leaks a cluster IP.", spec.AllocRefusedCreateLeaksNothing)
	ServiceCIDROverlap      = New("service-cidr-overlap", "Overlapping ServiceCIDRs do not see each other's allocations.", spec.AllocServiceCIDROverlapUnique)
	ServiceCIDROnePool      = New("service-cidr-one-pool", "Only the default ServiceCIDR is divided into bands.", spec.AllocServiceCIDROwnBands)
	ServiceCIDRIPv6Poison   = New("service-cidr-ipv6-poison", "One oversized IPv6 Service CIDR breaks allocation from all IPv6 Service CIDRs.", spec.AllocRangeIPv6Shorter)

	DryRunOneRange     = New("dry-run-one-range", "A dry run considers only one ServiceCIDR.", spec.AllocServiceCIDRDryRun)
	DryRunLeavingRange = New("dry-run-leaving-range", "A dry run is rejected while a ServiceCIDR is terminating.", spec.AllocServiceCIDRDryRun)

	IPAddressUnlabeled   = New("ip-address-unlabeled", "The IPAddress of a Service has no labels.", spec.AllocIPAddressPerClusterIP)
	IPAddressIgnored     = New("ip-address-ignored", "A user-created IPAddress does not reserve its address.", spec.AllocIPAddressReserves)
	IPAddressTakenOver   = New("ip-address-taken-over", "A user-created IPAddress replaces the one that belongs to a Service.", spec.AllocIPAddressDuplicateRefused)
	IPAddressAnyName     = New("ip-address-any-name", "The name of an IPAddress need not be in canonical form.", spec.AllocIPAddressName)
	IPAddressMutable     = New("ip-address-mutable", "The parent of an IPAddress can be changed.", spec.AllocIPAddressParent)
	IPAddressOrphanKept  = New("ip-address-orphan-kept", "An orphaned IPAddress is never deleted.", spec.AllocRepairUnused)
	IPAddressNotRestored = New("ip-address-not-restored", "The IPAddress of a Service is not recreated after deletion.", spec.AllocRepairMissing)
)
