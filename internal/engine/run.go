package engine

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
)

// Diagnosing is the option for a check that works out which requirement a failure breaks. It allows time for shrinking several failed batches.
var Diagnosing check.Option = func(d *check.Declaration) {
	check.Timeout(15 * time.Minute)(d)
	check.MayFail(WithoutTimeout...)(d)
}

// WithoutTimeout lists the requirements that a scenario can fail if it sets no session affinity timeout.
var WithoutTimeout = slices.DeleteFunc(slices.Clone(naming.Diagnosable), func(id spec.ID) bool { return id == spec.ProxyAffinityTimeout })

// ProvisionedWidth is how many scenarios run side by side when the implementation provisions real load balancers.
const ProvisionedWidth = 2

// Provision makes the scenarios wait for the implementation to provision load balancers. By default, they write status.loadBalancer themselves.
func (sc *scope) Provision(ctx context.Context) {
	ginkgo.GinkgoHelper()
	kit.NeedBalancers(sc.net)
	sc.convergenceTimeout, sc.subjectRequirement = kit.BalancersBound, spec.ProxyLoadBalancerCreated
	sc.env.LoadBalancerClass, sc.env.LoadBalancerAnnotations = sc.net.LoadBalancerSettings()
	var ports sync.Map
	sc.env.LoadBalancerPort = func(number int32) int32 {
		port, known := ports.Load(number)
		if !known {
			port, _ = ports.LoadOrStore(number, int32(sc.net.HostPort()))
		}
		return port.(int32)
	}
	sc.env.AwaitIngress = func(svc *corev1.Service) *corev1.Service {
		kit.ThroughBalancer(kit.BalancerOf(ctx, sc.net, svc, func(now *corev1.Service) { svc = now }), check.Want{}) // ends the check as not tested if there is only a hostname
		return svc
	}
}

// Run tests the generated combinations of Service settings in group, omitting the values that the implementation or the environment does not support.
func (st *Stage) Run(ctx context.Context, group *coverage.Group) {
	ginkgo.GinkgoHelper()
	rows, err := group.Rows()
	check.Must(err)
	var scenarios []scenario.Scenario
	reduced, life := 0, st.Lifecycle()
	for i := range rows {
		if !st.supports(rows[i].Needs()...) {
			reduced++
		}
		if s, ok := rows[i].Scenario(st.SupportsAll); ok {
			s = coverage.WithExternalClient(s)
			if group.Dimension() == nil && st.supports(spec.ProxyAffinityTimeout) {
				s = coverage.WithTimeout(s, i)
			}
			if st.wrapBatchWrites == nil {
				s = life.Extend(s, i, group.Epilogue(i, &rows[i])...)
			}
			scenarios = append(scenarios, s)
		}
	}
	var updated spec.ID
	if d := group.Dimension(); d != nil {
		updated = d.Requirement
	}
	st.RunScenarios(ctx, scenarios, len(rows), reduced, updated)
}

// RunClasses runs a scenario for each class (a special input, such as a long list) whose requirements are supported.
// The callback finish edits the scenario of classes[index].
func (st *Stage) RunClasses(ctx context.Context, classes []coverage.Class, finish func(s scenario.Scenario, index int) scenario.Scenario) {
	ginkgo.GinkgoHelper()
	var scenarios []scenario.Scenario
	for i := range classes {
		if st.supports(classes[i].Needs...) {
			scenarios = append(scenarios, finish(classes[i].Scenario(), i))
		}
	}
	st.RunScenarios(ctx, scenarios, len(classes), len(classes)-len(scenarios), "")
}

// RunScenarios runs the scenarios and gives the check its verdict. The parameter planned counts all planned scenarios, and reduced
// counts those that were cut down or left out. The parameter updated is the requirement for the field that the scenarios update, or "".
func (st *Stage) RunScenarios(ctx context.Context, scenarios []scenario.Scenario, planned, reduced int, updated spec.ID) {
	ginkgo.GinkgoHelper()
	for _, s := range scenarios {
		st.tally.statesPlanned += len(s.States)
		for _, feature := range featuresOf(s) {
			if st.net.Claims(feature) && feature == spec.FeatureDualStack { // Claims is called for every feature, because it also records that the check uses the feature
				st.controlFamilies = "46"
			}
		}
	}
	st.updatedFieldRequirement = updated
	var findings []finding
	if len(scenarios) > 0 {
		batches := st.splitIntoBatches(scenarios)
		st.net.NeedAddresses(ctx, len(batches[0]))
		st.prepareEnvironment(ctx, scenarios)
		st.monitorUnrelatedTraffic(ctx)
		st.tally.advance(0)
		for _, batch := range batches {
			findings = append(findings, st.runWithPortRetries(ctx, batch, updated == "" || st.usesSingleBatch)...)
		}
	}
	st.tally.advance(st.tally.statesPlanned - st.tally.statesDone) // complete the progress line with the states that were skipped after failures
	st.reportVerdict(ctx, scenarios, planned, reduced, findings)
}

func (st *Stage) reportVerdict(ctx context.Context, scenarios []scenario.Scenario, planned, reduced int, findings []finding) {
	ginkgo.GinkgoHelper()
	missing := slices.DeleteFunc(slices.Sorted(maps.Keys(st.supportByRequirement)), func(id spec.ID) bool { return st.supportByRequirement[id] })
	check.Record("scenarios", "%d of %d ran; %d probes held after the planned change and %d after later ones, and %d could not be sent", len(scenarios), planned, st.tally.passedProbes, st.tally.passedEpilogueProbes, st.tally.skippedProbes)
	if len(missing) > 0 {
		check.Record("reduced", "%d scenarios; left out is what needs %v", reduced, missing)
	}
	complete := st.tally.passedProbes > 0 && st.tally.unfinishedScenarios == 0
	disturbed := st.unrelatedTraffic.findings(ctx)
	if len(findings) > 0 {
		own := state.WithoutWrongWrites(findings, func(f finding) []string { return f.serviceNames })
		check.FailWith(complete && len(own) == len(findings), append(st.diagnose(ctx, own), disturbed...)...)
	} else if len(disturbed) > 0 {
		check.FailWith(complete, disturbed...)
	}
	if st.tally.unfinishedScenarios > 0 {
		check.TooSlow("%d of %d scenarios did not finish: in each of %d attempts, another Service took a node port that they were about to request", st.tally.unfinishedScenarios, len(scenarios), maxPortAttempts)
	}
	if complete {
		return
	}
	if !st.net.Has(spec.TwoNodes) && slices.Contains(twoNodeRequirements, st.updatedFieldRequirement) {
		check.LeaveUnjudged("a cluster with two schedulable nodes", "the scenarios need two nodes")
	}
	check.NeedClaimed(missing...)
	check.NeedUnrestricted(st.restriction)
	if !st.net.Has(spec.ThreeNodes) && !hasOnlyExternalClients(scenarios) {
		check.LeaveUnjudged("a cluster with three schedulable nodes", "the scenarios need three nodes")
	}
	if len(st.env.Externals) == 0 || !st.net.Has(spec.RoutedClient) {
		check.LeaveUnjudged(check.ByOutside, "the scenarios need an external client with routes through the nodes")
	}
	if st.omitsTopologyHints {
		check.LeaveUnjudged(check.ByZones, "the scenarios need nodes with the label %s", corev1.LabelTopologyZone)
	}
	check.LeaveUnjudged(check.ByImplementation, "no probe has a documented outcome with the features and behavior that the implementation declares")
}

func hasOnlyExternalClients(scenarios []scenario.Scenario) bool {
	probesInside := func(state scenario.State) bool {
		return slices.ContainsFunc(state.Probes, func(p scenario.Probe) bool { return !p.From.External() })
	}
	return len(scenarios) > 0 && !slices.ContainsFunc(scenarios, func(s scenario.Scenario) bool { return slices.ContainsFunc(s.States, probesInside) })
}

// Planner returns the generator of the scenarios that test a rule, such as session affinity, on this implementation and cluster.
func (sc *scope) Planner(rule *coverage.Rule) *coverage.Planner {
	return &coverage.Planner{Lifecycle: sc.Lifecycle(), Rule: rule, Supported: sc.SupportsAll}
}

// RunPlan runs the scenarios planned for the given requirement. It creates their Services together, so that one wait for the proxies serves all.
func (st *Stage) RunPlan(ctx context.Context, rule spec.ID, plan []scenario.Scenario) {
	ginkgo.GinkgoHelper()
	st.usesSingleBatch = true
	st.RunScenarios(ctx, plan, len(plan), 0, rule)
}
