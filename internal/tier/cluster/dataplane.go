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
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/podpool"
	"github.com/service-conformance/conformance/internal/tier/traffic"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// nodesForAllChecks is how many nodes it takes to run every traffic check: two with different endpoints, and one without any.
const nodesForAllChecks = 3

// withoutDataPlane returns an error that says why the cluster cannot run the pods that send test traffic, or nil if it can.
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

// DataPlane implements candidate.Candidate. It gives one check the means to start pods and send traffic. Backend pods run in the check's
// namespace, and some are reused by later checks. All checks share the client pods.
func (c *Cluster) DataPlane(ctx context.Context, request candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	if err := c.withoutDataPlane(); err != nil {
		return nil, err
	}
	if request.DualStack && len(c.cidrs) < 2 {
		return nil, candidate.UnavailableHere("a dual-stack cluster, such as --service-cidr 10.96.0.0/16,fd00:10:96::/112", "the cluster is single-stack")
	}
	if why := c.options.SetupErrors[spec.OwnNodes]; why != "" && request.OwnNodes > 0 {
		return nil, &contract.SetupError{Err: errors.New(why)}
	}
	if err := c.awaitServer(ctx); err != nil {
		return nil, err
	}
	nodes, err := c.awaitNodes(ctx)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	lent, err := c.spares.reserve(ctx, request.OwnNodes)
	if err != nil {
		return nil, err
	}
	releaseShare, err := c.acquireSharedAccess(ctx, request.LoadBalancers)
	if err != nil {
		lent.release()
		return nil, err
	}
	releaseRoom, err := c.reserveBackends(ctx, request.Backends)
	if err != nil {
		releaseShare()
		lent.release()
		return nil, err
	}
	end := c.activity.begin(idleBackendTimeout, c.removeIdlePods)
	unlock := func() {
		end()
		releaseRoom()
		releaseShare()
		lent.release()
	}
	d := &dataPlane{controlPlane: controlPlane{cluster: c, release: unlock, began: began}, nodes: nodes, reservedNodes: lent, leaseID: fmt.Sprintf("%s-%d", c.runID, c.leases.Add(1))}
	if request.LendNamespace || request.LendIfDNSUncached && c.options.UncachedDNS {
		if d.namespace, err = c.backends.namespaces.take(ctx, c, "lent", c.newPodNamespaceObject); err != nil {
			unlock()
			return nil, err
		}
	}
	d.localProber.Ports = &c.direct.ports
	if c.offersExternalIPs {
		d.externalIPs = c.external.Take()
	}
	return d, nil
}

// dataPlane is one check's lease of the cluster: it tracks the pods, nodes and addresses that the check uses until Release.
type dataPlane struct {
	controlPlane
	leaseID        string
	nodes          []candidate.Node
	externalIPs    []netip.Addr
	pods           podpool.LeasedPods[*pod]
	clientCounts   clientPodCounter
	stoppedProxies stoppedProxies
	localProber    traffic.Prober   // sends from this machine
	reservedNodes  *nodeReservation // the nodes reserved for this check alone, or nil

	usedAgents         sync.Map // the set of agents that have sent probes
	controllersStopped atomic.Bool
}

var _ candidate.DataPlane = (*dataPlane)(nil)

// Nodes implements candidate.DataPlane.
func (d *dataPlane) Nodes() []candidate.Node { return slices.Clone(d.nodes) }

// ExternalAddresses implements candidate.DataPlane. It returns none if the cluster's own IPs overlap the ranges for test external IPs.
func (d *dataPlane) ExternalAddresses() []netip.Addr { return d.externalIPs }

// Pass implements candidate.DataPlane. It sleeps for the duration t.
func (d *dataPlane) Pass(ctx context.Context, t time.Duration) error { return wait.Sleep(ctx, t) }

// Send implements candidate.DataPlane. It groups the probes by client, and sends one request to each client's agent.
func (d *dataPlane) Send(ctx context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	batches := map[candidate.Client][]int{}
	for i, p := range probes {
		if p.To.Port() != 0 && !p.To.Addr().IsValid() && d.cluster.MissingAddress() != nil { // the probe targets a node in an IP family that the node lacks
			return nil, d.cluster.MissingAddress()
		}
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
	// If any batch cannot be sent on this cluster (UnavailableError), return only that error.
	if i := slices.IndexFunc(errs, candidate.IsUnavailable); i >= 0 {
		return nil, errs[i]
	}
	return outcomes, errors.Join(errs...)
}

func (d *dataPlane) sendFrom(ctx context.Context, from candidate.Client, batch []candidate.Probe) ([][]candidate.Outcome, error) {
	if (from.Gateway != "" || from.Balanced) && !d.cluster.options.Outside.routed() {
		return d.sendDirect(ctx, batch)
	}
	client, err := d.agentFor(ctx, from)
	if err != nil {
		return nil, err
	}
	d.usedAgents.Store(client, true)
	answers, err := client.Probe(ctx, d.leaseID, batch)
	if err != nil {
		return nil, fmt.Errorf("probe from %s: %w", from, err)
	}
	if len(answers) != len(batch) {
		return nil, fmt.Errorf("probe from %s: the agent returned results for %d of %d probes", from, len(answers), len(batch))
	}
	return answers, nil
}

func (d *dataPlane) agentFor(ctx context.Context, from candidate.Client) (*agent.Client, error) {
	switch {
	case from.Gateway != "":
		if err := d.cluster.gatewayError(from.Gateway); err != nil {
			return nil, err
		}
		return d.cluster.options.Outside.agent(), nil
	case from.Balanced: // the agent sends from its machine's own address, by its ordinary routes
		if err := d.cluster.outsideAgentError(); err != nil {
			return nil, err
		}
		return d.cluster.options.Outside.agent(), nil
	case from.Node != "":
		return d.cluster.hostNetworkAgent(ctx, from.Node)
	}
	p, err := d.pods.Sender(from.Pod)
	if err != nil {
		return nil, err
	}
	return p.agent, nil
}

// Diagnose implements candidate.DataPlane. It lists the endpoints of the Service, according to the API.
func (d *dataPlane) Diagnose(ctx context.Context, to netip.AddrPort) (string, error) {
	services, err := d.cluster.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return "", err
	}
	s := contract.ServiceAt(services.Items, to)
	if s == nil {
		return fmt.Sprintf("no Service has %s", to), nil
	}
	var out strings.Builder
	fmt.Fprintf(&out, "Service %s/%s (%s)\n", s.Namespace, s.Name, s.Spec.Type)
	endpointSlices, err := d.cluster.client.DiscoveryV1().EndpointSlices(s.Namespace).List(ctx, metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=" + s.Name})
	if err != nil {
		return "", err
	}
	for _, slice := range endpointSlices.Items {
		for _, e := range slice.Endpoints {
			fmt.Fprintf(&out, "  %s on %s: %s\n", strings.Join(e.Addresses, ","), ptr.Deref(e.NodeName, "no node"), conditionsText(e.Conditions.Ready, e.Conditions.Serving, e.Conditions.Terminating))
		}
	}
	return out.String(), nil
}

func conditionsText(ready, serving, terminating *bool) string {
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

// Release implements candidate.ControlPlane. It deletes the pods that the check started, and puts borrowed pods back in the pool.
func (d *dataPlane) Release() {
	defer d.controlPlane.Release()
	d.localProber.Close()
	d.restartStoppedProxies()
	starting, cancel := context.WithTimeout(context.Background(), restartTimeout)
	defer cancel()
	_ = d.StartControllers(starting) // best effort: controllers are stopped only on disposable clusters
	pods, _ := d.pods.Release()
	ctx, cancel := context.WithTimeout(context.Background(), insist.Timeout)
	defer cancel()
	var cleanup sync.WaitGroup
	cleanup.Go(func() { d.reservedNodes.reset(ctx) })
	var pooled []*pod // the pods that return to the pool
	agents := d.cluster.sharedAgents()
	for _, p := range pods {
		if p.pooled && !p.notReusable.Load() {
			pooled, agents = append(pooled, p), append(agents, p.agent)
			continue
		}
		cleanup.Go(func() {
			if !d.cluster.isKeptForInspection(ctx, p.Namespace) {
				_ = p.remove(ctx) // if this fails, the cleanup of the namespace removes the pod
			}
		})
	}
	for _, a := range agents {
		cleanup.Go(func() { d.closeConnections(ctx, a) })
	}
	if o := d.cluster.options.Outside; o != nil && o.Failed == "" { // make the agent outside the cluster close this check's connections and backends
		cleanup.Go(func() { _ = o.agent().End(ctx, d.leaseID) })
	}
	cleanup.Wait()
	if d.namespace != "" {
		d.cluster.backends.namespaces.cleanAndReturn(d.cluster, d.namespace, d.cleanFuncIfReusable(func(ctx context.Context) error {
			return d.cluster.cleanNamespace(ctx, d.namespace, pooled)
		}))
	}
}

// closeConnections tells the agent in a reused pod to close this check's connections, if the check has sent probes from that pod.
func (d *dataPlane) closeConnections(ctx context.Context, a *agent.Client) {
	if _, sent := d.usedAgents.Load(a); sent {
		_ = a.End(ctx, d.leaseID) // best effort: connections that stay open do no harm
	}
}
