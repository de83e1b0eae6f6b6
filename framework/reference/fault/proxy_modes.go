package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of modes and configuration.
var (
	ModeIgnored = New("mode-ignored", "The proxy runs in iptables mode regardless of its configuration.",
		spec.ProxyModeConfigured, spec.ProxyNftablesUnusedPortRejected, spec.ProxyNftablesUnallocatedAddressDropped, spec.ProxyNftablesNodePortsPrimary, spec.ProxyIPVSBalances, spec.ProxyIPVSSchedulerRr)
	ConfigurationLost = New("configuration-lost", "Most of the configuration file is ignored.",
		spec.ProxyNodePortAddresses, spec.ProxyExternalIPsGate, spec.ProxySyncConfigurable, spec.ProxySyncPeriodInterference)
	FlagsWin = New("flags-win", "Flags take precedence over the configuration file.",
		spec.ProxyConfigFileWins)
	ConfigurationReloaded = New("configuration-reloaded", "Changes to the configuration file take effect without a restart.",
		spec.ProxyConfigNotReloaded)
	StopFlushes = New("stopped-proxy-flushes", "The proxy deletes its rules when it exits.",
		spec.ProxyRestartKeepsTraffic)
	RestartFlushes = New("restarted-proxy-flushes", "On startup, the proxy flushes the existing rules and does not sync.",
		spec.ProxyRestartKeepsTraffic)
	HealthzAlwaysFails = New("healthz-always-fails", "The proxy always reports itself as unhealthy.",
		spec.ProxyHealthz, spec.ProxyNodeDrainHealth)
	OverdueHealthy = New("overdue-healthy", "/healthz reports healthy no matter how overdue a sync is.",
		spec.ProxyHealthz)
	LivezFollowsNode = New("livez-follows-node", "/livez fails when the node is about to be deleted.",
		spec.ProxyHealthz)
	NodePortAddressesIgnored = New("node-port-addresses-ignored", "Node ports are reachable on all node IPs, regardless of nodePortAddresses.",
		spec.ProxyNodePortAddresses, spec.ProxyNftablesNodePortsPrimary)
	ExternalIPsGateIgnored = New("external-ips-gate-ignored", "External IPs are proxied even if the AllowServiceExternalIPs feature gate is disabled.",
		spec.ProxyExternalIPsGate)
	NFTablesUnusedSilent = New("nftables-unused-port-silent", "In nftables mode, traffic to an unused port on a cluster IP is dropped instead of rejected.",
		spec.ProxyNftablesUnusedPortRejected)
	NFTablesUnallocatedRefused = New("nftables-unallocated-address-refused", "In nftables mode, traffic to an unallocated cluster IP is rejected instead of dropped.",
		spec.ProxyNftablesUnallocatedAddressDropped)
	NFTablesRangeNotAdded = New("nftables-range-not-added", "In nftables mode, traffic to unallocated addresses in an added ServiceCIDR is not dropped.",
		spec.ProxyNftablesUnallocatedRangeAdded)
	NFTablesAllAddresses = New("nftables-node-ports-everywhere", "In nftables mode, node ports are reachable on all node IPs.",
		spec.ProxyNftablesNodePortsPrimary)
	NFTablesLoopback = New("nftables-node-ports-on-loopback", "In nftables mode, node ports are reachable on loopback addresses.",
		spec.ProxyNftablesNodePortsPrimary)
	NodePortLoopbackNotServed = New("node-port-loopback-not-served", "In iptables mode, node ports are unreachable on loopback addresses, contrary to the declaration.",
		spec.ProxyNodePortLoopbackDeclared)
	RetriesDead = New("dead-endpoint-retried", "A connection to a Pod that does not respond is retried on another one.",
		spec.ProxyIptablesNoRetry)
)
