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
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/traffic"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// World is the cluster that all data planes of a lab are leased from. It has an API server of its own, the endpoint
// controllers, a network of namespaces and a proxy on every node.
type World struct {
	parts       Parts
	fabric      *network.Fabric
	Server      *controlplane.APIServer
	Controllers Controllers
	Balancers   *process.Process // the service controller; nil if there is none
	Api         apiclient.Interface
	Kubeconfig  string
	Path        string // the PATH of the proxies
	Shared      []*Node
	complete    bool   // startup has finished, so any further node belongs to a lease
	clients     string // the namespace of the shared client pods
	dns         dnsServer

	mu       sync.Mutex
	outside  map[*Node]*network.Outside
	external candidate.ExternalAddresses
	idle     candidate.IdlePods[*pod]
	ports    traffic.Ports
}

// StartWorld starts a cluster, and returns once its proxies are ready. On error it leaves nothing running.
func StartWorld(ctx context.Context, p Parts, c Cluster) (_ *World, err error) {
	w := &World{parts: p, clients: metav1.NamespaceDefault, outside: map[*Node]*network.Outside{}}
	defer func() {
		if err != nil {
			w.Stop()
		}
	}()
	if err := checkNAT(p.Proxy, iptablesWorks, legacyWorks); err != nil {
		return nil, err
	}
	if w.Path, err = programPath(p.Dir); err != nil {
		return nil, err
	}
	if w.fabric, err = network.NewFabric(); err != nil {
		return nil, err
	}
	w.fabric.PodInterfaces = p.Proxy.PodInterfaces
	if p.Proxy.Command != "" { // kube-proxy attaches nothing to cgroups
		w.fabric.NodeCgroups = true
	}
	if _, err := w.fabric.Surround(p.Surroundings, w.Path); err != nil { // the result is false without nft and iptables; a proxy that needs neither can still run
		return nil, err
	}
	gateway := w.fabric.Gateway(c.Ranges.Primary.Addr().Is6()) // the advertised address must be in the primary Service IP family
	_, err = controlplane.StartAPIServer(ctx, p.Version, p.Binaries, p.Dir, p.CA, p.Etcd, c.Ranges, gateway, false, func(s *controlplane.APIServer) error {
		w.Server = s
		if err := w.connect(); err != nil {
			return err
		}
		return w.startNodes(ctx, c.Zones)
	})
	if err != nil {
		return nil, err
	}
	// Unlike proxies, the controllers exit at once if the API server is not ready, so they start after it.
	if err := w.Controllers.start(w, c.Controllers); err != nil {
		return nil, err
	}
	if err := w.startBalancers(); err != nil {
		return nil, err
	}
	w.complete = true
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

// connect makes the clients of the API server: one for this process, and a kubeconfig for those in the namespaces.
func (w *World) connect() error {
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

// Alive returns nil while all components that the leases share are running.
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
		if err := n.proxyDied(); err != nil {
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
			n.tearDown()
		}
	}
	for _, p := range w.idle.TakeAll() {
		p.kill()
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
	for _, o := range w.outside {
		o.Remove()
	}
	for _, n := range w.Shared {
		if n != nil {
			n.network.Remove()
		}
	}
	if w.fabric != nil {
		_ = w.fabric.Close() // whatever remains disappears when this process exits
	}
}

// outsideOf returns the client outside of the cluster whose gateway is the node.
func (w *World) outsideOf(n *Node) (*network.Outside, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.outside[n]; o != nil {
		return o, nil
	}
	o, err := w.fabric.AddOutside(n.network, candidate.ClientAddresses)
	if err != nil {
		return nil, err
	}
	if err := o.Narrow(candidate.NarrowAddress, candidate.NarrowMTU); err != nil {
		o.Remove()
		return nil, err
	}
	w.outside[n] = o
	return o, nil
}

func (w *World) forgetOutside(n *Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.outside[n]; o != nil {
		o.Remove()
		delete(w.outside, n)
	}
}

// Lease returns a new lease on the shared cluster.
func (w *World) Lease(q candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	if q.DualStack && !w.Server.Ranges.Secondary.IsValid() {
		return nil, candidate.Unavailable("the running lab is single-stack, with Service CIDR %s", w.Server.Ranges)
	}
	return &dataPlane{
		ControlPlane: controlplane.ControlPlane{Ranges: w.Server.Ranges, Server: w.Server}, cluster: w,
		extra:     map[string]*Node{},
		addresses: w.external.Take(), prober: traffic.Prober{Ports: &w.ports},
	}, nil
}

type dataPlane struct {
	controlplane.ControlPlane
	cluster   *World
	addresses []netip.Addr

	prober traffic.Prober

	pods candidate.LeasedPods[*pod]

	mu    sync.Mutex
	extra map[string]*Node // nil once released

	stoppedControllers atomic.Bool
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

// Alive implements candidate.Living. A check may cause kube-proxy to exit on a node that the lease added, so that is no
// error. A crash, or any exit of a custom proxy, is an error.
func (d *dataPlane) Alive(context.Context) error {
	if err := d.cluster.Alive(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.extra {
		if err := n.proxyDied(); err != nil {
			return err
		}
	}
	return nil
}

// ExternalAddresses implements candidate.DataPlane.
func (d *dataPlane) ExternalAddresses() []netip.Addr { return d.addresses }

// Pass implements candidate.DataPlane.
func (d *dataPlane) Pass(ctx context.Context, t time.Duration) error {
	select {
	case <-time.After(t):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Release implements candidate.ControlPlane. It removes the lease's pods and nodes, and returns borrowed client pods to the pool.
func (d *dataPlane) Release() {
	pods, lent := d.pods.Release()
	d.mu.Lock()
	extra := d.extra
	d.extra = nil
	d.mu.Unlock()
	d.prober.Close()
	if d.stoppedControllers.Load() {
		_ = d.cluster.Controllers.run(d.cluster, true) // Alive reports a failed start to the next check
	}
	for _, p := range lent {
		d.cluster.idle.Return(p.Node, p)
	}
	ctx := context.Background()
	var removals sync.WaitGroup
	for _, p := range pods {
		removals.Go(func() { _ = p.remove(ctx) }) // a leftover object is harmless: its name is unique, and the API server ends with the run
	}
	removals.Wait()
	for _, n := range extra {
		removals.Go(func() { _ = n.remove(ctx) })
	}
	removals.Wait()
}

// node finds a node that the lease may use.
func (d *dataPlane) node(name string) (*Node, error) {
	for _, n := range d.cluster.Shared {
		if n.Name == name {
			return n, nil
		}
	}
	return d.ownNode(name)
}

// ownNode finds a node that the lease has added.
func (d *dataPlane) ownNode(name string) (*Node, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.extra[name]; n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("node %q is not available to this check", name)
}

var _ candidate.ServerOwner = (*dataPlane)(nil)

// Restart implements candidate.ServerOwner, for a check that runs alone: all data planes share the server.
func (d *dataPlane) Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) error {
	if len(serviceCIDRs) > 0 {
		return errors.New("cannot change the Service CIDRs of a control plane that is not leased exclusively")
	}
	return d.cluster.Server.Restart(ctx)
}

// AddNode implements candidate.NodeOwner.
func (d *dataPlane) AddNode(ctx context.Context, node candidate.Node, proxy candidate.ProxyConfiguration) (candidate.Node, error) {
	if err := d.cluster.parts.canConfigure(proxy); err != nil {
		return candidate.Node{}, err
	}
	n, err := d.cluster.addNode(ctx, node, proxy)
	if err != nil {
		return candidate.Node{}, err
	}
	d.mu.Lock()
	released := d.extra == nil
	if !released {
		d.extra[n.Name] = n
	}
	d.mu.Unlock()
	if released {
		_ = n.remove(ctx) // report the original error instead
		return candidate.Node{}, candidate.ErrReleased
	}
	return n.Described(), nil
}

// canConfigure returns an error if the lab cannot run its proxy with this configuration.
func (s *Parts) canConfigure(p candidate.ProxyConfiguration) error {
	if s.Proxy.Command != "" && !p.Absent && !reflect.ValueOf(p).IsZero() {
		return candidate.Unavailable("checks cannot reconfigure a custom proxy")
	}
	if p.WithoutIPVS && isolation.KernelHasIPVS() {
		return candidate.Unavailable("the check needs nodes whose kernel lacks IPVS")
	}
	if p.Mode != "" {
		if err := CheckPrograms(ProxyOptions{Mode: p.Mode}); err != nil && p.Mode != candidate.IPVS {
			return candidate.Unavailable("%v", err)
		}
		if p.Mode == candidate.NFTables && !nftablesWork() {
			return candidate.Unavailable("the nodes' kernel does not support nftables for IPv4")
		}
	}
	return nil
}

// StartProxy implements candidate.NodeOwner.
func (d *dataPlane) StartProxy(_ context.Context, name string, proxy candidate.ProxyConfiguration) error {
	n, err := d.ownNode(name)
	if err != nil {
		return err
	}
	if err := d.cluster.parts.canConfigure(proxy); err != nil {
		return err
	}
	if proxy.Rewrite {
		return n.configure(proxy)
	}
	n.StopProxy()
	return n.StartProxy(proxy)
}

// StopProxy implements candidate.NodeOwner.
func (d *dataPlane) StopProxy(_ context.Context, name string) error {
	n, err := d.ownNode(name)
	if err != nil {
		return err
	}
	n.StopProxy()
	return nil
}

// ProxyState implements candidate.NodeOwner.
func (d *dataPlane) ProxyState(_ context.Context, name string) (candidate.ProxyState, error) {
	n, err := d.ownNode(name)
	if err != nil {
		return candidate.ProxyState{}, err
	}
	return n.proxyState(), nil
}

// removeFile removes a file, ignoring errors.
func removeFile(path string) { _ = os.Remove(path) }
