package fault

import "github.com/service-conformance/conformance/framework/spec"

// The usable addresses of a range, and which of them can be named.
var (
	LastAddressUnused = New("last-address-unused", "The last usable address of a Service CIDR is never allocated.",
		spec.AllocStaticExact, spec.AllocExample24Size, spec.AllocExample24RangeEnd, spec.AllocExample20Size, spec.AllocExample20RangeEnd,
		spec.AllocExample16Size, spec.AllocExample16RangeEnd, spec.AllocRangeIPv428, spec.AllocRangeIPv429, spec.AllocRangeIPv430,
		spec.AllocRangeIPv6112108, spec.AllocRangeIPv664, spec.AllocRangeIPv6123)
	BroadcastUsable = New("broadcast-usable", "The broadcast address of an IPv4 Service CIDR can be allocated.",
		spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocStaticNetworkOrBroadcast, spec.AllocExample24RangeEnd, spec.AllocExample20RangeEnd,
		spec.AllocExample16RangeEnd, spec.AllocRangeIPv430)
	NetworkUsable = New("network-usable", "The network address of a Service CIDR can be allocated.",
		spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocStaticNetworkOrBroadcast, spec.AllocExample24StaticStart, spec.AllocExample20StaticStart,
		spec.AllocExample16StaticStart)
	TinyRangeUsable      = New("tiny-range-usable", "Addresses are allocated from CIDRs that contain only one or two addresses.", spec.AllocRangeIPv43132)
	IPv6LastReserved     = New("ipv6-last-reserved", "The last address of an IPv6 Service CIDR is treated as a broadcast address.", spec.AllocRangeIPv6124, spec.AllocRangeIPv6123)
	RangeLimited         = New("range-limited", "Only the first 65536 addresses of a Service CIDR are used.", spec.AllocRangeIPv6112108, spec.AllocRangeIPv664, spec.AllocRangeIPv4Large)
	KubernetesNotOnFirst = New("kubernetes-not-on-first", "The \"kubernetes\" Service gets the second address of the Service CIDR.",
		spec.AllocFirstAddressKubernetes, spec.AllocExample24StaticStart, spec.AllocExample20StaticStart, spec.AllocExample16StaticStart)

	StaticOnlyLowerBand = New("static-only-lower-band", "Only cluster IPs in the static band can be requested.",
		spec.AllocStaticExact, spec.AllocStaticUpperBand, spec.AllocWellKnownStays, spec.AllocExample24RangeEnd, spec.AllocExample20RangeEnd, spec.AllocExample16RangeEnd)
	StaticOnlyUpperBand = New("static-only-upper-band", "Cluster IPs in the static band cannot be requested.",
		spec.AllocStaticWholeLowerBand, spec.AllocStaticExact, spec.AllocExample24StaticEnd, spec.AllocExample20StaticEnd, spec.AllocExample16StaticEnd, spec.AllocDNSManifest, spec.APIClusterIPChosen)
	TenthAddressReserved = New("tenth-address-reserved", "The 10th address of a Service CIDR is reserved for DNS and never allocated.",
		spec.AllocDNSAddressNotReserved, spec.AllocDNSManifest, spec.AllocDNSAddressDynamic, spec.AllocStaticWholeLowerBand, spec.AllocLowerBandAfterUpper, spec.AllocRangeIPv6123)
	StaticOutOfRange = New("static-out-of-range", "A request for a cluster IP outside the Service CIDR is accepted.",
		spec.AllocStaticOutOfRange, spec.AllocStaticNetworkOrBroadcast, spec.AllocRangeIPv43132)
)
