package quick

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/apischema"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

func declarationsOf(names []string) []harness.Declaration {
	return slices.DeleteFunc(slices.Clone(harness.All()), func(d harness.Declaration) bool { return !slices.Contains(names, d.Name) })
}

func TestEachListedCheckExistsAndFitsTheCluster(t *testing.T) {
	unseen := slices.Concat(listed().Smoke, listed().Quick)
	for _, d := range declarationsOf(Checks()) {
		i := slices.Index(unseen, checkid.Of(d.Name))
		unseen = slices.Delete(unseen, i, i+1)
		if canUseWorker := d.AloneUnless == spec.OwnNodes; d.OwnNodes() > 0 && (!canUseWorker || slices.Contains(SmokeChecks(), d.Name)) {
			t.Errorf("%s needs a node of its own; only --quick may stop a proxy, and only where a worker will do", checkid.Of(d.Name))
		}
	}
	if len(unseen) > 0 {
		t.Errorf("these checks do not exist, or are listed twice: %v", unseen)
	}
}

func TestSmokeTestsEveryRequirementOfAProxy(t *testing.T) {
	tests := func(checks []harness.Declaration, id spec.ID) bool {
		return slices.ContainsFunc(checks, func(d harness.Declaration) bool { return slices.Contains(d.Requirements, id) })
	}
	smoke := declarationsOf(SmokeChecks())
	for _, r := range spec.Default().Requirements {
		missing := r.OfProxy() && tests(harness.All(), r.ID) && !tests(smoke, r.ID)
		if reason := listed().NotInSmoke[r.ID]; missing && reason == "" {
			t.Errorf("--smoke has no check of %s; list a short one, or give the reason under notInSmoke", r.ID)
		} else if !missing && reason != "" {
			t.Errorf("remove %s from notInSmoke", r.ID)
		}
	}
}

func TestSmokeHasACheckOfEveryFeature(t *testing.T) {
	inSmoke, smoke := map[string]bool{}, SmokeChecks()
	for _, d := range harness.All() {
		if d.OwnNodes() == 0 && !d.Slow && !d.Alone && !slices.Contains(d.Needs, spec.KubeProxy) {
			feature := d.Suite + " " + spec.Default().Get(d.Requirements[0]).Feature
			inSmoke[feature] = inSmoke[feature] || slices.Contains(smoke, d.Name)
		}
	}
	for feature, ok := range inSmoke {
		if !ok {
			t.Errorf("--smoke has no check of %s", feature)
		}
	}
}

// A check that only adds cases to the requirements of other checks (Deepens) may stay out if it needs another API server.
func TestQuickHasTheChecksOfTheSixBehaviorsAndTheAPISchema(t *testing.T) {
	quick := Checks()
	for _, d := range harness.All() {
		want := d.Suite == string(spec.APISchema) || slices.ContainsFunc(d.Requirements, OfBehavior)
		if len(d.Deepens) > 0 {
			fixedCIDR, nodePorts := d.Ranges()
			want = OfBehavior(d.Requirements[0]) && !fixedCIDR && nodePorts == ""
		}
		if want && d.OwnNodes() == 0 && !slices.Contains(quick, d.Name) {
			t.Errorf("add %s to fixtures/fastchecks.yaml", checkid.Of(d.Name))
		}
	}
}
