package kindcluster

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodeprocess"
	"github.com/service-conformance/conformance/internal/util/containerengine"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
	"github.com/service-conformance/conformance/internal/util/memory"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// Servers starts extra API servers on the control-plane node, for checks that need a particular Service CIDR or node port range, or a
// server to themselves. Each is a copy of the cluster's API server with other ranges, another port and fewer features (withoutSlowFeatures). Each has
// a separate key prefix in the cluster's etcd, so it neither sees nor changes the cluster's objects. Servers is safe for concurrent use.
type Servers struct {
	engine            containerengine.Engine
	usesTunnels       bool // whether connections use tunnels, because this machine cannot reach the node's IP
	etcdURL           string
	etcdTLSOptions    []string   // the API server's credentials for etcd, as options of curl
	shells            shellPool  // runs scripts on the control-plane node
	address           netip.Addr // the IP of the control-plane node
	version           kubeversion.Version
	hasServiceCIDRAPI bool

	apiServerSnapshot *nodeprocess.Snapshot // the process of the cluster's API server, which the extra servers copy
	inheritedFlags    []string
	adminKubeconfig   []byte // kubeconfig with full rights on every server
	kubeconfigDir     string // the local directory for kubeconfigs
	runPrefix         string // the prefix of this run's container names and etcd keys

	hasControllerManager      bool
	controllerManagerMu       sync.Mutex
	controllerManagerSnapshot *nodeprocess.Snapshot // the process of kube-controller-manager; nil until a check needs it

	pool     *apiservers.Pool
	lastPort atomic.Int64
}

const (
	serverContainerPrefix = "conformance-server-"
	// snapshotDir and logDir are the directories on the node for process snapshots and server logs.
	snapshotDir, logDir = "/var/lib/", "/var/log/conformance-server"
	// firstServerPort starts a range of ports that is unused on kind's nodes.
	firstServerPort = 16500
	// minServers and maxServers bound the size of the pool.
	minServers, maxServers = 6, 20
	// ServerMemory is the memory that one extra API server needs, in bytes.
	ServerMemory       = 400 << 20
	serverStartTimeout = 2 * time.Minute
)

// OpenServers returns the Servers of a kind cluster, and removes the extra API servers that a killed run left behind. Kubeconfigs go to dir.
func OpenServers(ctx context.Context, cluster, run, dir string) (*Servers, error) {
	k := NewKind(cluster, "")
	planes, err := k.nodesForComponent(nodebinaries.APIServer)
	if err != nil {
		return nil, err
	}
	if len(planes) == 0 {
		return nil, fmt.Errorf("cluster %s has no control-plane node", cluster)
	}
	if err := checkSameAPIServers(ctx, planes); err != nil {
		return nil, err
	}
	s := &Servers{engine: k.engine, kubeconfigDir: dir, runPrefix: serverContainerPrefix + run + "-"}
	s.shells.node = planes[0]
	addresses, err := nodeAddresses(s.shells.node)
	if err != nil {
		return nil, err
	}
	s.address = addresses[0]
	// Prefer super-admin.conf. Since Kubernetes 1.29, admin.conf depends on a ClusterRoleBinding, which an extra API server does not have.
	credentials, err := s.runScript(ctx, "cat /etc/kubernetes/super-admin.conf 2>/dev/null || cat /etc/kubernetes/admin.conf")
	if err != nil {
		return nil, fmt.Errorf("read the credentials of cluster %s: %w", cluster, err)
	}
	s.adminKubeconfig = []byte(credentials)
	_, err = s.runScript(ctx, "test -e "+manifestDir+"/kube-controller-manager.yaml")
	s.hasControllerManager = err == nil
	if err := s.chooseDirectOrTunnel(ctx); err != nil {
		return nil, fmt.Errorf("cannot reach node %s, either directly or through `%s exec`: %w", s.shells.node, s.engine, err)
	}
	if err := s.removeContainers(ctx, serverContainerPrefix); err != nil {
		return nil, err
	}
	if err := s.inspectClusterServer(ctx); err != nil {
		return nil, errors.Join(err, s.removeContainers(context.WithoutCancel(ctx), s.runPrefix))
	}
	s.lastPort.Store(firstServerPort - 1)
	s.pool = apiservers.NewPool(s.poolSize(ctx), func(ctx context.Context, r apiservers.Ranges) (apiservers.Server, error) {
		server, err := s.startWithEtcdPrefix(ctx, r, "", nil)
		if err != nil {
			return nil, err // return a nil interface, not one that holds a nil pointer
		}
		return server, nil
	})
	return s, nil
}

// poolSize returns how many API servers fit in half of the available memory, within minServers and maxServers. It reads the node's memory, as the node may be in a VM.
func (s *Servers) poolSize(ctx context.Context) int {
	var kib int64
	line, _ := s.runScript(ctx, "grep MemAvailable /proc/meminfo")
	if _, err := fmt.Sscanf(line, "MemAvailable: %d", &kib); err != nil {
		return minServers
	}
	available := kib << 10
	if limit, ok := memory.Available(); ok {
		available = min(available, limit)
	}
	return min(max(int(available/2/ServerMemory), minServers), maxServers)
}

// Limit lowers the maximum number of extra API servers that run at the same time.
func (s *Servers) Limit(servers int) { s.pool.Limit(servers) }

// Pressure returns a file of /proc/pressure, such as "memory", of the kernel that runs the nodes.
func (s *Servers) Pressure(ctx context.Context, resource string) (string, error) {
	return s.runScript(ctx, "cat /proc/pressure/"+resource)
}

// runScript runs a shell script on the control-plane node, and returns its standard output.
func (s *Servers) runScript(ctx context.Context, script string) (string, error) {
	return s.shells.run(ctx, script)
}

// Capabilities returns the capabilities that the extra servers add to the cluster.
func (s *Servers) Capabilities() []spec.Capability {
	all := []spec.Capability{spec.ChosenServiceCIDR, spec.ExhaustibleRange, spec.DualStack, spec.SingleStack, spec.RestartControlPlane, spec.SeveralAPIServers}
	if s.hasServiceCIDRAPI {
		all = append(all, spec.ManageServiceCIDRs)
		if s.hasControllerManager {
			all = append(all, spec.ServiceCIDRController)
		}
	}
	return all
}

// apiServerVersion tells apiservers.ParseRanges whether a Kubernetes version supports large Service CIDRs.
type apiServerVersion struct{ kubeversion.Version }

func (v apiServerVersion) LargeRanges() bool { return v.Minor >= 34 }

// ControlPlane leases a server with the ranges that q asks for. It returns the same kinds of error as Candidate.ControlPlane.
func (s *Servers) ControlPlane(ctx context.Context, q candidate.Request) (candidate.ControlPlane, error) {
	r, err := apiservers.ParseRanges(q, apiServerVersion{s.version})
	if err != nil {
		return nil, err
	}
	lease, err := s.pool.Acquire(ctx, r, q.Exclusive)
	if err != nil {
		return nil, err
	}
	c := &serverLease{lease: lease, ranges: r, exclusive: q.Exclusive, server: lease.Server().(*extraServer)}
	if q.ServiceCIDRController {
		if c.controllerContainer, err = c.server.startServiceCIDRController(ctx); err != nil {
			lease.Release()
			return nil, err
		}
	}
	return c, nil
}

// Close stops all servers, and removes what they have stored.
func (s *Servers) Close(ctx context.Context) error {
	defer s.shells.close()
	s.pool.Close()
	return errors.Join(s.removeContainers(ctx, s.runPrefix), s.removeEtcdKeys(ctx))
}

// removeContainers kills and removes the containers whose names begin with prefix, and their files.
func (s *Servers) removeContainers(ctx context.Context, prefix string) error {
	_, err := s.runScript(ctx, "for c in $(ctr -n k8s.io containers ls -q | grep '^"+prefix+"' || true); do "+removeContainerScript("$c")+"done\nrm -rf "+snapshotDir+prefix+"*\n")
	return err
}

func removeContainerScript(name string) string {
	return "ctr -n k8s.io task kill -s SIGKILL " + name + " >/dev/null 2>&1 || true; " +
		"for i in $(seq 200); do ctr -n k8s.io task delete -f " + name + " >/dev/null 2>&1 || true; " +
		"if ctr -n k8s.io containers delete " + name + " >/dev/null 2>&1; then break; fi; " +
		"ctr -n k8s.io containers info " + name + " >/dev/null 2>&1 || break; sleep 0.05; done; "
}

// removeEtcdKeys deletes the servers' keys from the cluster's etcd, through its JSON gateway.
func (s *Servers) removeEtcdKeys(ctx context.Context) error {
	first := "/" + s.runPrefix
	last := first[:len(first)-1] + string(first[len(first)-1]+1) // the first key that sorts after all keys with the prefix
	encode := base64.StdEncoding.EncodeToString
	body := fmt.Sprintf(`{"key": %q, "range_end": %q}`, encode([]byte(first)), encode([]byte(last)))
	_, err := s.runScript(ctx, "curl -fsS --globoff --noproxy '*' --max-time 30 "+
		shellescape.QuoteCommand(slices.Concat(s.etcdTLSOptions, []string{"-d", body, s.etcdURL + "/v3/kv/deleterange"})))
	if err != nil {
		return fmt.Errorf("remove the keys %s from etcd: %w", first, err)
	}
	return nil
}

// startContainer starts a copy of the original process in a new container on the node.
func (s *Servers) startContainer(ctx context.Context, name string, original *nodeprocess.Snapshot, args []string, mounts ...nodeprocess.Mount) error {
	_, err := s.runScript(ctx, "mkdir -p "+logDir+"\n"+original.Command(name, logDir+"/"+name+".log", args, mounts...))
	return err
}

func (s *Servers) logTail(ctx context.Context, name string) string {
	output, _ := s.runScript(ctx, "tail -n 3 "+logDir+"/"+name+".log")
	return strings.TrimSpace(output)
}

// extraServer is an additional API server that checks lease. It implements apiservers.Server.
type extraServer struct {
	servers         *Servers
	ranges          apiservers.Ranges
	port            int64
	containerPrefix string
	etcdPrefix      string
	featureGates    map[string]bool
	serverConnection

	mu         sync.Mutex
	container  string // the name of the current container, which changes with each restart
	startCount int
	stoppedErr error // non-nil once Stop has been called
}

// startWithEtcdPrefix starts a server on the given etcd prefix, to share another server's data. If prefix is empty, it picks a new prefix.
// It waits until the server is usable.
func (s *Servers) startWithEtcdPrefix(ctx context.Context, r apiservers.Ranges, prefix string, gates map[string]bool) (*extraServer, error) {
	port := s.lastPort.Add(1)
	v := &extraServer{servers: s, ranges: r, port: port, containerPrefix: fmt.Sprintf("%s%d", s.runPrefix, port), etcdPrefix: prefix, featureGates: gates}
	v.etcdPrefix = cmp.Or(v.etcdPrefix, "/"+v.containerPrefix)
	var err error
	if v.serverConnection, err = s.connect(v.containerPrefix, port); err == nil {
		err = v.launch(ctx)
	}
	if err != nil {
		v.Stop()
		return nil, fmt.Errorf("start kube-apiserver %s for %s on node %s: %w", s.version, r, s.shells.node, err)
	}
	return v, nil
}

// advertiseAddress returns the address for the endpoints of the "kubernetes" Service. It must be in the IP family of the primary Service CIDR.
func (v *extraServer) advertiseAddress() string {
	if primary := v.ranges.Primary.Addr(); primary.Is4() == v.servers.address.Is4() {
		return v.servers.address.String()
	} else if primary.Is6() {
		return "2001:db8::1" // a placeholder from the documentation range (RFC 3849)
	}
	return "192.0.2.1" // a placeholder from the documentation range (RFC 5737)
}

// launch starts the server's container, and waits until the server can be used.
func (v *extraServer) launch(ctx context.Context) error {
	v.mu.Lock()
	v.startCount++
	v.container = fmt.Sprintf("%s-%d", v.containerPrefix, v.startCount)
	container, ranges := v.container, v.ranges
	v.mu.Unlock()
	command := slices.Concat(withoutSlowFeatures(v.servers.inheritedFlags, v.servers.version), []string{
		"--advertise-address=" + v.advertiseAddress(), fmt.Sprintf("--secure-port=%d", v.port), "--etcd-prefix=" + v.etcdPrefix,
		"--service-cluster-ip-range=" + ranges.String(), "--service-node-port-range=" + ranges.NodePorts.String(),
	}, apiservers.GateFlags(v.servers.version.Minor, v.featureGates, v.servers.inheritedFlags))
	if err := v.servers.startContainer(ctx, container, v.servers.apiServerSnapshot, command); err != nil {
		return err
	}
	return v.servers.waitForContainer(ctx, container, func(ctx context.Context) error { return v.client.Usable(ctx, v.servers.hasServiceCIDRAPI) })
}

var errFeatureGatesRejected = errors.New("the server rejected the feature gates")

// waitForContainer polls until condition returns nil. It fails if the container exits first.
func (s *Servers) waitForContainer(ctx context.Context, container string, condition func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, serverStartTimeout, fmt.Errorf("not usable after %s", serverStartTimeout))
	defer cancel()
	looked := time.Now()
	for {
		last := condition(ctx)
		if last == nil {
			return nil
		}
		if time.Since(looked) > 3*time.Second {
			looked = time.Now()
			if state, err := s.runScript(ctx, "ctr -n k8s.io tasks ls | grep '^"+container+" ' || true"); err == nil && !strings.Contains(state, "RUNNING") {
				output := s.logTail(ctx, container)
				if strings.Contains(output, "feature gate") {
					return fmt.Errorf("%w: %s", errFeatureGatesRejected, output)
				}
				return fmt.Errorf("the container exited: %s", output)
			}
		}
		if wait.Sleep(ctx, 100*time.Millisecond) != nil {
			return fmt.Errorf("%w (last response: %w; its log ends with: %s)", context.Cause(ctx), last, s.logTail(context.WithoutCancel(ctx), container))
		}
	}
}

// Alive implements apiservers.Server. It returns an error only if Stop was called, and sends no request. serverLease.Alive probes the server.
func (v *extraServer) Alive() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.stoppedErr
}

// Reset implements apiservers.Server.
func (v *extraServer) Reset(ctx context.Context) error {
	return v.client.Reset(ctx, v.servers.hasServiceCIDRAPI)
}

func (v *extraServer) killContainer(ctx context.Context) error {
	v.mu.Lock()
	container := v.container
	v.mu.Unlock()
	if container == "" {
		return nil
	}
	_, err := v.servers.runScript(ctx, removeContainerScript(container))
	return err
}

const containerRemovalTimeout = 30 * time.Second

// Stop implements apiservers.Server.
func (v *extraServer) Stop() {
	v.mu.Lock()
	v.stoppedErr = errors.New("the server was stopped")
	v.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), containerRemovalTimeout)
	defer cancel()
	_ = v.killContainer(ctx) // Servers.Close removes any leftovers
	v.close()
}

// restart kills the server and starts it again on the same port and keys.
func (v *extraServer) restart(ctx context.Context) error {
	if err := v.killContainer(ctx); err != nil {
		return fmt.Errorf("restart kube-apiserver: %w", err)
	}
	v.client.Close()
	if err := v.launch(ctx); err != nil {
		return fmt.Errorf("restart kube-apiserver: %w", err)
	}
	return nil
}

// startServiceCIDRController starts the ServiceCIDR controller, and returns the name of its container.
func (v *extraServer) startServiceCIDRController(ctx context.Context) (string, error) {
	name := v.containerPrefix + "-controller"
	file := logDir + "/" + name + ".kubeconfig"
	kubeconfig, err := kubeconfigWithServer(v.servers.adminKubeconfig, fmt.Sprintf("https://127.0.0.1:%d", v.port))
	if err != nil {
		return "", err
	}
	if _, err := v.servers.runScript(ctx, removeContainerScript(name)+"cat >"+file+" <<'END'\n"+string(kubeconfig)+"\nEND\n"); err != nil {
		return "", err
	}
	manager, err := v.servers.snapshotControllerManager(ctx)
	if err != nil {
		return "", err
	}
	err = v.servers.startContainer(ctx, name, manager, append(argsBeforeFlags(manager.Args),
		"--kubeconfig="+file, "--controllers=service-cidr-controller", "--leader-elect=false", "--secure-port=0",
	), nodeprocess.Mount{HostPath: logDir, ContainerPath: logDir})
	if err == nil {
		err = v.servers.waitForContainer(ctx, name, v.client.DefaultRangeHeld)
	}
	if err != nil {
		return "", fmt.Errorf("start the ServiceCIDR controller: %w", err)
	}
	return name, nil
}

// serverLease is one check's use of an extra API server from the pool. It implements candidate.ControlPlane.
type serverLease struct {
	lease     *apiservers.Lease
	ranges    apiservers.Ranges
	exclusive bool
	server    *extraServer
	// controllerContainer is the container of the ServiceCIDR controller, or "" if none was requested.
	controllerContainer string
	restarted           bool // the check restarted the server, so it must not be reused

	mu          sync.Mutex
	peerServers []*extraServer // added by AnotherServer
}

var (
	_ candidate.ControlPlane = (*serverLease)(nil)
	_ candidate.ServerOwner  = (*serverLease)(nil)
	_ contract.Living        = (*serverLease)(nil)
)

// Access implements candidate.ControlPlane.
func (l *serverLease) Access() candidate.Access {
	access := l.server.access
	access.Discardable = l.exclusive
	return access
}

// ServiceCIDRs implements candidate.ControlPlane.
func (l *serverLease) ServiceCIDRs() []netip.Prefix { return l.ranges.ServiceCIDRs() }

// NodePorts implements candidate.ControlPlane.
func (l *serverLease) NodePorts() (first, last int) {
	return l.ranges.NodePorts.First, l.ranges.NodePorts.Last
}

// Restart implements candidate.ServerOwner. It needs an exclusive lease, because a restart would make the requests of other checks fail.
func (l *serverLease) Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) error {
	if !l.exclusive {
		return errors.New("restarting a control plane requires an exclusive lease")
	}
	if len(serviceCIDRs) > 0 {
		r, err := apiservers.ParseRanges(candidate.Request{ServiceCIDRs: serviceCIDRs, NodePorts: l.ranges.NodePorts.String()}, apiServerVersion{l.server.servers.version})
		if err != nil {
			return err
		}
		l.server.mu.Lock()
		l.ranges, l.server.ranges = r, r
		l.server.mu.Unlock()
	}
	l.restarted = true // do not reuse the server, because requests that the restart interrupts leak allocated IPs and ports
	return l.server.restart(ctx)
}

// AnotherServer implements candidate.ServerOwner.
func (l *serverLease) AnotherServer(ctx context.Context, gates map[string]bool) (candidate.Access, error) {
	if !l.exclusive {
		return candidate.Access{}, errors.New("adding an API server requires an exclusive lease")
	}
	v, err := l.server.servers.startWithEtcdPrefix(ctx, l.ranges, l.server.etcdPrefix, gates)
	if errors.Is(err, errFeatureGatesRejected) {
		return candidate.Access{}, apiservers.GatesRejected(l.server.servers.version.String(), gates)
	}
	if err != nil {
		return candidate.Access{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peerServers = append(l.peerServers, v)
	return v.access, nil
}

// Alive implements contract.Living.
func (l *serverLease) Alive(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range append([]*extraServer{l.server}, l.peerServers...) {
		if err := v.Alive(); err != nil {
			return err
		}
		if err := v.client.Get(ctx, "/livez", nil); err != nil {
			v.mu.Lock()
			container := v.container
			v.mu.Unlock()
			return fmt.Errorf("the check's API server is not responding: %w; its log ends with: %s", err, v.servers.logTail(ctx, container))
		}
	}
	return nil
}

// Release implements candidate.ControlPlane. If the check restarted the server, Release stops it, and the pool starts a replacement.
func (l *serverLease) Release() {
	if l.controllerContainer != "" {
		ctx, cancel := context.WithTimeout(context.Background(), containerRemovalTimeout)
		_, _ = l.server.servers.runScript(ctx, removeContainerScript(l.controllerContainer)) // Servers.Close removes any leftovers
		cancel()
	}
	l.mu.Lock()
	for _, v := range l.peerServers {
		v.Stop()
	}
	l.peerServers = nil
	l.mu.Unlock()
	if l.restarted {
		l.server.Stop()
	}
	l.lease.Release()
}
