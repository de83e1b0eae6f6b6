// Package lab is the tier that runs real Kubernetes components as local processes, without containers. The binaries are
// built from their Go modules, downloaded from a release, or taken from a directory. Start at New.
package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/certificates"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// Options configure a lab.
type Options struct {
	// Version is the Kubernetes version, for example "v1.37.1". Empty means DefaultVersion, or the version of the binaries in BinDir.
	Version string
	// BinDir is a directory with kube-apiserver and etcd. If it is empty, the binaries come from the cache (see ProgramsOf).
	BinDir string
	// CacheDir is where built and downloaded binaries are kept. Empty means DefaultCacheDir.
	CacheDir string
	// MaxServers bounds how many API servers run at a time; zero means as many as memory allows.
	MaxServers int
	// DataPlane adds nodes, each with a service proxy. It works only in a process that isolation.Isolate has started.
	DataPlane bool
	// Proxy configures the service proxy on the nodes.
	Proxy dataplane.ProxyOptions
	// Servers replaces or reconfigures etcd and kube-apiserver.
	Servers programs.ServerOptions
	// Surroundings names a network.Surroundings: how the network around the nodes treats unassigned addresses. Empty means the default.
	Surroundings string
	// Progress receives the progress of a build. It may be nil.
	Progress programs.Progress
	// Compiling is called when a long build starts, and Say receives status messages. Both are passed on to programs.BuildOptions.
	Compiling func()
	Say       func(line string)
	// Download configures where missing binaries are downloaded from. With the zero value, missing binaries are built instead.
	Download programs.DownloadOptions
}

// Components returns the programs that a lab with these options needs.
func (o *Options) Components() []programs.Component {
	c := slices.DeleteFunc(slices.Clone(programs.ControlPlaneComponents), func(c programs.Component) bool {
		return c == programs.Etcd && o.Servers.EtcdCommand != "" || c == programs.APIServer && o.Servers.APIServerCommand != ""
	})
	// Even a lab without nodes needs kube-controller-manager, for the ServiceCIDR controller. If that binary were optional, the results
	// would depend on whether it happens to be cached.
	if o.DataPlane || o.BinDir == "" && o.Servers.APIServerCommand == "" {
		c = append(c, programs.ControllerManager)
	}
	if o.DataPlane {
		if o.BinDir == "" { // in a user's BinDir CoreDNS and the service controller are optional; without them there is no cluster DNS and no load balancer
			c = append(c, programs.CoreDNS, programs.ServiceController)
		}
		if o.Proxy.Command == "" {
			c = append(c, programs.KubeProxy)
		}
	}
	return c
}

// Lab is an implementation under test that consists of real Kubernetes components, run as local processes. All methods are safe for concurrent use.
type Lab struct {
	// Version, Binaries and Proxy are resolved from the options.
	Version        programs.Version
	Binaries       *programs.Binaries
	serverPool     *apiservers.Pool
	Proxy          dataplane.ProxyOptions
	surroundings   network.Surroundings
	coreDNSVersion string
	// noDataPlaneReason is the reason why the lab has no data plane, or nil if it has one.
	noDataPlaneReason error

	clusterMu sync.Mutex // guards World and clusterErr, which the first DataPlane call sets
	// World is the cluster with the nodes. It is nil until DataPlane is first called.
	World      *dataplane.World
	clusterErr error

	onExitMu         sync.Mutex
	onUnexpectedExit func(Log)

	mu     sync.Mutex // guards the fields below
	closed bool
	// Dir is the lab's temporary directory. Dir, ca and Etcd are nil until the first control plane is requested.
	Dir  *process.RunDir
	ca   *certificates.Authority
	Etcd *controlplane.Etcd
}

var _ candidate.Candidate = (*Lab)(nil)

// New obtains the binaries, as ProgramsOf does, and cleans up after any of the current user's labs that were killed. No
// server starts until a control plane is requested.
func New(ctx context.Context, o Options) (*Lab, error) {
	v, b, err := ProgramsOf(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := process.SweepIn(os.TempDir()); err != nil {
		return nil, fmt.Errorf("clean up after an earlier run: %w", err)
	}
	o.Proxy.Mode = cmp.Or(o.Proxy.Mode, environment.DefaultProxyMode)
	surroundings, err := network.ParseSurroundings(o.Surroundings)
	if err != nil {
		return nil, err
	}
	l := &Lab{Version: v, Binaries: b, Proxy: o.Proxy, coreDNSVersion: programs.CoreDNSIn(b), surroundings: surroundings}
	switch {
	case !o.DataPlane:
		l.noDataPlaneReason = errors.New("the lab was started without nodes")
	case !isolation.Isolated():
		l.noDataPlaneReason = errors.New("the lab is not running in its own network namespaces")
	default:
		l.noDataPlaneReason = dataplane.CheckPrograms(o.Proxy)
	}
	servers := o.MaxServers
	if servers <= 0 {
		servers = controlplane.ServersThatFit()
	}
	l.serverPool = apiservers.NewPool(servers, l.startAPIServer)
	return l, nil
}

// WithoutDataPlane returns the reason why the lab has no data plane, or nil if it has one.
func (l *Lab) WithoutDataPlane() error { return l.noDataPlaneReason }

// ProgramsOf returns the binaries that the options select. It downloads or builds those that are not cached.
func ProgramsOf(ctx context.Context, o Options) (programs.Version, *programs.Binaries, error) {
	if err := checkCommands(&o); err != nil {
		return programs.Version{}, nil, err
	}
	if o.BinDir != "" {
		return programs.InFolder(ctx, o.BinDir, o.Version, o.Components(), o.Servers)
	}
	v, err := programs.ParseVersion(o.Version)
	if err != nil {
		return programs.Version{}, nil, err
	}
	b := &programs.Binaries{Version: v.String()}
	if components := o.Components(); len(components) > 0 {
		if b, err = programs.Obtain(ctx, programs.BuildOptions{
			Version: o.Version, CacheDir: o.CacheDir, Components: components, Progress: o.Progress, Compiling: o.Compiling, Say: o.Say,
		}, o.Download); err != nil {
			return programs.Version{}, nil, err
		}
	}
	b.Servers = o.Servers
	if o.Servers.APIServerCommand != "" {
		b.GoVersion = ""
		v, err = b.ServedVersion(ctx, o.Version)
	}
	if o.Servers.EtcdCommand != "" {
		b.EtcdVersion = ""
	}
	return v, b, err
}

// Describe implements candidate.Candidate.
func (l *Lab) Describe() candidate.Description {
	d := candidate.Description{
		Implementation: "kubernetes",
		Version:        l.Binaries.Version,
		Tier:           "lab",
		Capabilities: []spec.Capability{
			spec.ChosenServiceCIDR, spec.ExhaustibleRange, spec.DualStack, spec.SingleStack, spec.RestartControlPlane,
			spec.SeveralAPIServers,
		},
		Components: map[string]string{},
	}
	if l.Version.ServiceCIDRAPI() {
		d.Capabilities = append(d.Capabilities, spec.ServiceCIDRAPI, spec.ManageServiceCIDRs)
		if l.Binaries.HasServiceCIDRController() {
			d.Capabilities = append(d.Capabilities, spec.ServiceCIDRController)
		}
	}
	if l.noDataPlaneReason == nil {
		l.describeDataPlane(&d)
	}
	if l.Binaries.Servers.EtcdCommand != "" {
		d.Components["storage"] = redact.PlaceholderFor("etcd-command")
	}
	if l.Binaries.Servers.APIServerCommand != "" {
		d.Components["kube-apiserver"] = redact.PlaceholderFor("kube-apiserver-command")
	}
	if l.Binaries.Servers.Replaced() {
		d.Admission = &environment.Admission{}
	}
	if f := l.Binaries.Servers.APIServerFlags; len(f) > 0 {
		d.Components["kube-apiserver flags"] = strings.Join(redact.Record(f, redact.ServerFlag), " ")
	}
	if v := l.Binaries.EtcdVersion; v != "" {
		d.Components["etcd"] = strings.TrimPrefix(v, "v")
	}
	if v := l.Binaries.GoVersion; v != "" {
		d.Components["go"] = strings.TrimPrefix(v, "go")
	}
	return d
}

// ControlPlane implements candidate.Candidate. Requests for the same ranges share an API server. An exclusive request
// gets a dedicated server, cleared of earlier objects. A caller that holds a lease and asks for another may block
// forever if the maximum number of servers is already leased.
func (l *Lab) ControlPlane(ctx context.Context, q candidate.Request) (candidate.ControlPlane, error) {
	r, err := apiservers.ParseRanges(q, l.Version)
	if err != nil {
		return nil, err
	}
	le, err := l.serverPool.Acquire(ctx, r, q.Exclusive)
	if err != nil {
		return nil, err
	}
	c := &controlplane.ControlPlane{Lease: le, Ranges: r, Exclusive: q.Exclusive, Server: le.Server().(*controlplane.APIServer)}
	if q.ServiceCIDRController {
		c.Controller, err = c.Server.StartServiceCIDRController(ctx)
	}
	if err != nil {
		le.Release()
		return nil, err
	}
	return c, nil
}

func (l *Lab) startAPIServer(ctx context.Context, r apiservers.Ranges) (apiservers.Server, error) {
	e, err := l.ensureEtcd(ctx)
	if err != nil {
		return nil, err
	}
	s, err := controlplane.StartAPIServer(ctx, l.Version, l.Binaries, l.Dir, l.ca, e, r, netip.Addr{}, false, nil)
	if err != nil {
		return nil, err // returning s would wrap a nil pointer in a non-nil interface
	}
	return s, nil
}

// ensureEtcd starts etcd unless it is running. API servers that used an earlier etcd need no cleanup here, because the pool detects that
// they are unusable.
func (l *Lab) ensureEtcd(ctx context.Context) (*controlplane.Etcd, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, apiservers.ErrClosed
	}
	if l.Etcd != nil && l.Etcd.Process.Alive() {
		return l.Etcd, nil
	}
	var err error
	if l.Dir == nil {
		if l.ca, err = certificates.NewAuthority("conformance-lab"); err != nil {
			return nil, err
		}
		if l.Dir, err = process.NewRunDir(os.TempDir()); err != nil {
			return nil, fmt.Errorf("create the lab directory: %w", err)
		}
		l.Dir.Ended = l.notifyUnexpectedExit
	}
	l.Etcd, err = controlplane.StartEtcd(ctx, l.Binaries, l.Dir, false)
	return l.Etcd, err
}

// Close implements candidate.Candidate: it kills all servers and removes their files. It may be called more than once.
func (l *Lab) Close(context.Context) error {
	l.OnEnd(nil)
	l.clusterMu.Lock()
	if l.World != nil {
		l.World.Stop()
	}
	l.World, l.clusterErr = nil, apiservers.ErrClosed
	l.clusterMu.Unlock()
	l.serverPool.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	if l.Etcd != nil {
		l.Etcd.Process.Kill()
		l.Etcd = nil
	}
	if l.Dir == nil {
		return nil
	}
	var err error
	if l.runsCustomCommands() {
		err = process.EndMarked(l.Dir.Path)
	}
	if err = errors.Join(err, l.Dir.Remove()); err == nil {
		l.Dir = nil
	}
	return err
}

func (l *Lab) runsCustomCommands() bool {
	return l.Proxy.Command != "" || l.Proxy.Setup != "" || l.Binaries.Servers.EtcdCommand != "" || l.Binaries.Servers.APIServerCommand != ""
}
