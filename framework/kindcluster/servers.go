package kindcluster

import (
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

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/nodebinaries"
	"github.com/service-conformance/conformance/internal/tier/nodeprocess"
	"github.com/service-conformance/conformance/internal/util/containerengine"
	"github.com/service-conformance/conformance/internal/util/memory"
)

// Servers starts extra API servers on the control-plane node, for checks that need their own Service CIDR, node port range or server. Each
// is a copy of the cluster's running API server, except for the ranges, the port and leanFlags. Each uses its own prefix in the cluster's
// etcd, so it neither sees nor changes the cluster's objects. Servers is safe for concurrent use.
type Servers struct {
	engine   containerengine.Engine
	tunneled bool       // this machine cannot reach the node's address
	etcd     string     // URL
	shells   shells     // of the control-plane node
	address  netip.Addr // of the node
	version  spec.Version
	api      bool // the API has ServiceCIDR and IPAddress objects

	original    *nodeprocess.Snapshot // of the cluster's API server
	flags       []string
	credentials []byte // kubeconfig with full rights on every server
	folder      string // for kubeconfigs, on this machine
	prefix      string // of the names of containers and of keys in etcd

	hasControllers bool
	copying        sync.Mutex
	controllers    *nodeprocess.Snapshot // nil until a check needs them

	pool  *apiservers.Pool
	ports atomic.Int64
}

const (
	// serverPrefix begins the names of containers that the servers run in.
	serverPrefix = "conformance-server-"
	// snapshotDir and logDir are on the node.
	snapshotDir, logDir = "/var/lib/", "/var/log/conformance-server"
	// firstServerPort starts a range of ports that is unused on kind's nodes.
	firstServerPort = 16500
	// minServers and maxServers bound the size of the pool.
	minServers, maxServers = 6, 20
	// ServerMemory is what one of the Servers needs, in bytes.
	ServerMemory = 400 << 20
	// serverWithin bounds how long a server may take to become usable.
	serverWithin = 2 * time.Minute
)

// OpenServers returns the Servers of a kind cluster, and removes any that a killed run left behind. Their kubeconfigs are written to folder.
func OpenServers(ctx context.Context, cluster, run, folder string) (*Servers, error) {
	k := NewKind(cluster, "")
	planes, err := k.nodesOf(nodebinaries.APIServer)
	if err != nil {
		return nil, err
	}
	if len(planes) == 0 {
		return nil, fmt.Errorf("cluster %s has no control-plane node", cluster)
	}
	if err := sameAPIServers(ctx, planes); err != nil {
		return nil, err
	}
	s := &Servers{engine: k.engine, folder: folder, prefix: serverPrefix + run + "-"}
	s.shells.node = planes[0]
	four, six, err := s.shells.node.IP()
	if err != nil {
		return nil, fmt.Errorf("address of node %s: %w", s.shells.node, withDetails(err, nil))
	}
	for _, text := range []string{four, six} {
		if a, err := netip.ParseAddr(text); err == nil && !s.address.IsValid() {
			s.address = a
		}
	}
	// Since Kubernetes 1.29, admin.conf gets its permissions from a ClusterRoleBinding, which a new server does not have.
	credentials, err := s.on(ctx, "cat /etc/kubernetes/super-admin.conf 2>/dev/null || cat /etc/kubernetes/admin.conf")
	if err != nil {
		return nil, fmt.Errorf("read the credentials of cluster %s: %w", cluster, err)
	}
	s.credentials = []byte(credentials)
	_, err = s.on(ctx, "test -e "+manifestDir+"/kube-controller-manager.yaml")
	s.hasControllers = err == nil
	if err := s.chooseRoute(ctx); err != nil {
		return nil, fmt.Errorf("cannot reach node %s, either directly or through `%s exec`: %w", s.shells.node, s.engine, err)
	}
	if err := s.removeAll(ctx, serverPrefix); err != nil {
		return nil, err
	}
	if err := s.copyOriginal(ctx); err != nil {
		return nil, errors.Join(err, s.removeAll(context.WithoutCancel(ctx), s.prefix))
	}
	s.ports.Store(firstServerPort - 1)
	s.pool = apiservers.NewPool(s.poolSize(ctx), func(ctx context.Context, r apiservers.Ranges) (apiservers.Server, error) {
		server, err := s.start(ctx, r)
		if err != nil {
			return nil, err // not a nil *server in an interface
		}
		return server, nil
	})
	return s, nil
}

// poolSize is how many servers fit in half of the available memory. It asks the node, which may run in a virtual machine.
func (s *Servers) poolSize(ctx context.Context) int {
	var kib int64
	line, _ := s.on(ctx, "grep MemAvailable /proc/meminfo")
	if _, err := fmt.Sscanf(line, "MemAvailable: %d", &kib); err != nil {
		return minServers
	}
	available := kib << 10
	if limit, ok := memory.Available(); ok {
		available = min(available, limit)
	}
	return min(max(int(available/2/ServerMemory), minServers), maxServers)
}

// Limit lowers the number of servers that are kept at once.
func (s *Servers) Limit(servers int) { s.pool.Limit(servers) }

// MemoryPressure returns /proc/pressure/memory of the kernel that runs the nodes.
func (s *Servers) MemoryPressure(ctx context.Context) (string, error) {
	return s.on(ctx, "cat /proc/pressure/memory")
}

// on runs a script in the shell of the node, and returns what it printed.
func (s *Servers) on(ctx context.Context, script string) (string, error) {
	return s.shells.run(ctx, script)
}

// Capabilities returns the capabilities that the extra servers add to the cluster.
func (s *Servers) Capabilities() []spec.Capability {
	all := []spec.Capability{spec.ChosenServiceCIDR, spec.ExhaustibleRange, spec.DualStack, spec.SingleStack, spec.RestartControlPlane, spec.SeveralAPIServers}
	if s.api {
		all = append(all, spec.ManageServiceCIDRs)
		if s.hasControllers {
			all = append(all, spec.ServiceCIDRController)
		}
	}
	return all
}

// versionOf adapts a version for apiservers.ParseRanges.
type versionOf struct{ spec.Version }

func (v versionOf) LargeRanges() bool { return v.Minor >= 34 }

// ControlPlane leases a server with the ranges of a request. The errors are those of candidate.Candidate.
func (s *Servers) ControlPlane(ctx context.Context, q candidate.Request) (candidate.ControlPlane, error) {
	r, err := apiservers.ParseRanges(q, versionOf{s.version})
	if err != nil {
		return nil, err
	}
	lease, err := s.pool.Acquire(ctx, r, q.Exclusive)
	if err != nil {
		return nil, err
	}
	c := &serverLease{lease: lease, ranges: r, exclusive: q.Exclusive, server: lease.Server().(*server)}
	if q.ServiceCIDRController {
		if c.controller, err = c.server.startController(ctx); err != nil {
			lease.Release()
			return nil, err
		}
	}
	return c, nil
}

// Close ends all servers, and removes what they have stored.
func (s *Servers) Close(ctx context.Context) error {
	defer s.shells.close()
	s.pool.Close()
	return errors.Join(s.removeAll(ctx, s.prefix), s.removeKeys(ctx))
}

// removeAll ends and removes the containers whose names begin with a prefix, and their files.
func (s *Servers) removeAll(ctx context.Context, prefix string) error {
	_, err := s.on(ctx, "for c in $(ctr -n k8s.io containers ls -q | grep '^"+prefix+"' || true); do "+removeContainerScript("$c")+"done\nrm -rf "+snapshotDir+prefix+"*\n")
	return err
}

// removeContainerScript returns shell commands that kill and delete a container.
func removeContainerScript(name string) string {
	return "ctr -n k8s.io task kill -s SIGKILL " + name + " >/dev/null 2>&1 || true; " +
		"for i in $(seq 200); do ctr -n k8s.io task delete -f " + name + " >/dev/null 2>&1 || true; " +
		"if ctr -n k8s.io containers delete " + name + " >/dev/null 2>&1; then break; fi; " +
		"ctr -n k8s.io containers info " + name + " >/dev/null 2>&1 || break; sleep 0.05; done; "
}

// removeKeys deletes the servers' keys from the cluster's etcd, through its JSON gateway.
func (s *Servers) removeKeys(ctx context.Context) error {
	first := "/" + s.prefix
	last := first[:len(first)-1] + string(first[len(first)-1]+1) // the first key after the prefix
	encode := base64.StdEncoding.EncodeToString
	_, err := s.on(ctx, fmt.Sprintf(`cd /etc/kubernetes/pki/etcd
curl -fsS --globoff --noproxy '*' --max-time 30 --cacert ca.crt --cert server.crt --key server.key -d '{"key": %q, "range_end": %q}' '%s/v3/kv/deleterange' >/dev/null`, encode([]byte(first)), encode([]byte(last)), s.etcd))
	if err != nil {
		return fmt.Errorf("remove the keys %s from etcd: %w", first, err)
	}
	return nil
}

// run starts a copy of a process in a container.
func (s *Servers) run(ctx context.Context, name string, original *nodeprocess.Snapshot, args []string, mounts ...nodeprocess.Mount) error {
	_, err := s.on(ctx, "mkdir -p "+logDir+"\n"+original.Command(name, logDir+"/"+name+".log", args, mounts...))
	return err
}

// log returns the last lines of a container's log.
func (s *Servers) log(ctx context.Context, name string) string {
	output, _ := s.on(ctx, "tail -n 3 "+logDir+"/"+name+".log")
	return strings.TrimSpace(output)
}

// server is an API server of a check. It implements apiservers.Server.
type server struct {
	of     *Servers
	ranges apiservers.Ranges
	port   int64
	name   string // of its first container
	prefix string // of its keys
	gates  map[string]bool
	connection

	mu        sync.Mutex
	container string // the current one
	starts    int
	dead      error // set when it was stopped
}

// start starts a server with the given ranges, and waits until it is usable.
func (s *Servers) start(ctx context.Context, r apiservers.Ranges) (*server, error) {
	return s.startOn(ctx, r, "", nil)
}

// startOn starts a server that shares the etcd prefix of another, or has a new one if prefix is empty.
func (s *Servers) startOn(ctx context.Context, r apiservers.Ranges, prefix string, gates map[string]bool) (*server, error) {
	port := s.ports.Add(1)
	v := &server{of: s, ranges: r, port: port, name: fmt.Sprintf("%s%d", s.prefix, port), prefix: prefix, gates: gates}
	if v.prefix == "" {
		v.prefix = "/" + v.name
	}
	var err error
	if v.connection, err = s.connect(v.name, port); err == nil {
		err = v.begin(ctx)
	}
	if err != nil {
		v.Stop()
		return nil, fmt.Errorf("start kube-apiserver %s for %s on node %s: %w", s.version, r, s.shells.node, err)
	}
	return v, nil
}

// advertised returns the address for the endpoints of the "kubernetes" Service. It must be in the IP family of the primary Service CIDR.
func (v *server) advertised() string {
	if primary := v.ranges.Primary.Addr(); primary.Is4() == v.of.address.Is4() {
		return v.of.address.String()
	} else if primary.Is6() {
		return "2001:db8::1" // for documentation (RFC 3849)
	}
	return "192.0.2.1" // for documentation (RFC 5737)
}

// begin starts a container, and waits until the server can be used.
func (v *server) begin(ctx context.Context) error {
	v.mu.Lock()
	v.starts++
	v.container = fmt.Sprintf("%s-%d", v.name, v.starts)
	container, ranges := v.container, v.ranges
	v.mu.Unlock()
	command := slices.Concat(leanFlags(v.of.flags, v.of.version), []string{
		"--advertise-address=" + v.advertised(), fmt.Sprintf("--secure-port=%d", v.port), "--etcd-prefix=" + v.prefix,
		"--service-cluster-ip-range=" + ranges.String(), "--service-node-port-range=" + ranges.NodePorts.String(),
	}, apiservers.GateFlags(v.of.version.Minor, v.gates, v.of.flags))
	if err := v.of.run(ctx, container, v.of.original, command); err != nil {
		return err
	}
	return v.of.await(ctx, container, func(ctx context.Context) error { return v.client.Usable(ctx, v.of.api) })
}

// errGate says that a server refused a feature gate.
var errGate = errors.New("the server rejected the feature gates")

// await polls until reached returns nil. It gives up if the container exits.
func (s *Servers) await(ctx context.Context, container string, reached func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, serverWithin, fmt.Errorf("not usable after %s", serverWithin))
	defer cancel()
	looked := time.Now()
	for {
		last := reached(ctx)
		if last == nil {
			return nil
		}
		if time.Since(looked) > 3*time.Second {
			looked = time.Now()
			if state, err := s.on(ctx, "ctr -n k8s.io tasks ls | grep '^"+container+" ' || true"); err == nil && !strings.Contains(state, "RUNNING") {
				output := s.log(ctx, container)
				if strings.Contains(output, "feature gate") {
					return fmt.Errorf("%w: %s", errGate, output)
				}
				return fmt.Errorf("the container exited: %s", output)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w (last response: %w; its log ends with: %s)", context.Cause(ctx), last, s.log(context.WithoutCancel(ctx), container))
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// Alive implements apiservers.Server. It only knows whether Stop was called; serverLease.Alive probes the server.
func (v *server) Alive() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.dead
}

// Reset implements apiservers.Server.
func (v *server) Reset(ctx context.Context) error { return v.client.Reset(ctx, v.of.api) }

// halt kills the current container.
func (v *server) halt(ctx context.Context) error {
	v.mu.Lock()
	container := v.container
	v.mu.Unlock()
	if container == "" {
		return nil
	}
	_, err := v.of.on(ctx, removeContainerScript(container))
	return err
}

// stopWithin limits the removal of a container.
const stopWithin = 30 * time.Second

// Stop implements apiservers.Server.
func (v *server) Stop() {
	v.mu.Lock()
	v.dead = errors.New("the server was stopped")
	v.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), stopWithin)
	defer cancel()
	_ = v.halt(ctx) // Servers.Close removes any leftovers
	v.close()
}

// restart kills the server and starts it again on the same port and keys.
func (v *server) restart(ctx context.Context) error {
	if err := v.halt(ctx); err != nil {
		return fmt.Errorf("restart kube-apiserver: %w", err)
	}
	v.client.Close()
	if err := v.begin(ctx); err != nil {
		return fmt.Errorf("restart kube-apiserver: %w", err)
	}
	return nil
}

// startController starts the ServiceCIDR controller, and returns the name of its container.
func (v *server) startController(ctx context.Context) (string, error) {
	name := v.name + "-controller"
	file := logDir + "/" + name + ".kubeconfig"
	kubeconfig, err := withServer(v.of.credentials, fmt.Sprintf("https://127.0.0.1:%d", v.port))
	if err != nil {
		return "", err
	}
	if _, err := v.of.on(ctx, removeContainerScript(name)+"cat >"+file+" <<'END'\n"+string(kubeconfig)+"\nEND\n"); err != nil {
		return "", err
	}
	manager, err := v.of.controllerManager(ctx)
	if err != nil {
		return "", err
	}
	err = v.of.run(ctx, name, manager, append(subcommand(manager.Args),
		"--kubeconfig="+file, "--controllers=service-cidr-controller", "--leader-elect=false", "--secure-port=0",
	), nodeprocess.Mount{HostPath: logDir, ContainerPath: logDir})
	if err == nil {
		err = v.of.await(ctx, name, v.client.DefaultRangeHeld)
	}
	if err != nil {
		return "", fmt.Errorf("start the ServiceCIDR controller: %w", err)
	}
	return name, nil
}

// serverLease is a leased server. It implements candidate.ControlPlane.
type serverLease struct {
	lease     *apiservers.Lease
	ranges    apiservers.Ranges
	exclusive bool
	server    *server
	// controller is the container of the ServiceCIDR controller, or "" if none was requested.
	controller string
	changed    bool // the server was restarted and must not be reused

	mu    sync.Mutex
	extra []*server // added by AnotherServer
}

var (
	_ candidate.ControlPlane = (*serverLease)(nil)
	_ candidate.ServerOwner  = (*serverLease)(nil)
	_ candidate.Living       = (*serverLease)(nil)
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

// Restart implements candidate.ServerOwner. It needs an exclusive lease: others would see their requests fail.
func (l *serverLease) Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) error {
	if !l.exclusive {
		return errors.New("restarting a control plane requires an exclusive lease")
	}
	if len(serviceCIDRs) > 0 {
		r, err := apiservers.ParseRanges(candidate.Request{ServiceCIDRs: serviceCIDRs, NodePorts: l.ranges.NodePorts.String()}, versionOf{l.server.of.version})
		if err != nil {
			return err
		}
		l.server.mu.Lock()
		l.ranges, l.server.ranges = r, r
		l.server.mu.Unlock()
	}
	l.changed = true // even with the same ranges: interrupted requests leak entries in the allocation bitmaps
	return l.server.restart(ctx)
}

// AnotherServer implements candidate.ServerOwner.
func (l *serverLease) AnotherServer(ctx context.Context, gates map[string]bool) (candidate.Access, error) {
	if !l.exclusive {
		return candidate.Access{}, errors.New("adding an API server requires an exclusive lease")
	}
	v, err := l.server.of.startOn(ctx, l.ranges, l.server.prefix, gates)
	if errors.Is(err, errGate) {
		return candidate.Access{}, apiservers.GatesRejected(l.server.of.version.String(), gates)
	}
	if err != nil {
		return candidate.Access{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.extra = append(l.extra, v)
	return v.access, nil
}

// Alive implements candidate.Living.
func (l *serverLease) Alive(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range append([]*server{l.server}, l.extra...) {
		if err := v.Alive(); err != nil {
			return err
		}
		if err := v.client.Get(ctx, "/livez", nil); err != nil {
			v.mu.Lock()
			container := v.container
			v.mu.Unlock()
			return fmt.Errorf("the check's API server is not responding: %w; its log ends with: %s", err, v.of.log(ctx, container))
		}
	}
	return nil
}

// Release implements candidate.ControlPlane. The pool starts another server if this one was restarted.
func (l *serverLease) Release() {
	if l.controller != "" {
		ctx, cancel := context.WithTimeout(context.Background(), stopWithin)
		_, _ = l.server.of.on(ctx, removeContainerScript(l.controller)) // Servers.Close removes any leftovers
		cancel()
	}
	l.mu.Lock()
	for _, v := range l.extra {
		v.Stop()
	}
	l.extra = nil
	l.mu.Unlock()
	if l.changed {
		l.server.Stop() // the pool starts another
	}
	l.lease.Release()
}
