package proxy

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// kube-proxy's defaults for minSyncPeriod and syncPeriod (virtual-ips#optimizing-iptables-mode-performance).
const (
	defaultMinSync = time.Second
	defaultPeriod  = 30 * time.Second
)

// Start starts the proxy with a configuration. It reports whether the proxy runs.
func (n *Node) Start(config candidate.ProxyConfiguration) bool {
	if !ipvsVerified.In(n.book).Do(&config) {
		n.running = false
		return false
	}
	onConfigure.In(n.book).Do(n, &config)
	onStart.In(n.book).Do(n)
	return true
}

// Rewrite changes the configuration that the next start reads.
func (n *Node) Rewrite(config candidate.ProxyConfiguration) {
	onConfigRewrite.In(n.book).Do(n, &config)
}

// Stop ends the proxy.
func (n *Node) Stop() { onStop.In(n.book).Do(n) }

// Rules for starting, stopping and reconnecting the proxy. Those with an empty body are hooks for faults.
var (
	// Without IPVS in the kernel the proxy does not run in ipvs mode.
	ipvsVerified = rulebook.Rule(registry, "proxy-ipvs-verified", func(config *candidate.ProxyConfiguration) bool {
		return !config.WithoutIPVS || config.Mode != "ipvs"
	}, spec.ProxyIPVSModulesVerified, spec.ProxyIPVSExits)

	// The configuration file overrides almost all flags.
	onConfigure = rulebook.Rule(registry, "proxy-configured-by-file", func(n *Node, config *candidate.ProxyConfiguration) {
		n.config = *config
		n.minSync, n.period = minSyncPeriod.In(n.book).Do(config), duration(config.SyncPeriod, defaultPeriod)
	}, spec.ProxyModeConfigured, spec.ProxyConfigFileWins, spec.ProxySyncConfigurable)

	minSyncPeriod = rulebook.Rule(registry, "proxy-min-sync-period", func(config *candidate.ProxyConfiguration) time.Duration {
		return duration(config.MinSyncPeriod, defaultMinSync)
	}, spec.ProxySyncMinPeriod, spec.ProxySyncMinPeriodDefault, spec.ProxySyncMinPeriodZero)

	// A running proxy does not reload its configuration.
	onConfigRewrite = rulebook.Rule(registry, "proxy-configuration-not-reloaded", func(*Node, *candidate.ProxyConfiguration) {}, spec.ProxyConfigNotReloaded)

	// A restart keeps the programmed rules.
	onStart = rulebook.Rule(registry, "proxy-start-keeps-rules", func(n *Node) {
		n.running, n.starts, n.lastSync = true, n.starts+1, time.Time{}
	}, spec.ProxyRestartKeepsTraffic)

	// After reconnecting, the proxy catches up with the changes that it missed.
	onReconnect = rulebook.Rule(registry, "proxy-reconnected-follows", func(*Node) {}, spec.ProxyGapFollowed)

	// The proxy keeps following changes after the API server restarts.
	onServerRestart = rulebook.Rule(registry, "proxy-restarted-server-followed", func(*Node) {}, spec.ProxyGapFollowed, spec.ProxyRestartKeepsTraffic)

	// When its watches expire, the proxy lists all objects again.
	onWatchExpired = rulebook.Rule(registry, "proxy-expired-watch-lists-anew", func(*Node) {}, spec.ProxyGapFollowed)

	// The proxy leaves the rules of other programs alone.
	neighboursKept = rulebook.Rule(registry, "proxy-neighbours-kept", func(*Node) {}, spec.ProxyNeighboursUntouched)

	onStop = rulebook.Rule(registry, "proxy-end-keeps-rules", func(n *Node) { n.running = false }, spec.ProxyRestartKeepsTraffic)
)

func duration(text string, byDefault time.Duration) time.Duration {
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
	if n.cutOff {
		n.expired = true
		return
	}
	onServerRestart.In(n.book).Do(n)
}

// Running reports whether the proxy runs.
func (n *Node) Running() bool { return n.running }

// Interfere changes the node's rules, addresses or API connection without the proxy's involvement.
func (n *Node) Interfere(what candidate.Interference) {
	switch what {
	case candidate.FlushRules:
		n.flushed, n.blocked = true, false
	case candidate.BlockRules:
		n.flushed, n.blocked = true, true
	case candidate.DropRules:
		n.dropped = true
	case candidate.DropRealServers:
		n.realServers = droppedRealServers
	case candidate.AddRealServer:
		n.realServers = addedRealServer
	case candidate.AddVirtualServer:
		n.foreignVirtualServers = true
	case candidate.CutOff, candidate.Disconnect:
		n.cutOff = true
	case candidate.Reconnect:
		n.cutOff = false
		onReconnect.In(n.book).Do(n)
		if n.expired {
			n.expired = false
			onWatchExpired.In(n.book).Do(n)
		}
	case candidate.AddNeighbours:
		n.neighbours = true
	case candidate.RemoveSecondaryAddresses:
		n.SecondaryAddresses, n.removed = nil, slices.Concat(n.removed, n.SecondaryAddresses)
	case candidate.AddSecondaryAddresses:
		n.SecondaryAddresses, n.removed, n.startsAtAddressGain = slices.Concat(n.removed, n.SecondaryAddresses), nil, n.starts
	}
}

// Refuses reports whether rules of another program on the node refuse connections to the port (candidate.AddNeighbours).
func (n *Node) Refuses(port int) bool {
	return n.neighbours && slices.Contains(candidate.NeighbourPorts[:], port)
}

// Advance syncs the proxy to the current objects if a sync is due at now.
func (n *Node) Advance(now time.Time, current *Objects) {
	if !n.running {
		return
	}
	since := now.Sub(n.lastSync)
	if !n.Own {
		if sharedDue.In(n.book).Do(n, current, since) {
			runSync.In(n.book).Do(n, now, current)
		}
		return
	}
	if n.cutOff && n.programmed != nil {
		current = n.programmed
	}
	if changeDue.In(n.book).Do(n, current, since) || periodDue.In(n.book).Do(n, current, since) {
		runSync.In(n.book).Do(n, now, current)
	}
}

// Rules for when the proxy programs the kernel.
var (
	// A change is programmed as soon as minSyncPeriod has passed since the last sync.
	changeDue = rulebook.Rule(registry, "proxy-sync-of-change", func(n *Node, current *Objects, since time.Duration) bool {
		return n.changed(current) && since >= n.minSync
	}, spec.ProxySyncMinPeriod, spec.ProxySyncMinPeriodZero, spec.ProxySyncMinPeriodDelay, spec.ProxySyncMergesChanges, spec.ProxyIPVSWatches)

	// A periodic sync repairs changes made by other programs.
	periodDue = rulebook.Rule(registry, "proxy-sync-of-period", func(n *Node, _ *Objects, since time.Duration) bool {
		return since >= n.period
	}, spec.ProxySyncPeriodInterference, spec.ProxyIPVSPeriodicSync, spec.ProxyIPVSDesiredState)

	// The proxies of the shared nodes are always up to date.
	sharedDue = rulebook.Rule(registry, "proxy-sync-of-shared-nodes", func(*Node, *Objects, time.Duration) bool {
		return true
	}, spec.ProxyScale, spec.ProxyServiceAdded)

	runSync = rulebook.Rule(registry, "proxy-sync", program, spec.ProxySyncMergesChanges, spec.ProxySyncMinPeriodDelay)
)

// changed reports whether the current objects differ from the programmed ones.
func (n *Node) changed(current *Objects) bool {
	return n.programmed == nil || n.programmed.Version != current.Version
}

// program performs one sync, unless interference blocks the proxy's updates.
func program(n *Node, now time.Time, current *Objects) {
	earlier := n.programmed
	if earlier == current && !n.flushed && !n.dropped && !n.foreignVirtualServers && n.realServers == intactRealServers {
		if now.Sub(n.lastSync) >= n.period && n.Own {
			n.lastSync, n.syncs = now, n.syncs+1
		}
		return
	}
	update := earlier != nil && n.changed(current)
	if n.blocked {
		if update && n.pending.IsZero() {
			n.pending = now
		}
		return
	}
	n.pending = time.Time{}
	if update {
		n.changes++
		if n.flushed {
			n.failures++ // a partial update refers to flushed rules and fails, then a full update follows
		}
	}
	for i := range syncSteps.In(n.book) {
		syncSteps.In(n.book)[i].Do(n, earlier, current)
	}
	neighboursKept.In(n.book).Do(n)
	n.lastSync, n.syncs = now, n.syncs+1
}

var syncSteps = rulebook.List(registry, servicesWritten, flushRepaired, dropRepaired, virtualServersCleared, realServersRepaired)

// Rules for what a sync writes.
var (
	servicesWritten = rule.New("proxy-sync-writes-every-service", func(n *Node, _, current *Objects) {
		n.programmed = current
	}, spec.ProxyPartialSyncComplete, spec.ProxyServiceRemoved, spec.ProxyGapFollowed)

	flushRepaired = rule.New("proxy-sync-repairs-flushed-rules", func(n *Node, _, _ *Objects) {
		n.flushed = false
	}, spec.ProxySyncPeriodInterference, spec.ProxyNftablesFailedUpdateFull)

	dropRepaired = rule.New("proxy-sync-repairs-dropped-rules", func(n *Node, _, _ *Objects) {
		n.dropped = false
	}, spec.ProxySyncPeriodInterference)

	virtualServersCleared = rule.New("proxy-sync-clears-foreign-virtual-servers", func(n *Node, _, _ *Objects) {
		n.foreignVirtualServers = false
	}, spec.ProxyIPVSDesiredState)

	realServersRepaired = rule.New("proxy-sync-repairs-real-servers", func(n *Node, _, _ *Objects) {
		n.realServers = intactRealServers
	}, spec.ProxyIPVSPeriodicSync, spec.ProxyIPVSDesiredState)
)

// realServers records how another program has changed the IPVS real servers.
type realServers int

const (
	intactRealServers realServers = iota
	droppedRealServers
	addedRealServer
)
