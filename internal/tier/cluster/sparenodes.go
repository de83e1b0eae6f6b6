package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// SpareNodes are nodes (labeled testobjects.SpareLabel) that a check can reserve, and that run no kube-proxy pod. The check gets its own kube-proxy process
// there, from the cluster's binary and configuration plus the check's changes. All methods are safe for concurrent use.
type SpareNodes interface {
	// Secondary returns, for every spare node, the addresses that its Node object does not list.
	Secondary() map[string][]netip.Addr
	// IPVS reports whether the nodes can have a proxy in ipvs mode.
	IPVS() bool
	// Start starts or restarts kube-proxy. If proxy.Rewrite is set, it only changes the configuration file. It returns an
	// *UnavailableError if the nodes cannot run such a proxy.
	Start(ctx context.Context, node string, proxy candidate.ProxyConfiguration) error
	// Synchronised returns when the running proxy has written its rules.
	Synchronised(ctx context.Context, node string) error
	// Stop kills the proxy, as a crash would.
	Stop(ctx context.Context, node string) error
	// State returns whether the proxy runs, and the tail of its log.
	State(ctx context.Context, node string) (candidate.ProxyState, error)
	// Interfere applies the given change to a node without notifying the proxy.
	Interfere(ctx context.Context, node string, what candidate.Interference) error
	// Reset restores a node to its state before a check used it.
	Reset(ctx context.Context, node string) error
}

// spares is the pool of nodes that a check can reserve for itself. A check takes all the nodes that it needs at its start, so checks cannot deadlock.
type spares struct {
	SpareNodes
	cluster       *Cluster
	originalNodes map[string]*corev1.Node // the Node objects at the start of the run
	lendLock      chan struct{}           // a lock that lets one check at a time take nodes from freeNodes
	freeNodes     chan string
	dirtyNodes    sync.Map // the set of nodes that could not be reset
}

// newSpares returns the pool of nodes that checks can reserve, or nil if the cluster has no such nodes.
func newSpares(c *Cluster, list *corev1.NodeList, nodes SpareNodes) *spares {
	s := &spares{SpareNodes: nodes, cluster: c, originalNodes: map[string]*corev1.Node{}, lendLock: make(chan struct{}, 1)}
	known := nodes.Secondary()
	for i := range list.Items {
		n := &list.Items[i]
		if _, spare := known[n.Name]; spare { // the map lists every spare node, even one without secondary addresses
			s.originalNodes[n.Name] = n
		}
	}
	if len(s.originalNodes) == 0 {
		return nil
	}
	s.freeNodes = make(chan string, len(s.originalNodes))
	for _, name := range slices.Sorted(maps.Keys(s.originalNodes)) {
		s.freeNodes <- name
	}
	return s
}

// SpareNodeCount returns the number of nodes that checks can borrow.
func (c *Cluster) SpareNodeCount() int {
	if c.spares == nil {
		return 0
	}
	return len(c.spares.originalNodes)
}

// reserve waits until n nodes are free, or all nodes if there are fewer, and takes them.
func (s *spares) reserve(ctx context.Context, n int) (*nodeReservation, error) {
	if s == nil || n == 0 {
		return nil, nil
	}
	select {
	case s.lendLock <- struct{}{}:
		defer func() { <-s.lendLock }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	l := &nodeReservation{spares: s, usedNodes: map[string]bool{}}
	for range min(n, len(s.originalNodes)) {
		select {
		case name := <-s.freeNodes:
			l.names = append(l.names, name)
		case <-ctx.Done():
			l.release()
			return nil, context.Cause(ctx)
		}
	}
	return l, nil
}

// nodeReservation are the nodes that one check has reserved for itself. A nil pointer means none.
type nodeReservation struct {
	spares *spares
	names  []string

	mu        sync.Mutex
	usedNodes map[string]bool
}

func (l *nodeReservation) release() {
	if l == nil {
		return
	}
	for _, name := range l.names {
		l.spares.freeNodes <- name
	}
}

func (l *nodeReservation) takeUnusedNode() (name string, err error) {
	if l == nil {
		return "", errCannotModifyNodes()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range l.names {
		if !l.usedNodes[name] {
			l.usedNodes[name] = true
			return name, nil
		}
	}
	return "", candidate.UnavailableHere("--tier lab", "the cluster has only %d dedicated test nodes", len(l.spares.originalNodes))
}

func (l *nodeReservation) isInUse(name string) bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.usedNodes[name]
}

func (l *nodeReservation) reset(ctx context.Context) {
	if l == nil {
		return
	}
	var done sync.WaitGroup
	for name := range l.usedNodes {
		original := l.spares.originalNodes[name]
		done.Go(func() {
			_ = l.spares.cluster.restoreNode(ctx, original, original.Labels[corev1.LabelTopologyZone]) // an error is harmless, because AddNode restores the node again
			if l.spares.Reset(ctx, name) != nil {
				l.spares.dirtyNodes.Store(name, true)
			}
		})
	}
	done.Wait()
}

// AddNode implements candidate.NodeOwner. It creates no node: it prepares the next unused one of the nodes reserved for this check.
func (d *dataPlane) AddNode(ctx context.Context, want candidate.Node, proxy candidate.ProxyConfiguration) (candidate.Node, error) {
	name, err := d.reservedNodes.takeUnusedNode()
	if err != nil {
		return candidate.Node{}, err
	}
	spares := d.cluster.spares
	if _, dirty := spares.dirtyNodes.Load(name); dirty { // an earlier check's leftovers must not be mistaken for the proxy's work
		if err := spares.Reset(ctx, name); err != nil {
			return candidate.Node{}, fmt.Errorf("reset node %s: %w", name, err)
		}
		spares.dirtyNodes.Delete(name)
	}
	if err := d.cluster.restoreNode(ctx, spares.originalNodes[name], want.Zone); err != nil {
		return candidate.Node{}, err
	}
	if !proxy.Absent {
		err := spares.Start(ctx, name, proxy)
		if err == nil {
			err = spares.Synchronised(ctx, name)
		}
		if err != nil {
			return candidate.Node{}, fmt.Errorf("kube-proxy on %s: %w", name, err)
		}
	}
	return candidate.Node{Name: name, Zone: want.Zone, Addresses: nodeAddresses(spares.originalNodes[name]), SecondaryAddresses: spares.Secondary()[name]}, nil
}

// restoreNode gives a Node object the labels and taints that it had when the run began, but puts it in the given zone.
func (c *Cluster) restoreNode(ctx context.Context, original *corev1.Node, zone string) error {
	nodes := c.client.CoreV1().Nodes()
	now, err := nodes.Get(ctx, original.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read node %s: %w", original.Name, err)
	}
	labels := map[string]any{}
	for key := range now.Labels {
		labels[key] = nil
	}
	for key, value := range original.Labels {
		labels[key] = value
	}
	labels[corev1.LabelTopologyZone] = zone
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"labels": labels}, "spec": map[string]any{"taints": original.Spec.Taints, "unschedulable": original.Spec.Unschedulable}})
	if err != nil {
		return err
	}
	if err := insist.Patch(ctx, nodes, original.Name, types.MergePatchType, string(patch)); err != nil {
		return fmt.Errorf("restore node %s: %w", original.Name, err)
	}
	return nil
}

// ProxyState implements candidate.NodeOwner.
func (d *dataPlane) ProxyState(ctx context.Context, node string) (candidate.ProxyState, error) {
	if !d.reservedNodes.isInUse(node) {
		return candidate.ProxyState{}, errCannotModifyNodes()
	}
	return d.cluster.options.Spares.State(ctx, node)
}

// Interfere implements candidate.NodeOwner.
func (d *dataPlane) Interfere(ctx context.Context, node string, what candidate.Interference) error {
	if !d.reservedNodes.isInUse(node) {
		return errCannotModifyNodes()
	}
	return d.cluster.options.Spares.Interfere(ctx, node, what)
}
