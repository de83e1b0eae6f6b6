package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/traffic"
)

// nodesNeeded is how many nodes it takes to run every traffic check: one with endpoints, one with others, one without any.
const nodesNeeded = 3

// withoutDataPlane tells why the cluster offers no data plane; nil if it does.
func (c *Cluster) withoutDataPlane() error {
	switch {
	case c.noTestPods != nil:
		return c.noTestPods
	case c.image() == "":
		return candidate.UnavailableHere("--agent-image", "no image is set for the test pods; push one with `conformance image push`")
	case len(c.nodes) == 0:
		return candidate.UnavailableHere("a cluster with schedulable nodes, or --toleration", "the cluster has no ready node that can run test pods")
	}
	return nil
}

// DataPlane implements candidate.Candidate. Pods of the agent run in the namespace of the check, and some are lent from
// check to check. All leases share the clients.
func (c *Cluster) DataPlane(ctx context.Context, request candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	if err := c.withoutDataPlane(); err != nil {
		return nil, err
	}
	if request.DualStack && len(c.cidrs) < 2 {
		return nil, candidate.UnavailableHere("a dual-stack cluster, such as --service-cidr 10.96.0.0/16,fd00:10:96::/112", "the cluster is single-stack")
	}
	if why := c.options.SetupErrors[spec.OwnNodes]; why != "" && request.OwnNodes > 0 {
		return nil, &candidate.SetupError{Err: errors.New(why)}
	}
	if err := c.awaitServer(ctx); err != nil {
		return nil, err
	}
	nodes, err := c.awaitNodes(ctx)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	lent, err := c.spares.lend(ctx, request.OwnNodes)
	if err != nil {
		return nil, err
	}
	share, err := c.admit(ctx, request.LoadBalancers)
	if err != nil {
		lent.back()
		return nil, err
	}
	vacate, err := c.reserveBackends(ctx, request.Backends)
	if err != nil {
		share()
		lent.back()
		return nil, err
	}
	end := c.activity.begin(idleAfter, c.removeIdlePods)
	unlock := func() {
		end()
		vacate()
		share()
		lent.back()
	}
	d := &dataPlane{controlPlane: controlPlane{cluster: c, release: unlock, began: began}, nodes: nodes, lent: lent, id: fmt.Sprintf("%s-%d", c.runID, c.leases.Add(1))}
	if request.LendNamespace || request.LendIfDNSUncached && c.options.UncachedDNS {
		if d.namespace, err = c.backends.namespaces.take(ctx, c, "lent", c.trafficNamespace); err != nil {
			unlock()
			return nil, err
		}
	}
	d.direct.Ports = &c.direct.ports
	if c.offersExternalIPs {
		d.addresses = c.external.Take()
	}
	return d, nil
}

// dataPlane is one lease.
type dataPlane struct {
	controlPlane
	id        string
	nodes     []candidate.Node
	addresses []netip.Addr
	pods      candidate.LeasedPods[*pod]
	clients   clientCounts
	stopped   stoppedProxies
	direct    traffic.Prober // sends from this machine
	lent      *lentNodes     // nil if none were

	senders            sync.Map // the agents that have sent probes, as keys
	controllersStopped atomic.Bool
}

var _ candidate.DataPlane = (*dataPlane)(nil)

// Nodes implements candidate.DataPlane.
func (d *dataPlane) Nodes() []candidate.Node { return slices.Clone(d.nodes) }

// ExternalAddresses implements candidate.DataPlane: none if the cluster uses their networks itself.
func (d *dataPlane) ExternalAddresses() []netip.Addr { return d.addresses }

// Pass implements candidate.DataPlane.
func (d *dataPlane) Pass(ctx context.Context, t time.Duration) error { return pause(ctx, t) }

// Send implements candidate.DataPlane: one request to each agent carries all the probes of its client.
func (d *dataPlane) Send(ctx context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	batches := map[candidate.Client][]int{}
	for i, p := range probes {
		batches[p.From] = append(batches[p.From], i)
	}
	outcomes := make([][]candidate.Outcome, len(probes))
	var mu sync.Mutex
	var errs []error
	var sent sync.WaitGroup
	for from, indices := range batches {
		sent.Go(func() {
			batch := make([]candidate.Probe, len(indices))
			for k, i := range indices {
				batch[k] = d.cluster.redirectMetrics(probes[i])
			}
			answers, err := d.sendFrom(ctx, from, batch)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, err)
				return
			}
			for k, i := range indices {
				outcomes[i] = answers[k]
			}
		})
	}
	sent.Wait()
	// What the candidate does not offer comes before what failed.
	if i := slices.IndexFunc(errs, candidate.IsUnavailable); i >= 0 {
		return nil, errs[i]
	}
	return outcomes, errors.Join(errs...)
}

func (d *dataPlane) sendFrom(ctx context.Context, from candidate.Client, batch []candidate.Probe) ([][]candidate.Outcome, error) {
	if (from.Gateway != "" || from.Balanced) && !d.cluster.options.Outside.routed() {
		return d.sendDirect(ctx, batch)
	}
	client, err := d.client(ctx, from)
	if err != nil {
		return nil, err
	}
	d.senders.Store(client, true)
	answers, err := client.Probe(ctx, d.id, batch)
	if err != nil {
		return nil, fmt.Errorf("probe from %s: %w", from, err)
	}
	if len(answers) != len(batch) {
		return nil, fmt.Errorf("probe from %s: the agent returned results for %d of %d probes", from, len(answers), len(batch))
	}
	return answers, nil
}

// client returns the agent that sends for a client.
func (d *dataPlane) client(ctx context.Context, from candidate.Client) (*agent.Client, error) {
	switch {
	case from.Gateway != "":
		if err := d.cluster.withoutOutside(from.Gateway); err != nil {
			return nil, err
		}
		return d.cluster.options.Outside.agent(), nil
	case from.Balanced: // by the address that its machine has, and the way that it knows
		if err := d.cluster.withoutAgentOutside(); err != nil {
			return nil, err
		}
		return d.cluster.options.Outside.agent(), nil
	case from.Node != "":
		return d.cluster.host(ctx, from.Node)
	}
	p, err := d.pods.Sender(from.Pod)
	if err != nil {
		return nil, err
	}
	return p.agent, nil
}

// Diagnose implements candidate.DataPlane: the endpoints that the API lists for the Service.
func (d *dataPlane) Diagnose(ctx context.Context, to netip.AddrPort) (string, error) {
	services, err := d.cluster.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return "", err
	}
	s := candidate.ServiceAt(services.Items, to)
	if s == nil {
		return fmt.Sprintf("no Service has %s", to), nil
	}
	var out strings.Builder
	fmt.Fprintf(&out, "Service %s/%s (%s)\n", s.Namespace, s.Name, s.Spec.Type)
	slicesOf, err := d.cluster.client.DiscoveryV1().EndpointSlices(s.Namespace).List(ctx, metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=" + s.Name})
	if err != nil {
		return "", err
	}
	for _, slice := range slicesOf.Items {
		for _, e := range slice.Endpoints {
			fmt.Fprintf(&out, "  %s on %s: %s\n", strings.Join(e.Addresses, ","), ptr.Deref(e.NodeName, "no node"), conditions(e.Conditions.Ready, e.Conditions.Serving, e.Conditions.Terminating))
		}
	}
	return out.String(), nil
}

func conditions(ready, serving, terminating *bool) string {
	var words []string
	for i, b := range []*bool{ready, serving, terminating} {
		if b != nil && *b {
			words = append(words, []string{"ready", "serving", "terminating"}[i])
		}
	}
	if len(words) == 0 {
		return "not ready"
	}
	return strings.Join(words, ", ")
}

// Release implements candidate.ControlPlane: it removes the pods of the lease, and takes back those that were lent.
func (d *dataPlane) Release() {
	defer d.controlPlane.Release()
	d.direct.Close()
	d.startStopped()
	starting, cancel := context.WithTimeout(context.Background(), startWithin)
	defer cancel()
	_ = d.StartControllers(starting) // the cluster is for tests alone
	pods, _ := d.pods.Release()
	ctx, cancel := context.WithTimeout(context.Background(), candidate.InsistTimeout)
	defer cancel()
	var gone sync.WaitGroup
	gone.Go(func() { d.lent.reset(ctx) })
	var back []*pod // into the namespace that was lent
	agents := d.cluster.sharedAgents()
	for _, p := range pods {
		if p.lent && !p.ended.Load() {
			back, agents = append(back, p), append(agents, p.agent)
			continue
		}
		gone.Go(func() {
			if !d.cluster.keeps(ctx, p.Namespace) {
				_ = p.remove(ctx) // the namespace goes with the check, or is cleaned, and with it what remained
			}
		})
	}
	for _, a := range agents {
		gone.Go(func() { d.endOn(ctx, a) })
	}
	if o := d.cluster.options.Outside; o != nil && o.Failed == "" { // it may also have backends of the lease
		gone.Go(func() { _ = o.agent().End(ctx, d.id) })
	}
	gone.Wait()
	if d.namespace != "" {
		d.cluster.backends.namespaces.giveBack(d.cluster, d.namespace, d.unlessSpoiled(func(ctx context.Context) error {
			return d.cluster.cleanNamespace(ctx, d.namespace, back)
		}))
	}
}

// endOn closes the connections of the lease in a pod that outlives it, if the lease has sent from there.
func (d *dataPlane) endOn(ctx context.Context, a *agent.Client) {
	if _, sent := d.senders.Load(a); sent {
		_ = a.End(ctx, d.id) // connections that stay open harm nobody
	}
}
