package reference

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// DataPlane implements candidate.Candidate. Each check gets its own simulated clock, but all share one simulated cluster unless Options.Apart is set.
func (r *Reference) DataPlane(ctx context.Context, _ candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, errors.New("the reference is closed")
	}
	if r.world == nil || r.options.Apart {
		server, err := r.startLocked(apiserver.Options{
			ServiceCIDRs: r.serviceCIDRs(), NodePorts: spec.DefaultNodePorts, Faults: r.options.Faults, Variants: r.options.Variants, Absent: r.options.Absent, Token: r.token, Version: r.options.Version, Seed: r.options.Seed, Controllers: true,
		})
		if err != nil {
			return nil, err
		}
		r.world, err = newWorld(server, &r.options)
		if err != nil {
			return nil, err
		}
	}
	release := func() {}
	if r.options.Apart {
		server := r.world.server
		release = func() { r.stop(server) }
	}
	d := &dataPlane{
		controlPlane: &controlPlane{server: r.world.server, cidrs: r.serviceCIDRs(), ports: spec.DefaultNodePorts, release: release},
		world:        r.world, now: r.world.startTime, pods: map[candidate.PodName]*pod{}, borrowedPods: map[candidate.PodName]*pod{}, nodes: map[string]*host{}, flows: map[flowKey]*flow{}, flowsBySourcePort: map[flowKey]*flow{}, connectionsWithHealthResponse: map[flowKey]bool{}, firstNXDOMAINTimes: map[string]time.Time{}, firstPTRAnswers: map[string]candidate.Resolution{},
	}
	d.externalAddresses, d.dnsCacheEntries, d.randomByPath = d.world.externalAddressPool.Take(), map[dnsCacheKey]dnsCacheEntry{}, map[flowKey]*rand.Rand{}
	if d.world.hasSyncLag {
		d.world.mu.Lock()
		defer d.world.mu.Unlock()
		d.chooseRandomLags()
	}
	return d, nil
}

// dataPlane gives one check access to the simulated cluster, and tracks the pods, nodes and connections that the check creates.
type dataPlane struct {
	*controlPlane
	world             *world
	externalAddresses []netip.Addr

	// The fields below are guarded by world.mu.
	now                           time.Time
	pods                          map[candidate.PodName]*pod
	borrowedPods                  map[candidate.PodName]*pod
	nodes                         map[string]*host // the nodes that this check added
	flows                         map[flowKey]*flow
	flowsBySourcePort             map[flowKey]*flow               // earlier connections whose source port the check specified
	connectionsWithHealthResponse map[flowKey]bool                // open connections that have received a health check response
	firstNXDOMAINTimes            map[string]time.Time            // when each name first returned NXDOMAIN
	firstPTRAnswers               map[string]candidate.Resolution // the first PTR answer for each address
	randomByPath                  map[flowKey]*rand.Rand
	pathCount                     uint64
	nodeLags                      []nodeLag
	dnsCacheEntries               map[dnsCacheKey]dnsCacheEntry
	sourcePortCounter             uint16
	releaseOnce                   sync.Once
}

var _ candidate.DataPlane = (*dataPlane)(nil)

// Nodes implements candidate.DataPlane.
func (d *dataPlane) Nodes() (out []candidate.Node) {
	for _, h := range d.world.sharedNodes {
		out = append(out, h.Node.Node)
	}
	return out
}

// ExternalAddresses implements candidate.DataPlane.
func (d *dataPlane) ExternalAddresses() []netip.Addr { return d.externalAddresses }

// Release implements candidate.ControlPlane.
func (d *dataPlane) Release() {
	d.releaseOnce.Do(func() {
		defer d.controlPlane.Release()
		w := d.world
		w.mu.Lock()
		defer w.mu.Unlock()
		w.server.RunControllers(true)
		for _, p := range d.pods {
			_ = w.removePod(p) // the pod may already be gone
		}
		for _, p := range d.borrowedPods {
			w.idlePods.Return(p.Node, p)
		}
		d.borrowedPods = nil
		for _, h := range d.nodes {
			_ = w.removeNode(h)
		}
	})
}

// Pass implements candidate.DataPlane. It advances the simulated clock by t.
func (d *dataPlane) Pass(_ context.Context, t time.Duration) error {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	d.advanceClock(t)
	return nil
}

// advanceClock advances the simulated clock by t. If the check has added nodes, it takes small steps, so that their proxies sync on time.
func (d *dataPlane) advanceClock(t time.Duration) {
	if d.world.hasSyncLag {
		d.syncProxies() // record pending changes now, so that their lag is measured from before the clock moves
	}
	end := d.now.Add(t)
	if len(d.nodes) > 0 {
		const step = 100 * time.Millisecond
		for n := 0; d.now.Add(step).Before(end) && n < 3000; n++ {
			d.now = d.now.Add(step)
			d.syncProxies()
		}
	}
	d.now = end
	d.syncProxies()
}

// syncProxies runs any due proxy syncs, both on the nodes that all checks share and on the nodes that this check added.
func (d *dataPlane) syncProxies() {
	current := d.world.currentObjects()
	for _, h := range d.world.sharedNodes {
		h.Advance(d.now, current)
	}
	for i := range d.nodeLags {
		d.nodeLags[i].recordSync(d.now)
	}
	for _, h := range d.nodes {
		object := d.world.server.Node(h.Name)
		updateNodeZone.In(d.world.book).Do(h, object)
		if proxyCanSync.In(d.world.book).Do(object) {
			h.Advance(d.now, current)
		}
		h.Draining = d.world.isDraining(object)
	}
}

// A node's zone follows the current label on its Node object.
var updateNodeZone = rulebook.Rule(registry, "node-zone-followed", func(h *host, object *corev1.Node) {
	if object != nil {
		h.Zone = object.Labels[corev1.LabelTopologyZone]
	}
}, spec.ProxyNodeZoneFollowed)

// The proxy syncs even before its Node exists or has addresses, because the component that assigns the addresses may itself need a Service.
var proxyCanSync = rulebook.Rule(registry, "proxy-serves-before-node", func(*corev1.Node) bool { return true }, spec.ProxyStartBeforeNode)

// isDraining reports whether a node is about to be removed (KEP-3836).
func (w *world) isDraining(n *corev1.Node) bool {
	if n == nil || isNodeBeingDeleted.In(w.book).Do(n) {
		return true
	}
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == "ToBeDeletedByClusterAutoscaler" })
}

// StartPod implements candidate.DataPlane.
func (d *dataPlane) StartPod(_ context.Context, as candidate.Pod) (candidate.Pod, error) {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	p, err := d.world.startPod(as)
	if err != nil {
		return candidate.Pod{}, err
	}
	d.pods[p.PodName] = p
	d.syncProxies()
	return p.Pod, nil
}

// LendPod implements candidate.DataPlane.
func (d *dataPlane) LendPod(_ context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	if d.borrowedPods == nil {
		return candidate.Pod{}, errors.New("the data plane was released")
	}
	p, number, found := d.world.idlePods.Take(node)
	if !found {
		name := candidate.PodName{Namespace: metav1.NamespaceDefault, Name: fmt.Sprintf("%s-client-%d", node, number)}
		var err error
		p, err = d.world.startPod(candidate.Pod{PodName: name, Node: node, Ports: ports})
		if err != nil {
			return candidate.Pod{}, err
		}
	}
	d.borrowedPods[p.PodName] = p
	return p.Pod, nil
}

// withPod calls the callback with the named pod, which this check must have started. It syncs the proxies before and after the call.
func (d *dataPlane) withPod(name candidate.PodName, do func(*pod) error) error {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	p := d.pods[name]
	if p == nil {
		return fmt.Errorf("pod %s not found among those of this check", name)
	}
	d.syncProxies() // let the proxies apply earlier changes first
	if err := do(p); err != nil {
		return err
	}
	d.syncProxies()
	return nil
}

// SetReady implements candidate.DataPlane.
func (d *dataPlane) SetReady(_ context.Context, name candidate.PodName, ready bool) error {
	return d.withPod(name, func(p *pod) error {
		if !ready {
			p.connectionEpoch = connectionEpochAfterUnready.In(d.world.book).Do(p.connectionEpoch)
		}
		return d.world.changePod(p, func(o *corev1.Pod) { o.Status.Conditions = readyConditions(ready) })
	})
}

// AnswerReadiness implements candidate.DataPlane. The simulated kubelet updates the pod's readiness immediately.
func (d *dataPlane) AnswerReadiness(ctx context.Context, name candidate.PodName, ready bool) error {
	return d.SetReady(ctx, name, readinessFromProbe.In(d.world.book).Do(ready))
}

// Environment implements candidate.DataPlane.
func (d *dataPlane) Environment(_ context.Context, name candidate.PodName) (variables []string, err error) {
	err = d.withPod(name, func(p *pod) error {
		variables = slices.Clone(p.environment)
		return nil
	})
	return variables, err
}

// gracePeriodSeconds is longer than any check runs, so that a terminating pod stays until the check removes it.
const gracePeriodSeconds = 3600

// Terminate implements candidate.DataPlane.
func (d *dataPlane) Terminate(_ context.Context, name candidate.PodName) error {
	return d.withPod(name, func(p *pod) error {
		p.connectionEpoch = connectionEpochAfterTermination.In(d.world.book).Do(p.connectionEpoch)
		return d.world.changePod(p, func(o *corev1.Pod) {
			end := metav1.NewTime(d.now.Add(gracePeriodSeconds * time.Second))
			grace := int64(gracePeriodSeconds)
			o.DeletionTimestamp, o.DeletionGracePeriodSeconds = &end, &grace
		})
	})
}

// Kill implements candidate.DataPlane.
func (d *dataPlane) Kill(_ context.Context, name candidate.PodName) error {
	return d.withPod(name, func(p *pod) error {
		p.killed = true
		p.connectionEpoch++
		return nil
	})
}

// Remove implements candidate.DataPlane.
func (d *dataPlane) Remove(_ context.Context, name candidate.PodName) error {
	return d.withPod(name, func(p *pod) error {
		delete(d.pods, name)
		return d.world.removePod(p)
	})
}

// Diagnose implements candidate.DataPlane. It returns nothing, because the reference implementation fails only through deliberately injected bugs.
func (d *dataPlane) Diagnose(context.Context, netip.AddrPort) (string, error) { return "", nil }

// Restart implements candidate.ServerOwner.
func (d *dataPlane) Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) error {
	if err := d.controlPlane.Restart(ctx, serviceCIDRs...); err != nil {
		return err
	}
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	for _, h := range d.nodes {
		h.MeetServerAgain()
	}
	d.syncProxies()
	return nil
}

// AddNode implements candidate.NodeOwner.
func (d *dataPlane) AddNode(_ context.Context, as candidate.Node, config candidate.ProxyConfiguration) (candidate.Node, error) {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	h, err := d.world.addNode(as, true)
	if err != nil {
		return candidate.Node{}, err
	}
	d.nodes[h.Name] = h
	if !config.Absent {
		h.Start(config)
	}
	d.syncProxies()
	return h.Node.Node, nil
}

// withNode calls the callback with the named node, which this check must have added. It syncs the proxies before and after the call.
func (d *dataPlane) withNode(name string, do func(*host)) error {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	h := d.nodes[name]
	if h == nil {
		return fmt.Errorf("node %q not found among those of this check", name)
	}
	d.syncProxies()
	do(h)
	d.syncProxies()
	return nil
}

// StartProxy implements candidate.NodeOwner.
func (d *dataPlane) StartProxy(_ context.Context, node string, config candidate.ProxyConfiguration) error {
	return d.withNode(node, func(h *host) {
		if config.Rewrite {
			h.Rewrite(config)
			return
		}
		h.Stop()
		h.Start(config)
	})
}

// StopProxy implements candidate.NodeOwner.
func (d *dataPlane) StopProxy(_ context.Context, node string) error {
	return d.withNode(node, func(h *host) { h.Stop() })
}

// ProxyState implements candidate.NodeOwner.
func (d *dataPlane) ProxyState(_ context.Context, node string) (state candidate.ProxyState, err error) {
	err = d.withNode(node, func(h *host) { state.Running = h.Running() })
	return state, err
}

// StopControllers implements candidate.ControllerOwner.
func (d *dataPlane) StopControllers(context.Context) error {
	d.world.server.RunControllers(false)
	return nil
}

// StartControllers implements candidate.ControllerOwner.
func (d *dataPlane) StartControllers(context.Context) error {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	d.world.server.RunControllers(true)
	d.syncProxies()
	return nil
}

// Interfere implements candidate.NodeOwner.
func (d *dataPlane) Interfere(_ context.Context, node string, what candidate.Interference) error {
	return d.withNode(node, func(h *host) { h.Interfere(what) })
}
