package proxy

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// diagnosing marks a check that works out which requirement a failure breaks. It gets time for several failing batches, and for shrinking them.
var diagnosing check.Option = func(d *check.Declaration) {
	check.Timeout(15 * time.Minute)(d)
	check.MayFail(withoutTimeout...)(d)
}

// withoutTimeout is what a scenario can fail if it sets no session affinity timeout.
var withoutTimeout = slices.DeleteFunc(slices.Clone(oracle.Diagnosable), func(id spec.ID) bool { return id == spec.ProxyAffinityTimeout })

var _ = ginkgo.Describe("generated scenarios", func() {
	for _, group := range coverage.Plan() {
		name := "generated: routes traffic correctly after each update of " + group.Subject
		id, options := spec.ProxyEveryWay, []any{diagnosing}
		switch group.Kind {
		case coverage.Update:
			id, options = group.Dimension().Requirement, append(options, check.Versions(group.Dimension().Versions))
		case coverage.Provisioned:
			name = "generated: routes load balancer traffic correctly after each update of " + group.Subject
			id, options = spec.ProxyLoadBalancerCreated, []any{diagnosing, check.Timeout(balancersTimeout)}
		case coverage.Pairs:
			name = "generated: routes traffic correctly for pairs of field values, group " + group.Subject
		case coverage.Triples:
			name = "generated: routes traffic correctly for triples of field values, group " + group.Subject
			options = append(options, check.Slow(), check.Deepens())
		}
		if group.Dimension() == nil { // see WithTimeout
			options = append(options, check.MayFail(spec.ProxyAffinityTimeout))
		}
		check.It(id, name, slices.Concat(options, dualStackFor(id), []any{func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			if group.Kind == coverage.Provisioned {
				st.provision(ctx)
			}
			st.run(ctx, &group)
		}})...)
	}

	check.It(spec.ProxyGapFollowed, "generated: serves pairs of field values that were written while the proxy is stopped", diagnosing, check.Needs(spec.ProxyStops), check.AloneUnless(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			node := stoppable(ctx, net)
			st.env.Nodes = [scenario.Nodes]candidate.Node{node, net.Nodes()[0], net.Nodes()[1]}
			st.withoutZones = true // kube-proxy can miss its zone at startup, which has a check of its own
			st.plain = spec.ProxyGapFollowed
			st.aroundWrites = func(write func()) {
				check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
				write()
				check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
			}
			st.run(ctx, &coverage.Plan()[slices.IndexFunc(coverage.Plan(), func(g coverage.Group) bool { return g.Kind == coverage.Pairs })])
		})

	check.It(spec.ProxyTopologyHintsUsed, "generated: honors endpoint conditions with each kind of hint", diagnosing, check.Versions(">=1.31"),
		func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			scenarios, total := coverage.ConditionsWithHints(st.supportsAll)
			life := st.lifecycle()
			for i := range scenarios {
				scenarios[i] = life.Extend(scenarios[i], i, coverage.Delete)
			}
			st.runScenarios(ctx, scenarios, total, total-len(scenarios), "")
		})

	for _, c := range []struct {
		requirement spec.ID
		title       string
		classes     []coverage.Class
		epilogue    []coverage.Step
	}{
		{spec.ProxyEveryWay, "serves every entry of lists with one, two and many entries", coverage.Lists, nil},
		{spec.ProxyExternalIPReachable, "serves each of one, two and many external IPs", coverage.ExternalIPLists, nil},
		{spec.ProxyEveryWay, "routes traffic correctly with equal port numbers, other spellings and fields of other types", coverage.Oddities, []coverage.Step{coverage.Delete}},
	} {
		check.It(c.requirement, "generated: "+c.title, diagnosing, func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			life := st.lifecycle()
			st.runClasses(ctx, c.classes, func(s scenario.Scenario, i int) scenario.Scenario { return life.Extend(s, i, c.epilogue...) })
		})
	}

	check.It(spec.ProxyEveryWay, "generated: routes traffic correctly for the Services of public charts", diagnosing, func(ctx context.Context, net *check.Network) {
		st := newStage(net)
		scenarios := st.lifecycle().Surveyed(st.supportsAll, "")
		st.runScenarios(ctx, scenarios, len(scenarios), 0, "")
	})

	for i, feature := range []string{spec.FeatureHeadlessService, spec.FeatureExternalName} {
		check.It([]spec.ID{spec.ProxyDNSHeadless, spec.ProxyDNSExternalName}[i], "generated: resolves the Services of public charts that have no cluster IP", check.Claiming(feature), func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			st.resolve(ctx, "", st.lifecycle().Surveyed(st.supportsAll, feature)...)
		})
	}

	check.It(spec.ProxyServiceRecreated, "generated: serves a Service each time that it is deleted and created again at once, until it stays deleted",
		check.Also(spec.ProxyServiceRemoved), diagnosing,
		func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			life := st.lifecycle()
			st.runClasses(ctx, coverage.Recreations, func(s scenario.Scenario, i int) scenario.Scenario {
				s = life.Extend(s, i, coverage.Replace, coverage.ReplaceInPlace, coverage.Replace, coverage.Delete)
				for k := range s.States { // they are what this check is about
					s.States[k].Epilogue = false
				}
				return s
			})
		})

	check.It(spec.ProxyEndpointRemoved, "generated: keeps a reused source port with its Service while backends move to another", diagnosing,
		func(ctx context.Context, net *check.Network) {
			scenarios := coverage.BackendsChangingHands()
			newStage(net).runScenarios(ctx, scenarios, len(scenarios), 0, spec.ProxyEndpointRemoved)
		})

	check.It(spec.ProxyOtherTrafficUnaffected, "generated: leaves pods and other ports of the nodes reachable while Services come and go", diagnosing,
		func(ctx context.Context, net *check.Network) {
			st := newStage(net)
			st.aboutBystanders = true
			life := st.lifecycle()
			st.runClasses(ctx, coverage.Intruders, func(s scenario.Scenario, i int) scenario.Scenario {
				return life.Extend(coverage.WithSamePort(s), i, coverage.Delete)
			})
		})

	for _, d := range coverage.DNSDimensions {
		check.It(d.Requirement, "generated: answers DNS queries correctly after each update of "+d.Name, append(dualStackFor(d.Requirement), check.Claiming(d.Features...),
			func(ctx context.Context, net *check.Network) { newStage(net).resolve(ctx, d.Name, d.Scenario()) })...)
	}
})

// dualStackFor returns the option that a check of a dual-stack requirement needs.
func dualStackFor(id spec.ID) []any {
	if slices.Contains(spec.Default().Get(id).Needs, spec.DualStack) {
		return []any{check.DualStack()}
	}
	return nil
}

// provision leaves load balancers to the implementation.
func (st *stage) provision(ctx context.Context) {
	ginkgo.GinkgoHelper()
	needBalancers(st.net)
	st.bound, st.subject = balancersBound, spec.ProxyLoadBalancerCreated
	st.env.LoadBalancerClass, st.env.LoadBalancerAnnotations = st.net.LoadBalancerSettings()
	st.env.AwaitIngress = func(svc *corev1.Service) *corev1.Service {
		throughBalancer(balancerOf(ctx, st.net, svc, func(now *corev1.Service) { svc = now }), check.Want{}) // it needs an IP address
		return svc
	}
}

// run tests the rows of a group, as far as the implementation and the environment support their values.
func (st *stage) run(ctx context.Context, group *coverage.Group) {
	ginkgo.GinkgoHelper()
	rows, err := group.Rows()
	check.Must(err)
	var scenarios []scenario.Scenario
	reduced, life := 0, st.lifecycle()
	for i := range rows {
		if !st.supports(rows[i].Needs()...) {
			reduced++
		}
		if s, ok := rows[i].Scenario(st.supportsAll); ok {
			s = coverage.WithExternalClient(s)
			if group.Dimension() == nil && st.supports(spec.ProxyAffinityTimeout) {
				s = coverage.WithTimeout(s, i)
			}
			if st.aroundWrites == nil {
				s = life.Extend(s, i, group.Epilogue(i, &rows[i])...)
			}
			scenarios = append(scenarios, s)
		}
	}
	var updated spec.ID
	if d := group.Dimension(); d != nil {
		updated = d.Requirement
	}
	st.runScenarios(ctx, scenarios, len(rows), reduced, updated)
}

// runClasses tests the classes that are supported. finish completes the scenario of the one with an index.
func (st *stage) runClasses(ctx context.Context, classes []coverage.Class, finish func(s scenario.Scenario, index int) scenario.Scenario) {
	ginkgo.GinkgoHelper()
	var scenarios []scenario.Scenario
	for i := range classes {
		if st.supports(classes[i].Needs...) {
			scenarios = append(scenarios, finish(classes[i].Scenario(), i))
		}
	}
	st.runScenarios(ctx, scenarios, len(classes), len(classes)-len(scenarios), "")
}

// runScenarios tests those of the planned scenarios that can run, and gives the check its verdict. updated is the
// requirement of the field that they update, if there is one.
func (st *stage) runScenarios(ctx context.Context, scenarios []scenario.Scenario, planned, reduced int, updated spec.ID) {
	ginkgo.GinkgoHelper()
	for _, s := range scenarios {
		for _, feature := range featuresOf(s) {
			if st.net.Claims(feature) && feature == spec.FeatureDualStack { // Claims records the use
				st.families = "46"
			}
		}
	}
	var findings []finding
	if len(scenarios) > 0 {
		batches := st.batches(scenarios)
		st.net.NeedAddresses(ctx, len(batches[0]))
		st.start(ctx, scenarios)
		for _, batch := range batches {
			findings = append(findings, st.test(ctx, batch, updated == "" || st.together)...)
		}
	}
	missing := slices.DeleteFunc(slices.Sorted(maps.Keys(st.supported)), func(id spec.ID) bool { return st.supported[id] })
	check.Record("scenarios", "%d of %d ran; %d probes held after the planned change and %d after later ones, and %d could not be sent", len(scenarios), planned, st.held, st.later, st.skipped)
	if len(missing) > 0 {
		check.Record("reduced", "%d scenarios; left out is what needs %v", reduced, missing)
	}
	disturbed := st.others.findings(ctx)
	if len(findings) > 0 { // which may also be what disturbed the bystanders
		held := st.held > 0 && (len(disturbed) == 0 || !st.aboutBystanders) // a diagnosis may send more probes
		st.others = nil
		check.FailWith(held, st.diagnose(ctx, findings, updated)...)
	} else if len(disturbed) > 0 {
		check.FailWith(st.held > 0, disturbed...)
	}
	if st.held > 0 {
		return
	}
	if !st.net.Has(spec.TwoNodes) && slices.Contains(aboutLocality, updated) {
		check.LeaveUnjudged("a cluster with two schedulable nodes", "the scenarios need two nodes")
	}
	check.NeedClaimed(missing...)
	if !st.net.Has(spec.ThreeNodes) && !onlyExternalClients(scenarios) {
		check.LeaveUnjudged("a cluster with three schedulable nodes", "the scenarios need three nodes")
	}
	if len(st.env.Externals) == 0 || !st.net.Has(spec.RoutedClient) {
		check.LeaveUnjudged(check.ByOutside, "the scenarios need an external client with routes through the nodes")
	}
	if st.withoutZones {
		check.LeaveUnjudged(check.ByZones, "the scenarios need nodes with the label %s", corev1.LabelTopologyZone)
	}
	check.LeaveUnjudged(check.ByImplementation, "no probe has a documented outcome with the features and behavior that the implementation declares")
}

// onlyExternalClients reports whether there are scenarios, and none has a probe from inside the cluster.
func onlyExternalClients(scenarios []scenario.Scenario) bool {
	for _, s := range scenarios {
		for _, state := range s.States {
			if slices.ContainsFunc(state.Probes, func(p scenario.Probe) bool { return !p.From.External() }) {
				return false
			}
		}
	}
	return len(scenarios) > 0
}

// resolve takes scenarios of equal length through their states, and asks each question that has records in one of them.
func (st *stage) resolve(ctx context.Context, field string, scenarios ...scenario.Scenario) {
	ginkgo.GinkgoHelper()
	if len(scenarios) == 0 {
		check.LeaveUnjudged(check.ByImplementation, "the Services need the endpoint controllers")
	}
	if len(scenarios) > 1 || slices.ContainsFunc(scenarios[0].States, func(state scenario.State) bool { return state.Services[0].Selector != "" }) {
		st.startBackends(ctx, scenarios)
	}
	var placements []*scenario.Placement
	for slot, s := range scenarios {
		placements = append(placements, st.env.Place(slot, s))
	}
	what := "the Service is created"
	for i := range scenarios[0].States {
		var lookups []check.Lookup
		for k, placement := range placements {
			if st.apply(ctx, placement, i, true); len(scenarios[k].States[0].Slices) > 0 && !scenarios[k].States[0].Services[0].Mirrored {
				st.net.CopySlicesToEndpoints(ctx, placement.Stored()[0])
			}
			for q, records := range oracle.Answers(scenarios[k].States[:i+1]) {
				if question, ok := placement.Question(q); ok {
					lookups = append(lookups, check.Lookup{Question: question, Want: recordsWant(placement, question.Type, records)})
				}
			}
		}
		if len(lookups) > 0 {
			st.net.ExpectRecordsWithin(ctx, what, missBound, lookups...)
		}
		what = field + " is updated"
	}
}

func recordsWant(p *scenario.Placement, t candidate.RecordType, r oracle.Records) check.RecordsWant {
	family := corev1.IPv4Protocol
	if t == candidate.AAAA {
		family = corev1.IPv6Protocol
	}
	var addresses []netip.Addr
	switch {
	case r == oracle.Records{}:
		return check.NoRecords()
	case r.Target != "":
		return check.AliasFor(r.Target + ".")
	case r.Port != 0:
		return check.LeadsTo(check.Target{Name: p.DNSName(0), Port: int(r.Port)})
	case r.ClusterIP:
		return check.ResolvesTo(p.ClusterIP(0, family))
	}
	for b := range scenario.AllPods {
		if r.Backends.Has(b) {
			addresses = append(addresses, check.AddressOf(p.Backend(0, b).Addresses, family))
		}
	}
	return check.ResolvesTo(addresses...)
}
