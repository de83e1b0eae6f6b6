package kindcluster

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"
	"sigs.k8s.io/kind/pkg/cluster/constants"
	"sigs.k8s.io/kind/pkg/cluster/nodes"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodeprocess"
	"github.com/service-conformance/conformance/internal/tier/ownproxy"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Spares manages the spare worker nodes (testobjects.SpareLabel), on which a check starts and controls kube-proxy. That proxy has the
// binary, configuration and permissions of the cluster's kube-proxy, whose DaemonSet skips these nodes. Spares is safe for concurrent use.
type Spares struct {
	shellsByNode      map[string]*shellPool
	secondaryIPs      map[string][]netip.Addr
	config            []byte // the configuration file of the cluster's kube-proxy
	mode              string
	kubeconfig        []byte
	hasIPVS, hasIPSet bool // whether the kernel supports IPVS (loaded or not), and whether the nodes have the ipset command
}

const (
	// spareDir is the directory for the kube-proxy binary and its files on a spare node, where a check runs its own kube-proxy.
	spareDir = "/var/lib/conformance"
	// spareAPIServerPort is a second port of the API server, used only by the proxies on spare nodes. Blocking it disconnects no other client.
	spareAPIServerPort = "16443"
	// prepareSparesTimeout is the timeout for preparing the nodes, which includes waiting for the DaemonSet to remove its pods.
	prepareSparesTimeout = 3 * time.Minute
	// firstSyncTimeout is how long a proxy may take to write its rules for the first time.
	firstSyncTimeout = time.Minute
)

// OpenSpares prepares a kind cluster's spare nodes, on which checks run their own kube-proxy, or returns nil if it has none. The error is a
// *candidate.UnavailableError if the cluster has no kube-proxy, or if the node image lacks nft.
func OpenSpares(ctx context.Context, cluster string) (*Spares, error) {
	k := NewKind(cluster, "")
	all, err := k.nodes()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, prepareSparesTimeout)
	defer cancel()
	i := slices.IndexFunc(all, func(n nodes.Node) bool {
		role, err := n.Role()
		return err == nil && role == constants.ControlPlaneNodeRoleValue
	})
	if i < 0 {
		return nil, fmt.Errorf("cluster %s has no control-plane node", cluster)
	}
	plane := all[i : i+1]
	onPlane := func(script string) (string, error) {
		output, err := runOnNodes(ctx, plane, func(int) string { return "export KUBECONFIG=/etc/kubernetes/admin.conf\n" + script })
		return output[0], err
	}
	listed, err := onPlane("kubectl get nodes -l " + testobjects.SpareLabel + ` -o jsonpath='{range .items[*]}{.metadata.name}{" "}{.spec.podCIDRs[*]}{"\n"}{end}'` + "\n")
	if err != nil {
		return nil, err
	}
	var spare []nodes.Node
	var pods [][]netip.Prefix // the pod CIDRs of each spare node
	for line := range strings.Lines(listed) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if i := slices.IndexFunc(all, func(n nodes.Node) bool { return n.String() == words[0] }); i >= 0 {
			spare, pods = append(spare, all[i]), append(pods, parseValidCIDRs(words[1:]))
		}
	}
	if len(spare) == 0 {
		return nil, nil
	}
	found, err := onPlane("command -v nft || true\nkubectl -n kube-system get daemonset kube-proxy --ignore-not-found -o name\n")
	switch {
	case err != nil:
		return nil, err
	case !strings.Contains(found, "kube-proxy"):
		return nil, candidate.Unavailable("the cluster has no kube-proxy DaemonSet")
	case !strings.Contains(found, "nft"):
		return nil, candidate.UnavailableHere("--node-image", "spare nodes need nft, which this node image does not have")
	}
	if err := addFallbackRoutes(ctx, all, spare, pods); err != nil {
		return nil, err
	}
	s := &Spares{shellsByNode: map[string]*shellPool{}}
	if err := s.loadProxyConfig(plane[0], onPlane); err != nil {
		return nil, err
	}
	if _, err := runOnNodes(ctx, spare, func(int) string { return copyToolsScript + copyKubeProxyScript }); err != nil {
		return nil, fmt.Errorf("copy the kube-proxy binary: %w", err)
	}
	if _, err := onPlane(excludeSparesScript); err != nil {
		return nil, fmt.Errorf("exclude the spare nodes from the kube-proxy DaemonSet: %w", err)
	}
	prepare := stopProxyScript + awaitProxyPodGoneScript + cleanUpProxyScript + fmt.Sprintf("echo %s | base64 -d >%s/kubeconfig\n", base64.StdEncoding.EncodeToString(s.kubeconfig), spareDir)
	if s.mode != environment.IPVS {
		prepare = blockIPVSModuleScript + prepare
	}
	output, err := runOnNodes(ctx, spare, func(int) string { return prepare })
	if err != nil {
		return nil, fmt.Errorf("prepare the spare nodes: %w", err)
	}
	for i, n := range spare {
		s.shellsByNode[n.String()] = &shellPool{node: n}
		s.hasIPVS, s.hasIPSet = strings.Contains(output[i], "ipvs\n"), strings.Contains(output[i], "ipset\n")
	}
	if s.secondaryIPs, err = k.addSecondaryAddresses(ctx, spare); err != nil {
		return nil, err
	}
	return s, nil
}

func parseValidCIDRs(words []string) (ps []netip.Prefix) {
	for _, w := range words {
		if p, err := netip.ParsePrefix(w); err == nil {
			ps = append(ps, p)
		}
	}
	return ps
}

// addFallbackRoutes gives every node routes to the pods on the spare nodes, which checks reserve and modify. The CNI plugin may remove its own
// routes while such a Node has no address, and traffic to those pods would then leave the cluster.
func addFallbackRoutes(ctx context.Context, all, spare []nodes.Node, pods [][]netip.Prefix) error {
	routes := make([]string, len(spare))
	for i, n := range spare {
		addresses, err := nodeAddresses(n)
		if err != nil {
			return err
		}
		routes[i] = fallbackRoutesScript(pods[i], addresses)
	}
	_, err := runOnNodes(ctx, all, func(k int) string {
		var script strings.Builder
		for i, n := range spare {
			if n.String() != all[k].String() {
				script.WriteString(routes[i])
			}
		}
		return script.String()
	})
	if err != nil {
		return fmt.Errorf("add routes to the pods on spare nodes: %w", err)
	}
	return nil
}

// fallbackRoutesScript returns commands that route networks through a node's address of the same IP family. The high metric makes them a fallback.
func fallbackRoutesScript(networks []netip.Prefix, addresses []netip.Addr) string {
	var script strings.Builder
	for _, p := range networks {
		for _, via := range addresses {
			if via.Is4() == p.Addr().Is4() {
				fmt.Fprintf(&script, "ip %s route replace %s via %s metric 40000\n", ipFamilyFlag(via), p, via)
			}
		}
	}
	return script.String()
}

// loadProxyConfig reads the configuration of the cluster's kube-proxy, and creates a kubeconfig for its ServiceAccount.
func (s *Spares) loadProxyConfig(plane nodes.Node, onPlane func(string) (string, error)) error {
	config, err := onPlane(`kubectl -n kube-system get configmap kube-proxy -o jsonpath='{.data.config\.conf}'` + "\n")
	if err != nil {
		return fmt.Errorf("read the kube-proxy configuration: %w", err)
	}
	s.config = []byte(config)
	var parsed map[string]any
	if err := yaml.Unmarshal(s.config, &parsed); err != nil {
		return fmt.Errorf("read the kube-proxy configuration: %w", err)
	}
	s.mode, _ = parsed["mode"].(string)
	s.mode = cmp.Or(s.mode, environment.DefaultProxyMode)
	token, err := onPlane("kubectl -n kube-system create token kube-proxy --duration 48h\n")
	if err != nil {
		return fmt.Errorf("create a token for kube-proxy: %w", err)
	}
	authority, err := onPlane("base64 -w0 /etc/kubernetes/pki/ca.crt\n")
	if err != nil {
		return fmt.Errorf("read the cluster's CA certificate: %w", err)
	}
	addresses, err := nodeAddresses(plane)
	if err != nil {
		return err
	}
	s.kubeconfig, err = yaml.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "Config", "current-context": "proxy",
		"clusters": []any{map[string]any{"name": "cluster", "cluster": map[string]any{
			"server": "https://" + net.JoinHostPort(addresses[0].String(), spareAPIServerPort), "tls-server-name": "kubernetes", "certificate-authority-data": authority,
		}}},
		"users":    []any{map[string]any{"name": "kube-proxy", "user": map[string]any{"token": strings.TrimSpace(token)}}},
		"contexts": []any{map[string]any{"name": "proxy", "context": map[string]any{"cluster": "cluster", "user": "kube-proxy"}}},
	})
	return err
}

// Shell scripts that run on a node.
const (
	copyKubeProxyScript = nodeprocess.FindPID + "mkdir -p " + spareDir + "\n" +
		"test -x " + spareDir + "/kube-proxy || { pid=$(find_pid kube-proxy); cp /proc/$pid/exe " + spareDir + "/new; mv " + spareDir + "/new " + spareDir + "/kube-proxy; }\n"

	// copyToolsScript makes nft and ipset from kube-proxy's image available on the node. kube-proxy needs that version of nft,
	// because versions differ in which rules of other programs they can parse. In ipvs mode it also runs ipset,
	// which the official node image lacks. The link to /dev/stdin is needed because nft reads its input from that path.
	copyToolsScript = nodeprocess.FindPID + `mkdir -p ` + spareDir + `/bin
cd ` + spareDir + `
if ! test -x kube-proxy; then
	pid=$(find_pid kube-proxy)
	cp -ax /proc/$pid/root/. image
	ln -sf /proc/self/fd/0 image/dev/stdin
fi
from_image() { printf '#!/bin/sh\nexec chroot %s/image %s "$@"\n' $PWD $1 >$2/$1; chmod +x $2/$1; }
if test -L image/dev/stdin && chroot image nft --version >/dev/null 2>&1; then
	test -e image/proc/self || mount --rbind --make-rslave /proc image/proc
	from_image nft bin
fi
if ! command -v ipset >/dev/null && chroot image ipset help >/dev/null 2>&1; then from_image ipset /usr/local/bin; fi
`
	// blockIPVSModuleScript makes `modprobe ip_vs` fail. Otherwise kube-proxy loads that module into the user's kernel, even in nftables
	// mode or with --cleanup.
	blockIPVSModuleScript = `cat >/usr/local/sbin/modprobe <<'END'
#!/bin/sh
case "$*" in *ip_vs*) exit 1 ;; esac
PATH=/usr/sbin:/sbin exec modprobe "$@"
END
chmod +x /usr/local/sbin/modprobe
`
	// kind's nodes and the kube-proxy image lack ipvsadm. These scripts define substitutes: the first runs kube-proxy --cleanup, and the
	// second reports that ipvsadm is missing.
	ipvsadmFallbackScript      = "command -v ipvsadm >/dev/null || ipvsadm() { " + spareDir + "/kube-proxy --cleanup >/dev/null 2>&1 || ! " + ownproxy.HasVirtualServers + "; }\n"
	ipvsadmMissingMessage      = "ipvsadm is missing"
	reportMissingIPVSAdmScript = "exec 3>&1\ncommand -v ipvsadm >/dev/null || ipvsadm() { echo " + ipvsadmMissingMessage + " >&3; }\n"

	// excludeSparesScript keeps the kube-proxy DaemonSet off the nodes where checks run their own proxy; OnDelete avoids restarting its other pods.
	// It also redirects spareAPIServerPort to the API server.
	excludeSparesScript = `kubectl -n kube-system patch daemonset kube-proxy -p '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null},"template":{"spec":{"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"` + testobjects.SpareLabel + `","operator":"DoesNotExist"}]}]}}}}}}}' >/dev/null
nft delete table inet conformance-api 2>/dev/null || true
nft -f - <<END
table inet conformance-api {
	chain prerouting {
		type nat hook prerouting priority -110;
		tcp dport ` + spareAPIServerPort + ` redirect to :6443
	}
}
END
`

	defineProxyAliveScript = `alive() { pid=$(cat ` + spareDir + `/pid 2>/dev/null) && test "$(readlink /proc/$pid/exe)" = ` + spareDir + `/kube-proxy; }
`
	stopProxyScript = defineProxyAliveScript + `if alive; then kill -KILL $pid || ! alive; while alive; do sleep 0.02; done; fi
rm -f ` + spareDir + `/pid
`
	// awaitProxyPodGoneScript waits until the DaemonSet's pod is gone, saves other programs' iptables rules, and prints whether IPVS and ipset exist.
	awaitProxyPodGoneScript = `tries=0
while pidof kube-proxy >/dev/null; do tries=$((tries+1)); test $tries -lt 600 || { echo 'the kube-proxy pod did not terminate' >&2; exit 1; }; sleep 0.1; done
if ! test -e ` + spareDir + `/ip6tables; then
	` + spareDir + `/kube-proxy --cleanup >/dev/null 2>&1 || true
	iptables-save >` + spareDir + `/iptables
	ip6tables-save >` + spareDir + `/ip6tables
fi
if test -e /proc/net/ip_vs || PATH=/usr/sbin:/sbin modprobe --dry-run ip_vs 2>/dev/null; then echo ipvs; fi
if command -v ipset >/dev/null; then echo ipset; fi
`
	unblockAPIServerScript = "nft delete table inet conformance-cut 2>/dev/null || true\n"
	blockAPIServerScript   = unblockAPIServerScript + `nft -f - <<END
table inet conformance-cut {
	chain input {
		type filter hook input priority -300;
		tcp sport ` + spareAPIServerPort + ` drop
	}
}
END
`
	// disconnectAPIServerScript breaks kube-proxy's connections to the API server with ss -K. If the kernel lacks CONFIG_INET_DIAG_DESTROY, as Docker
	// Desktop's does, the script answers the proxy's next packet with a TCP reset instead. client-go sends a packet at least every 30 seconds.
	disconnectAPIServerScript = blockAPIServerScript + `connected() { ss -Htn state established 'dport = :` + spareAPIServerPort + `' | grep -q .; }
ss -K 'dport = :` + spareAPIServerPort + `' >/dev/null 2>&1 || true
connected || exit 0
nft -f - <<END
flush table inet conformance-cut
table inet conformance-cut {
	chain output {
		type filter hook output priority -300;
		tcp dport ` + spareAPIServerPort + ` tcp flags & syn == syn drop
		tcp dport ` + spareAPIServerPort + ` reject with tcp reset
	}
}
END
tries=0
while connected; do tries=$((tries+1)); test $tries -lt 225 || { echo 'the connection of kube-proxy was not reset' >&2; exit 1; }; sleep 0.2; done
`
)

// cleanUpProxyScript removes everything that a stopped proxy left behind: rules, addresses, sysctls and conntrack entries.
var cleanUpProxyScript = ipvsadmFallbackScript + unblockAPIServerScript + "nft delete table inet neighbour 2>/dev/null || true\n" + ownproxy.Script(candidate.FlushRules) + `
iptables-restore -w <` + spareDir + `/iptables
ip6tables-restore -w <` + spareDir + `/ip6tables
ipset destroy neighbour 2>/dev/null || true
ip link del kube-ipvs0 2>/dev/null || true
sysctl -q -w net.ipv4.conf.all.route_localnet=0
conntrack -F >/dev/null 2>&1 || true
`

// Secondary returns, by node name, the extra addresses that were added to each node and that its Node object does not list.
func (s *Spares) Secondary() map[string][]netip.Addr { return s.secondaryIPs }

// IPVS reports whether spare nodes can run kube-proxy in ipvs mode. The cluster must already use that mode, so that tests load no new kernel modules.
func (s *Spares) IPVS() bool { return s.mode == environment.IPVS && s.hasIPVS && s.hasIPSet }

func (s *Spares) runScript(ctx context.Context, node, script string) (string, error) {
	n := s.shellsByNode[node]
	if n == nil {
		return "", errors.New("unknown spare node " + node)
	}
	return n.run(ctx, script)
}

// Start starts kube-proxy with a check's configuration, and replaces any that is running on the node. With p.Rewrite, it only rewrites the configuration file.
func (s *Spares) Start(ctx context.Context, node string, p candidate.ProxyConfiguration) error {
	if p.WithoutIPVS && s.hasIPVS {
		return candidate.Unavailable("the kernel of the nodes has IPVS")
	}
	config := map[string]any{}
	if err := yaml.Unmarshal(s.config, &config); err != nil {
		return fmt.Errorf("read the kube-proxy configuration: %w", err)
	}
	config["hostnameOverride"] = node
	connection, _ := config["clientConnection"].(map[string]any)
	if connection == nil {
		connection = map[string]any{}
	}
	connection["kubeconfig"] = spareDir + "/kubeconfig"
	config["clientConnection"] = connection
	ownproxy.Configure(config, s.mode, "", p)
	content, err := yaml.Marshal(config)
	if err != nil {
		return err
	}
	var script strings.Builder
	if !p.Rewrite {
		script.WriteString(stopProxyScript)
	}
	// Overwrite the file in place, as an administrator would, because kube-proxy watches it.
	fmt.Fprintf(&script, "echo %s | base64 -d >%s/config.yaml\n", base64.StdEncoding.EncodeToString(content), spareDir)
	if !p.Rewrite {
		script.WriteString(startProxyScript(p.Flags))
	}
	_, err = s.runScript(ctx, node, script.String())
	return err
}

// startProxyScript returns a script that starts kube-proxy in the background, and waits until the process has executed the kube-proxy binary or has
// exited. Before the exec, the shell function `alive` would wrongly report that the proxy has exited.
func startProxyScript(flags []string) string {
	return defineProxyAliveScript + fmt.Sprintf(`PATH=%[1]s/bin:$PATH setsid %[1]s/kube-proxy --config=%[1]s/config.yaml --v=2 %[2]s >%[1]s/proxy.log 2>&1 </dev/null &
echo $! >%[1]s/pid
while ! alive && test -e /proc/$!/exe; do sleep 0.02; done
`, spareDir, shellescape.QuoteCommand(flags))
}

// Synchronised waits until kube-proxy's health endpoint reports that its rules are up to date.
func (s *Spares) Synchronised(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, firstSyncTimeout, fmt.Errorf("its health endpoint did not return 200 within %s", firstSyncTimeout))
	defer cancel()
	_, err := s.runScript(ctx, node, defineProxyAliveScript+fmt.Sprintf("until curl -sf --noproxy '*' -o /dev/null http://127.0.0.1:%d/healthz; do alive || { echo 'it has exited; its log ends with:' >&2; tail -n 3 %s/proxy.log >&2; exit 1; }; sleep 0.25; done\n", candidate.ProxyHealthPort, spareDir))
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// Stop kills the proxy, as a crash would.
func (s *Spares) Stop(ctx context.Context, node string) error {
	_, err := s.runScript(ctx, node, stopProxyScript)
	return err
}

// State returns whether the proxy is running, and the end of its log.
func (s *Spares) State(ctx context.Context, node string) (candidate.ProxyState, error) {
	output, err := s.runScript(ctx, node, defineProxyAliveScript+"if alive; then echo yes; else echo no; fi\ntail -n 5 "+spareDir+"/proxy.log 2>/dev/null || true\n")
	running, log, _ := strings.Cut(output, "\n")
	return candidate.ProxyState{Running: running == "yes", Log: log}, err
}

// Interfere changes the node's rules or its connection to the API server, without the proxy's knowledge.
func (s *Spares) Interfere(ctx context.Context, node string, what candidate.Interference) error {
	script := map[candidate.Interference]string{candidate.CutOff: blockAPIServerScript, candidate.Disconnect: disconnectAPIServerScript, candidate.Reconnect: unblockAPIServerScript}[what]
	if script == "" {
		script = ownproxy.Script(what)
	}
	if script == "" {
		return fmt.Errorf("unknown interference %q", what)
	}
	output, err := s.runScript(ctx, node, reportMissingIPVSAdmScript+script)
	switch {
	case strings.Contains(output, ipvsadmMissingMessage):
		return candidate.UnavailableHere("--tier lab", "changing IPVS rules requires ipvsadm, which the node image does not have")
	case err != nil:
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// Reset stops the proxy, and removes everything that it left on the node.
func (s *Spares) Reset(ctx context.Context, node string) error {
	_, err := s.runScript(ctx, node, stopProxyScript+cleanUpProxyScript)
	return err
}
