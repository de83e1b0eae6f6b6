package reference

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/apiserver"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// DataPlane implements candidate.Candidate. Leases share one simulated cluster unless Options.Apart is set. Each has its own clock.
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
		if r.world, err = newWorld(server, &r.options); err != nil {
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
		world:        r.world, now: r.world.epoch, pods: map[candidate.PodName]*pod{}, lent: map[candidate.PodName]*pod{}, nodes: map[string]*host{}, flows: map[flowKey]*flow{}, ended: map[flowKey]*flow{}, healthAnswered: map[flowKey]bool{}, firstMissAt: map[string]time.Time{}, firstPTR: map[string]candidate.Resolution{},
	}
	d.addresses, d.cached = d.world.external.Take(), map[cacheKey]cacheEntry{}
	if d.world.lagging {
		d.world.mu.Lock()
		defer d.world.mu.Unlock()
		d.drawLags()
	}
	return d, nil
}

// dataPlane is one check's lease on the simulated cluster.
type dataPlane struct {
	*controlPlane
	world     *world
	addresses []netip.Addr

	// The fields below are guarded by world.mu.
	now            time.Time
	pods           map[candidate.PodName]*pod
	lent           map[candidate.PodName]*pod
	nodes          map[string]*host // nodes that this lease added
	flows          map[flowKey]*flow
	ended          map[flowKey]*flow               // earlier connections from a source port that the check chose
	healthAnswered map[flowKey]bool                // open connections that have received a health check response
	firstMissAt    map[string]time.Time            // when each name first returned NXDOMAIN
	firstPTR       map[string]candidate.Resolution // the first PTR answer for each address
	lags           []lag
	cached         map[cacheKey]cacheEntry
	ports          uint16 // counter for ephemeral source ports
	once           sync.Once
}

var _ candidate.DataPlane = (*dataPlane)(nil)

// Nodes implements candidate.DataPlane.
func (d *dataPlane) Nodes() (out []candidate.Node) {
	for _, h := range d.world.shared {
		out = append(out, h.Node.Node)
	}
	return out
}

// ExternalAddresses implements candidate.DataPlane.
func (d *dataPlane) ExternalAddresses() []netip.Addr { return d.addresses }

// Release implements candidate.ControlPlane.
func (d *dataPlane) Release() {
	d.once.Do(func() {
		defer d.controlPlane.Release()
		w := d.world
		w.mu.Lock()
		defer w.mu.Unlock()
		w.server.RunControllers(true)
		for _, p := range d.pods {
			_ = w.removePod(p) // the pod may already be gone
		}
		for _, p := range d.lent {
			w.idle.Return(p.Node, p)
		}
		d.lent = nil
		for _, h := range d.nodes {
			_ = w.removeNode(h)
		}
	})
}

// Pass implements candidate.DataPlane.
func (d *dataPlane) Pass(_ context.Context, t time.Duration) error {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	d.pass(t)
	return nil
}

// pass advances the lease's clock by t. If the lease has its own nodes, it does so in small steps, so that their proxies sync on schedule.
func (d *dataPlane) pass(t time.Duration) {
	if d.world.lagging {
		d.advance() // the delay of a change starts now
	}
	end := d.now.Add(t)
	if len(d.nodes) > 0 {
		const step = 100 * time.Millisecond
		for n := 0; d.now.Add(step).Before(end) && n < 3000; n++ {
			d.now = d.now.Add(step)
			d.advance()
		}
	}
	d.now = end
	d.advance()
}

// advance lets the proxies on the shared nodes and on the lease's own nodes sync to the current time and objects.
func (d *dataPlane) advance() {
	current := d.world.current()
	for _, h := range d.world.shared {
		h.Advance(d.now, current)
	}
	for i := range d.lags {
		d.lags[i].record(d.now)
	}
	for _, h := range d.nodes {
		object := d.world.server.Node(h.Name)
		zoneFollowed.In(d.world.book).Do(h, object)
		if servesBeforeNode.In(d.world.book).Do(object) {
			h.Advance(d.now, current)
		}
		h.Draining = d.world.draining(object)
	}
}

// A node's zone follows the current label on its Node object.
var zoneFollowed = rulebook.Rule(registry, "node-zone-followed", func(h *host, object *corev1.Node) {
	if object != nil {
		h.Zone = object.Labels[corev1.LabelTopologyZone]
	}
}, spec.ProxyNodeZoneFollowed)

// The proxy serves cluster IPs before its Node exists or has addresses, because the component that assigns them may need a Service.
var servesBeforeNode = rulebook.Rule(registry, "proxy-serves-before-node", func(*corev1.Node) bool { return true }, spec.ProxyStartBeforeNode)

// draining reports whether a node is about to be removed (KEP-3836).
func (w *world) draining(n *corev1.Node) bool {
	if n == nil || deletedNodeDrains.In(w.book).Do(n) {
		return true
	}
	for _, t := range n.Spec.Taints {
		if t.Key == "ToBeDeletedByClusterAutoscaler" {
			return true
		}
	}
	return false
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
	d.advance()
	return p.Pod, nil
}

// LendPod implements candidate.DataPlane.
func (d *dataPlane) LendPod(_ context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	if d.lent == nil {
		return candidate.Pod{}, errors.New("the data plane was released")
	}
	p, number, found := d.world.idle.Take(node)
	if !found {
		name := candidate.PodName{Namespace: metav1.NamespaceDefault, Name: fmt.Sprintf("%s-client-%d", node, number)}
		var err error
		if p, err = d.world.startPod(candidate.Pod{PodName: name, Node: node, Ports: ports}); err != nil {
			return candidate.Pod{}, err
		}
	}
	d.lent[p.PodName] = p
	return p.Pod, nil
}

// withPod calls do with one of the lease's pods, and syncs the proxies before and after.
func (d *dataPlane) withPod(name candidate.PodName, do func(*pod) error) error {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	p := d.pods[name]
	if p == nil {
		return fmt.Errorf("pod %s not found among those of this check", name)
	}
	d.advance() // program earlier changes first
	if err := do(p); err != nil {
		return err
	}
	d.advance()
	return nil
}

// SetReady implements candidate.DataPlane.
func (d *dataPlane) SetReady(_ context.Context, name candidate.PodName, ready bool) error {
	return d.withPod(name, func(p *pod) error {
		if !ready {
			p.connectionEpoch = epochOnUnready.In(d.world.book).Do(p.connectionEpoch)
		}
		return d.world.changePod(p, func(o *corev1.Pod) { o.Status.Conditions = readiness(ready) })
	})
}

// AnswerReadiness implements candidate.DataPlane: the kubelet notices at once.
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

// gracePeriod, in seconds, is longer than any check, so that a terminating pod stays until the check removes it.
const gracePeriod = 3600

// Terminate implements candidate.DataPlane.
func (d *dataPlane) Terminate(_ context.Context, name candidate.PodName) error {
	return d.withPod(name, func(p *pod) error {
		p.connectionEpoch = epochOnTerminating.In(d.world.book).Do(p.connectionEpoch)
		return d.world.changePod(p, func(o *corev1.Pod) {
			end := metav1.NewTime(d.now.Add(gracePeriod * time.Second))
			grace := int64(gracePeriod)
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

// Diagnose implements candidate.DataPlane: a fault of the reference needs no diagnosis.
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
	d.advance()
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
	d.advance()
	return h.Node.Node, nil
}

// withNode calls do with one of the lease's own nodes, and syncs the proxies before and after.
func (d *dataPlane) withNode(name string, do func(*host)) error {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	h := d.nodes[name]
	if h == nil {
		return fmt.Errorf("node %q not found among those of this check", name)
	}
	d.advance()
	do(h)
	d.advance()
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
	d.advance()
	return nil
}

// Interfere implements candidate.NodeOwner.
func (d *dataPlane) Interfere(_ context.Context, node string, what candidate.Interference) error {
	return d.withNode(node, func(h *host) { h.Interfere(what) })
}
