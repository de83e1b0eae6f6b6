package check

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/model/consulted"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/history"
)

// Network gives a check the data plane under test: its nodes, pods and clients, and their control plane. If one of its setup methods
// fails, the environment is at fault and the check is inconclusive. All methods are safe for concurrent use.
type Network struct {
	*ControlPlane
	nonFirstPorts      sync.Map // the set of servicePorts that are not the first port of their Service
	partlyServedPaths  sync.Map // the optional trafficPaths that did not answer in this check, although they are not known to be unserved
	unservedPaths      sync.Map // the optional trafficPaths that did not answer even for a plain Service of this check
	triedOptionalPaths sync.Map // the optional trafficPaths (see optionalPaths) that have already been tested
	plane              candidate.DataPlane
	topology           topology.Topology
	controls           *control.Controls
	virtual            bool         // the implementation is simulated, and runs on a virtual clock
	virtualElapsed     atomic.Int64 // the time that has passed on the virtual clock
	timeoutFactor      int
	unrelatedMu        sync.Mutex // held while UnrelatedBackend gets its pod

	mu                sync.Mutex
	hostPorts         []int32                  // the ports that HostPort hands out, next one first
	ownNodes          int                      // how many nodes the check may add
	freeExternalIPs   []netip.Addr             // the addresses that ExternalAddress can still return
	controlTargetPods map[string]candidate.Pod // by node, the pods that During contacts directly to detect network loss
	usedClusterIPs    map[string]bool          // cluster IPs that Services of the check have had
	featureByAddress  map[netip.Addr]string    // whether each address is an external IP or a load balancer IP
	hasClusterPolicy  map[int32]bool           // whether each node port of the check has externalTrafficPolicy Cluster
	pathWorks         map[trafficPath]bool     // whether each path that the check has tried works
	proxyStartups     map[string]proxyStartup  // the proxies that the check has started, by node
}

// BackendPort is the default port of backends.
const BackendPort = contract.BackendPort

func newNetwork(cp *ControlPlane, plane candidate.DataPlane) *Network {
	n := &Network{
		ControlPlane: cp, plane: plane, ownNodes: cp.declared.OwnNodes(), virtual: cp.description.Simulated(), timeoutFactor: max(1, cp.description.Patience),
		freeExternalIPs: slices.Clone(plane.ExternalAddresses()), usedClusterIPs: map[string]bool{}, controlTargetPods: map[string]candidate.Pod{},
		featureByAddress: map[netip.Addr]string{}, hasClusterPolicy: map[int32]bool{},
		pathWorks: map[trafficPath]bool{}, proxyStartups: map[string]proxyStartup{},
	}
	n.topology.Plane = plane
	n.controls = control.New(controlNetwork{n}, &n.topology, &cp.description)
	return n
}

func (n *Network) noteChangeBegins() {
	state.MarkSetUpFinished()
	n.log.Add(history.Change{})
}

// Plane returns the underlying data plane, for operations that Network does not wrap.
func (n *Network) Plane() candidate.DataPlane { return n.plane }

// OwnNodes returns the interface that controls the proxies on nodes from AddNode. It skips the check if the data plane cannot add nodes.
func (n *Network) OwnNodes() candidate.NodeOwner {
	ginkgo.GinkgoHelper()
	n.log.Obstruct("the check configures, restarts or disturbs a proxy on a node of its own")
	own, err := candidate.OwnNodes(n.plane)
	endCheckOnError(err, "get dedicated nodes")
	return startupRecorder{own, n}
}

// Aside starts a section of helper requests that failure messages leave out, such as creating a Service only to see whether the
// proxies have caught up. Call the returned function to end the section.
func (n *Network) Aside() (end func()) { return n.log.Aside() }

// WithoutControllers stops the endpoint controllers, runs the callback, and restarts them. Keep the callback short: all checks share the controllers.
func (n *Network) WithoutControllers(ctx context.Context, do func()) {
	ginkgo.GinkgoHelper()
	n.log.Obstruct("the check restarts the endpoint controllers")
	own, err := candidate.OwnControllers(n.plane)
	endCheckOnError(err, "stop the endpoint controllers")
	endCheckOnError(own.StopControllers(ctx), "stop the endpoint controllers")
	n.log.Add(history.Action("stopped the endpoint controllers"))
	do()
	n.log.Add(history.Action("started the endpoint controllers"))
	endCheckOnError(own.StartControllers(ctx), "start the endpoint controllers")
}

// Declared returns the value, such as "drop", of a behavior d that Kubernetes leaves open, or "" if the implementation declares
// none. A value that a claimed profile requires overrides the declared value. Hairpin and HostAccess select the clients of most
// checks, so they always have a value: by default what is documented, and what the run has observed before the checks.
func (n *Network) Declared(d spec.Declarable) string {
	consulted.Note(d)
	declared := n.description.Declarations[d]
	switch {
	case d == spec.Hairpin && (declared == "" || declared == "not-served" && ClaimsByName(spec.ProfileDistribution)):
		return "cluster-ip" // the Kubernetes documentation promises that a pod can reach itself through its cluster IP
	case d == spec.HostAccess && declared == "" && slices.Contains(n.description.Unserved, string(d)):
		return "not-served"
	case d == spec.HostAccess && declared == "":
		return "served"
	}
	return cmp.Or(spec.RequiredBy(harness.Active.Profiles, d), declared)
}

// ExternalAddress returns an unused external IP of the primary IP family; see ExternalAddressOf.
func (n *Network) ExternalAddress() netip.Addr { return n.ExternalAddressOf(n.PrimaryFamily()) }

// ExternalAddressOf returns an unused address that external clients route to their gateway node, for use as an external IP.
func (n *Network) ExternalAddressOf(family corev1.IPFamily) netip.Addr {
	ginkgo.GinkgoHelper()
	if len(n.plane.ExternalAddresses()) == 0 {
		LeaveUnjudged(result.ByOutside, "no external IPs are available for testing")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	a := AddressOf(n.freeExternalIPs, family)
	if !a.IsValid() {
		Abort("no more external %s addresses are available for testing", family)
	}
	n.freeExternalIPs = slices.DeleteFunc(n.freeExternalIPs, func(b netip.Addr) bool { return a == b })
	return a
}

// Host returns a client in the host network of a node.
func Host(node string) candidate.Client { return candidate.Client{Node: node} }

// Outside returns an external client whose traffic enters the cluster at the gateway node.
func Outside(gateway string) candidate.Client { return candidate.Client{Gateway: gateway} }

// Balanced returns an external client whose traffic enters the cluster through its load balancers.
func Balanced() candidate.Client { return candidate.Client{Balanced: true} }

// FromPod returns a client that sends from the given pod.
func FromPod(pod candidate.Pod) candidate.Client { return candidate.Client{Pod: pod.PodName} }

// AddNode starts a node for this check alone, with the given proxy configuration. Declare the number of nodes with OwnNodes.
func (n *Network) AddNode(ctx context.Context, proxy candidate.ProxyConfiguration) candidate.Node {
	ginkgo.GinkgoHelper()
	if added := len(n.topology.AddedNodes()); added >= n.ownNodes {
		Abort("the check adds more nodes than it declares; use check.OwnNodes(%d)", added+1)
	}
	node, err := n.OwnNodes().AddNode(ctx, candidate.Node{Name: n.Namespace() + "-" + n.Name("node"), Zone: n.plane.Nodes()[0].Zone}, proxy)
	endCheckOnError(err, "add a node")
	n.topology.AddNode(node)
	return node
}

// Patiently multiplies a time limit by the timeout factor (candidate.Description.Patience), for checks that have their own loops.
func (n *Network) Patiently(bound time.Duration) time.Duration {
	return bound * time.Duration(n.timeoutFactor)
}

// Pass sleeps for d on the implementation's clock, which may be virtual.
func (n *Network) Pass(ctx context.Context, d time.Duration) {
	ginkgo.GinkgoHelper()
	if !n.virtual {
		progress.StepReports.Send(result.Step{Wait: d}, time.Now())
	}
	Must(n.plane.Pass(ctx, d))
	n.virtualElapsed.Add(int64(d))
	n.log.Add(history.Pause(d))
}

// ServiceAddress returns the primary cluster IP of a Service with the given port.
func ServiceAddress(svc *corev1.Service, port int32) netip.AddrPort {
	ginkgo.GinkgoHelper()
	a, err := netip.ParseAddr(svc.Spec.ClusterIP)
	if err != nil {
		Abort("Service %s has no cluster IP: spec.clusterIP is %q", svc.Name, svc.Spec.ClusterIP)
	}
	return netip.AddrPortFrom(a, uint16(port))
}

// AddressOf returns the first address of the given IP family, or the zero Addr if there is none.
func AddressOf(addresses []netip.Addr, family corev1.IPFamily) netip.Addr {
	return topology.AddressOf(addresses, family)
}

// Nodes returns at least three shared nodes. If the cluster has fewer, the last one is repeated, so a check that needs
// distinct nodes must declare Needs(spec.TwoNodes) or Needs(spec.ThreeNodes).
func (n *Network) Nodes() []candidate.Node {
	nodes := n.plane.Nodes()
	switch {
	case !n.description.Has(spec.TwoNodes):
		state.RecordOmission(harness.NoSecondNodeOmission)
		return []candidate.Node{nodes[0], nodes[0], nodes[0]}
	case !n.description.Has(spec.ThreeNodes):
		state.RecordOmission(harness.NoThirdNodeOmission)
		return []candidate.Node{nodes[0], nodes[1], nodes[1]}
	}
	return nodes
}

// DistinctNodes is like Nodes, but lists each node only once.
func (n *Network) DistinctNodes() []candidate.Node {
	return slices.CompactFunc(slices.Clone(n.Nodes()), func(a, b candidate.Node) bool { return a.Name == b.Name })
}

// Node returns the name of Nodes()[i].
func (n *Network) Node(i int) string {
	if i == 0 || i == 1 && n.description.Has(spec.TwoNodes) {
		return n.plane.Nodes()[i].Name
	}
	return n.Nodes()[i].Name
}

func (n *Network) otherNode(from candidate.Client) string {
	if n.topology.NodeOf(from) != n.Node(0) {
		return n.Node(0)
	}
	return n.Node(1)
}
