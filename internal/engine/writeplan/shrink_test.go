package writeplan

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	checkrunner "github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Ginkgo can run specs only once per process, so this one test runs all jobs against the reference implementation.
func TestEachLeakFailsItsOwnRequirement(t *testing.T) {
	const byUpdate, byLastUpdate = spec.AllocNodePortUpdateReleases, spec.AllocFinalizerKeeps
	replacePort := plan.Changes[slices.IndexFunc(plan.Changes, func(c *plan.Change) bool { return c.Name == "replace a port" })]
	// This case leaks in two ways with the same symptom. Shrinking first drops the finalizer removal, and then finds the leak of the type change.
	composed := plan.Case{Kind: plan.Terminating, Change: plan.Compose(plan.RemoveFinalizer, replacePort, plan.ToClusterIP), Verb: plan.MergePatch}
	// These cases test that a leak is confirmed: the refused value is requested again, and then the whole case is repeated.
	port := plan.Case{Kind: plan.NodePort, Change: plan.ChangeNodePort, Verb: plan.Update}
	static := plan.Case{Kind: plan.NodePort, Change: plan.ChangeNodePort, Verb: plan.Update, Static: true}
	address := plan.Case{Kind: plan.ClusterIP, Change: plan.ToExternalName, Verb: plan.Update}
	jobs := map[string]*struct {
		cases     []plan.Case
		faults    string
		want, got []spec.ID
	}{
		"no bug":                       {cases: []plan.Case{composed, port, static, address}},
		"a leaked node port":           {cases: []plan.Case{port}, faults: "node-port-leaks", want: ids(byUpdate)},
		"a leaked static node port":    {cases: []plan.Case{static}, faults: "node-port-leaks", want: ids(byUpdate)},
		"a leaked cluster IP":          {cases: []plan.Case{address}, faults: "type-change-leaks-cluster-ips", want: ids(spec.AllocExternalNameReleases)},
		"a bug of one change":          {cases: []plan.Case{composed}, faults: "type-change-leaks-node-ports", want: ids(byUpdate)},
		"a bug of two changes":         {cases: []plan.Case{composed}, faults: "last-update-leaks", want: ids(byLastUpdate)},
		"two bugs with equal symptoms": {cases: []plan.Case{composed}, faults: "type-change-leaks-node-ports last-update-leaks", want: ids(byLastUpdate, byUpdate)},
	}
	var turns []checkrunner.Turn
	for name, j := range jobs {
		ginkgo.Describe(name, func() { check.It(spec.AllocUnique, name, Of(j.cases...)...) })
		faults, err := fault.Parse(strings.Fields(j.faults)...)
		if err != nil {
			t.Fatal(err)
		}
		implementation, err := reference.New(reference.Options{Faults: faults, Apart: true, Seed: 1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = implementation.Close(context.Background()) })
		turns = append(turns, checkrunner.Turn{Only: map[string]bool{checkid.Name(spec.AllocUnique, name): true}, Options: checkrunner.Options{
			Candidate: implementation, RunID: "test", Seed: 1, Sink: func(e result.Event) {
				if e.Result == nil {
					return
				}
				j.got = []spec.ID{}
				for _, o := range e.Result.Outcomes {
					if o.State == verdict.Violated {
						j.got = append(j.got, o.Requirement)
					} else if o.State != verdict.Held {
						t.Errorf("%s: %s is %s: %s", name, o.Requirement, o.State, o.Evidence)
					}
				}
			},
		}})
	}
	checkrunner.InTurn(t.Context(), turns)
	for name, j := range jobs {
		if j.got == nil || !slices.Equal(slices.Sorted(slices.Values(j.got)), j.want) {
			t.Errorf("%s: failed %#v, want %v", name, j.got, j.want)
		}
	}
}

func TestAShouldDoesNotExplainAMust(t *testing.T) {
	should := invariant.Violation{Breaks: ids(spec.APINodePortKept), Field: "spec.ports[0].nodePort"}
	must := invariant.Violation{Breaks: ids(spec.APINodePortKept, spec.APITypeChange), Field: "spec.ports[1].nodePort"}
	explains := func(simpler, composed invariant.Violation) bool {
		failed := &experimentRun{runner: newRunner(nil), experiment: &writeSequence{}, newViolations: []invariant.Violation{composed}}
		failed.dropViolationsExplainedBy(&experimentRun{repeatedViolations: []invariant.Violation{simpler}})
		return len(failed.newViolations) == 0
	}
	if explains(should, must) || !explains(must, should) {
		t.Errorf("a SHOULD explains a MUST: %t, a MUST explains a SHOULD: %t", explains(should, must), explains(must, should))
	}
}
