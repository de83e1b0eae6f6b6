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
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/model/steps"
)

// Row is a traffic check as data. If its steps state their results, it tests exactly those. Otherwise it runs like a generated scenario:
// the oracle computes the results, and a failure is shrunk.
type Row struct {
	// ID is the requirement's ID and the next free number.
	ID          string
	Requirement spec.ID
	Title       string
	Options     Options
	Steps       steps.Steps
	// Services is the order in which a step writes the Services. The default is the order of their first mention.
	Services []string

	// For a row that states its results: TwoZones puts nodes 0 and 1 in different zones, and Decoys run although no step mentions them.
	TwoZones bool
	Decoys   []steps.Backend
	// Spare backends are on node 1, and are left out if that also has to stand in for node 2. No result may name them.
	Spare []steps.Backend

	// Ignores is a kind of address that gets no traffic, in a row that does not choose its traffic.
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
		name := spec.CheckName(r.Requirement, r.Title)
		if id := spec.DefaultCheckNames().ID(name); id != name && id != r.ID {
			check.Abort("the row has the ID %s, but fixtures/checknames.yaml makes it %s", r.ID, id)
		}
		r.run(ctx, net)
	})...)
}

func (r *Row) build(list steps.Steps, supports func(...spec.ID) bool) *steps.Plan {
	plan, err := list.Build(steps.Builder{Supports: supports, Names: r.Services})
	if err == nil {
		err = plan.Verify()
	}
	if err != nil {
		check.Abort("the row is wrong: %v", err)
	}
	return plan
}

// run tests a row. A row that states its results asserts them like any other check, and so always fails the same requirements.
func (r *Row) run(ctx context.Context, net *check.Network) {
	if r.Steps.HasExpectations() {
		r.runExpectations(ctx, net)
		return
	}
	st := NewStage(net)
	st.subject = r.Requirement
	var scenarios []scenario.Scenario
	planned := len(r.Steps)
	if r.Steps.HasTraffic() {
		scenarios = r.sideBySide(st)
	} else {
		scenarios, planned = r.history(ctx, st), 1
	}
	st.RunScenarios(ctx, scenarios, planned, planned-len(scenarios), "")
	check.Shown(r.Requirement)
}

// sideBySide makes a scenario of each step, and leaves out those with a setting that is not supported.
func (r *Row) sideBySide(st *Stage) (scenarios []scenario.Scenario) {
	for _, step := range r.Steps {
		whole := true
		plan := r.build(steps.Steps{step}, func(ids ...spec.ID) bool {
			whole = whole && (ids[0] == spec.ProxyUDPForwarded || st.supports(ids...))
			return st.supports(ids...)
		})
		if s := plan.State(); whole && (!s.InHostNetwork(s.Service(0)) || st.supports(coverage.HostBackends)) {
			scenarios = append(scenarios, plan.Scenario)
		}
	}
	return scenarios
}

// history prepares the stage for one scenario, with traffic to every address of every Service after each step. It returns none
// if the requirement is not supported.
func (r *Row) history(ctx context.Context, st *Stage) []scenario.Scenario {
	draft := r.build(r.Steps, func(...spec.ID) bool { return false }).States
	if draft[0].Services[0].Provisioned {
		st.Provision(ctx)
		st.needRequestsHonored(ctx)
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
	return []scenario.Scenario{st.World().Probed(r.build(r.Steps, st.supports).Builder, r.Ignores)}
}

// DiagnosingHistories is the option that a check of histories needs in addition to Diagnosing.
var DiagnosingHistories = check.MayFail(naming.OfHistories...)
