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

// onKind is the group of the default matrix on kind.
const onKind = "kind"

// workers is how many checks send traffic at a time on kind, each in a namespace with its own pool of pods.
const workers = 8

// kindModel counts the pods and extra API servers that kind would start for the leases of a candidate. It assumes that
// no idle pod or server is stopped and then needed again, so a real run starts more.
type kindModel struct {
	candidate.Candidate
	alone map[string]bool // by check name: whether it runs serially

	mu       sync.Mutex
	worker   uint32           // worker of the running check
	pods     map[string]int64 // counts by the reason for starting them
	idle     map[pool]int
	clients  map[string]int             // by node
	ranges   map[apiservers.Ranges]bool // ranges of the extra API servers
	restarts int64                      // restarts, and additional servers on the same storage
	requests int64

	live, peak int            // backends of the running check
	peaks      map[string]int // peak number of backends, by check name
}

// pool identifies backends that can replace each other.
type pool struct {
	node   string
	worker uint32
}

// Why pods are started.
const (
	backends     = "pooled backends"
	clients      = "shared clients"
	spareClients = "shared clients on spare nodes"
)

// spareNodes is the number of spare nodes in the cluster that carries traffic.
const spareNodes = 2

func newKindModel(c candidate.Candidate) *kindModel {
	m := &kindModel{Candidate: c, alone: map[string]bool{}, peaks: map[string]int{}, pods: map[string]int64{}, idle: map[pool]int{}, clients: map[string]int{}, ranges: map[apiservers.Ranges]bool{}}
	for _, d := range check.All() {
		m.alone[d.Name] = d.SerialOn("", "")
	}
	return m
}

// begin assigns a check to a worker by a hash of its name, so that adding a check does not move the others.
func (m *kindModel) begin(name string) {
	m.worker = crc32.ChecksumIEEE([]byte(name)) % workers
	if m.alone[name] {
		m.worker = 0
	}
}

// end adds the resources that a check used on the reference.
func (m *kindModel) end(r *check.Result, spent map[string]int64) {
	m.peaks[r.Check], m.live, m.peak = m.peak, 0, 0
	m.restarts += max(0, spent["servers"]-1) // the first server belongs to its lease
	if groupOf(r) != racing {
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
	fmt.Fprintf(out, "%4d API servers on kind: with other ranges\n%4d API servers on kind: restarted, or added to the same storage\n\n", len(m.ranges), m.restarts)
	return map[string]int64{"pods": pods, "servers": int64(len(m.ranges)) + m.restarts, "requests": m.requests}
}

// anyVersion is a Kubernetes version that accepts Service CIDRs of any size.
type anyVersion struct{ spec.Version }

func (anyVersion) LargeRanges() bool { return true }

func (m *kindModel) ControlPlane(ctx context.Context, q candidate.Request) (candidate.ControlPlane, error) {
	r, err := apiservers.ParseRanges(q, anyVersion{})
	ofCluster := r.NodePorts == spec.DefaultNodePorts && slices.ContainsFunc(kindcluster.Matrix(), func(f kindcluster.File) bool { return f.ServiceCIDR == r.String() })
	if err == nil && (q.OwnServer || !ofCluster) {
		m.ranges[r] = true
	}
	return m.Candidate.ControlPlane(ctx, q)
}

func (m *kindModel) DataPlane(ctx context.Context, q candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	plane, err := m.Candidate.DataPlane(ctx, q)
	if err != nil {
		return nil, err
	}
	return &kindLease{plane.(kindPlane), m, q.LendNamespace || q.LendIfDNSUncached, map[candidate.PodName]pool{}, map[string]int{}}, nil
}

// kindPlane is what a data plane on kind can do.
type kindPlane interface {
	candidate.DataPlane
	candidate.NodeOwner
	candidate.ControllerOwner
}

type kindLease struct {
	kindPlane
	model         *kindModel
	lentNamespace bool
	taken         map[candidate.PodName]pool
	clients       map[string]int // by node
}

func (l *kindLease) StartPod(ctx context.Context, p candidate.Pod) (candidate.Pod, error) {
	m := l.model
	m.mu.Lock()
	defer m.mu.Unlock()
	m.live++
	m.peak = max(m.peak, m.live)
	shared := slices.ContainsFunc(l.Nodes(), func(n candidate.Node) bool { return n.Name == p.Node })
	switch {
	case p.Outside: // an external backend is not a pod
	case p.ClientOnly:
		l.share(spareClients, fmt.Sprint("spare ", m.worker%spareNodes), p.Node)
	case !shared:
		m.pods["on spare nodes"]++
	case !l.lentNamespace:
		m.pods["in the new namespace of a kubelet check"]++
	case p.HostNetwork:
		m.pods["in the host network"]++
	case !p.AnyName:
		m.pods["with a name, named ports or other settings of their own"]++
	default:
		l.take(p.PodName, pool{p.Node, m.worker})
	}
	return l.kindPlane.StartPod(ctx, p)
}

func (l *kindLease) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	p, err := l.kindPlane.LendPod(ctx, node, ports)
	l.model.mu.Lock()
	defer l.model.mu.Unlock()
	l.share(clients, node, node)
	return p, err
}

// share counts a new client pod if no lease has needed this many on the node before. leased is the reference's name for that node. The
// caller holds the lock.
func (l *kindLease) share(cause, node, leased string) {
	l.clients[leased]++
	if l.clients[leased] > l.model.clients[node] {
		l.model.clients[node]++
		l.model.pods[cause]++
	}
}

// take counts a pod if its pool has no idle one. The caller holds the lock.
func (l *kindLease) take(name candidate.PodName, from pool) {
	l.taken[name] = from
	if l.model.idle[from] > 0 {
		l.model.idle[from]--
	} else {
		l.model.pods[backends]++
	}
}

// lose keeps a pod from returning to its pool.
func (l *kindLease) lose(name candidate.PodName) {
	l.model.mu.Lock()
	defer l.model.mu.Unlock()
	if _, pooled := l.taken[name]; pooled {
		delete(l.taken, name)
		l.model.pods[backends]--
		l.model.pods["pooled backends that a check ends"]++
	}
}

func (l *kindLease) Terminate(ctx context.Context, name candidate.PodName) error {
	l.lose(name)
	return l.kindPlane.Terminate(ctx, name)
}

func (l *kindLease) Kill(ctx context.Context, name candidate.PodName) error {
	l.lose(name)
	return l.kindPlane.Kill(ctx, name)
}

func (l *kindLease) Remove(ctx context.Context, name candidate.PodName) error {
	l.lose(name)
	l.model.mu.Lock()
	l.model.live--
	l.model.mu.Unlock()
	return l.kindPlane.Remove(ctx, name)
}

func (l *kindLease) Release() {
	for _, to := range l.taken {
		l.model.idle[to]++
	}
	l.kindPlane.Release()
}
