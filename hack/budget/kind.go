package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
)

// kindGroup is the budget group that holds the estimates for a default run on kind clusters.
const kindGroup = "kind"

// trafficWorkers is how many traffic checks run concurrently on kind. Each worker process has a namespace with a pool of reusable pods.
const trafficWorkers = 8

// kindModel wraps the implementation under test, and counts the pods and extra API servers that the same checks would
// start on kind. The counts are lower bounds, because a real run may stop an idle pod or server and later start it again.
type kindModel struct {
	candidate.Candidate
	checkIsSerial map[string]bool

	mu                sync.Mutex
	worker            uint32           // index of the worker that runs the current check
	podsByCause       map[string]int64 // number of pods started, by cause
	idleBackendCounts map[backendPool]int
	clientsByNode     map[string]int // number of client pods, keyed by node
	extraServerRanges map[apiservers.Ranges]bool
	serverRestarts    int64 // number of API servers that were restarted, or added to share another server's storage
	requestCount      int64
}

// backendPool identifies a set of interchangeable backend pods: those of one worker on one node.
type backendPool struct {
	node   string
	worker uint32
}

// Causes for starting a pod, as printed in the totals.
const (
	causePooledBackend   = "pooled backends"
	causeSharedClient    = "shared clients"
	causeSpareNodeClient = "shared clients on spare nodes"
)

// spareNodeCount is the number of extra nodes that the kind cluster has for checks that reconfigure kube-proxy.
const spareNodeCount = 2

func newKindModel(c candidate.Candidate) *kindModel {
	m := &kindModel{Candidate: c, checkIsSerial: map[string]bool{}, podsByCause: map[string]int64{}, idleBackendCounts: map[backendPool]int{}, clientsByNode: map[string]int{}, extraServerRanges: map[apiservers.Ranges]bool{}}
	for _, d := range check.All() {
		m.checkIsSerial[d.Name] = d.SerialOn("", "")
	}
	return m
}

// beginCheck assigns a check to a worker by a hash of the check's name, so that adding a check does not reassign the existing checks.
func (m *kindModel) beginCheck(name string) {
	m.worker = crc32.ChecksumIEEE([]byte(name)) % trafficWorkers
	if m.checkIsSerial[name] {
		m.worker = 0
	}
}

// endCheck records what the finished check used. usedByCheck maps each quantity's name to the amount used on the reference implementation.
func (m *kindModel) endCheck(r *check.Result, usedByCheck map[string]int64) {
	m.serverRestarts += max(0, usedByCheck["servers"]-1) // the first API server is the one that the check started with, not a restart
	if budgetGroupOf(r) != racingGroup {
		m.requestCount += usedByCheck["requests"]
	}
}

func (m *kindModel) printTotals(out io.Writer) map[string]int64 {
	var podsByCause int64
	for _, cause := range slices.Sorted(maps.Keys(m.podsByCause)) {
		podsByCause += m.podsByCause[cause]
		fmt.Fprintf(out, "%4d pods on kind: %s\n", m.podsByCause[cause], cause)
	}
	fmt.Fprintf(out, "%4d API servers on kind: with other ranges\n%4d API servers on kind: restarted, or added to the same storage\n\n", len(m.extraServerRanges), m.serverRestarts)
	return map[string]int64{"pods": podsByCause, "servers": int64(len(m.extraServerRanges)) + m.serverRestarts, "requests": m.requestCount}
}

// anyCIDRSizeVersion is a spec.Version that accepts Service CIDRs of any size.
type anyCIDRSizeVersion struct{ spec.Version }

func (anyCIDRSizeVersion) LargeRanges() bool { return true }

func (m *kindModel) ControlPlane(ctx context.Context, q candidate.Request) (candidate.ControlPlane, error) {
	r, err := apiservers.ParseRanges(q, anyCIDRSizeVersion{})
	ofCluster := r.NodePorts == spec.DefaultNodePorts && slices.ContainsFunc(kindcluster.Matrix(), func(f kindcluster.File) bool { return f.ServiceCIDR == r.String() })
	if err == nil && (q.OwnServer || !ofCluster) {
		m.extraServerRanges[r] = true
	}
	return m.Candidate.ControlPlane(ctx, q)
}

func (m *kindModel) DataPlane(ctx context.Context, q candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	plane, err := m.Candidate.DataPlane(ctx, q)
	if err != nil {
		return nil, err
	}
	return &countingDataPlane{plane.(kindDataPlane), m, q.LendNamespace || q.LendIfDNSUncached, map[candidate.PodName]backendPool{}, map[string]int{}}, nil
}

// kindDataPlane combines the interfaces that a data plane on kind implements.
type kindDataPlane interface {
	candidate.DataPlane
	candidate.NodeOwner
	candidate.ControllerOwner
}

// countingDataPlane wraps the data plane that one check uses, and counts in model the pods that the check would start on kind.
type countingDataPlane struct {
	kindDataPlane
	model               *kindModel
	usesPooledNamespace bool
	pooledBackends      map[candidate.PodName]backendPool
	clientsByNode       map[string]int // number of client pods that the check uses, keyed by node
}

func (l *countingDataPlane) StartPod(ctx context.Context, p candidate.Pod) (candidate.Pod, error) {
	m := l.model
	m.mu.Lock()
	defer m.mu.Unlock()
	shared := slices.ContainsFunc(l.Nodes(), func(n candidate.Node) bool { return n.Name == p.Node })
	switch {
	case p.Outside: // an external backend is not a pod
	case p.ClientOnly:
		l.countSharedClient(causeSpareNodeClient, fmt.Sprint("spare ", m.worker%spareNodeCount), p.Node)
	case !shared:
		m.podsByCause["on spare nodes"]++
	case !l.usesPooledNamespace:
		m.podsByCause["in the new namespace of a kubelet check"]++
	case p.HostNetwork:
		m.podsByCause["in the host network"]++
	case !p.AnyName:
		m.podsByCause["with a name, named ports or other settings of their own"]++
	default:
		l.takeFromPool(p.PodName, backendPool{p.Node, m.worker})
	}
	return l.kindDataPlane.StartPod(ctx, p)
}

func (l *countingDataPlane) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	p, err := l.kindDataPlane.LendPod(ctx, node, ports)
	l.model.mu.Lock()
	defer l.model.mu.Unlock()
	l.countSharedClient(causeSharedClient, node, node)
	return p, err
}

// countSharedClient records that the current check uses one more client pod on kindNode. Checks reuse client pods, so a new pod is counted only if
// no earlier check needed as many on that node. referenceNode is the name of kindNode in the reference implementation. The caller holds l.model.mu.
func (l *countingDataPlane) countSharedClient(cause, kindNode, referenceNode string) {
	l.clientsByNode[referenceNode]++
	if l.clientsByNode[referenceNode] > l.model.clientsByNode[kindNode] {
		l.model.clientsByNode[kindNode]++
		l.model.podsByCause[cause]++
	}
}

// takeFromPool reuses an idle backend of the pool, or else counts a new pod. The caller holds l.model.mu.
func (l *countingDataPlane) takeFromPool(name candidate.PodName, from backendPool) {
	l.pooledBackends[name] = from
	if l.model.idleBackendCounts[from] > 0 {
		l.model.idleBackendCounts[from]--
	} else {
		l.model.podsByCause[causePooledBackend]++
	}
}

// dropFromPool records that a check has stopped or deleted a pooled backend, so that Release does not return the backend to its pool.
func (l *countingDataPlane) dropFromPool(name candidate.PodName) {
	l.model.mu.Lock()
	defer l.model.mu.Unlock()
	if _, pooled := l.pooledBackends[name]; pooled {
		delete(l.pooledBackends, name)
		l.model.podsByCause[causePooledBackend]--
		l.model.podsByCause["pooled backends that a check ends"]++
	}
}

func (l *countingDataPlane) Terminate(ctx context.Context, name candidate.PodName) error {
	l.dropFromPool(name)
	return l.kindDataPlane.Terminate(ctx, name)
}

func (l *countingDataPlane) Kill(ctx context.Context, name candidate.PodName) error {
	l.dropFromPool(name)
	return l.kindDataPlane.Kill(ctx, name)
}

func (l *countingDataPlane) Remove(ctx context.Context, name candidate.PodName) error {
	l.dropFromPool(name)
	return l.kindDataPlane.Remove(ctx, name)
}

func (l *countingDataPlane) Release() {
	for _, to := range l.pooledBackends {
		l.model.idleBackendCounts[to]++
	}
	l.kindDataPlane.Release()
}
