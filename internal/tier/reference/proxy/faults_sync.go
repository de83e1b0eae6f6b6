package proxy

import (
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// startupFaults affect how the proxy starts, stops, reconnects and reads its configuration.
var startupFaults = []faultEdit{
	{fault.New("ipvs-unchecked", "The proxy does not detect that the kernel lacks IPVS, and keeps running.",
		spec.ProxyIPVSModulesVerified, spec.ProxyIPVSExits), func(b *book) { // the proxy then forwards no traffic
		kernelSupportsMode.In(b).Replace(func(*candidate.ProxyConfiguration) bool { return true })
	}},
	{fault.New("ipvs-falls-back", "The proxy falls back to iptables mode if the kernel lacks IPVS.",
		spec.ProxyIPVSExits), kernelSupportsMode.Wrapped(func(right func(*candidate.ProxyConfiguration) bool) func(*candidate.ProxyConfiguration) bool {
		return func(config *candidate.ProxyConfiguration) bool {
			if !right(config) {
				config.Mode = "iptables"
			}
			return true
		}
	})},
	{fault.New("mode-ignored", "The proxy runs in iptables mode regardless of its configuration.",
		spec.ProxyModeConfigured, spec.ProxyNftablesUnusedPortRejected, spec.ProxyNftablesUnallocatedAddressDropped, spec.ProxyNftablesNodePortsPrimary,
		spec.ProxyIPVSBalances, spec.ProxyIPVSSchedulerRr), changeConfig(func(_ *Node, config *candidate.ProxyConfiguration) { config.Mode = "iptables" })},
	{fault.New("configuration-lost", "Most of the configuration file is ignored.",
		spec.ProxyNodePortAddresses, spec.ProxyExternalIPsGate, spec.ProxySyncConfigurable, spec.ProxySyncPeriodInterference),
		changeConfig(func(n *Node, config *candidate.ProxyConfiguration) {
			if n.Own {
				*config = candidate.ProxyConfiguration{Mode: config.Mode}
			}
		})},
	{fault.New("flags-win", "Flags take precedence over the configuration file.",
		spec.ProxyConfigFileWins), onConfigure.Wrapped(func(right func(*Node, *candidate.ProxyConfiguration)) func(*Node, *candidate.ProxyConfiguration) {
		return func(n *Node, config *candidate.ProxyConfiguration) {
			right(n, config)
			for _, flag := range config.Flags {
				name, value, _ := strings.Cut(strings.TrimLeft(flag, "-"), "=")
				n.applyFlag(name, value)
			}
		}
	})},
	{fault.New("min-sync-period-default-long", "minSyncPeriod is ten seconds by default.",
		spec.ProxySyncMinPeriodDefault), changeMinSyncPeriod(func(config *candidate.ProxyConfiguration, right time.Duration) time.Duration {
		if config.MinSyncPeriod == "default" || config.MinSyncPeriod == "" {
			return 10 * time.Second
		}
		return right
	})},
	{fault.New("min-sync-period-zero-ignored", "A minSyncPeriod of 0s is replaced with the default.",
		spec.ProxySyncMinPeriodZero), changeMinSyncPeriod(func(_ *candidate.ProxyConfiguration, right time.Duration) time.Duration {
		if right == 0 {
			return defaultMinSyncPeriod
		}
		return right
	})},
	{fault.New("configuration-reloaded", "Changes to the configuration file take effect without a restart.",
		spec.ProxyConfigNotReloaded), onConfigRewrite.Replaced(func(n *Node, config *candidate.ProxyConfiguration) { n.Start(*config) })},
	{fault.New("restarted-proxy-flushes", "On startup, the proxy flushes the existing rules and does not sync.",
		spec.ProxyRestartKeepsTraffic, spec.ProxyGapFollowed), onStart.Wrapped(func(right func(*Node)) func(*Node) {
		return func(n *Node) {
			right(n)
			if n.programmed != nil {
				n.programmed, n.lastSyncTime = nil, farFuture
			}
		}
	})},
	{fault.New("started-proxy-refuses", "After a restart, the proxy refuses the first connections to each previously programmed Service.",
		spec.ProxyRestartKeepsTraffic), func(b *book) {
		refused := map[*Node]map[types.UID]int{} // the number of connections still to refuse
		onStart.In(b).Wrap(func(right func(*Node)) func(*Node) {
			return func(n *Node) {
				right(n)
				refused[n] = map[types.UID]int{}
				if n.programmed != nil {
					for _, s := range n.programmed.services {
						refused[n][s.UID] = 3
					}
				}
			}
		})
		for _, r := range []*rule.Rule[policyRule]{applyClusterPolicy.In(b), applyLocalPolicy.In(b)} {
			r.Wrap(func(right policyRule) policyRule {
				return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
					if uid := c.dest.port.service.UID; refused[c.Node][uid] > 0 {
						refused[c.Node][uid]--
						return nil, Refuse
					}
					return right(c, all)
				}
			})
		}
	}},
	{fault.New("one-node-stops-following", "One node does not program any changes.",
		spec.ProxyServiceAdded, spec.ProxyClusterIPReachable), func(b *book) {
		var stuck *Node
		syncSteps.Find(b, programServices).Wrap(func(right syncStep) syncStep {
			return func(n *Node, earlier, current *Objects) {
				if stuck == nil && earlier != nil && !n.Own {
					stuck = n
				}
				if n != stuck {
					right(n, earlier, current)
				}
			}
		})
	}},
	{fault.New("started-proxy-keeps-gone", "After a restart, the proxy keeps the rules for objects deleted while it was down.",
		spec.ProxyGapFollowed), func(b *book) {
		before := map[*Node]*Objects{} // the objects that each node had programmed when its proxy last restarted
		onStart.In(b).Wrap(func(right func(*Node)) func(*Node) {
			return func(n *Node) {
				right(n)
				if n.programmed != nil {
					before[n] = n.programmed
				}
			}
		})
		syncSteps.Find(b, programServices).Wrap(func(right syncStep) syncStep {
			return func(n *Node, earlier, current *Objects) {
				right(n, earlier, current)
				if was := before[n]; was != nil {
					n.programmed = current.withStaleEntriesFrom(was)
				}
			}
		})
	}},
	{fault.New("reconnected-proxy-keeps-gone", "The proxy keeps the rules for objects deleted while it was disconnected from the API server.",
		spec.ProxyGapFollowed), keepDeletedObjectsAfter(onReconnect.In)},
	{fault.New("expired-watch-keeps-gone", "After its watches expire, the proxy keeps the rules for objects deleted in the meantime.",
		spec.ProxyGapFollowed), keepDeletedObjectsAfter(onWatchExpired.In)},
	{fault.New("reconnected-proxy-deaf", "The proxy stops applying changes after being disconnected from the API server.",
		spec.ProxyGapFollowed), func(b *book) { // the proxy does not notice that its watch has ended
		onReconnect.In(b).Replace(func(n *Node) { n.disconnected = true })
	}},
	{fault.New("expired-watch-deaf", "The proxy stops applying changes after its watches expire.",
		spec.ProxyGapFollowed), func(b *book) { // the proxy keeps retrying the expired resourceVersion
		onWatchExpired.In(b).Replace(func(n *Node) { n.disconnected = true })
	}},
	{fault.New("restarted-server-unheard", "The proxy stops applying changes after the API server restarts.",
		spec.ProxyGapFollowed), func(b *book) { // the proxy stays connected to the old server
		onServerRestart.In(b).Replace(func(n *Node) { n.disconnected = true })
	}},
	{fault.New("neighbours-flushed", "The proxy deletes other software's rules when it writes its own.",
		spec.ProxyNeighboursUntouched), func(b *book) { keepForeignRules.In(b).Replace(func(n *Node) { n.hasForeignRules = false }) }},
	{fault.New("neighbours-disturb", "The proxy stops writing rules once other software has packet filter rules.",
		spec.ProxyNeighboursUntouched), func(b *book) {
		isChangeSyncDue.In(b).Wrap(func(right syncDueRule) syncDueRule {
			return func(n *Node, current *Objects, since time.Duration) bool {
				return !n.hasForeignRules && right(n, current, since)
			}
		})
		isPeriodicSyncDue.In(b).Wrap(func(right syncDueRule) syncDueRule {
			return func(n *Node, current *Objects, since time.Duration) bool {
				return !n.hasForeignRules && right(n, current, since)
			}
		})
	}},
	{fault.New("removals-linger", "Removed objects keep receiving some new connections for 15 seconds.", spec.ProxyChangeLatency), func(b *book) {
		type change struct {
			last, before *Objects
			until        time.Time
		}
		changes := map[*Node]*change{}
		runSync.In(b).Wrap(func(right func(*Node, time.Time, *Objects)) func(*Node, time.Time, *Objects) {
			return func(n *Node, now time.Time, current *Objects) {
				right(n, now, current)
				if n.Own {
					return
				}
				c := changes[n]
				if c == nil {
					c = &change{last: current}
					changes[n] = c
				}
				if c.last != current {
					c.before, c.last, c.until = c.last, current, now.Add(15*time.Second)
				}
				if now.Before(c.until) {
					n.programmed = current.withStaleEntriesFrom(c.before)
				}
			}
		})
	}},
	{fault.New("stopped-proxy-flushes", "The proxy deletes its rules when it exits.",
		spec.ProxyRestartKeepsTraffic), onStop.Wrapped(func(right func(*Node)) func(*Node) {
		return func(n *Node) {
			right(n)
			n.programmed = nil
		}
	})},
}

// keepDeletedObjectsAfter returns an edit that makes the proxy remember its programmed objects when an event occurs, and keep serving them
// after they are deleted. selectHook returns the rule that runs on that event, such as onWatchExpired.
func keepDeletedObjectsAfter(selectHook func(*book) *rule.Rule[func(*Node)]) func(*book) {
	return func(b *book) {
		before := map[*Node]*Objects{}
		selectHook(b).Replace(func(n *Node) { before[n] = n.programmed })
		syncSteps.Find(b, programServices).Wrap(func(right syncStep) syncStep {
			return func(n *Node, earlier, current *Objects) {
				right(n, earlier, current)
				if was := before[n]; was != nil {
					n.programmed = current.withStaleEntriesFrom(was)
				}
			}
		})
	}
}

// farFuture, used as the time of the last sync, prevents any further sync.
var farFuture = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

func changeConfig(change func(*Node, *candidate.ProxyConfiguration)) func(*book) {
	return onConfigure.Wrapped(func(right func(*Node, *candidate.ProxyConfiguration)) func(*Node, *candidate.ProxyConfiguration) {
		return func(n *Node, config *candidate.ProxyConfiguration) {
			change(n, config)
			right(n, config)
		}
	})
}

func (n *Node) applyFlag(name, value string) {
	switch name {
	case "nodeport-addresses":
		n.config.NodePortAddresses = strings.Split(value, ",")
	case "proxy-mode":
		n.config.Mode = value
	case "iptables-min-sync-period":
		n.minSyncInterval = parseDurationOr(value, n.minSyncInterval)
	case "iptables-sync-period":
		n.syncPeriod = parseDurationOr(value, n.syncPeriod)
	}
}

func changeMinSyncPeriod(change func(config *candidate.ProxyConfiguration, right time.Duration) time.Duration) func(*book) {
	return minSyncPeriod.Wrapped(func(right func(*candidate.ProxyConfiguration) time.Duration) func(*candidate.ProxyConfiguration) time.Duration {
		return func(config *candidate.ProxyConfiguration) time.Duration { return change(config, right(config)) }
	})
}

var syncFaults = []faultEdit{
	// Faults that sync at the wrong time.
	{fault.New("min-sync-period-ignored", "Every change is programmed separately, regardless of minSyncPeriod.",
		spec.ProxySyncMinPeriod, spec.ProxySyncMergesChanges), func(b *book) {
		isChangeSyncDue.In(b).Replace(func(n *Node, current *Objects, since time.Duration) bool { return n.needsSync(current) && since >= 0 })
		syncSteps.Append(b, func(n *Node, earlier, current *Objects) {
			if n.Own && earlier != nil {
				n.syncCount += int(current.Version - earlier.Version) // count one sync for each change
			}
		})
	}},
	{fault.New("changes-programmed-late", "A change waits for the next periodic sync.",
		spec.ProxySyncMinPeriodDelay, spec.ProxySyncMinPeriodDefault), isChangeSyncDue.Replaced(func(n *Node, current *Objects, since time.Duration) bool {
		return n.needsSync(current) && since >= n.syncPeriod
	})},
	{fault.New("periodic-sync-missing", "Nothing is programmed unless something changes.",
		spec.ProxySyncPeriodInterference, spec.ProxyIPVSPeriodicSync, spec.ProxyIPVSDesiredState), func(b *book) { isPeriodicSyncDue.In(b).Off() }},
	{fault.New("ipvs-not-following", "In ipvs mode, endpoint changes are ignored.", spec.ProxyIPVSWatches), func(b *book) {
		first := func(right syncDueRule) syncDueRule {
			return func(n *Node, current *Objects, since time.Duration) bool {
				return !(n.isIPVSMode() && n.programmed != nil) && right(n, current, since)
			}
		}
		isChangeSyncDue.In(b).Wrap(first)
		isPeriodicSyncDue.In(b).Wrap(first)
	}},
	{fault.NewSlow("changes-late-among-many", "With more than 500 Services, changes are programmed two minutes late.",
		spec.ProxyScale), isSharedNodeSyncDue.Replaced(func(_ *Node, current *Objects, since time.Duration) bool {
		return len(current.services) <= scalabilityFaultThreshold || since >= 2*time.Minute
	})},
	{fault.New("merged-changes-lost", "Changes that are batched into one sync are lost.",
		spec.ProxySyncMergesChanges, spec.ProxySyncMinPeriodDelay), runSync.Wrapped(func(right func(*Node, time.Time, *Objects)) func(*Node, time.Time, *Objects) {
		return func(n *Node, now time.Time, current *Objects) {
			if n.Own && n.programmed != nil && current.Version > n.programmed.Version+20 && now.Sub(n.lastSyncTime) >= n.minSyncInterval {
				n.lastSyncTime, n.syncCount = now, n.syncCount+1 // mark a burst of changes as programmed without applying them
				n.programmed = n.programmed.withVersion(current.Version)
				return
			}
			right(n, now, current)
		}
	})},

	// Faults that make a sync program the wrong rules.
	{fault.New("partial-sync-loses-services", "A partial sync drops the rules of other Services.",
		spec.ProxyPartialSyncComplete, spec.ProxyClusterIPReachable), syncSteps.Wrapped(programServices, func(right syncStep) syncStep {
		return func(n *Node, earlier, current *Objects) {
			right(n, earlier, current)
			if earlier != nil {
				n.programmed = current.withoutEverySecondService(earlier)
			}
		}
	})},
	{fault.New("flushed-rules-not-repaired", "Rules flushed by another process are not restored.",
		spec.ProxySyncPeriodInterference, spec.ProxyNftablesFailedUpdateFull, spec.ProxyClusterIPOnEveryNode), runSyncStepOnlyIf(restoreFlushedRules, func(_ *Node, first bool) bool { return first })},
	{fault.New("flushed-rules-repaired-once", "Rules are not restored after a second flush.", spec.ProxySyncPeriodInterference), func(b *book) {
		repaired := map[*Node]bool{}
		runSyncStepOnlyIf(restoreFlushedRules, func(n *Node, first bool) bool {
			if n.rulesFlushed && !first && repaired[n] {
				return false
			}
			repaired[n] = repaired[n] || n.rulesFlushed
			return true
		})(b)
	}},
	{fault.New("dropped-rules-not-repaired", "Individual rules deleted by another process are not restored.",
		spec.ProxySyncPeriodInterference), func(b *book) { syncSteps.Find(b, restoreDeletedRules).Off() }},
	{fault.New("virtual-servers-kept", "An IPVS virtual server added by another process is not removed.",
		spec.ProxyIPVSDesiredState), func(b *book) { syncSteps.Find(b, removeForeignVirtualServers).Off() }},
	{fault.New("real-servers-not-repaired", "External changes to IPVS real servers are not reverted.",
		spec.ProxyIPVSPeriodicSync, spec.ProxyIPVSDesiredState), func(b *book) { syncSteps.Find(b, restoreRealServers).Off() }},
}

func (o *Objects) withVersion(version uint64) *Objects {
	c := *o
	c.Version = version
	return &c
}

// withoutEverySecondService returns a copy of o without the routes of every second Service of the previous snapshot, earlier.
func (o *Objects) withoutEverySecondService(earlier *Objects) *Objects {
	lost := map[string]bool{}
	for i, s := range earlier.services {
		if i%2 == 0 {
			lost[string(s.UID)] = true
		}
	}
	c := *o
	c.destinationsByTarget = map[target][]*destination{}
	for t, ds := range o.destinationsByTarget {
		kept := slices.DeleteFunc(slices.Clone(ds), func(d *destination) bool { return lost[string(d.port.service.UID)] })
		if len(kept) > 0 {
			c.destinationsByTarget[t] = kept
		}
	}
	return &c
}

// withStaleEntriesFrom returns a copy of o that also has the routes and endpoints that exist only in the given older snapshot.
func (o *Objects) withStaleEntriesFrom(before *Objects) *Objects {
	c := *o
	c.destinationsByTarget = map[target][]*destination{}
	maps.Copy(c.destinationsByTarget, before.destinationsByTarget)
	for t, ds := range o.destinationsByTarget {
		all := slices.Clone(ds)
		for i, d := range all {
			if was := before.findServicePort(d.port); was != nil {
				both := *d.port
				both.v4, both.v6 = unionOfEndpoints(d.port.v4, was.v4), unionOfEndpoints(d.port.v6, was.v6)
				all[i] = &destination{kind: d.kind, port: &both}
			}
		}
		c.destinationsByTarget[t] = all
	}
	return &c
}

// unionOfEndpoints returns the current endpoints, followed by the previous endpoints that are no longer among them.
func unionOfEndpoints(now, before []*Endpoint) []*Endpoint {
	all := slices.Clone(now)
	for _, e := range before {
		if indexOfEndpoint(all, e.Address) < 0 {
			all = append(all, e)
		}
	}
	return all
}

// runSyncStepOnlyIf returns an edit that skips r, one step of a proxy sync, unless matches returns true.
func runSyncStepOnlyIf(r rule.Rule[syncStep], matches func(n *Node, isFirstSync bool) bool) func(*book) {
	return syncSteps.Wrapped(r, func(right syncStep) syncStep {
		return func(n *Node, earlier, current *Objects) {
			if matches(n, earlier == nil) {
				right(n, earlier, current)
			}
		}
	})
}
