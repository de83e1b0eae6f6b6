package engine

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// checkJob is a run of one check against the reference implementation.
type checkJob struct {
	faults  string
	body    func(context.Context, *Stage)
	want    int // the exit code
	failed  func() []spec.ID
	run     report.Run
	results []result.Result
}

// scenarioWithService returns a scenario with two endpoints on the node of its client, and one on another.
func scenarioWithService(v scenario.Service) scenario.Scenario {
	s := coverage.PlainIn("4", false)
	state := &s.States[0]
	v.Families, v.Ports = "4", state.Services[0].Ports
	if v.Type == corev1.ServiceTypeNodePort {
		v.Ports[0].NodePort = 1
	}
	for _, pod := range []int{1, 3} {
		e := state.Slices[0].Endpoints[0]
		e.Pod = pod
		state.Slices[0].Endpoints = append(state.Slices[0].Endpoints, e)
	}
	state.Services[0], state.Probes = v, []scenario.Probe{{From: scenario.FromPod, To: scenario.ToClusterIP, Family: 4}, {From: scenario.FromHost, To: scenario.ToClusterIP, Family: 4}}
	return s
}

// shuffledScenariosBody returns a check body that runs three scenarios in a seeded order. Shrinking times out after about rounds readings of a fake clock.
func shuffledScenariosBody(rounds int) func(context.Context, *Stage) {
	return func(ctx context.Context, st *Stage) {
		all := []scenario.Scenario{
			scenarioWithService(scenario.Service{InternalLocal: true, Distribution: "PreferClose", Labeled: true}),
			scenarioWithService(scenario.Service{Affinity: true, Distribution: "PreferClose"}), scenarioWithService(scenario.Service{InternalLocal: true}),
		}
		rand.New(rand.NewPCG(uint64(rounds), 0)).Shuffle(len(all), reflect.Swapper(all))
		var now time.Time
		st.now = func() time.Time { now = now.Add(shrinkTimePerCheck / time.Duration(rounds)); return now }
		st.RunScenarios(ctx, all, len(all), 0, "")
	}
}

// portStealingBody returns a check body in which other Services take the node ports that a scenario picks, up to the given count.
// If deleted is set, each of them is deleted at once, which leaks its port if a fault says so.
func portStealingBody(count int, deleted bool) func(context.Context, *Stage) {
	return func(ctx context.Context, st *Stage) {
		pick, left := st.pickFreeNodePort, count
		st.pickFreeNodePort = func(ctx context.Context) int32 {
			port := pick(ctx)
			left--
			if left >= 0 {
				other := kit.Exposed(st.net.Name("other"), kit.WithoutSelector())
				other.Spec.Type, other.Spec.Ports[0].NodePort = corev1.ServiceTypeNodePort, port
				st.net.Expose(ctx, other)
				if deleted {
					st.net.Delete(ctx, other.Name)
				}
			}
			return port
		}
		all := []scenario.Scenario{scenarioWithService(scenario.Service{Type: corev1.ServiceTypeNodePort, Affinity: true}), scenarioWithService(scenario.Service{})}
		st.RunScenarios(ctx, all, len(all), 0, "")
	}
}

// repeatingBody returns a check body that fails one requirement twice and then another. It notes which of the three waits were shortened.
func repeatingBody(hurried *[]bool) func(context.Context, *Stage) {
	return func(ctx context.Context, st *Stage) {
		sticky := scenarioWithService(scenario.Service{Affinity: true})
		all := []scenario.Scenario{sticky, scenario.Clone(sticky), scenarioWithService(scenario.Service{InternalLocal: true, Distribution: "PreferClose"})}
		st.prepareEnvironment(ctx, all)
		var findings []finding
		for i := range all {
			found := st.runWithPortRetries(ctx, all[i:i+1], true)
			*hurried, findings = append(*hurried, len(found) > 0 && found[0].hurried), append(findings, found...)
		}
		st.reportVerdict(ctx, all, len(all), 0, findings)
	}
}

// Ginkgo can run specs only once per process, so this one test runs all jobs.
func TestOnlyTheImplementationDecidesTheExitCode(t *testing.T) {
	jobs := map[string]*checkJob{
		"a lost port":             {body: portStealingBody(1, false), want: report.ExitConformant},
		"a lost port and a bug":   {body: portStealingBody(1, false), faults: "no-affinity", want: report.ExitNonConformant},
		"only lost ports":         {body: portStealingBody(100, false), want: report.ExitUnknown},
		"a leaked port":           {body: portStealingBody(1, true), faults: "delete-keeps-node-ports", want: report.ExitConformant},
		"a leaked port and a bug": {body: portStealingBody(1, true), faults: "delete-keeps-node-ports no-affinity", want: report.ExitNonConformant},
		"many leaked ports":       {body: portStealingBody(20, true), faults: "delete-keeps-node-ports", want: report.ExitConformant},
		"only leaked ports":       {body: portStealingBody(100, true), faults: "delete-keeps-node-ports", want: report.ExitUnknown},
	}
	for faults, want := range map[string]int{
		"internal-local-with-distribution-unserved":             report.ExitNonConformant,
		"internal-local-with-distribution-unserved no-affinity": report.ExitNonConformant,
		// This fault breaks a SHOULD on every probe from a pod, including the probes of plain Services.
		"client-address-always-rewritten":                                           report.ExitConformant,
		"client-address-always-rewritten no-affinity":                               report.ExitNonConformant,
		"client-address-always-rewritten internal-local-with-distribution-unserved": report.ExitNonConformant,
	} {
		for _, rounds := range []int{1, 5, 8, 1000} {
			jobs[fmt.Sprintf("%s, %d rounds", faults, rounds)] = &checkJob{faults: faults, body: shuffledScenariosBody(rounds), want: want}
		}
	}
	var hurried []bool
	jobs["a repeated failure"] = &checkJob{
		body: repeatingBody(&hurried), faults: "no-affinity internal-local-with-distribution-unserved", want: report.ExitNonConformant,
		failed: func() []spec.ID { return nil },
	}
	var turns []runner.Turn
	for name, j := range jobs {
		ginkgo.Describe(name, func() {
			check.It(spec.ProxyEveryWay, name, Diagnosing, func(ctx context.Context, net *check.Network) { j.body(ctx, NewStage(net)) })
		})
		faults, err := fault.Parse(strings.Fields(j.faults)...)
		if err != nil {
			t.Fatal(err)
		}
		implementation, err := reference.New(reference.Options{Faults: faults, Apart: true, Seed: 1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = implementation.Close(context.Background()) })
		j.run = report.Run{Candidate: implementation.Describe(), Seed: 1, Planned: 1}
		turns = append(turns, runner.Turn{Only: map[string]bool{checkid.Name(spec.ProxyEveryWay, name): true}, Options: runner.Options{
			Candidate: implementation, RunID: "test", Seed: 1, Failed: j.failed, Sink: func(e result.Event) {
				if e.Result != nil {
					j.results = append(j.results, *e.Result)
				}
			},
		}})
	}
	runner.InTurn(t.Context(), turns)
	for name, j := range jobs {
		if got := report.Build(j.run, j.results).ExitCode(); got != j.want || len(j.results) == 0 {
			t.Errorf("%s: exit code %d, want %d: %+v", name, got, j.want, j.results)
		}
	}
	if !slices.Equal(hurried, []bool{false, false, false}) {
		t.Errorf("the shortened waits are %v, but no failure is known", hurried)
	}
	for _, r := range jobs["only leaked ports"].results {
		if got := r.Outcomes[0].Reason; got != verdict.Precondition {
			t.Errorf("with only leaked ports, the reason is %q, which a baseline cannot cover", got)
		}
	}
}
