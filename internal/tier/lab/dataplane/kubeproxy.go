package dataplane

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/ownproxy"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// ProxyOptions configure the service proxy on the nodes of a lab.
type ProxyOptions struct {
	// Mode is kube-proxy's mode, one of candidate.ProxyModes. Empty means the default mode.
	Mode string
	// Configuration is a partial KubeProxyConfiguration in YAML (see kubeproxy.ParseChanges) that applies to every
	// kube-proxy of the lab. A check that configures its own proxy adds its changes on top.
	Configuration string
	// Command, if set, is a shell command that runs instead of kube-proxy in each node's network namespace. {kubeconfig}
	// expands to the path of a kubeconfig, {node} to the node name, and {pod-cidr} to the cluster's comma-separated pod
	// CIDRs. {cgroup} expands to the cgroup v2 directory that holds the processes and sockets of the node and its pods,
	// or to nothing if nodes cannot have cgroups.
	Command string
	// Ready, if set, is run repeatedly in a node's network namespace until it succeeds, which means that the custom proxy
	// is ready. This command and the following ones have the same placeholders as Command.
	Ready string
	// UsesIPVS is set if the custom proxy needs IPVS in the kernel, as kube-proxy does in ipvs mode.
	UsesIPVS bool
	// Setup, if set, runs in each node's network namespace before the proxy starts. Teardown runs in the same namespace after the proxy stops.
	Setup, Teardown string
	// PodSetup, if set, runs in the node's network namespace for each pod, like a CNI plugin: after the pod's network is
	// up and before any traffic. PodTeardown runs before the network is removed. {pod-interface} expands to the node's
	// end of the pod's veth pair. {pod-namespace} and {pod-name} identify the Pod object, which may not exist yet.
	PodSetup, PodTeardown string
	// PodInterfaces is the name prefix of the pods' veth interfaces on a node, which some proxies rely on. Empty means "pod".
	PodInterfaces string
}

// podInterfacePattern matches prefixes that leave room for three digits within the 15 characters of an interface name.
var podInterfacePattern = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,11}$`)

// CheckPodInterfaces validates PodInterfaces.
func (o ProxyOptions) CheckPodInterfaces() error {
	if o.PodInterfaces != "" && (!podInterfacePattern.MatchString(o.PodInterfaces) || o.PodInterfaces == "eth") {
		return fmt.Errorf("invalid pod interface prefix %q: use 1 to 12 lowercase letters, digits, - or _, starting with a letter; eth is reserved for node uplinks", o.PodInterfaces)
	}
	return nil
}

// NeedsGuest reports whether this proxy cannot run on the host's kernel, and so needs a User-mode Linux guest.
func (o ProxyOptions) NeedsGuest() bool {
	return isolation.NeedsGuest(o.UsesIPVS || o.Mode == environment.IPVS)
}

// programsByProxyMode maps each of candidate.ProxyModes to the programs that kube-proxy calls in that mode, and each program to its Debian package.
// Programs that every mode needs are omitted.
var programsByProxyMode = map[string]map[string]string{
	environment.IPTables: {"iptables": "iptables", "iptables-restore": "iptables", "ip6tables": "iptables"},
	environment.NFTables: {"nft": "nftables"},
	environment.IPVS:     {"iptables": "iptables", "iptables-restore": "iptables", "ipset": "ipset", "ipvsadm": "ipvsadm"},
}

// CheckPrograms returns an error if a program that kube-proxy calls is not installed.
func CheckPrograms(o ProxyOptions) error {
	if o.Command != "" {
		return nil
	}
	needed := programsByProxyMode[o.Mode]
	for _, program := range slices.Sorted(maps.Keys(needed)) {
		if !process.OnSystemPath(program) {
			return fmt.Errorf("kube-proxy in %s mode requires %s, which was not found; install it (Debian: apt-get install %s)", o.Mode, program, needed[program])
		}
	}
	return nil
}

// The values of kube-proxy's minSyncPeriod. They are short, because checks wait for each sync, but leave CPU time for the other nodes. A proxy
// on a node that one check added syncs less often, because it still processes the changes of all checks. In a User-mode Linux guest an IPVS
// sync takes seconds, because it runs a program for each ipset change.
const (
	sharedSyncPeriod    = "500ms"
	addedNodeSyncPeriod = "1s"
	guestSyncPeriod     = "8s"
)

// SharedProxy is the configuration of the proxies that all checks share.
func SharedProxy() candidate.ProxyConfiguration {
	if isolation.InGuest() {
		return candidate.ProxyConfiguration{MinSyncPeriod: guestSyncPeriod}
	}
	return candidate.ProxyConfiguration{MinSyncPeriod: sharedSyncPeriod}
}

// kubeProxyConfiguration returns the content of kube-proxy's configuration file for a node.
func kubeProxyConfiguration(node, kubeconfig string, o ProxyOptions, pods []netip.Prefix, p candidate.ProxyConfiguration) ([]byte, error) {
	ranges := plaintext.Strings(pods)
	config := map[string]any{
		"apiVersion":         "kubeproxy.config.k8s.io/v1alpha1",
		"kind":               "KubeProxyConfiguration",
		"hostnameOverride":   node,
		"clientConnection":   map[string]any{"kubeconfig": kubeconfig, "qps": 200, "burst": 400},
		"clusterCIDR":        strings.Join(ranges, ","),
		"detectLocalMode":    "ClusterCIDR",
		"conntrack":          map[string]any{"maxPerCore": 0, "min": 0}, // the limit applies to the whole host, so leave it alone
		"metricsBindAddress": fmt.Sprintf("127.0.0.1:%d", candidate.ProxyMetricsPort),
		"healthzBindAddress": fmt.Sprintf("0.0.0.0:%d", candidate.ProxyHealthPort),
	}
	if o.Configuration != "" {
		changes, err := kubeproxy.ParseChanges(o.Configuration)
		if err != nil {
			return nil, err
		}
		mergeMaps(config, changes)
	}
	period := addedNodeSyncPeriod
	if isolation.InGuest() && p.SyncPeriod == "" { // if the check sets SyncPeriod, the guest's long minSyncPeriod could exceed it, which kube-proxy rejects
		period = guestSyncPeriod
	}
	ownproxy.Configure(config, o.Mode, period, p)
	return yaml.Marshal(config)
}

// mergeMaps copies the entries of src to dst. It merges nested maps recursively.
func mergeMaps(dst, src map[string]any) {
	for name, value := range src {
		section, deep := value.(map[string]any)
		if own, has := dst[name].(map[string]any); deep && has {
			mergeMaps(own, section)
			continue
		}
		dst[name] = value
	}
}

func expandProxyCommand(command, node, kubeconfig, cgroup string, pods []netip.Prefix) string {
	ranges := plaintext.Strings(pods)
	return process.Fill(command, "{kubeconfig}", kubeconfig, "{node}", node, "{pod-cidr}", strings.Join(ranges, ","), "{cgroup}", cgroup)
}

// NodesWork returns nil if the current user can run nodes with this proxy here, and otherwise the reason.
func NodesWork(o ProxyOptions) error {
	o.Mode = cmp.Or(o.Mode, environment.DefaultProxyMode)
	if !o.NeedsGuest() {
		if err := isolation.Works(); err != nil {
			return err
		}
	}
	wmemDefault, _ := os.ReadFile("/proc/sys/net/core/wmem_default")
	return cmp.Or(CheckPrograms(o), checkSendBuffer(o, os.Geteuid(), string(wmemDefault)))
}

// IPVSWorks reports whether the kernel has IPVS and the programs that kube-proxy calls in ipvs mode are installed.
func IPVSWorks() bool {
	return isolation.KernelHasIPVS() && CheckPrograms(ProxyOptions{Mode: environment.IPVS}) == nil
}
