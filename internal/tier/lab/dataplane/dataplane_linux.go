package dataplane

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/podpool"
	"github.com/service-conformance/conformance/internal/tier/traffic"
	"github.com/service-conformance/conformance/internal/util/wait"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// World is the lab's cluster, which all traffic checks share. It has a dedicated API server, the endpoint controllers,
// a network of Linux namespaces, and a proxy on every node.
type World struct {
	parts              Parts
	labNetwork         *network.Fabric
	Server             *controlplane.APIServer
	Controllers        Controllers
	Balancers          *process.Process // the service controller; nil if there is none
	Api                apiclient.Interface
	Kubeconfig         string
	Path               string // the PATH environment variable of the proxies
	Shared             []*Node
	startupDone        bool   // true once the shared nodes run; any node that is added later belongs to one check
	clientPodNamespace string // the Kubernetes namespace of the shared client pods
	dns                dnsServer

	mu                  sync.Mutex
	externalClients     map[*Node]*network.Outside
	externalAddressPool contract.ExternalAddresses
	idleClientPods      podpool.IdlePods[*pod]
	sourcePorts         traffic.Ports
}

// StartWorld starts a cluster, and returns once its proxies are ready. On error it leaves nothing running.
func StartWorld(ctx context.Context, p Parts, c Cluster) (_ *World, err error) {
	w := &World{parts: p, clientPodNamespace: metav1.NamespaceDefault, externalClients: map[*Node]*network.Outside{}}
	defer func() {
		if err != nil {
			w.Stop()
		}
	}()
	if err := checkNATTableAvailable(p.Proxy, iptablesWorks, legacyIPTablesWorks); err != nil {
		return nil, err
	}
	if w.Path, err = prepareProxySearchPath(p.Dir); err != nil {
		return nil, err
	}
	if w.labNetwork, err = network.NewFabric(); err != nil {
		return nil, err
	}
	w.labNetwork.PodInterfaces = p.Proxy.PodInterfaces
	if p.Proxy.Command != "" { // kube-proxy needs no cgroups, but a custom proxy may attach eBPF programs to them
		w.labNetwork.NodeCgroups = true
	}
	if _, err := w.labNetwork.Surround(p.Surroundings, w.Path); err != nil { // ignore whether the rules were installed: a machine with a custom proxy may have neither nft nor iptables
		return nil, err
	}
	gateway := w.labNetwork.Gateway(c.Ranges.Primary.Addr().Is6()) // the advertised address must be in the primary Service IP family
	_, err = controlplane.StartAPIServer(ctx, p.Version, p.Binaries, p.Dir, p.CA, p.Etcd, c.Ranges, gateway, false, func(s *controlplane.APIServer) error {
		w.Server = s
		if err := w.createAPIAccess(); err != nil {
			return err
		}
		return w.startNodes(ctx, c.Zones)
	})
	if err != nil {
		return nil, err
	}
	// Start the controllers only now, because unlike the proxies they exit if the API server is not ready.
	if err := w.Controllers.start(w, c.Controllers); err != nil {
		return nil, err
	}
	if err := w.startServiceController(); err != nil {
		return nil, err
	}
	w.startupDone = true
	return w, nil
}

func (w *World) startNodes(ctx context.Context, zones []string) error {
	w.Shared = make([]*Node, len(zones))
	errs := make([]error, len(zones))
	var started sync.WaitGroup
	for i, zone := range zones {
		started.Go(func() {
			w.Shared[i], errs[i] = w.addNode(ctx, candidate.Node{Name: fmt.Sprintf("node-%d", i+1), Zone: zone}, SharedProxy())
		})
	}
	started.Wait()
	return errors.Join(errs...)
}

// createAPIAccess creates an API client for this process, and writes a kubeconfig for the programs on the nodes.
func (w *World) createAPIAccess() error {
	access := w.Server.Client.Access
	api, err := apiclient.New(&rest.Config{
		Host: access.URL, BearerToken: access.Token, TLSClientConfig: rest.TLSClientConfig{CAData: access.CA}, QPS: -1, UserAgent: "conformance-lab",
	})
	if err != nil {
		return err
	}
	w.Api = api
	access.URL = fmt.Sprintf("https://%s", netip.AddrPortFrom(w.Server.Reach, uint16(w.Server.Port)))
	content, err := controlplane.Kubeconfig(access)
	if err != nil {
		return err
	}
	w.Kubeconfig = w.parts.Dir.File("nodes.kubeconfig")
	return wholefile.Write(w.Kubeconfig, content, 0o600)
}

// Alive returns nil while all components that the checks share are running.
func (w *World) Alive() error {
	if err := w.Server.Alive(); err != nil {
		return err
	}
	if err := w.Controllers.Alive(); err != nil {
		return err
	}
	if w.Balancers != nil && !w.Balancers.Alive() {
		return w.Balancers.DiedError()
	}
	for _, n := range w.Shared {
		if err := n.unexpectedProxyExitError(); err != nil {
			return err
		}
	}
	return nil
}

// Stop stops all components. It may be called on a partly started cluster.
func (w *World) Stop() {
	for _, n := range w.Shared {
		if n != nil {
			n.StopProxy()
			n.runTeardownCommand()
		}
	}
	for _, p := range w.idleClientPods.TakeAll() {
		p.closeBackend()
		p.network.Close() // the kernel removes the veth pair with the namespace, asynchronously
	}
	w.dns.stop(w.parts.Dir)
	for _, p := range []*process.Process{w.Controllers.Process(), w.Balancers} {
		if p != nil {
			p.Kill()
			w.parts.Dir.Forget(p)
		}
	}
	if w.Server != nil {
		w.Server.Stop()
	}
	for _, o := range w.externalClients {
		o.Remove()
	}
	for _, n := range w.Shared {
		if n != nil {
			n.network.Remove()
		}
	}
	if w.labNetwork != nil {
		_ = w.labNetwork.Close() // whatever remains disappears when this process exits
	}
}

// externalClientVia returns the external client whose gateway is n, and creates it on first use.
func (w *World) externalClientVia(n *Node) (*network.Outside, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.externalClients[n]; o != nil {
		return o, nil
	}
	o, err := w.labNetwork.AddOutside(n.network, candidate.ClientAddresses)
	if err != nil {
		return nil, err
	}
	if err := o.Narrow(candidate.NarrowAddress, candidate.NarrowMTU); err != nil {
		o.Remove()
		return nil, err
	}
	w.externalClients[n] = o
	return o, nil
}

func (w *World) removeExternalClient(n *Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.externalClients[n]; o != nil {
		o.Remove()
		delete(w.externalClients, n)
	}
}

// Lease returns one check's handle on the shared cluster. The handle tracks the pods and nodes that the check adds, so that Release can remove them.
func (w *World) Lease(q candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	if q.DualStack && !w.Server.Ranges.Secondary.IsValid() {
		return nil, candidate.Unavailable("the running lab is single-stack, with Service CIDR %s", w.Server.Ranges)
	}
	return &dataPlane{
		ControlPlane: controlplane.ControlPlane{Ranges: w.Server.Ranges, Server: w.Server}, cluster: w,
		addedNodes:        map[string]*Node{},
		externalAddresses: w.externalAddressPool.Take(), prober: traffic.Prober{Ports: &w.sourcePorts},
	}, nil
}

type dataPlane struct {
	controlplane.ControlPlane
	cluster           *World
	externalAddresses []netip.Addr

	prober traffic.Prober

	pods podpool.LeasedPods[*pod]

	mu         sync.Mutex
	addedNodes map[string]*Node // keyed by name; nil once the lease is released

	hasStoppedControllers atomic.Bool
}

var _ candidate.DataPlane = (*dataPlane)(nil)

// Nodes implements candidate.DataPlane.
func (d *dataPlane) Nodes() []candidate.Node {
	var out []candidate.Node
	for _, n := range d.cluster.Shared {
		out = append(out, n.Described())
	}
	return out
}

// Alive implements contract.Living. A check may make kube-proxy exit on a node that the check added, so such an exit is not an error. A
// crash, or any exit of a custom proxy, is always an error.
func (d *dataPlane) Alive(context.Context) error {
	if err := d.cluster.Alive(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.addedNodes {
		if err := n.unexpectedProxyExitError(); err != nil {
			return err
		}
	}
	return nil
}

// ExternalAddresses implements candidate.DataPlane.
func (d *dataPlane) ExternalAddresses() []netip.Addr { return d.externalAddresses }

// Pass implements candidate.DataPlane.
func (d *dataPlane) Pass(ctx context.Context, t time.Duration) error { return wait.Sleep(ctx, t) }

// Release implements candidate.ControlPlane. It removes the lease's pods and nodes, and returns borrowed client pods to the pool.
func (d *dataPlane) Release() {
	pods, lent := d.pods.Release()
	d.mu.Lock()
	addedNodes := d.addedNodes
	d.addedNodes = nil
	d.mu.Unlock()
	d.prober.Close()
	if d.hasStoppedControllers.Load() {
		_ = d.cluster.Controllers.setRunning(d.cluster, true) // if the start fails, Controllers.Alive reports that to the next check
	}
	for _, p := range lent {
		d.cluster.idleClientPods.Return(p.Node, p)
	}
	ctx := context.Background()
	var removals sync.WaitGroup
	for _, p := range pods {
		removals.Go(func() { _ = p.remove(ctx) }) // a leftover object is harmless: its name is unique, and the API server ends with the run
	}
	removals.Wait()
	for _, n := range addedNodes {
		removals.Go(func() { _ = n.remove(ctx) })
	}
	removals.Wait()
}

// node returns the named node, which must be a shared node or one that this check added.
func (d *dataPlane) node(name string) (*Node, error) {
	for _, n := range d.cluster.Shared {
		if n.Name == name {
			return n, nil
		}
	}
	return d.addedNode(name)
}

func (d *dataPlane) addedNode(name string) (*Node, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.addedNodes[name]; n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("node %q is not available to this check", name)
}

var _ candidate.ServerOwner = (*dataPlane)(nil)

// Restart implements candidate.ServerOwner. No other check may be running, because all data planes share the API server.
func (d *dataPlane) Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) error {
	if len(serviceCIDRs) > 0 {
		return errors.New("cannot change the Service CIDRs of a control plane that is not leased exclusively")
	}
	return d.cluster.Server.Restart(ctx)
}

// AddNode implements candidate.NodeOwner.
func (d *dataPlane) AddNode(ctx context.Context, node candidate.Node, proxy candidate.ProxyConfiguration) (candidate.Node, error) {
	if err := d.cluster.parts.checkProxyConfigurable(proxy); err != nil {
		return candidate.Node{}, err
	}
	n, err := d.cluster.addNode(ctx, node, proxy)
	if err != nil {
		return candidate.Node{}, err
	}
	d.mu.Lock()
	released := d.addedNodes == nil
	if !released {
		d.addedNodes[n.Name] = n
	}
	d.mu.Unlock()
	if released {
		_ = n.remove(ctx) // best-effort cleanup; the caller gets the original error
		return candidate.Node{}, podpool.ErrReleased
	}
	return n.Described(), nil
}

// checkProxyConfigurable returns an error if the lab cannot run its proxy with this configuration.
func (s *Parts) checkProxyConfigurable(p candidate.ProxyConfiguration) error {
	if s.Proxy.Command != "" && !p.Absent && !reflect.ValueOf(p).IsZero() {
		return candidate.Unavailable("checks cannot reconfigure a custom proxy")
	}
	if p.WithoutIPVS && isolation.KernelHasIPVS() {
		return candidate.Unavailable("the check needs nodes whose kernel lacks IPVS")
	}
	if p.Mode != "" {
		if err := CheckPrograms(ProxyOptions{Mode: p.Mode}); err != nil && p.Mode != environment.IPVS {
			return candidate.Unavailable("%v", err)
		}
		if p.Mode == environment.NFTables && !nftablesWorks() {
			return candidate.Unavailable("the nodes' kernel does not support nftables for IPv4")
		}
	}
	return nil
}

// StartProxy implements candidate.NodeOwner.
func (d *dataPlane) StartProxy(_ context.Context, name string, proxy candidate.ProxyConfiguration) error {
	n, err := d.addedNode(name)
	if err != nil {
		return err
	}
	if err := d.cluster.parts.checkProxyConfigurable(proxy); err != nil {
		return err
	}
	if proxy.Rewrite {
		return n.writeProxyConfig(proxy)
	}
	n.StopProxy()
	return n.StartProxy(proxy)
}

// StopProxy implements candidate.NodeOwner.
func (d *dataPlane) StopProxy(_ context.Context, name string) error {
	n, err := d.addedNode(name)
	if err != nil {
		return err
	}
	n.StopProxy()
	return nil
}

// ProxyState implements candidate.NodeOwner.
func (d *dataPlane) ProxyState(_ context.Context, name string) (candidate.ProxyState, error) {
	n, err := d.addedNode(name)
	if err != nil {
		return candidate.ProxyState{}, err
	}
	return n.proxyState(), nil
}

func removeFile(path string) { _ = os.Remove(path) }
