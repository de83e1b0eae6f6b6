package proxy

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// kube-proxy's defaults for minSyncPeriod and syncPeriod (virtual-ips#optimizing-iptables-mode-performance).
const (
	defaultMinSyncPeriod = time.Second
	defaultSyncPeriod    = 30 * time.Second
)

// Start starts the proxy with config. It returns false if the proxy exits at once, because the kernel lacks IPVS.
func (n *Node) Start(config candidate.ProxyConfiguration) bool {
	if !kernelSupportsMode.In(n.book).Do(&config) {
		n.running = false
		return false
	}
	onConfigure.In(n.book).Do(n, &config)
	onStart.In(n.book).Do(n)
	return true
}

// Rewrite simulates an edit of the configuration file while the proxy is running.
func (n *Node) Rewrite(config candidate.ProxyConfiguration) {
	onConfigRewrite.In(n.book).Do(n, &config)
}

// Stop stops the proxy. Its programmed rules stay in effect.
func (n *Node) Stop() { onStop.In(n.book).Do(n) }

// Rules for starting, stopping and reconnecting the proxy. Those with an empty body are hooks that a fault (deliberate bug) can replace.
var (
	// Without IPVS in the kernel the proxy does not run in ipvs mode.
	kernelSupportsMode = rulebook.Rule(registry, "proxy-ipvs-verified", func(config *candidate.ProxyConfiguration) bool {
		return !config.WithoutIPVS || config.Mode != "ipvs"
	}, spec.ProxyIPVSModulesVerified, spec.ProxyIPVSExits)

	// The proxy takes its settings from the configuration file, which overrides almost all flags.
	onConfigure = rulebook.Rule(registry, "proxy-configured-by-file", func(n *Node, config *candidate.ProxyConfiguration) {
		n.config = *config
		n.minSyncInterval, n.syncPeriod = minSyncPeriod.In(n.book).Do(config), parseDurationOr(config.SyncPeriod, defaultSyncPeriod)
	}, spec.ProxyModeConfigured, spec.ProxyConfigFileWins, spec.ProxySyncConfigurable)

	minSyncPeriod = rulebook.Rule(registry, "proxy-min-sync-period", func(config *candidate.ProxyConfiguration) time.Duration {
		return parseDurationOr(config.MinSyncPeriod, defaultMinSyncPeriod)
	}, spec.ProxySyncMinPeriod, spec.ProxySyncMinPeriodDefault, spec.ProxySyncMinPeriodZero)

	// A running proxy does not reload its configuration.
	onConfigRewrite = rulebook.Rule(registry, "proxy-configuration-not-reloaded", func(*Node, *candidate.ProxyConfiguration) {}, spec.ProxyConfigNotReloaded)

	// A restart keeps the programmed rules.
	onStart = rulebook.Rule(registry, "proxy-start-keeps-rules", func(n *Node) {
		n.running, n.startCount, n.lastSyncTime = true, n.startCount+1, time.Time{}
	}, spec.ProxyRestartKeepsTraffic)

	// After reconnecting, the proxy catches up with the changes that it missed. The body is empty, because the next sync does that.
	onReconnect = rulebook.Rule(registry, "proxy-reconnected-follows", func(*Node) {}, spec.ProxyGapFollowed)

	// The proxy keeps following changes after the API server restarts. That needs no action, so this rule is only a hook for faults.
	onServerRestart = rulebook.Rule(registry, "proxy-restarted-server-followed", func(*Node) {}, spec.ProxyGapFollowed, spec.ProxyRestartKeepsTraffic)

	// When its watches expire, the proxy lists all objects again. The body is empty, because every sync here reads a full snapshot.
	onWatchExpired = rulebook.Rule(registry, "proxy-expired-watch-lists-anew", func(*Node) {}, spec.ProxyGapFollowed)

	// The proxy leaves the packet filter rules of other programs alone.
	keepForeignRules = rulebook.Rule(registry, "proxy-neighbours-kept", func(*Node) {}, spec.ProxyNeighboursUntouched)

	onStop = rulebook.Rule(registry, "proxy-end-keeps-rules", func(n *Node) { n.running = false }, spec.ProxyRestartKeepsTraffic)
)

func parseDurationOr(text string, byDefault time.Duration) time.Duration {
	if text == "" || text == "default" {
		return byDefault
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return byDefault
	}
	return d
}

// MeetServerAgain notifies the proxy that the API server has restarted. A disconnected proxy finds out when it reconnects.
func (n *Node) MeetServerAgain() {
	if n.disconnected {
		n.watchExpired = true
		return
	}
	onServerRestart.In(n.book).Do(n)
}

// Running reports whether the proxy has been started and has not stopped since.
func (n *Node) Running() bool { return n.running }

// Interfere simulates an outside change to the node's packet filter rules, its addresses or its connection to the API server.
func (n *Node) Interfere(what candidate.Interference) {
	switch what {
	case candidate.FlushRules:
		n.rulesFlushed, n.updatesBlocked = true, false
	case candidate.BlockRules:
		n.rulesFlushed, n.updatesBlocked = true, true
	case candidate.DropRules:
		n.rulesDeleted = true
	case candidate.DropRealServers:
		n.realServerState = realServersRemoved
	case candidate.AddRealServer:
		n.realServerState = foreignRealServerAdded
	case candidate.AddVirtualServer:
		n.hasForeignVirtualServers = true
	case candidate.CutOff, candidate.Disconnect:
		n.disconnected = true
	case candidate.Reconnect:
		n.disconnected = false
		onReconnect.In(n.book).Do(n)
		if n.watchExpired {
			n.watchExpired = false
			onWatchExpired.In(n.book).Do(n)
		}
	case candidate.AddNeighbours:
		n.hasForeignRules = true
	case candidate.RemoveSecondaryAddresses:
		n.SecondaryAddresses, n.removedAddresses = nil, slices.Concat(n.removedAddresses, n.SecondaryAddresses)
	case candidate.AddSecondaryAddresses:
		n.SecondaryAddresses, n.removedAddresses, n.startCountAtAddressAdd = slices.Concat(n.removedAddresses, n.SecondaryAddresses), nil, n.startCount
	}
}

// Refuses reports whether another program's packet filter rules on this node reject connections to port (see candidate.AddNeighbours).
func (n *Node) Refuses(port int) bool {
	return n.hasForeignRules && slices.Contains(candidate.NeighbourPorts[:], port)
}

// Advance syncs the proxy to the current objects if a sync is due at the given time.
func (n *Node) Advance(now time.Time, current *Objects) {
	if !n.running {
		return
	}
	since := now.Sub(n.lastSyncTime)
	if !n.Own {
		if isSharedNodeSyncDue.In(n.book).Do(n, current, since) {
			runSync.In(n.book).Do(n, now, current)
		}
		return
	}
	if n.disconnected && n.programmed != nil {
		current = n.programmed
	}
	if isChangeSyncDue.In(n.book).Do(n, current, since) || isPeriodicSyncDue.In(n.book).Do(n, current, since) {
		runSync.In(n.book).Do(n, now, current)
	}
}

var (
	// A change is programmed as soon as minSyncPeriod has passed since the last sync.
	isChangeSyncDue = rulebook.Rule(registry, "proxy-sync-of-change", func(n *Node, current *Objects, since time.Duration) bool {
		return n.needsSync(current) && since >= n.minSyncInterval
	}, spec.ProxySyncMinPeriod, spec.ProxySyncMinPeriodZero, spec.ProxySyncMinPeriodDelay, spec.ProxySyncMergesChanges, spec.ProxyIPVSWatches)

	// A periodic sync repairs changes made by other programs.
	isPeriodicSyncDue = rulebook.Rule(registry, "proxy-sync-of-period", func(n *Node, _ *Objects, since time.Duration) bool {
		return since >= n.syncPeriod
	}, spec.ProxySyncPeriodInterference, spec.ProxyIPVSPeriodicSync, spec.ProxyIPVSDesiredState)

	// The cluster's default nodes, which all checks share, ignore the sync periods, so that their proxies are always up to date.
	isSharedNodeSyncDue = rulebook.Rule(registry, "proxy-sync-of-shared-nodes", func(*Node, *Objects, time.Duration) bool {
		return true
	}, spec.ProxyScale, spec.ProxyServiceAdded)

	runSync = rulebook.Rule(registry, "proxy-sync", syncProxy, spec.ProxySyncMergesChanges, spec.ProxySyncMinPeriodDelay)
)

func (n *Node) needsSync(current *Objects) bool {
	return n.programmed == nil || n.programmed.Version != current.Version
}

// syncProxy performs one sync of n's proxy. It programs nothing while n.updatesBlocked is set.
func syncProxy(n *Node, now time.Time, current *Objects) {
	earlier := n.programmed
	if earlier == current && !n.rulesFlushed && !n.rulesDeleted && !n.hasForeignVirtualServers && n.realServerState == realServersIntact {
		if now.Sub(n.lastSyncTime) >= n.syncPeriod && n.Own {
			n.lastSyncTime, n.syncCount = now, n.syncCount+1
		}
		return
	}
	update := earlier != nil && n.needsSync(current)
	if n.updatesBlocked {
		if update && n.syncPendingSince.IsZero() {
			n.syncPendingSince = now
		}
		return
	}
	n.syncPendingSince = time.Time{}
	if update {
		n.programmedChangeCount++
		if n.rulesFlushed {
			n.failedSyncCount++ // kube-proxy's partial update fails after a flush, and it then falls back to a full update
		}
	}
	for i := range syncSteps.In(n.book) {
		syncSteps.In(n.book)[i].Do(n, earlier, current)
	}
	keepForeignRules.In(n.book).Do(n)
	n.lastSyncTime, n.syncCount = now, n.syncCount+1
}

var syncSteps = rulebook.List(registry, programServices, restoreFlushedRules, restoreDeletedRules, removeForeignVirtualServers, restoreRealServers)

var (
	programServices = rule.New("proxy-sync-writes-every-service", func(n *Node, _, current *Objects) {
		n.programmed = current
	}, spec.ProxyPartialSyncComplete, spec.ProxyServiceRemoved, spec.ProxyGapFollowed)

	restoreFlushedRules = rule.New("proxy-sync-repairs-flushed-rules", func(n *Node, _, _ *Objects) {
		n.rulesFlushed = false
	}, spec.ProxySyncPeriodInterference, spec.ProxyNftablesFailedUpdateFull)

	restoreDeletedRules = rule.New("proxy-sync-repairs-dropped-rules", func(n *Node, _, _ *Objects) {
		n.rulesDeleted = false
	}, spec.ProxySyncPeriodInterference)

	removeForeignVirtualServers = rule.New("proxy-sync-clears-foreign-virtual-servers", func(n *Node, _, _ *Objects) {
		n.hasForeignVirtualServers = false
	}, spec.ProxyIPVSDesiredState)

	restoreRealServers = rule.New("proxy-sync-repairs-real-servers", func(n *Node, _, _ *Objects) {
		n.realServerState = realServersIntact
	}, spec.ProxyIPVSPeriodicSync, spec.ProxyIPVSDesiredState)
)

// realServerState records how another program has changed the IPVS real servers.
type realServerState int

const (
	realServersIntact realServerState = iota
	realServersRemoved
	foreignRealServerAdded
)
