package check

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/environment"
)

// FreeNodePorts returns n different free node ports that the check may request. They come from the lower (static) band of the range (KEP-3668), which a server
// leaves alone while the upper band has room. Each worker and each shard has its own share of the band, so no other check takes a port that this check releases
// and requests again.
func (cp *ControlPlane) FreeNodePorts(ctx context.Context, n int) []int32 {
	ginkgo.GinkgoHelper()
	own := cp.workerNodePorts()
	// If only some node ports are safe on this cluster, use those. Checks then get no dynamic node ports, so the ports need not be in the static band.
	if safe := cp.description.SafeNodePorts; safe != nil && len(cp.workerPortsIn(*safe)) >= n {
		own = cp.workerPortsIn(*safe)
	}
	var held map[int32]bool
	if cp.chosePorts.Swap(true) { // on later calls, skip ports in use: a dry run on another API server may miss recent allocations
		held = cp.NodePortsInUse(ctx)
	}
	var free, tried []int32
	var refusal Response
	// Only a request shows whether a port is free, because a leaked port belongs to no Service.
	for _, port := range own {
		if len(free) == n {
			break
		}
		if held[port] {
			continue
		}
		if a := cp.probeNodePort(ctx, port); a.Accepted() {
			free = append(free, port)
		} else {
			tried, refusal = append(tried, port), a
		}
	}
	if len(free) == n {
		return free
	}
	used := cp.NodePortsInUse(ctx)
	tried = slices.DeleteFunc(tried, func(p int32) bool { return used[p] })
	if len(free) == 0 && len(tried) > 0 {
		abortIfLeaked(tried, refusal)
		if cp.declared.Traffic { // its requirements are not about the API server
			mustBeAccepted(refusal)
		}
		As("requests for free node ports in the lower band").Expected("at least one to be accepted").Got(refusal).
			Fail("every request for a specific node port in the lower band was rejected: " + refusal.String())
	}
	Abort("the check needs %d node ports in %d-%d, but only %d are free%s", n, slices.Min(own), slices.Max(own), len(free), shardErrorSuffix())
	return nil
}

// RequestUnusedNodePort calls request with a port of the lower (static) band that no Service has, and returns the port and the response. It moves on to
// the next port if the server has leaked one. Unlike FreeNodePorts, it sends no trial request first, so it suits checks that test requesting a port.
func (cp *ControlPlane) RequestUnusedNodePort(ctx context.Context, request func(port int) Response) (port int, response Response) {
	ginkgo.GinkgoHelper()
	unused := cp.unusedNodePorts(ctx)
	for _, p := range unused {
		port = int(p)
		response = request(port)
		if !isAlreadyAllocatedRejection(response) {
			return port, response
		}
	}
	abortIfLeaked(unused, response)
	return port, response
}

func (cp *ControlPlane) unusedNodePorts(ctx context.Context) []int32 {
	ginkgo.GinkgoHelper()
	own, used := cp.workerNodePorts(), cp.NodePortsInUse(ctx)
	unused := slices.DeleteFunc(slices.Clone(own), func(p int32) bool { return used[p] })
	if len(unused) == 0 {
		Abort("the check needs a node port in %d-%d, but none is free%s", slices.Min(own), slices.Max(own), shardErrorSuffix())
	}
	return unused
}

// abortIfLeaked ends the check as inconclusive if the rejected ports, which no Service has, are already allocated. Only the check that
// caused the leak can tell which requirement it breaks.
func abortIfLeaked(rejected []int32, last Response) {
	ginkgo.GinkgoHelper()
	if isAlreadyAllocatedRejection(last) {
		Abort("the API server has leaked all %d node ports in %d-%d that this worker may request; lower --parallel, or rerun after it has released them",
			len(rejected), slices.Min(rejected), slices.Max(rejected))
	}
}

func isAlreadyAllocatedRejection(r Response) bool {
	return !r.Accepted() && strings.Contains(r.String(), "already allocated")
}

// GrantsNodePort reports whether the server would allocate the given node port to a Service. Failure messages leave out its requests.
func (cp *ControlPlane) GrantsNodePort(ctx context.Context, port int32) (granted bool) {
	ginkgo.GinkgoHelper()
	cp.Unlisted(func() { granted = cp.probeNodePort(ctx, port).Accepted() })
	return granted
}

// probeNodePort tests whether the server grants a node port, without keeping the port allocated.
func (cp *ControlPlane) probeNodePort(ctx context.Context, port int32) Response {
	ginkgo.GinkgoHelper()
	probe := Service(cp.Name("probe"), OfType(corev1.ServiceTypeNodePort), WithPorts(corev1.ServicePort{Port: 80, NodePort: port}))
	if state.IsClaimed(spec.FeatureDryRun) && !cp.dryRunsLeak.Load() {
		dryRun := func() Response { // Create would end the check if the server stored the probe, on which nothing depends
			a, err := cp.Ask(ctx, http.MethodPost, cp.servicePath(probe), "application/json", encode(probe), DryRun())
			Must(err)
			return a
		}
		response := dryRun()
		if response.Accepted() { // repeat the dry run to see whether the first one leaked the port; another requirement covers that bug
			response = dryRun()
			cp.dryRunsLeak.Store(!response.Accepted())
		}
		return response
	}
	response := cp.Create(ctx, probe)
	if response.Accepted() {
		cp.Delete(ctx, probe.Name)
	}
	return response
}

func (cp *ControlPlane) workerNodePorts() (own []int32) {
	ginkgo.GinkgoHelper()
	first, last := cp.NodePorts()
	band := cmp.Or(NodePortBand(first, last), last-first+1)
	own = cp.workerPortsIn(spec.PortRange{First: first, Last: first + band - 1})
	if len(own) == 0 {
		Abort("no node port in %d-%d is left%s", first, first+band-1, shardErrorSuffix())
	}
	return own
}

// workerPortsIn returns this worker process's share of a range of ports or address offsets, in random order. No other process or shard of the run gets them.
func (cp *ControlPlane) workerPortsIn(ports spec.PortRange) []int32 {
	return cp.workerPortsInShard(harness.Active.Beside, ports)
}

func (cp *ControlPlane) workerPortsInShard(shard environment.Shard, ports spec.PortRange) (own []int32) {
	suite, _ := ginkgo.GinkgoConfiguration()
	from, share := shard.Share(ports.Size())
	mine := processSharePredicate(from, share, max(1, suite.ParallelTotal), max(1, suite.ParallelProcess))
	cp.mu.Lock()
	defer cp.mu.Unlock()
	for _, i := range cp.Rand().Perm(ports.Size()) {
		if mine(i) {
			own = append(own, int32(ports.First+i))
		}
	}
	return own
}

// HostPort returns a port for a host-network backend, or for a load balancer, which some implementations bind on the nodes. It
// returns the same port again only after the check has used all the ports assigned to its worker process.
func (n *Network) HostPort() int {
	ginkgo.GinkgoHelper()
	ports, shard := n.description.BackendPorts, environment.Shard{}
	if ports.First == 0 {
		_, ports = n.description.SplitHostPorts()
		shard = harness.Active.Beside
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hostPorts == nil {
		n.hostPorts = n.workerPortsInShard(shard, ports)
	}
	if len(n.hostPorts) == 0 {
		Abort("no host port in %s is left for this worker; widen --host-ports or lower --parallel", ports)
	}
	port := n.hostPorts[0]
	n.hostPorts = append(n.hostPorts[1:], port)
	return int(port)
}

// processSharePredicate returns a function that reports whether a number belongs to a worker process. The range that starts at first and
// has the given size is divided round-robin among the processes, which are numbered from 1.
func processSharePredicate(first, size, processes, process int) func(number int) bool {
	return func(number int) bool {
		i := number - first
		return i >= 0 && i < size && i%processes == process-1
	}
}

func shardErrorSuffix() string {
	if harness.Active.Beside.Of == 0 {
		return ""
	}
	return fmt.Sprintf(" for this worker of shard %s; use fewer shards or lower --parallel", harness.Active.Beside)
}

// NodePortsInUse returns the node ports and health check node ports of all Services in all namespaces.
func (cp *ControlPlane) NodePortsInUse(ctx context.Context) map[int32]bool {
	ginkgo.GinkgoHelper()
	list, err := cp.workspace.Client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	Must(err)
	used := map[int32]bool{}
	for _, s := range list.Items {
		used[s.Spec.HealthCheckNodePort] = true
		for _, p := range s.Spec.Ports {
			used[p.NodePort] = true
		}
	}
	delete(used, 0) // 0 means that no port is allocated
	return used
}
