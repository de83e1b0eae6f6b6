package engine

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/steps"
)

// rowRun runs a table-driven check (Row) whose steps list their expected results.
type rowRun struct {
	net            *check.Network
	env            scenario.Environment
	backendNumbers []int
}

func (r *Row) runExpectations(ctx context.Context, net *check.Network) {
	r = new(*r)
	r.Steps = slices.DeleteFunc(slices.Clone(r.Steps), func(s steps.Step) bool { return s.Feature != "" && !net.Claims(s.Feature) })
	plan := r.buildPlan(r.Steps, func(ids ...spec.ID) bool {
		return ids[0] != spec.ProxyLoadBalancerReachable || net.Has(spec.LoadBalancer)
	})
	run := &rowRun{net: net, env: scenario.Environment{
		Namespace: net.Namespace(), IPv6First: net.PrimaryFamily() == corev1.IPv6Protocol,
		ServiceName: func(id int) string { return plan.Names[id] },
		SliceName: func(id int) string {
			return fmt.Sprintf("%s-slice-%d", plan.Names[id%steps.MaxNames], id/steps.MaxNames)
		},
	}}
	run.reserveAddresses(plan)
	run.startPods(ctx, r, plan)
	placement := run.env.Place(0, plan.Scenario)
	for index, step := range r.Steps {
		if index > 0 {
			run.changePods(ctx, &plan.States[index-1], &plan.States[index])
		}
		placement.ApplyWith(index, func(w scenario.Write) *corev1.Service { return run.write(ctx, w) })
		var cases []check.Case
		for _, p := range plan.Probes[index] {
			sent, exists := placement.Probe(p.Probe)
			if !exists && (p.To != scenario.ToNodePort || !sent.To.Addr().IsValid()) { // a missing node port is no error: net.Expect skips it if the implementation does not claim node ports
				check.Abort("Service %s has no %s in the family %s", plan.Names[p.Service], p.To, run.env.Family(p.Family))
			}
			if p.Unused.Number == steps.FirstNodePort {
				p.Unused.Number = int(placement.Stored()[p.Service].Spec.Ports[0].NodePort)
				// Reset the port, so that it stays 0 if the Service has no node port because the implementation does not support them.
				sent.To = netip.AddrPortFrom(sent.To.Addr(), 0)
			}
			sent.To, sent.Protocol = netip.AddrPortFrom(sent.To.Addr(), cmp.Or(uint16(p.Unused.Number), sent.To.Port())), cmp.Or(p.Unused.Protocol, sent.Protocol)
			cases = append(cases, check.Case{
				From: sent.From, To: sent.To, Protocol: sent.Protocol, Path: sent.Path, Want: run.expectedResult(&p, sent.From), Decides: p.Requirement, Essential: p.Essential,
			})
		}
		if len(step.Synced) > 0 {
			var clients []candidate.Client
			for _, c := range step.Synced {
				clients = append(clients, run.env.Client(c.From, c.Node))
			}
			cases = append(cases, kit.CaughtUp(ctx, net, clients...)...)
		}
		if step.Decides != "" {
			check.Deciding(func() { net.Expect(ctx, step.Text, cases...) }, step.Decides)
		} else if len(cases) > 0 {
			net.Expect(ctx, step.Text, cases...)
		}
	}
}

// reserveAddresses reserves the external IPs and load balancer IPs of the plan, so that the Network's own connectivity probes use other addresses.
func (run *rowRun) reserveAddresses(plan *steps.Plan) {
	reserved := map[int]int{}
	for _, state := range plan.States {
		for _, v := range state.Services {
			numbers := append([]int{-1}, v.External...)
			for _, in := range v.Ingress {
				numbers = append(numbers, in.Address)
			}
			for _, family := range v.IPFamilies() {
				for ; reserved[family] <= slices.Max(numbers); reserved[family]++ {
					run.env.Externals = append(run.env.Externals, run.net.ExternalAddressOf(run.env.Family(family)))
				}
			}
		}
	}
}

// startPods chooses the nodes and starts the pods that the row uses, and no others.
func (run *rowRun) startPods(ctx context.Context, r *Row, plan *steps.Plan) {
	net, env, labels := run.net, &run.env, plan.Pods()
	for _, b := range r.Decoys {
		labels[b.Pod] = nil
	}
	for _, b := range r.Spare {
		if !net.Has(spec.ThreeNodes) {
			delete(labels, b.Pod)
		}
	}
	run.backendNumbers = slices.SortedFunc(maps.Keys(labels), func(a, b int) int { return cmp.Or(a%scenario.Nodes-b%scenario.Nodes, a-b) })
	nodes, targets, senders := slices.Clone(run.backendNumbers), map[int]bool{check.BackendPort: true}, map[int]bool{}
	for index, step := range r.Steps {
		clients := slices.Clone(step.Synced)
		for _, p := range plan.Probes[index] {
			nodes, clients, targets[int(p.Target)] = append(nodes, p.At), append(clients, steps.Client{From: p.From, Node: p.Node}), true
		}
		for _, c := range clients {
			nodes, senders[c.Node] = append(nodes, c.Node), senders[c.Node] || c.From == scenario.FromPod
		}
	}
	shared := net.Plane().Nodes()
	for i := range env.Nodes {
		env.Nodes[i] = shared[0]
		if slices.ContainsFunc(nodes, func(n int) bool { return n%scenario.Nodes == i }) {
			env.Nodes[i] = shared[slices.IndexFunc(shared, func(n candidate.Node) bool { return n.Name == net.Node(i) })]
		}
	}
	if r.TwoZones {
		if other := net.Nodes()[kit.InOtherZone(net)]; other.Name != env.Nodes[1].Name {
			env.Nodes[1], env.Nodes[2] = other, env.Nodes[1]
		}
	}
	env.Backends = make([]candidate.Pod, scenario.AllPods)
	unselected := "app" // the app label of pods that no selector matches; a faulty proxy might select them for a Service named "app"
	if slices.ContainsFunc(run.backendNumbers, func(n int) bool { return labels[n] != nil }) {
		unselected = "backend"
	}
	for _, number := range run.backendNumbers {
		app := cmp.Or(labels[number]["app"], unselected)
		pod := candidate.Pod{PodName: candidate.PodName{Name: net.Name(app)}, Node: env.Nodes[number%scenario.Nodes].Name, Labels: map[string]string{"app": app}, AnyName: true}
		pod.HostNetwork = number >= scenario.Backends
		if pod.HostNetwork {
			env.HostPort = cmp.Or(env.HostPort, int32(net.HostPort()))
			pod.Ports = kit.TCPAndUDP(int(env.HostPort))
		} else if len(targets) > 1 {
			pod.Ports = kit.TCPAndUDP(slices.Sorted(maps.Keys(targets))...)
		}
		env.Backends[number] = pod
	}
	started := make([]bool, scenario.Nodes+len(run.backendNumbers))
	check.Concurrently(len(started), func(i int) {
		if i >= scenario.Nodes {
			number := run.backendNumbers[i-scenario.Nodes]
			run.changePod(ctx, number, scenario.Absent, plan.States[0].Pods[number])
		} else if senders[i] {
			env.ClientPods[i] = net.ClientPod(ctx, env.Nodes[i].Name)
		}
		started[i] = true
	})
	if slices.Contains(started, false) { // the goroutine that could not start its pod has already failed the check
		check.Abort("backends or clients did not start")
	}
	env.AddressOf = func(client candidate.Client, family corev1.IPFamily) netip.Addr {
		return net.SourceIP(ctx, client, env.Backends[run.backendNumbers[0]], family)
	}
}

func (run *rowRun) changePods(ctx context.Context, from, to *scenario.State) {
	for _, number := range run.backendNumbers {
		run.changePod(ctx, number, from.Pods[number], to.Pods[number])
	}
}

func (run *rowRun) changePod(ctx context.Context, number int, from, to scenario.PodState) {
	pod := &run.env.Backends[number]
	if from == scenario.Absent && to != from {
		pod.Unready = to == scenario.Unready
		*pod = run.net.Start(ctx, *pod)
	}
	switch {
	case to == from:
	case to == scenario.Absent:
		run.net.Remove(ctx, *pod)
	case to == scenario.Terminating:
		run.net.Terminate(ctx, *pod)
	case from != scenario.Absent:
		run.net.SetReady(ctx, *pod, to == scenario.Ready)
	}
}

// write sends w through the Network, which strips the fields of features that the implementation does not claim. The returned Service
// keeps its external IPs and load balancer IPs even if they were stripped, so that the report can list the traffic that was not sent.
func (run *rowRun) write(ctx context.Context, w scenario.Write) (stored *corev1.Service) {
	net := run.net
	slice, isSlice := w.Object.(*discoveryv1.EndpointSlice)
	svc, _ := w.Object.(*corev1.Service)
	switch {
	case isSlice && w.Remove:
		net.DeleteSlice(ctx, slice)
	case isSlice && w.Patch != nil:
		net.UpdateSlice(ctx, slice.DeepCopy())
	case isSlice:
		net.CreateSlice(ctx, slice.DeepCopy())
	case w.Remove:
		net.Unexpose(ctx, svc.Name)
	case w.Status:
		stored = net.ChangeStatus(ctx, svc.Name, string(w.Patch))
	case w.Patch != nil:
		stored = net.Change(ctx, svc.Name, string(w.Patch))
	default:
		plain := svc.DeepCopy()
		if slices.Equal(svc.Spec.IPFamilies, []corev1.IPFamily{net.PrimaryFamily()}) {
			plain.Spec.IPFamilies, plain.Spec.IPFamilyPolicy = nil, nil
		}
		stored = net.Expose(ctx, kit.WithHintsEnabled(net, plain))
	}
	if stored != nil {
		stored.Spec.ExternalIPs, stored.Status = svc.Spec.ExternalIPs, svc.Status
	}
	return stored
}

func (run *rowRun) expectedResult(p *steps.Probe, from candidate.Client) check.Want {
	var pods []candidate.Pod
	for _, number := range p.Pods {
		pods = append(pods, run.env.Backends[number])
	}
	want := map[steps.Kind]func(...candidate.Pod) check.Want{
		steps.KindAnyOf: check.AnsweredBy, steps.KindEachOf: check.AnsweredByEach, steps.KindEvenly: check.Evenly, steps.KindPinnedTo: check.AlwaysBySame, steps.KindNoneOf: kit.NotBy,
		steps.KindNoAnswer: func(...candidate.Pod) check.Want { return kit.TurnedAway() },
		steps.KindRefused:  func(...candidate.Pod) check.Want { return check.ConnectionRefused() },
		steps.KindDropped:  func(...candidate.Pod) check.Want { return check.Dropped() },
		steps.KindHealth:   func(...candidate.Pod) check.Want { return check.HTTPStatus(p.Status) },
	}[p.Kind](pods...)
	if p.Unused != (steps.Unused{}) { // send only one request to an unused port, because each may last until its timeout
		want.Shots = 1
	}
	switch family := run.env.Family(p.Family); {
	case p.SourceKept:
		want = check.AllOf(want, check.SeenFrom(run.env.AddressOf(from, family)))
	case p.SourceChanged:
		want = check.AllOf(want, check.NotSeenFrom(run.env.AddressOf(from, family)))
	}
	if p.ChecksPort {
		want = check.AllOf(want, check.OnPort(int(p.Target)))
	}
	return want
}
