package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of how a proxy keeps rules in step.
var (
	MinSyncIgnored = New("min-sync-period-ignored", "Every change is programmed separately, regardless of minSyncPeriod.",
		spec.ProxySyncMinPeriod, spec.ProxySyncMergesChanges)
	MinSyncZeroIgnored = New("min-sync-period-zero-ignored", "A minSyncPeriod of 0s is replaced with the default.",
		spec.ProxySyncMinPeriodZero)
	MinSyncDefaultLong = New("min-sync-period-default-long", "minSyncPeriod is ten seconds by default.",
		spec.ProxySyncMinPeriodDefault)
	MergedChangesLost = New("merged-changes-lost", "Changes that are batched into one sync are lost.",
		spec.ProxySyncMergesChanges, spec.ProxySyncMinPeriodDelay)
	ProgrammedLate = New("changes-programmed-late", "A change waits for the next periodic sync.",
		spec.ProxySyncMinPeriodDelay, spec.ProxySyncMinPeriodDefault)
	PeriodicSyncMissing = New("periodic-sync-missing", "Nothing is programmed unless something changes.",
		spec.ProxySyncPeriodInterference, spec.ProxyIPVSPeriodicSync, spec.ProxyIPVSDesiredState)
	FlushNotRepaired = New("flushed-rules-not-repaired", "Rules flushed by another process are not restored.",
		spec.ProxySyncPeriodInterference, spec.ProxyNftablesFailedUpdateFull)
	FlushRepairedOnce = New("flushed-rules-repaired-once", "Rules are not restored after a second flush.",
		spec.ProxySyncPeriodInterference)
	DroppedRulesNotRepaired = New("dropped-rules-not-repaired", "Individual rules deleted by another process are not restored.",
		spec.ProxySyncPeriodInterference)
	PartialSyncLoses = New("partial-sync-loses-services", "A partial sync drops the rules of other Services.",
		spec.ProxyPartialSyncComplete, spec.ProxyClusterIPReachable)
	SyncMetricMissing = New("sync-metric-missing", "The sync duration metric is missing.",
		spec.ProxySyncDurationMetric, spec.ProxySyncMinPeriod)
	SyncMetricFrozen = New("sync-metric-frozen", "The sync duration metric records only the first sync.",
		spec.ProxySyncDurationMetric)
	RestoreMetricsMissing = New("restore-metrics-missing", "The iptables-restore failure metrics are missing.",
		spec.ProxyRestoreFailuresMetric, spec.ProxyPartialRestoreFailuresMetric)
	RestoreFailuresGrow = New("restore-failures-grow", "The proxy records iptables-restore failures during normal operation.",
		spec.ProxyRestoreFailuresNone, spec.ProxyRestoreFailuresMetric, spec.ProxyPartialRestoreFailuresMetric)
	NoLocalMetricZero = New("no-local-endpoints-metric-zero", "The metric for Services without local endpoints is always zero.",
		spec.ProxyNoLocalEndpointsMetric)
	ProgrammingMetricFrozen = New("programming-metric-frozen", "The network programming latency metric records nothing.",
		spec.ProxyProgrammingDurationMetric)
	StartedProxyKeepsGone = New("started-proxy-keeps-gone", "After a restart, the proxy keeps the rules for objects deleted while it was down.",
		spec.ProxyGapFollowed)
	StartedProxyRefuses = New("started-proxy-refuses", "After a restart, the proxy refuses the first connections to each previously programmed Service.",
		spec.ProxyRestartKeepsTraffic)
	OneNodeStopsFollowing = New("one-node-stops-following", "One node does not program any changes.",
		spec.ProxyServiceAdded, spec.ProxyClusterIPReachable)
	RestartCutsFurtherSlices = New("restart-cuts-further-slices", "On startup, the proxy breaks the connections to all but the first endpoint that it sees for a Service.",
		spec.ProxyRestartKeepsTraffic)
	ReconnectedKeepsGone = New("reconnected-proxy-keeps-gone", "The proxy keeps the rules for objects deleted while it was disconnected from the API server.",
		spec.ProxyGapFollowed)
	ReconnectedDeaf = New("reconnected-proxy-deaf", "The proxy stops applying changes after being disconnected from the API server.",
		spec.ProxyGapFollowed)
	ExpiredWatchKeepsGone = New("expired-watch-keeps-gone", "After its watches expire, the proxy keeps the rules for objects deleted in the meantime.",
		spec.ProxyGapFollowed)
	ExpiredWatchDeaf = New("expired-watch-deaf", "The proxy stops applying changes after its watches expire.",
		spec.ProxyGapFollowed)
	RestartedServerUnheard = New("restarted-server-unheard", "The proxy stops applying changes after the API server restarts.",
		spec.ProxyGapFollowed)
	NeighboursFlushed = New("neighbours-flushed", "The proxy deletes other software's rules when it writes its own.",
		spec.ProxyNeighboursUntouched)
	NeighboursDisturb = New("neighbours-disturb", "The proxy stops writing rules once other software has packet filter rules.",
		spec.ProxyNeighboursUntouched)
	RemovalsLinger = New("removals-linger", "Removed objects keep receiving some new connections for 15 seconds.",
		spec.ProxyChangeLatency)
	ProxyAwaitsAddress = New("proxy-awaits-address", "The proxy programs nothing until its Node has an IP address.",
		spec.ProxyStartBeforeNode)
	ProxyAwaitsNode = New("proxy-awaits-node", "The proxy programs nothing until its Node exists.",
		spec.ProxyStartBeforeNode)
	ZoneChangeMissed = New("zone-change-missed", "The proxy ignores changes to its Node's zone after startup.",
		spec.ProxyNodeZoneFollowed)
)
