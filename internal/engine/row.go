package engine

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/model/steps"
)

// Row defines a table-driven traffic check. If its steps list expected results, exactly those are asserted. Otherwise package
// oracle computes the expected results, and a failing scenario is shrunk to the settings that cause the failure.
type Row struct {
	// ID identifies the check. It is the requirement's ID followed by a sequence number.
	ID          string
	Requirement spec.ID
	Title       string
	Options     Options
	Steps       steps.Steps
	// Services is the order in which a step writes the Services. The default is the order of their first mention.
	Services []string

	// These apply to rows that list expected results. TwoZones puts nodes 0 and 1 in different zones. Decoys are extra backends that no step uses.
	TwoZones bool
	Decoys   []steps.Backend
	// Spare lists backends on node 1 that are omitted in a cluster with fewer than three nodes. Expected results must not mention them.
	Spare []steps.Backend

	// Ignores is a kind of address that is not probed. It applies only to rows whose probes are generated.
	Ignores scenario.To
}

// Options are further arguments for check.It.
type Options []any

// Declare adds the check of a row. Call it from a package below suites/.
func Declare(r Row) {
	ginkgo.GinkgoHelper()
	_, file, line, _ := runtime.Caller(1)
	all := append(slices.Clip(r.Options), check.Option(func(d *check.Declaration) {
		d.Location = fmt.Sprintf("%s:%d", file[strings.LastIndex(file, "/suites/")+1:], line)
	}))
	if !r.Steps.HasExpectations() {
		all = append(all, Diagnosing)
	}
	if !r.Steps.HasTraffic() {
		all = append(all, DiagnosingHistories)
	}
	check.It(r.Requirement, r.Title, append(all, func(ctx context.Context, net *check.Network) {
		name := checkid.Name(r.Requirement, r.Title)
		if id := checkid.Of(name); id != name && id != r.ID {
			check.Abort("the row has the ID %s, but fixtures/checknames.yaml makes it %s", r.ID, id)
		}
		r.run(ctx, net)
	})...)
}

func (r *Row) buildPlan(list steps.Steps, supports func(...spec.ID) bool) *steps.Plan {
	plan, err := list.Build(steps.Builder{Supports: supports, Names: r.Services})
	if err == nil {
		err = plan.Verify()
	}
	if err != nil {
		check.Abort("the row is wrong: %v", err)
	}
	return plan
}

// run asserts the row's explicit expectations, if any, without diagnosis, so that they always fail the same requirements. Other rows run as scenarios.
func (r *Row) run(ctx context.Context, net *check.Network) {
	if r.Steps.HasExpectations() {
		r.runExpectations(ctx, net)
		return
	}
	st := NewStage(net)
	st.subjectRequirement = r.Requirement
	var scenarios []scenario.Scenario
	planned := len(r.Steps)
	if r.Steps.HasTraffic() {
		scenarios = r.scenarioPerStep(st)
	} else {
		scenarios, planned = r.prepareHistoryScenario(ctx, st), 1
	}
	st.RunScenarios(ctx, scenarios, planned, planned-len(scenarios), "")
	check.Shown(r.Requirement)
}

// scenarioPerStep returns one scenario for each step, omitting the steps that use an unsupported setting.
func (r *Row) scenarioPerStep(st *Stage) (scenarios []scenario.Scenario) {
	for _, step := range r.Steps {
		whole := true
		plan := r.buildPlan(steps.Steps{step}, func(ids ...spec.ID) bool {
			whole = whole && (ids[0] == spec.ProxyUDPForwarded || st.supports(ids...))
			return st.supports(ids...)
		})
		if s := plan.State(); whole && (!s.InHostNetwork(s.Service(0)) || st.supports(coverage.HostBackends)) {
			scenarios = append(scenarios, plan.Scenario)
		}
	}
	return scenarios
}

// prepareHistoryScenario prepares st, and returns the row as one multi-step scenario, with traffic to every
// address of every Service after each step. It returns nil if the requirement is not supported.
func (r *Row) prepareHistoryScenario(ctx context.Context, st *Stage) []scenario.Scenario {
	draft := r.buildPlan(r.Steps, func(...spec.ID) bool { return false }).States
	if draft[0].Services[0].Provisioned {
		st.Provision(ctx)
		st.skipUnlessLoadBalancerIPHonored(ctx)
	}
	if draft[0].Services[0].SingleAddressPool {
		st.useSingleAddressPool()
	}
	if slices.ContainsFunc(draft, func(s scenario.State) bool { return s.Node.Absent }) {
		kit.DeletesNode(st.net)
	}
	if slices.ContainsFunc(draft, func(s scenario.State) bool { return s.Node != scenario.Node{} }) {
		st.AddNode(ctx)
	}
	if !st.supports(r.Requirement) {
		return nil
	}
	st.prepareHistories(ctx, 1)
	return []scenario.Scenario{st.World().Probed(r.buildPlan(r.Steps, st.supports).Builder, r.Ignores)}
}

// DiagnosingHistories lets a check fail the requirements that only multi-step scenarios test (see RunHistories). Use it together with Diagnosing.
var DiagnosingHistories = check.MayFail(naming.OfHistories...)
