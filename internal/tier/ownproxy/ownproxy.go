// Package ownproxy lets a check manipulate the kube-proxy on a node that the check added, in any test environment. Configure changes kube-proxy's
// configuration, and Script tampers with its rules as another program might.
package ownproxy

import "github.com/service-conformance/conformance/framework/candidate"

// Default is the value that makes Configure remove a setting, so that kube-proxy uses its built-in default.
const Default = "default"

// Configure applies a check's settings p to a KubeProxyConfiguration. mode and minSyncPeriod are the defaults for settings that p leaves
// empty. If neither p nor minSyncPeriod gives a sync period, config keeps its current value.
func Configure(config map[string]any, mode, minSyncPeriod string, p candidate.ProxyConfiguration) {
	if p.Mode != "" {
		mode = p.Mode
	}
	config["mode"] = mode
	if len(p.NodePortAddresses) > 0 {
		config["nodePortAddresses"] = p.NodePortAddresses
	}
	if len(p.FeatureGates) > 0 {
		config["featureGates"] = p.FeatureGates
	}
	section, has := config[mode].(map[string]any)
	if !has {
		section = map[string]any{}
		config[mode] = section
	}
	set := func(name, asked, otherwise string) {
		switch {
		case asked == Default:
			delete(section, name)
		case asked != "":
			section[name] = asked
		case otherwise != "":
			section[name] = otherwise
		}
	}
	set("minSyncPeriod", p.MinSyncPeriod, minSyncPeriod)
	set("syncPeriod", p.SyncPeriod, "")
	set("scheduler", p.Scheduler, "")
}
