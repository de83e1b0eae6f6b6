package anonymize

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
)

const (
	kubeconfigPlaceholder = "KUBECONFIG"
	contextPlaceholder    = "CONTEXT"
	clusterPlaceholder    = "CLUSTER"
	userPlaceholder       = "USER"
	serverPlaceholder     = "SERVER"
)

const lookupTimeout = 10 * time.Second

// AddCluster registers the names and addresses of a cluster and of its external client, if any. Empty Files select the pod's service account. Call it
// before and after the checks, because nodes come and go. It ignores errors: what it cannot read, the run cannot print. A nil Bundle ignores the call.
func (b *Bundle) AddCluster(ctx context.Context, source kubeconfig.Source, outsideFile string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if outside, err := cluster.ReadOutside(outsideFile); err == nil {
		agent, _ := url.Parse(outside.URL) // ReadOutside has parsed it
		b.addServer(ctx, cmp.Or(agent, &url.URL{}), "OUTSIDE")
	}
	config, err := rest.InClusterConfig()
	if source.Files != "" {
		config, err = b.addKubeconfig(ctx, source)
	}
	if err != nil {
		return
	}
	config.Timeout = lookupTimeout
	client, err := apiclient.New(config)
	if err != nil {
		return
	}
	if list, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{}); err == nil {
		for _, node := range list.Items {
			known := b.nodes[node.Name]
			for _, a := range node.Status.Addresses {
				known = append(known, a.Address)
			}
			b.nodes[node.Name] = known
		}
	}
	if servers, err := client.DiscoveryV1().EndpointSlices(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{}); err == nil {
		for _, e := range servers.Endpoints {
			b.addresses = append(b.addresses, e.Addresses...)
		}
	}
}

// accountPattern matches the number of an AWS account, which the names of an EKS cluster contain.
var accountPattern = regexp.MustCompile(`\b\d{12}\b`)

func (b *Bundle) addKubeconfig(ctx context.Context, source kubeconfig.Source) (*rest.Config, error) {
	config, pinned, err := source.Load()
	if err != nil {
		return nil, err
	}
	files := filepath.SplitList(pinned.Files)
	for _, file := range append(files, source.Files, pinned.Files) {
		b.values.Add(file, kubeconfigPlaceholder)
	}
	b.values.Add(pinned.Context, contextPlaceholder)
	b.values.Add(accountPattern.FindString(pinned.Context), "ACCOUNT")
	if raw, err := (&clientcmd.ClientConfigLoadingRules{Precedence: files}).Load(); err == nil && raw.Contexts[pinned.Context] != nil {
		b.values.Add(raw.Contexts[pinned.Context].Cluster, clusterPlaceholder)
		b.values.Add(raw.Contexts[pinned.Context].AuthInfo, userPlaceholder)
	}
	paths := []string{config.CAFile, config.CertFile, config.KeyFile, config.BearerTokenFile}
	if config.ExecProvider != nil {
		paths = append(paths, config.ExecProvider.Command)
		for text := range strings.Lines(config.ExecProvider.Command + "\n" + config.ExecProvider.InstallHint) {
			b.values.Add(strings.TrimSpace(text), "PLUGIN")
		}
	}
	for _, path := range paths {
		b.directories = append(b.directories, filepath.Dir(path))
	}
	b.addHost(config.ServerName, serverPlaceholder)
	if server, _, err := rest.DefaultServerUrlFor(config); err == nil {
		b.values.Add(server.Host+strings.TrimSuffix(server.Path, "/"), serverPlaceholder) // behind a gateway, the path identifies the cluster
		b.addServer(ctx, server, serverPlaceholder)
		findProxy := http.ProxyFromEnvironment
		if config.Proxy != nil {
			findProxy = config.Proxy
		}
		if proxy, _ := findProxy(&http.Request{URL: server}); proxy != nil {
			b.addServer(ctx, proxy, "PROXY")
		}
	}
	return config, nil
}

// addServer registers what a network error says about a connection: the server's name, its addresses, and the address of this machine.
func (b *Bundle) addServer(ctx context.Context, server *url.URL, placeholder string) {
	if server.Port() != "" {
		b.values.Add(server.Host, placeholder)
	}
	b.addHost(server.Hostname(), placeholder)
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", server.Hostname())
	for _, a := range addresses {
		b.addresses = append(b.addresses, a.Unmap().String())
		if route, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(a.Unmap(), 1))); err == nil { // this sends nothing
			local, _, _ := net.SplitHostPort(route.LocalAddr().String())
			b.addresses = append(b.addresses, local)
			_ = route.Close()
		}
	}
}

// addHost registers an IP address, or a DNS name with its placeholder.
func (b *Bundle) addHost(host, placeholder string) {
	if _, err := netip.ParseAddr(host); err == nil {
		b.addresses = append(b.addresses, host)
	} else if !genericNamePattern.MatchString(host) {
		b.values.Add(host, placeholder)
	}
}

// genericNamePattern matches host names that identify nobody. The placeholders of nodes are among them, so a resumed run leaves those alone.
var genericNamePattern = regexp.MustCompile(`^(localhost|(control-plane|worker|master|node|server|agent)-?\d*)$`)

// addNodes numbers the nodes in the order of their names, and then all addresses. The placeholders are valid names and addresses, so that a
// reproducer script can be made from the bundle.
func (b *Bundle) addNodes(serviceCIDRs []netip.Prefix) {
	others := b.addresses
	b.addresses = nil
	number := 0
	for _, node := range slices.Sorted(maps.Keys(b.nodes)) {
		placeholder := node
		for taken := !genericNamePattern.MatchString(node); taken; _, taken = b.nodes[placeholder] {
			number++
			placeholder = fmt.Sprintf("node-%d", number)
		}
		for _, host := range append(formsOf(node), b.nodes[node]...) {
			switch _, err := netip.ParseAddr(host); {
			case err == nil:
				b.addresses = append(b.addresses, host)
			case genericNamePattern.MatchString(host):
				b.addInRequests(host, host)
			default:
				b.addInRequests(host, placeholder)
			}
		}
	}
	b.addAddresses(append(b.addresses, others...), serviceCIDRs)
}

// addInRequests registers a value that checks write. Its placeholder must be valid there, so it wins over that of a context of the same name.
func (b *Bundle) addInRequests(value, placeholder string) {
	if !b.inRequests[value] {
		b.inRequests[value] = true
		b.values.Keep(value, func(other string) bool { return other == value })
		b.values.Add(value, placeholder)
	}
}

// formsOf returns the name of a node, its host name, and what the name of a test pod keeps of it if it is too long.
func formsOf(node string) []string {
	const inPodName = 54
	forms := []string{node, strings.TrimRight(node[:min(len(node), inPodName)], ".-")}
	if _, err := netip.ParseAddr(node); err != nil {
		host, _, _ := strings.Cut(node, ".")
		forms = append(forms, host)
	}
	return forms
}

// addAddresses takes the placeholders from 240.0.0.0/4, which is reserved, and from 3fff::/20, which is for documentation. Checks use neither.
// A cluster IP stays, such as the one at which a pod reaches the API server.
func (b *Bundle) addAddresses(addresses []string, serviceCIDRs []netip.Prefix) {
	last := map[bool]netip.Addr{true: netip.MustParseAddr("240.0.0.0"), false: netip.MustParseAddr("3fff::")}
	seen := map[netip.Addr]bool{}
	for _, text := range addresses {
		a, err := netip.ParseAddr(text)
		if err != nil || a.IsLoopback() || a.IsUnspecified() || seen[a] ||
			slices.ContainsFunc(serviceCIDRs, func(p netip.Prefix) bool { return p.Contains(a) }) {
			continue
		}
		placeholder := last[a.Is4()].Next()
		seen[a], last[a.Is4()] = true, placeholder
		dashed := strings.NewReplacer(".", "-", ":", "-").Replace // as in the DNS name of an endpoint
		b.addInRequests(a.String(), placeholder.String())
		b.addInRequests(dashed(a.String()), dashed(placeholder.String()))
	}
}
