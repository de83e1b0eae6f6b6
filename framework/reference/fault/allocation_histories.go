package fault

import "github.com/service-conformance/conformance/framework/spec"

// What only shows while several clients are at work. One request after the other is answered as it should be.
var (
	UpdateTakesLate = New("update-takes-late", "An update checks that a requested cluster IP is free, then allocates it later without rechecking.", spec.AllocHistoryExplained)
	FreedBeforeGone = New("freed-before-gone", "The cluster IPs and node ports of a deleted Service are released shortly before the Service is removed.",
		spec.AllocHistoryExplained, spec.AllocNodePortHistoryExplained)
	UpdateFreesEarly = New("update-frees-early", "An update releases cluster IPs and node ports shortly before it is persisted.", spec.AllocUpdateFreesWhenStored)
	CutUpdateKeeps   = New("cut-update-keeps", "An update leaks its allocations if the client disconnects before it is persisted.",
		spec.AllocCutUpdateLeaksNothing)
	RefusalCached = New("refusal-cached", "After finding a cluster IP in use, an API server briefly keeps rejecting it without rechecking.",
		spec.AllocHistoryExplained, spec.AllocRecordShared)
	FullCached                = New("full-cached", "After finding no free cluster IP, an API server briefly stops allocating.", spec.AllocHistoryExplained)
	AddressFreedTwice         = New("address-freed-twice", "An update releases a cluster IP twice, even if another Service has claimed it in between.", spec.AllocUpdateFreesOwn)
	DroppedNodePortFreedTwice = New("dropped-node-port-freed-twice", "An update releases a node port twice, even if another Service has claimed it in between.",
		spec.AllocUpdateFreesOwn)
	NodePortTakenLate = New("node-port-taken-late", "An update checks that a requested node port is free, then allocates it later without rechecking.",
		spec.AllocNodePortHistoryExplained)
	NodePortFreedTwice = New("node-port-freed-twice", "A delete releases node ports twice, even if another Service has claimed them in between.",
		spec.AllocNodePortHistoryExplained)
	NodePortRefusalCached = New("node-port-refusal-cached", "After finding a node port in use, an API server rejects it once more without rechecking.",
		spec.AllocNodePortHistoryExplained, spec.APINodePortOwner)
)
