package preflight

import (
	"fmt"
	"strings"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/containerengine"
)

// checkRootlessEngine checks the prerequisites that kind's guide to rootless engines lists.
func (h *kindHost) checkRootlessEngine() (findings []Finding) {
	add := func(severity Severity, detail, fix string) {
		findings = append(findings, Finding{"rootless engine", detail, fix + " (see https://kind.sigs.k8s.io/docs/user/rootless/)", severity})
	}
	if h.CgroupV1 {
		add(Problem, "kind requires cgroup v2", "boot with systemd.unified_cgroup_hierarchy=1, or run the engine as root")
	} else if !h.HasControllers {
		add(Problem, "kind requires the cpu, memory and pids cgroup controllers", "set Delegate=yes for user@.service")
	}
	if h.LogDriver == "journald" {
		add(Warning, "with the journald log driver, kind may miss that a node has booted", `set log_driver = "k8s-file" in containers.conf`)
	}
	// A node that finds no iptables rules of Docker uses legacy iptables, and cannot load its modules. These two depend on the others.
	if h.trafficCheckCount > 0 && (h.engine != containerengine.Docker || h.NFTables) {
		config, loaded := h.kernelConfig(), "\n"+h.readFile("proc/modules")
		missing := func(option, module string) bool {
			return strings.Contains(config, "\n"+option+"=m") && !strings.Contains(loaded, "\n"+module+" ")
		}
		if missing("CONFIG_IP_NF_NAT", "iptable_nat") || missing("CONFIG_IP6_NF_NAT", "ip6table_nat") {
			add(Warning, "the nodes may need the modules of legacy iptables, and cannot load them", h.sudo("modprobe -a iptable_nat ip6table_nat"))
		}
	}
	return findings
}

// checkRootlessLimits checks the kernel limits that are too low by default for a rootless container engine.
func (h *kindHost) checkRootlessLimits(clusters []kindcluster.Options) (findings []Finding) {
	require := func(name, setting string, need int, severity Severity, effect, settings string) {
		detail, fix := fmt.Sprintf("a rootless engine needs %s of at least %d", setting, need), h.sudo("sysctl "+settings)
		switch have := h.sysctl(setting); {
		case have == 0:
			findings = append(findings, Finding{name, fmt.Sprintf("%s, which cannot be checked from here; with less, %s", detail, effect), fix, Warning})
		case have < need:
			findings = append(findings, Finding{name, fmt.Sprintf("%s; with %d, %s", detail, have, effect), fix, severity})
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
	require("keyrings", "kernel.keys.maxkeys", keys, Warning, `pods may fail with "disk quota exceeded"`, "kernel.keys.maxkeys=20000 kernel.keys.maxbytes=2000000")
	if h.trafficCheckCount > 0 {
		require("netlink buffer", "net.core.wmem_default", environment.SendBuffer, Problem, `kube-proxy cannot write large rule sets ("Message too long")`,
			fmt.Sprintf("net.core.wmem_default=%d net.core.wmem_max=%[1]d", environment.SendBuffer))
	}
	return findings
}
