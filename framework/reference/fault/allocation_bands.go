package fault

import "github.com/service-conformance/conformance/framework/spec"

// The division of a Service range into bands, and which address dynamic allocation picks.
var (
	BandOffsetOneLess = New("band-offset-one-less", "The static band is counted from the network address and ends one address early.",
		spec.AllocBandOffsetFormula, spec.AllocUpperBandFirst, spec.AllocExample24Offset, spec.AllocExample24StaticEnd, spec.AllocExample24StaticCount,
		spec.AllocExample24DynamicCount, spec.AllocRangeIPv427, spec.AllocRangeIPv6123)
	BandOffsetFromUsable = New("band-offset-from-usable", "The band offset is calculated from the number of usable addresses instead of the CIDR size.",
		spec.AllocBandOffsetCIDRSize, spec.AllocBandOffsetSteps, spec.AllocBandOffsetFormula, spec.AllocUpperBandFirst,
		spec.AllocExample20Offset, spec.AllocExample20StaticCount, spec.AllocExample20DynamicCount)
	BandOffsetNoMinimum = New("band-offset-no-minimum", "The static band is one sixteenth of the Service CIDR, with no minimum.",
		spec.AllocBandOffsetMinimum, spec.AllocBandOffsetFormula, spec.AllocRangeIPv427, spec.AllocRangeIPv6123)
	BandOffsetNoMaximum = New("band-offset-no-maximum", "The static band is one sixteenth of the Service CIDR, with no maximum.",
		spec.AllocBandOffsetMaximum, spec.AllocExample16Offset, spec.AllocExample16StaticCount, spec.AllocExample16DynamicCount, spec.AllocExample16StaticEnd,
		spec.AllocExample16Size)
	BandOffset255 = New("band-offset-255", "The static band has at most 255 addresses.",
		spec.AllocBandOffsetFormula, spec.AllocExample20Offset, spec.AllocExample20StaticEnd, spec.AllocExample20StaticCount, spec.AllocExample20DynamicCount,
		spec.AllocUpperBandFirst)
	BandOffsetCoarse = New("band-offset-coarse", "The static band has 16, 64 or 256 addresses.",
		spec.AllocBandOffsetSteps, spec.AllocBandOffsetCIDRSize, spec.AllocBandOffsetFormula, spec.AllocUpperBandFirst)
	OnePool = New("one-pool", "The Service CIDR is not split into bands.",
		spec.AllocUpperBandFirst, spec.AllocBandOffsetFormula, spec.AllocExample20Offset, spec.AllocExample20StaticCount, spec.AllocExample20DynamicCount,
		spec.AllocRangeIPv427, spec.AllocRangeIPv6123, spec.AllocLowerBandAfterUpper)
	LowerBandFirst = New("lower-band-first", "Dynamic allocation uses the static band before the dynamic band.",
		spec.AllocUpperBandFirst, spec.AllocUpperBandAgain, spec.AllocDNSAddressDynamic, spec.AllocDNSAddressNotReserved, spec.AllocDualStackEachFamily, spec.AllocLowerBandAfterUpper)
	LowerBandUnused = New("lower-band-unused", "Dynamic allocation reports a full Service CIDR as soon as the dynamic band is full.",
		spec.AllocLowerBandAfterUpper, spec.AllocDNSAddressDynamic, spec.AllocExample24Size)
	LowerBandKept = New("lower-band-kept", "Dynamic allocation never returns to the dynamic band after falling back to the static band.", spec.AllocUpperBandAgain)

	DynamicAscending    = New("dynamic-ascending", "Dynamic allocation picks the first free address of a band.", spec.AllocDynamicRandom, spec.APIClusterIPRandom, spec.AllocRangeIPv664)
	DynamicRepeated     = New("dynamic-repeated", "Every eighth dynamically allocated cluster IP repeats the previous one.", spec.AllocConcurrentDynamic, spec.AllocDynamicFree, spec.AllocUnique)
	DynamicIgnoresTaken = New("dynamic-ignores-taken", "Dynamic allocation picks any address in the dynamic band, even an allocated one.",
		spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic, spec.AllocUnique)
	DynamicStopsAtTaken = New("dynamic-stops-at-taken", "Dynamic allocation fails if the first address that it tries is already allocated.",
		spec.AllocDynamicSkipsStatic, spec.AllocLowerBandAfterUpper)
	DynamicOutOfRange = New("dynamic-out-of-range", "Dynamically allocated cluster IPs come from the CIDR that follows the configured one.", spec.AllocDynamicInRange)

	ExhaustedGivesTaken = New("exhausted-gives-taken", "An exhausted Service CIDR allocates addresses that are already in use.",
		spec.AllocExhaustedRefused, spec.AllocConcurrentLastAddress, spec.AllocExhaustedOthersUnaffected, spec.AllocUnique, spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic)
	ExhaustedForever = New("exhausted-forever", "Once exhausted, a Service CIDR stays exhausted.", spec.AllocExhaustedRefused)
)
