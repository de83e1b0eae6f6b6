package check

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/model/consulted"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// Network gives a check the data plane under test: its nodes, pods and clients, and their control plane. If one of its setup methods
// fails, the environment is at fault and the check is inconclusive. All methods are safe for concurrent use.
type Network struct {
	*ControlPlane
	nonFirstPorts         sync.Map // the set of servicePorts that are not the first port of their Service
	reachableUDPNodePorts sync.Map // the set of client and node pairs for which a UDP node port has answered or refused
	partlyServedPaths     sync.Map // the optional trafficPaths that did not answer in this check, although they are not known to be unserved
	triedOptionalPaths    sync.Map // the optional trafficPaths (see optionalPaths) that have already been tested
	plane                 candidate.DataPlane
	virtual               bool         // the implementation is simulated, and runs on a virtual clock
	virtualElapsed        atomic.Int64 // the time that has passed on the virtual clock
	timeoutFactor         int

	mu                      sync.Mutex
	pods                    []candidate.Pod              // the pods that are running
	nodes                   []candidate.Node             // the nodes that the check has added
	hostPorts               []int32                      // the ports that HostPort hands out, next one first
	ownNodes                int                          // how many nodes the check may add
	sharedPods              map[candidate.PodName]bool   // pods that are shared with other checks
	pooledPods              map[candidate.PodName]bool   // already running pods that Start reused
	freeExternalIPs         []netip.Addr                 // the addresses that ExternalAddress can still return
	controlTargetPods       map[string]candidate.Pod     // by node, the pods that During contacts directly to detect network loss
	stoppingGateways        sync.Map                     // the results of stopsAtGateway
	unassignedAddressErrors map[clientAndIPFamily]string // the ICMP error that each client gets for an unassigned address
	usedClusterIPs          map[string]bool              // cluster IPs that Services of the check have had
	clientPods              map[candidate.PodName]bool   // the check's own client pods
	terminatingPods         map[candidate.PodName]bool   // pods that the check has begun to terminate
	featureByAddress        map[netip.Addr]string        // whether each address is an external IP or a load balancer IP
	hasClusterPolicy        map[int32]bool               // whether each node port of the check has externalTrafficPolicy Cluster
	pathWorks               map[trafficPath]bool         // whether each path that the check has tried works
	proxyStartups           map[string]proxyStartup      // the proxies that the check has started, by node
}

// BackendPort is the default port of backends.
const BackendPort = contract.BackendPort

func newNetwork(cp *ControlPlane, plane candidate.DataPlane) *Network {
	return &Network{
		ControlPlane: cp, plane: plane, ownNodes: cp.declared.OwnNodes(), virtual: cp.description.Simulated(), timeoutFactor: max(1, cp.description.Patience),
		freeExternalIPs: slices.Clone(plane.ExternalAddresses()), sharedPods: map[candidate.PodName]bool{}, usedClusterIPs: map[string]bool{}, unassignedAddressErrors: map[clientAndIPFamily]string{}, controlTargetPods: map[string]candidate.Pod{},
		clientPods: map[candidate.PodName]bool{}, pooledPods: map[candidate.PodName]bool{}, terminatingPods: map[candidate.PodName]bool{},
	}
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

// AddressOf returns the first address of the given IP family, or the zero Addr if there is none.
func AddressOf(addresses []netip.Addr, family corev1.IPFamily) netip.Addr {
	for _, a := range addresses {
		if a.Is4() == (family == corev1.IPv4Protocol) {
			return a
		}
	}
	return netip.Addr{}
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

// Start starts a pod. By default it is in the check's namespace, has a generated name, and serves TCP and UDP on BackendPort.
func (n *Network) Start(ctx context.Context, pod candidate.Pod) candidate.Pod {
	ginkgo.GinkgoHelper()
	if pod.Namespace == "" {
		pod.Namespace = n.Namespace()
	}
	if pod.Name == "" {
		pod.Name, pod.AnyName = n.Name("pod"), true
	}
	if pod.Ports == nil {
		pod.Ports = contract.DefaultPorts
	}
	pod.AnyName = pod.AnyName && pod.Reusable()
	started, err := n.plane.StartPod(ctx, pod)
	endCheckOnError(err, "start pod %s", pod.PodName)
	n.notePod(transcript.Start, started)
	n.mu.Lock()
	n.pods = append(n.pods, started)
	n.sharedPods[started.PodName], n.pooledPods[started.PodName] = started.Namespace != pod.Namespace, started.PodName != pod.PodName
	n.mu.Unlock()
	return started
}

// Backends concurrently starts one pod on each of the nodes, labeled app=<app>, and returns the pods in the order of the nodes.
func (n *Network) Backends(ctx context.Context, app string, nodes ...string) []candidate.Pod {
	ginkgo.GinkgoHelper()
	pods := make([]candidate.Pod, len(nodes))
	Concurrently(len(nodes), func(i int) {
		pods[i] = n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name(app)}, Node: nodes[i], Labels: map[string]string{"app": app}, AnyName: true})
	})
	for i := range pods {
		if pods[i].Name == "" { // the goroutine has failed the check
			Abort("a backend did not start")
		}
	}
	return pods
}

// ClientPod returns a client in a pod on the node. Other checks may use the same pod, so it must not be modified.
func (n *Network) ClientPod(ctx context.Context, node string) candidate.Client {
	ginkgo.GinkgoHelper()
	if n.isSharedNode(node) {
		return FromPod(n.borrowSharedPod(ctx, node))
	}
	sender := n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("client")}, Node: node, ClientOnly: true})
	n.mu.Lock()
	defer n.mu.Unlock()
	n.clientPods[sender.PodName] = true
	return FromPod(sender)
}

// isSharedNode reports whether all checks share the node, as opposed to a node from AddNode.
func (n *Network) isSharedNode(node string) bool {
	return slices.ContainsFunc(n.plane.Nodes(), func(shared candidate.Node) bool { return shared.Name == node })
}

func (n *Network) borrowSharedPod(ctx context.Context, node string) candidate.Pod {
	ginkgo.GinkgoHelper()
	lent, err := n.plane.LendPod(ctx, node, contract.DefaultPorts)
	endCheckOnError(err, "get a shared pod on %s", node)
	n.notePod(transcript.Start, lent)
	n.mu.Lock()
	n.pods, n.sharedPods[lent.PodName] = append(n.pods, lent), true
	n.mu.Unlock()
	return lent
}

// SetReady makes the pod ready or unready. A terminating pod must have been started with an explicit name, so that it is not from the shared pool.
func (n *Network) SetReady(ctx context.Context, pod candidate.Pod, ready bool) {
	ginkgo.GinkgoHelper()
	n.mu.Lock()
	ending := n.terminatingPods[pod.PodName]
	n.mu.Unlock()
	if pod.AnyName && ending {
		Abort("the check sets the readiness of terminating pod %s, which may come from the shared pool; start the pod with an explicit name", pod.PodName)
	}
	n.noteChangeBegins()
	n.noteReadiness(pod, ready)
	endCheckOnError(n.plane.SetReady(ctx, pod.PodName, ready), "set the readiness of pod %s", pod.PodName)
}

// AnswerReadiness makes the pod pass or fail its readiness probe from now on. It does not wait for the kubelet to notice.
func (n *Network) AnswerReadiness(ctx context.Context, pod candidate.Pod, ready bool) {
	ginkgo.GinkgoHelper()
	n.noteReadiness(pod, ready)
	endCheckOnError(n.plane.AnswerReadiness(ctx, pod.PodName, ready), "set the readiness probe result of pod %s", pod.PodName)
}

// Environment returns the environment variables of the pod's process, by name.
func (n *Network) Environment(ctx context.Context, pod candidate.Pod) map[string]string {
	ginkgo.GinkgoHelper()
	env, err := n.plane.Environment(ctx, pod.PodName)
	endCheckOnError(err, "read the environment of pod %s", pod.PodName)
	variables := make(map[string]string, len(env))
	for _, v := range env {
		name, value, _ := strings.Cut(v, "=")
		variables[name] = value
	}
	return variables
}

// Terminate begins the graceful deletion of the pod, which keeps serving.
func (n *Network) Terminate(ctx context.Context, pod candidate.Pod) {
	ginkgo.GinkgoHelper()
	n.mu.Lock()
	n.terminatingPods[pod.PodName] = true
	n.mu.Unlock()
	n.noteChangeBegins()
	n.notePod(transcript.Terminate, pod)
	endCheckOnError(n.plane.Terminate(ctx, pod.PodName), "terminate pod %s", pod.PodName)
}

// Kill stops the backend in the pod, without any change to the Pod object.
func (n *Network) Kill(ctx context.Context, pod candidate.Pod) {
	ginkgo.GinkgoHelper()
	n.forgetPod(pod)
	n.noteChangeBegins()
	n.notePod(transcript.Kill, pod)
	endCheckOnError(n.plane.Kill(ctx, pod.PodName), "kill pod %s", pod.PodName)
}

// Remove removes the pod from the network and the API.
func (n *Network) Remove(ctx context.Context, pod candidate.Pod) {
	ginkgo.GinkgoHelper()
	n.forgetPod(pod)
	n.noteChangeBegins()
	n.notePod(transcript.Remove, pod)
	endCheckOnError(n.plane.Remove(ctx, pod.PodName), "remove pod %s", pod.PodName)
}

func (n *Network) forgetPod(pod candidate.Pod) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pods = slices.DeleteFunc(n.pods, func(p candidate.Pod) bool { return p.PodName == pod.PodName })
}

// AddNode starts a node for this check alone, with the given proxy configuration. Declare the number of nodes with OwnNodes.
func (n *Network) AddNode(ctx context.Context, proxy candidate.ProxyConfiguration) candidate.Node {
	ginkgo.GinkgoHelper()
	n.mu.Lock()
	added := len(n.nodes)
	n.mu.Unlock()
	if added >= n.ownNodes {
		Abort("the check adds more nodes than it declares; use check.OwnNodes(%d)", added+1)
	}
	node, err := n.OwnNodes().AddNode(ctx, candidate.Node{Name: n.Namespace() + "-" + n.Name("node"), Zone: n.plane.Nodes()[0].Zone}, proxy)
	endCheckOnError(err, "add a node")
	n.mu.Lock()
	defer n.mu.Unlock()
	n.nodes = append(n.nodes, node)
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
