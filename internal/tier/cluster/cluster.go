// Package cluster is the tier for any cluster that a kubeconfig reaches. It offers its one, shared Service range: checks that
// fill a range, need one of their own or change ServiceCIDR objects are judged only where nobody else uses the cluster, or where servers can be started beside its own. Backends and clients are pods of the agent.
package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	mathrand "math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// Options configure the tier.
type Options struct {
	// Kubeconfig is the path of the file; its current context is used. Without one the service account of the pod is, which the program then runs in.
	Kubeconfig string
	// Context selects another context of the kubeconfig than its current one.
	Context string
	// As is a user to impersonate. It needs Kubeconfig.
	As string
	// SetupErrors says why Servers, Spares and the like are missing although they should be there (candidate.Description).
	SetupErrors map[spec.Capability]string
	// Digests identify the binaries that the cluster runs (candidate.Description.Digests).
	Digests map[string][]string
	// ProxyVersion is what the running kube-proxy reports, if that is known. Otherwise its image tag counts.
	ProxyVersion string
	// ServiceCIDRs are the cluster's ranges, for clusters that do not tell.
	ServiceCIDRs []netip.Prefix
	// NodePorts is the node port range, for clusters that do not report it.
	NodePorts spec.PortRange
	// SafeNodePorts are ports on which the nodes do not listen; the default is spec.DefaultNodePorts. A cluster in use gets no other node port.
	SafeNodePorts spec.PortRange
	// HostPorts are for test pods in the host network; the default is candidate.DefaultHostPorts.
	HostPorts spec.PortRange
	// AgentImage is the image of the pods that checks of traffic start (conformance image). Without it or Pods.BaseImage, the cluster has no data plane.
	AgentImage string
	// Pods say where and how test pods run.
	Pods PodOptions
	// Metadata are labels and annotations for the objects of the run.
	Metadata candidate.Metadata
	// Outside is an agent outside of the cluster; with nil, FindExternalClient can make this machine the external client.
	Outside *Outside
	// AllowDisruptive lets checks do what others who use the cluster could feel.
	AllowDisruptive bool
	// Tier is the name of the tier in reports; empty is "cluster".
	Tier string
	// Shard is which of several shards the run is, which may be at work on the cluster at the same time.
	Shard environment.Shard
	// Disposable says that nobody else uses the cluster: a check may have its ranges for itself, and fill them.
	Disposable bool
	// ServiceCIDRPool limits the ServiceCIDRs that checks add to a Disposable cluster.
	ServiceCIDRPool environment.ServiceCIDRPool
	// Alone makes Open fail with ErrAnotherRun if one is at work, and keeps others out until Close. It also removes what a killed
	// run has left, if the cluster is Disposable or has the Identity in Resumes.
	Alone   bool
	Resumes string
	// KeepPods leaves the pods of a lease in a namespace that its check has not deleted (check.Setup.KeepFailed).
	KeepPods bool
	// Log, if set, gets a line for each disturbance.
	Log io.Writer
	// NoLoadBalancers says that nothing makes load balancers in the cluster: it was made for the run, of parts that do not.
	NoLoadBalancers bool
	// Servers start API servers for checks that need ranges, or a server, of their own; nil where nothing does.
	Servers Servers
	// Proxies stop the service proxies of nodes, where nobody else uses the cluster; nil where nothing does.
	Proxies Proxies
	// Controllers stop the controllers, where nobody else uses the cluster; nil where nothing does.
	Controllers Controllers
	// Spares are nodes that are lent to checks, each with a kube-proxy of the check's own; nil where there are none.
	Spares SpareNodes
	// SecondaryAddresses are, by node, addresses that the Node object does not list and that Outside reaches.
	SecondaryAddresses map[string][]netip.Addr
	// UncachedDNS says that nothing caches DNS records in the cluster domain, so that DNS checks can reuse namespaces.
	UncachedDNS bool
	// Links make the links of pods narrow, and that of one client outside is (candidate.NarrowAddress); nil where nothing does.
	Links Links
	// Fenced says that the nodes answer for addresses that nobody has, and have the witnesses, see kindcluster.Fence.
	Fenced bool
}

// Servers start API servers of the cluster's kind beside its own, for checks that need ranges, or a server, of their own.
type Servers interface {
	// Capabilities are what a cluster can be asked for with them.
	Capabilities() []spec.Capability
	// ControlPlane leases a server with the ranges of a request. The errors are those of candidate.Candidate.
	ControlPlane(ctx context.Context, request candidate.Request) (candidate.ControlPlane, error)
	// Close ends all servers.
	Close(ctx context.Context) error
}

// Cluster implements candidate.Candidate.
type Cluster struct {
	options     Options
	access      candidate.Access
	client      apiclient.Interface
	cidrs       []netip.Prefix
	nodePorts   spec.PortRange
	nodes       []candidate.Node // that are ready and schedulable
	ipv6Metrics bool             // kube-proxy serves its metrics on ::1
	otherProxy  string           // why kube-proxy, which is configured, is not taken for the service proxy
	cni         string           // see cniPlugins
	description candidate.Description

	nodePortsAssumed bool
	freePods         *int         // on the fullest node; nil if it is not known
	podIPs           []netip.Addr // of all pods when the run began
	fullNodes        int          // that are left out of the run
	hostNetworkError error        // why no pod can use the host network, see TryAgent
	noTestPods       error        // why no test pod runs at all

	server                     *serverWatch // nil unless it is watched
	outages, drains, deletions lastEvent
	looking                    sync.Mutex // for losses
	drained                    sync.Map   // names of nodes
	nodeCounts                 sync.Map   // that leases have had
	presence                   presence

	config         *rest.Config
	forwarded      sync.Map // whether a route needs port forwarding
	trialNamespace sharedNamespace
	apiOnly        *candidate.Description // the description before the data plane was looked for
	selection      nodeSelection
	sources        sources
	pullSecrets    []*corev1.Secret
	hasPullSecrets sync.Map // names of namespaces
	adapted        adaptations

	runID, token      string
	leases            atomic.Int64
	turn              turn
	loadBalancers     *semaphore.Weighted
	hostPort          atomic.Int64   // counts the ports of agents in host networks
	controlPorts      spec.PortRange // those that were tried for them, if any
	external          contract.ExternalAddresses
	offersExternalIPs bool
	direct            directClient
	hosts             hosts
	backends          backends
	apiNamespaces     namespacePool // for checks without pods
	activity          activity
	spares            *spares // nil where there are none
}

// patience is more than that of a lab: the nodes have other work, and containers take their time.
const patience = 2

// reachTimeout bounds the first contact with the server.
const reachTimeout = 10 * time.Second

// Open reads the kubeconfig and asks the server for its version, Service ranges and node ports. Only Options.Alone creates an object.
func Open(ctx context.Context, o Options) (*Cluster, error) {
	config, access, err := load(o.Kubeconfig, o.Context, o.As)
	if err != nil {
		return nil, err
	}
	access.Metadata, config.Timeout = o.Metadata, reachTimeout
	client, err := apiclient.New(config)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source(o.Kubeconfig), err)
	}
	server, err := versionOf(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the API server at %s (%s): %w; check that the cluster is up and the credentials are valid", redact.Credentials(config.Host), source(o.Kubeconfig), err)
	}
	c := &Cluster{
		options: o, access: access, cidrs: o.ServiceCIDRs, loadBalancers: semaphore.NewWeighted(candidate.MaxLoadBalancers),
		runID: strings.ToLower(rand.Text()[:6]), token: rand.Text(),
	}
	c.hostPort.Store(int64(mathrand.IntN(math.MaxUint16))) // another run may be at work on the same nodes
	c.external.Among(o.Shard)
	c.description = candidate.Description{
		Implementation: "kubernetes", Version: kubeversion.OfServer(server.GitVersion, server.Major, server.Minor), Tier: cmp.Or(o.Tier, "cluster"), Careful: !o.AllowDisruptive, Disposable: o.Disposable, SetupErrors: o.SetupErrors,
		Admission: &environment.Admission{}, Patience: patience, HostPorts: o.HostPorts, Components: map[string]string{"go": server.GoVersion},
	}
	c.description.Preexisting = c.description.Tier == "cluster"
	c.description.AddDigests(o.Digests)
	if c.description.Version != server.GitVersion {
		c.description.Components["gitVersion"] = server.GitVersion
	}
	if minor, err := strconv.Atoi(strings.TrimSuffix(server.EmulationMinor, "+")); err == nil {
		c.description.Emulate(minor)
	}
	c.config = rest.CopyConfig(config)
	c.config.Timeout, c.config.QPS, c.config.UserAgent = 0, -1, "conformance"
	c.config.WarningHandler = rest.NoWarnings{} // such as that Endpoints are deprecated
	if c.client, err = newClient(c.config); err != nil {
		return nil, fmt.Errorf("%s: %w", source(o.Kubeconfig), err)
	}
	if o.Alone { // first, because other runs add ServiceCIDRs
		err = c.claimCluster(ctx)
	}
	if err == nil {
		err = c.discover(ctx, client)
	}
	if err != nil {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), reachTimeout)
		defer cancel()
		_ = c.endPresence(closing) // the first error matters
		return nil, err
	}
	return c, nil
}

// discover describes the cluster. The client has a timeout.
func (c *Cluster) discover(ctx context.Context, client apiclient.Interface) (err error) {
	if err := c.discoverRanges(ctx, client); err != nil {
		return err
	}
	stack := spec.SingleStack
	if len(c.cidrs) == 2 {
		stack = spec.DualStack
	}
	c.description.Capabilities = append(c.description.Capabilities, stack)
	if err := c.discoverNodePorts(ctx, client); err != nil {
		return err
	}
	if err := c.avoidDistantServiceCIDRs(ctx, client); err != nil {
		return err
	}
	c.description.AllocatorDualWrite = keepsDualWrites(ctx, client, c.description.Version)
	c.describeOwn()
	if c.options.Disposable {
		err = errors.Join(c.putBack(ctx), c.ownsRanges(ctx))
	}
	if err != nil || c.image() == "" {
		return err
	}
	if err := c.readPullSecrets(ctx); err != nil {
		return err
	}
	return c.findDataPlane(ctx)
}

// versionOf asks the API server for its version.
func versionOf(ctx context.Context, client apiclient.Interface) (told version.Info, err error) {
	response, err := client.CoreV1().RESTClient().Get().AbsPath("/version").Do(ctx).Raw()
	if err != nil {
		return told, err
	}
	if err := json.Unmarshal(response, &told); err != nil {
		return told, fmt.Errorf("read its version: %w", err)
	}
	return told, nil
}

// discoverDataPlane finds the nodes, and what can be seen of the service proxy.
func (c *Cluster) discoverDataPlane(ctx context.Context) error {
	list, err := c.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list the nodes: %w", err)
	}
	if c.nodes, err = c.selectNodes(list); err != nil {
		return err
	}
	for i, n := range c.nodes {
		c.nodes[i].SecondaryAddresses = c.options.SecondaryAddresses[n.Name]
	}
	if err := c.measureCapacity(ctx, list); err != nil {
		return err
	}
	if c.cni != "" {
		c.description.Components["cni"] = c.cni
	}
	if c.options.Spares != nil {
		c.spares = newSpares(c, list, c.options.Spares)
	}
	if c.withoutDataPlane() != nil {
		return nil //nolint:nilerr // a cluster without one is judged all the same
	}
	c.description.Witnesses = c.options.Fenced
	if !c.options.Fenced { // somebody else's network is around it
		c.description.Nobody = nobodyIn(list, c.podIPs...)
	}
	c.description.Capabilities = append(c.description.Capabilities, spec.DataPlane, spec.EndpointControllers, spec.GarbageCollector, spec.Kubelet)
	if c.options.Controllers != nil {
		c.description.Capabilities = append(c.description.Capabilities, spec.RestartControllers)
	}
	c.describePaths(list)
	if c.options.Outside.routed() {
		c.description.Capabilities = append(c.description.Capabilities, spec.OutsideBackends)
		if c.options.Links != nil {
			c.description.Capabilities = append(c.description.Capabilities, spec.NarrowLinks)
		}
	}
	dns, err := c.findDNS(ctx)
	if err != nil {
		return err
	}
	if dns != nil {
		c.description.Capabilities = append(c.description.Capabilities, spec.ClusterDNS, spec.DNSSearchList)
	}
	visible, err := c.proxyCapabilities(ctx)
	c.description.Capabilities = append(c.description.Capabilities, visible...)
	return err
}

// proxyCapabilities looks for kube-proxy and its configuration. Unless both are visible, only what all proxies have in common is tested.
func (c *Cluster) proxyCapabilities(ctx context.Context) ([]spec.Capability, error) {
	running, because, err := c.runsKubeProxy(ctx)
	if c.otherProxy = because; err != nil || because != "" || running == nil {
		return nil, err
	}
	configuration, err := c.kubeProxyConfiguration(ctx, running)
	if configuration == nil {
		c.otherProxy = "its configuration cannot be read"
		return nil, err
	}
	version := cmp.Or(c.options.ProxyVersion, kubeProxyVersion(running))
	name := configuration.ModeOf(version)
	mode := kubeproxy.ModeCapability(name)
	if mode == "" {
		return nil, nil
	}
	c.description.ProxyMode = name
	c.description.DataPlane = candidate.Implementation{Name: "kube-proxy", Version: version}
	c.description.Declarations = configuration.DeclarationsOf(name, c.description.DataPlane.Version)
	c.description.Misconfigurations = configuration.Traffic.Misconfigurations(name, c.cidrs, c.nodes, c.selection.podCIDRs)
	visible := []spec.Capability{spec.KubeProxy, mode}
	if a := configuration.MetricsBindAddress; a == "" || strings.HasSuffix(a, fmt.Sprintf(":%d", candidate.ProxyMetricsPort)) {
		visible = append(visible, spec.ProxyMetrics)
		c.ipv6Metrics = metricsOnIPv6(configuration)
	}
	if c.spares != nil {
		visible = append(visible, spec.OwnNodes, spec.ProxyConfiguration)
		if c.options.Spares.IPVS() && mode != spec.IPVS { // a check can add a node of that mode
			visible = append(visible, spec.IPVS)
		}
	}
	return visible, nil
}

// ServiceCIDRs are the Service ranges that were named or found, that of the primary family first.
func (c *Cluster) ServiceCIDRs() []netip.Prefix { return slices.Clone(c.cidrs) }

// Client is a client of the cluster's API server.
func (c *Cluster) Client() apiclient.Interface { return c.client }

// Describe implements candidate.Candidate.
func (c *Cluster) Describe() candidate.Description {
	what := c.description
	if c.options.NoLoadBalancers {
		what.Declarations = map[spec.Declarable]string{spec.LoadBalancers: "none"}
		maps.Copy(what.Declarations, c.description.Declarations)
	}
	return what
}

// Close implements candidate.Candidate: it removes the agents that leases shared, and ends the servers of checks.
func (c *Cluster) Close(ctx context.Context) error {
	removals := []func(context.Context, *Cluster) error{
		c.backends.namespaces.remove, c.apiNamespaces.remove, c.hosts.namespace.remove, c.sources.namespace.remove, c.trialNamespace.remove,
	}
	errs := make([]error, len(removals))
	var removing sync.WaitGroup
	for i, remove := range removals {
		removing.Go(func() { errs[i] = remove(ctx, c) })
	}
	removing.Wait()
	err := errors.Join(append(errs, c.endPresence(ctx))...)
	if c.options.Servers != nil {
		err = errors.Join(err, c.options.Servers.Close(ctx))
	}
	return err
}

// ControlPlane implements candidate.Candidate: the range that all share, to which a check may have the right alone on a cluster that nobody else uses. What has other
// ranges, or a server that may end, is one of the Servers.
func (c *Cluster) ControlPlane(ctx context.Context, request candidate.Request) (lease candidate.ControlPlane, err error) {
	if err := c.awaitServer(ctx); err != nil {
		return nil, err
	}
	err = c.throughOutages(ctx, func() error { lease, err = c.lease(ctx, request); return err })
	return lease, err
}

func (c *Cluster) lease(ctx context.Context, request candidate.Request) (candidate.ControlPlane, error) {
	ranges := (len(request.ServiceCIDRs) == 0 || slices.Equal(request.ServiceCIDRs, c.cidrs)) && (!request.DualStack || len(c.cidrs) == 2) && (!request.SingleStack || len(request.ServiceCIDRs) > 0 || len(c.cidrs) == 1)
	ports := request.NodePorts == "" || request.NodePorts == c.nodePorts.String()
	switch {
	case ranges && ports && !request.OwnServer && !request.Exclusive:
		return c.share(ctx, request)
	case ranges && ports && !request.OwnServer && c.options.Disposable:
		return c.whole(ctx, request.KeepDNS)
	case c.options.Servers != nil:
		return c.options.Servers.ControlPlane(ctx, request)
	case c.options.SetupErrors[spec.ChosenServiceCIDR] != "":
		return nil, &contract.SetupError{Err: errors.New(c.options.SetupErrors[spec.ChosenServiceCIDR])}
	case request.OwnServer:
		return nil, candidate.UnavailableHere("--tier lab or kind", "checks cannot stop or start this API server")
	case !ranges && len(request.ServiceCIDRs) > 0:
		return nil, candidate.UnavailableHere("--tier lab or kind, or a cluster with Service CIDR "+spec.ServiceCIDRs(request.ServiceCIDRs).String(), "the cluster's Service CIDR is %s", spec.ServiceCIDRs(c.cidrs))
	case !ranges && request.SingleStack:
		return nil, candidate.UnavailableHere("a single-stack cluster, such as --service-cidr 10.96.0.0/16", "the cluster is dual-stack")
	case !ranges:
		return nil, candidate.UnavailableHere("a dual-stack cluster, such as --service-cidr 10.96.0.0/16,fd00:10:96::/112", "the cluster is single-stack")
	case !ports:
		return nil, candidate.UnavailableHere("--tier lab or kind", "the cluster's node port range is %s", c.nodePorts)
	}
	return nil, candidate.UnavailableHere("--disposable for a test cluster", "the check needs exclusive use of the range, which is not possible on a cluster in use")
}

// controlPlane is a lease of the cluster's own.
type controlPlane struct {
	cluster   *Cluster
	release   func()
	namespace string // that was lent; empty if none was

	began      time.Time
	withoutDNS bool        // its Service was set aside
	spoiled    atomic.Bool // it may have left something behind that affects a later lease
}

// LentNamespace implements contract.NamespaceLender.
func (cp *controlPlane) LentNamespace() string { return cp.namespace }

func (cp *controlPlane) Access() candidate.Access {
	access := cp.cluster.access
	access.Metadata = cp.cluster.metadata()
	return access
}

func (cp *controlPlane) ServiceCIDRs() []netip.Prefix { return cp.cluster.cidrs }

func (cp *controlPlane) NodePorts() (first, last int) {
	return cp.cluster.nodePorts.First, cp.cluster.nodePorts.Last
}
func (cp *controlPlane) Release() {
	if cp.release != nil {
		cp.release()
	}
}
