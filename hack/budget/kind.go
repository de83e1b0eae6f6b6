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

// trafficWorkers is how many traffic checks run concurrently on kind. Each worker has a namespace with a pool of reusable pods.
const trafficWorkers = 8

// kindModel wraps a candidate, and counts the pods and extra API servers that the same checks would start on kind. It assumes that no idle pod or
// server is stopped and then needed again, so a real run starts more.
type kindModel struct {
	candidate.Candidate
	isSerial map[string]bool // by check name

	mu                sync.Mutex
	worker            uint32           // worker of the running check
	pods              map[string]int64 // number of pods started, by cause
	idleBackends      map[backendPool]int
	clients           map[string]int // by node
	extraServerRanges map[apiservers.Ranges]bool
	restarts          int64 // API servers that were restarted, or added to share the storage of another
	requests          int64

	liveBackends, peakBackends int // backends of the running check
	peakBackendsByCheck        map[string]int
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

// spareNodes is the number of extra nodes that the kind cluster has for checks that reconfigure kube-proxy.
const spareNodes = 2

func newKindModel(c candidate.Candidate) *kindModel {
	m := &kindModel{Candidate: c, isSerial: map[string]bool{}, peakBackendsByCheck: map[string]int{}, pods: map[string]int64{}, idleBackends: map[backendPool]int{}, clients: map[string]int{}, extraServerRanges: map[apiservers.Ranges]bool{}}
	for _, d := range check.All() {
		m.isSerial[d.Name] = d.SerialOn("", "")
	}
	return m
}

// beginCheck assigns a check to a worker by a hash of its name, so that adding a check does not move the others.
func (m *kindModel) beginCheck(name string) {
	m.worker = crc32.ChecksumIEEE([]byte(name)) % trafficWorkers
	if m.isSerial[name] {
		m.worker = 0
	}
}

// endCheck records what the finished check used. spent has its usage on the reference, by the name of the quantity.
func (m *kindModel) endCheck(r *check.Result, spent map[string]int64) {
	m.peakBackendsByCheck[r.Check], m.liveBackends, m.peakBackends = m.peakBackends, 0, 0
	m.restarts += max(0, spent["servers"]-1) // the first API server is the one that the check started with, not a restart
	if groupOf(r) != racingGroup {
		m.requests += spent["requests"]
	}
}

// totals prints the pods and servers by cause, and returns the counts.
func (m *kindModel) totals(out io.Writer) map[string]int64 {
	var pods int64
	for _, cause := range slices.Sorted(maps.Keys(m.pods)) {
		pods += m.pods[cause]
		fmt.Fprintf(out, "%4d pods on kind: %s\n", m.pods[cause], cause)
	}
	fmt.Fprintf(out, "%4d API servers on kind: with other ranges\n%4d API servers on kind: restarted, or added to the same storage\n\n", len(m.extraServerRanges), m.restarts)
	return map[string]int64{"pods": pods, "servers": int64(len(m.extraServerRanges)) + m.restarts, "requests": m.requests}
}

// anyVersion is a spec.Version that accepts Service CIDRs of any size.
type anyVersion struct{ spec.Version }

func (anyVersion) LargeRanges() bool { return true }

func (m *kindModel) ControlPlane(ctx context.Context, q candidate.Request) (candidate.ControlPlane, error) {
	r, err := apiservers.ParseRanges(q, anyVersion{})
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
	return &kindLease{plane.(kindPlane), m, q.LendNamespace || q.LendIfDNSUncached, map[candidate.PodName]backendPool{}, map[string]int{}}, nil
}

// kindPlane combines the interfaces that a data plane on kind implements.
type kindPlane interface {
	candidate.DataPlane
	candidate.NodeOwner
	candidate.ControllerOwner
}

type kindLease struct {
	kindPlane
	model          *kindModel
	lentNamespace  bool
	pooledBackends map[candidate.PodName]backendPool
	clients        map[string]int // by node
}

func (l *kindLease) StartPod(ctx context.Context, p candidate.Pod) (candidate.Pod, error) {
	m := l.model
	m.mu.Lock()
	defer m.mu.Unlock()
	m.liveBackends++
	m.peakBackends = max(m.peakBackends, m.liveBackends)
	shared := slices.ContainsFunc(l.Nodes(), func(n candidate.Node) bool { return n.Name == p.Node })
	switch {
	case p.Outside: // an external backend is not a pod
	case p.ClientOnly:
		l.countSharedClient(causeSpareNodeClient, fmt.Sprint("spare ", m.worker%spareNodes), p.Node)
	case !shared:
		m.pods["on spare nodes"]++
	case !l.lentNamespace:
		m.pods["in the new namespace of a kubelet check"]++
	case p.HostNetwork:
		m.pods["in the host network"]++
	case !p.AnyName:
		m.pods["with a name, named ports or other settings of their own"]++
	default:
		l.takeFromPool(p.PodName, backendPool{p.Node, m.worker})
	}
	return l.kindPlane.StartPod(ctx, p)
}

func (l *kindLease) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	p, err := l.kindPlane.LendPod(ctx, node, ports)
	l.model.mu.Lock()
	defer l.model.mu.Unlock()
	l.countSharedClient(causeSharedClient, node, node)
	return p, err
}

// countSharedClient counts a new client pod only if this lease needs more on node than any earlier lease did, because client pods are reused. leased
// is the name of that node in the reference. The caller holds l.model.mu.
func (l *kindLease) countSharedClient(cause, node, leased string) {
	l.clients[leased]++
	if l.clients[leased] > l.model.clients[node] {
		l.model.clients[node]++
		l.model.pods[cause]++
	}
}

// takeFromPool reuses an idle backend of the pool, or else counts a new pod. The caller holds l.model.mu.
func (l *kindLease) takeFromPool(name candidate.PodName, from backendPool) {
	l.pooledBackends[name] = from
	if l.model.idleBackends[from] > 0 {
		l.model.idleBackends[from]--
	} else {
		l.model.pods[causePooledBackend]++
	}
}

// dropFromPool records that a check has ended a pooled backend, so that Release does not return it to its pool.
func (l *kindLease) dropFromPool(name candidate.PodName) {
	l.model.mu.Lock()
	defer l.model.mu.Unlock()
	if _, pooled := l.pooledBackends[name]; pooled {
		delete(l.pooledBackends, name)
		l.model.pods[causePooledBackend]--
		l.model.pods["pooled backends that a check ends"]++
	}
}

func (l *kindLease) Terminate(ctx context.Context, name candidate.PodName) error {
	l.dropFromPool(name)
	return l.kindPlane.Terminate(ctx, name)
}

func (l *kindLease) Kill(ctx context.Context, name candidate.PodName) error {
	l.dropFromPool(name)
	return l.kindPlane.Kill(ctx, name)
}

func (l *kindLease) Remove(ctx context.Context, name candidate.PodName) error {
	l.dropFromPool(name)
	l.model.mu.Lock()
	l.model.liveBackends--
	l.model.mu.Unlock()
	return l.kindPlane.Remove(ctx, name)
}

func (l *kindLease) Release() {
	for _, to := range l.pooledBackends {
		l.model.idleBackends[to]++
	}
	l.kindPlane.Release()
}
