package dataplane

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// Node is a node of the lab: a network namespace, a Node object, and a proxy.
type Node struct {
	cluster *World
	Name    string
	zone    string
	network *network.Node
	// setupDone is true between a successful node-setup command and the teardown.
	setupDone bool

	mu    sync.Mutex
	proxy *process.Process // nil if the proxy was not started, or was stopped
}

// addNode creates a node, starts its proxy unless proxy.Absent is set, and waits until the proxy is ready.
func (w *World) addNode(ctx context.Context, node candidate.Node, proxy candidate.ProxyConfiguration) (_ *Node, err error) {
	n := &Node{cluster: w, Name: node.Name, zone: node.Zone}
	if n.network, err = w.labNetwork.AddNode(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = n.remove(ctx) // best-effort cleanup; the caller gets the original error
		}
	}()
	if err := n.createObject(ctx); err != nil {
		return nil, err
	}
	if err := n.runSetupCommand(ctx); err != nil {
		return nil, err
	}
	if proxy.Absent {
		return n, nil
	}
	if err := n.StartProxy(proxy); err != nil {
		return nil, err
	}
	if err := n.WaitUntilItServes(ctx); err != nil {
		return nil, err
	}
	if w.startupDone {
		return n, nil
	}
	return n, n.setZoneLabel(ctx)
}

// setZoneLabel sets the zone label of a shared node. Call it after the proxy has started, as a cloud provider would, because kube-proxy may
// miss a zone label that the Node already has when kube-proxy starts (see the known deviations of the check proxy-topology-hints-used).
func (n *Node) setZoneLabel(ctx context.Context) error {
	patch := fmt.Sprintf(`{"metadata":{"labels":{%q:%q}}}`, corev1.LabelTopologyZone, n.zone)
	err := insist.Patch(ctx, n.cluster.Api.CoreV1().Nodes(), n.Name, types.MergePatchType, patch)
	if err != nil {
		return fmt.Errorf("label node %s: %w", n.Name, err)
	}
	return nil
}

// createObject creates the Node object, as a kubelet would.
func (n *Node) createObject(ctx context.Context) error {
	object := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: map[string]string{
			corev1.LabelHostname: n.Name, corev1.LabelOSStable: "linux",
		}},
	}
	if n.cluster.startupDone { // set the zone at creation, because one ready node without a zone removes the topology hints of all Services
		object.Labels[corev1.LabelTopologyZone] = n.zone
	}
	for _, r := range n.network.PodRanges {
		object.Spec.PodCIDRs = append(object.Spec.PodCIDRs, r.String())
	}
	object.Spec.PodCIDR = object.Spec.PodCIDRs[0]
	capacity := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("8Gi"), corev1.ResourcePods: resource.MustParse("110")}
	status := corev1.NodeStatus{
		Capacity: capacity, Allocatable: capacity,
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}},
		Addresses:  []corev1.NodeAddress{{Type: corev1.NodeHostName, Address: n.Name}},
	}
	for _, a := range n.network.Addresses {
		status.Addresses = append(status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: a.String()})
	}
	nodes := n.cluster.Api.CoreV1().Nodes()
	created, err := insist.Create(ctx, nodes, object)
	if err != nil {
		return fmt.Errorf("create node %s: %w", n.Name, err)
	}
	created.Status = status
	if err := insist.SetStatus(ctx, nodes, created); err != nil {
		return fmt.Errorf("set the status of node %s: %w", n.Name, err)
	}
	return nil
}

// Described returns the node as a candidate.Node, which is the form that checks use.
func (n *Node) Described() candidate.Node {
	return candidate.Node{Name: n.Name, Zone: n.zone, Addresses: n.network.Addresses, SecondaryAddresses: n.network.Secondary}
}

// File returns the path of the file proxy-<node name><suffix> in the lab's directory.
func (n *Node) File(suffix string) string {
	return n.cluster.parts.Dir.File("proxy-" + n.Name + suffix)
}

func (n *Node) writeProxyConfig(p candidate.ProxyConfiguration) error {
	content, err := kubeProxyConfiguration(n.Name, n.cluster.Kubeconfig, n.cluster.parts.Proxy, network.PodRanges, p)
	if err != nil {
		return err
	}
	return os.WriteFile(n.File(".yaml"), content, 0o600) // overwrite in place, as an administrator would, because kube-proxy watches the file
}

// environment returns the extra variables for programs on the node. Each node has its own iptables lock file. Nodes
// that shared a lock file would block each other, and kube-proxy waits at most five seconds for the lock.
func (n *Node) environment() []string {
	return []string{"PATH=" + process.BeforeOwnPath(n.cluster.Path), "XTABLES_LOCKFILE=" + n.File(".lock")}
}

// StartProxy starts the proxy, which must not be running.
func (n *Node) StartProxy(p candidate.ProxyConfiguration) error {
	parts := n.cluster.parts
	c := process.Command{Name: string(programs.KubeProxy), Path: parts.Binaries.Path(programs.KubeProxy), Log: n.File(".log"), Ends: n.cluster.startupDone && !slices.Contains(n.cluster.Shared, n)}
	if parts.Proxy.Command != "" {
		c.Name, c.Path, c.Foreign, c.Ends = "proxy command", process.Shell, true, false
		c.Args = process.ShellLine(expandProxyCommand(parts.Proxy.Command, n.Name, n.cluster.Kubeconfig, n.network.Cgroup(), network.PodRanges))
		c.Environment = parts.Dir.Mark()
	} else {
		if err := n.writeProxyConfig(p); err != nil {
			return err
		}
		c.Args = append([]string{"--config=" + n.File(".yaml"), "--v=2"}, p.Flags...)
	}
	enter := process.SpawnIn(n.network.Namespace)
	c.Spawn = func(cmd *exec.Cmd) error {
		cmd.Env = append(cmd.Env, n.environment()...)
		return enter(cmd)
	}
	proxy, err := process.Start(c)
	if err != nil {
		return err
	}
	n.mu.Lock()
	n.proxy = proxy
	n.mu.Unlock()
	return parts.Dir.Add(proxy)
}

// StopProxy kills the proxy if it runs.
func (n *Node) StopProxy() {
	n.mu.Lock()
	proxy := n.proxy
	n.proxy = nil
	n.mu.Unlock()
	if proxy != nil {
		proxy.Kill()
		n.cluster.parts.Dir.Forget(proxy)
	}
}

func (n *Node) unexpectedProxyExitError() error {
	n.mu.Lock()
	proxy := n.proxy
	n.mu.Unlock()
	if proxy == nil || !proxy.Died() {
		return nil
	}
	return fmt.Errorf("%s: %w", n.Name, proxy.DiedError())
}

func (n *Node) proxyState() candidate.ProxyState {
	n.mu.Lock()
	proxy := n.proxy
	n.mu.Unlock()
	if proxy == nil {
		return candidate.ProxyState{}
	}
	return candidate.ProxyState{Running: proxy.Alive(), Log: proxy.LogTail(5)}
}

// WaitUntilItServes waits until kube-proxy is healthy or, for a custom proxy, until the proxy-ready command succeeds.
func (n *Node) WaitUntilItServes(ctx context.Context) error {
	if n.cluster.parts.Proxy.Command == "" {
		return n.waitForHealthEndpoint(ctx)
	}
	return n.waitForReadyCommand(ctx)
}

func (n *Node) waitForHealthEndpoint(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, controlplane.StartTimeout, fmt.Errorf("its health endpoint did not return 200 within %s", controlplane.StartTimeout))
	defer cancel()
	url := fmt.Sprintf("http://%s/healthz", netip.AddrPortFrom(n.network.Addresses[0], candidate.ProxyHealthPort))
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	return n.pollProxy(ctx, client, url, func(response *http.Response) bool { return response.StatusCode == http.StatusOK })
}

// pollProxy requests url until it accepts a response, the proxy dies or ctx ends.
func (n *Node) pollProxy(ctx context.Context, client *http.Client, url string, accept func(*http.Response) bool) error {
	for {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		if response, err := client.Do(request); err == nil {
			accepted := accept(response)
			response.Body.Close()
			if accepted {
				return nil
			}
		}
		select {
		case <-n.proxy.Done:
			return fmt.Errorf("%s: %w", n.Name, n.proxy.DiedError())
		case <-ctx.Done():
			return fmt.Errorf("wait for kube-proxy on %s: %w; its log ends with: %s", n.Name, context.Cause(ctx), n.proxy.LogTail(3))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// lastSyncMetricName names kube-proxy's metric for the time of its last sync, per IP family. It is absent or zero before the first sync.
const lastSyncMetricName = "kubeproxy_sync_proxy_rules_last_timestamp_seconds"

// WaitFirstSync waits until kube-proxy has written its rules. It reads the metrics, because the health endpoint returns 200 earlier.
func (n *Node) WaitFirstSync(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, controlplane.StartTimeout, fmt.Errorf("its metrics show no sync after %s", controlplane.StartTimeout))
	defer cancel()
	var dialer net.Dialer
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = n.network.Do(func() (err error) {
			conn, err = dialer.DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}}}
	return n.pollProxy(ctx, client, fmt.Sprintf("http://127.0.0.1:%d/metrics", candidate.ProxyMetricsPort), func(response *http.Response) bool {
		text, err := io.ReadAll(response.Body)
		return err == nil && metricsShowSync(string(text))
	})
}

func metricsShowSync(metrics string) bool {
	synced := false
	for line := range strings.Lines(metrics) {
		if !strings.HasPrefix(line, lastSyncMetricName) {
			continue
		}
		fields := strings.Fields(line)
		if at, err := strconv.ParseFloat(fields[len(fields)-1], 64); err != nil || at == 0 {
			return false
		}
		synced = true
	}
	return synced
}

// remove removes the node's proxy, Node object and network, even if ctx is canceled.
func (n *Node) remove(ctx context.Context) error {
	n.StopProxy()
	n.runTeardownCommand()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), insist.Timeout)
	defer cancel()
	err := insist.Delete(ctx, n.cluster.Api.CoreV1().Nodes(), n.Name, metav1.DeleteOptions{})
	n.cluster.removeExternalClient(n)
	n.network.Remove()
	removeFile(n.File(".yaml"))
	return errors.Join(err)
}
