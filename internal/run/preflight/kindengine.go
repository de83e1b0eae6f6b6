package preflight

import (
	"fmt"

	"github.com/service-conformance/conformance/framework/kindcluster"
)

// SendBuffer is the net.core.wmem_default, in bytes, that nftables needs in a user namespace. hack/prepare-runner.sh sets the same value.
const SendBuffer = 16 << 20

// checkRootlessLimits warns about kernel limits that are too low for a rootless container engine.
func (h *kindHost) checkRootlessLimits(clusters []kindcluster.Options) (findings []Finding) {
	if !h.Rootless {
		return nil
	}
	require := func(name, setting string, need int, effect, settings string) {
		detail, fix := fmt.Sprintf("a rootless engine needs %s of at least %d", setting, need), fmt.Sprintf("run `sudo sysctl %s`", settings)
		switch have := h.sysctl(setting); {
		case have == 0:
			findings = append(findings, Finding{name, fmt.Sprintf("%s, which cannot be checked from here; with less, %s", detail, effect), fix + " on the engine's machine", Warning})
		case have < need:
			findings = append(findings, Finding{name, fmt.Sprintf("%s; with %d, %s", detail, have, effect), fix, Warning})
		}
	}
	keys := 0 // kernel keys needed: one keyring for each container
	for _, c := range clusters {
		nodes, checks := 1+c.Workers+c.Spares, h.trafficCheckCount
		if c.APIOnly {
			checks = 0
		}
		keys += nodes + estimateContainers(nodes, checks)
	}
	require("keyrings", "kernel.keys.maxkeys", keys, `pods may fail with "disk quota exceeded"`, "kernel.keys.maxkeys=20000 kernel.keys.maxbytes=2000000")
	if h.trafficCheckCount > 0 {
		require("netlink buffer", "net.core.wmem_default", SendBuffer, `kube-proxy may fail to write large rule sets ("Message too long"), and so fail checks`,
			fmt.Sprintf("net.core.wmem_default=%d net.core.wmem_max=%[1]d", SendBuffer))
	}
	return findings
}

// checkFirewallBackend warns if Docker writes its DNS rules with nftables. The entrypoint of kind's nodes adapts only iptables rules.
func (h *kindHost) checkFirewallBackend() []Finding {
	if !h.NFTables {
		return nil
	}
	return []Finding{{"firewall backend", "Docker uses nftables, with which kind's workers may be unable to resolve the name of the control plane",
		`set "firewall-backend": "iptables" in daemon.json, and restart Docker`, Warning}}
}
