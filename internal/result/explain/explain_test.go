package explain_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/explain"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// storedRun returns the unexpected failures and the passes of the report in a bundle.
func storedRun(t *testing.T, path string) (failures []explain.Failure, passes explain.Passes) {
	t.Helper()
	files, err := bundle.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	r, err := files.Report()
	if err != nil {
		t.Fatal(err)
	}
	passes = explain.Passes{}
	for i, c := range r.Checks {
		for _, o := range c.Recorded() {
			switch {
			case o.State == verdict.Violated && c.For(o.Requirement).KnownDeviation == nil:
				main := c.Requirements[0] == o.Requirement
				failures = append(failures, explain.Failure{Outcome: &o, Check: i, ServiceCIDR: c.ServiceCIDR, Cases: o.Facts(false), Main: main})
			case o.State == verdict.Held && c.Failure == nil:
				passes[o.Requirement] = append(passes[o.Requirement], c.ServiceCIDR)
			}
		}
	}
	return failures, passes
}

// These are the runs whose defects were labelled. Unlike the reports in reports/, they are never replaced.
const calico, cilium = "testdata/calico.tar.gz", "../../cli/testdata/released/5c52f086/bundle.tar.gz"

// names lists the bugs in order, each as its requirement and the others that fail with it.
func names(bugs []explain.Bug) (all []string) {
	for _, b := range bugs {
		all = append(all, strings.Join(append([]string{string(b.Requirement)}, b.Also.List()...), " "))
	}
	return all
}

// The expectations are the model-labelled defects in hack/candidates, each of which was traced to its own place in the proxy's source.
func TestTheDefectsOfRealProxiesHaveTheirOwnEntries(t *testing.T) {
	for path, defects := range map[string][][]spec.ID{
		calico: {
			{spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalClientAddress},
			{spec.ProxyInternalLocalNodeEndpoints}, {spec.ProxyAffinityClientIP}, {spec.ProxyNodePortReachable},
			{spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingClusterUsed}, {spec.ProxyHeadlessLabel}, {spec.ProxyNarrowLinks},
		},
		cilium: {
			{spec.ProxyEndpointPortNameMatched}, {spec.ProxyServiceRemoved}, {spec.ProxyAffinityBackendLost}, {spec.ProxyAffinityClientIP},
			{spec.ProxyInternalLocalNodeEndpoints}, {spec.ProxyHealthCheckLocalEndpoints}, {spec.ProxyHealthCheckResponse},
			{spec.ProxyExternalNameNotProxied, spec.ProxyExternalNameStopsProxying}, {spec.ProxyEndpointSlicesJoined, spec.ProxyEndpointDuplicate},
			{spec.ProxyTopologyHintsUsed}, {spec.ProxyHeadlessLabel},
		},
	} {
		failures, passes := storedRun(t, path)
		bugs := explain.Group(failures, passes, spec.Default())
		for _, ids := range defects {
			if !slices.ContainsFunc(bugs, func(b explain.Bug) bool {
				return b.Requirement == ids[0] && !slices.ContainsFunc(ids, func(id spec.ID) bool { return !b.Names(id) })
			}) {
				t.Errorf("%s has no entry for %v:\n%s", path, ids, strings.Join(names(bugs), "\n"))
			}
		}
	}
}

func TestEveryFailureIsShownOnceUnderItsLevelOrAHigherOne(t *testing.T) {
	for _, path := range []string{calico, cilium, "../../../reports/calico/v3.32.1/kind/bundle.tar.gz"} {
		failures, passes := storedRun(t, path)
		bugs, shown := explain.Group(failures, passes, spec.Default()), map[*verdict.Outcome]int{}
		if !slices.IsSortedFunc(bugs, func(a, b explain.Bug) int { return bug.Level(b.Requirement) - bug.Level(a.Requirement) }) {
			t.Errorf("%s: the MUSTs are not first: %q", path, names(bugs))
		}
		for _, b := range bugs {
			if !slices.ContainsFunc(b.Failures, func(f explain.Failure) bool { return f.Requirement == b.Requirement }) {
				t.Errorf("%s: %s has no failure to show", path, b.Requirement)
			}
			for _, f := range b.Failures {
				shown[f.Outcome]++
				if bug.Level(f.Requirement) > bug.Level(b.Requirement) || !b.Matches(f.Cases[0]) {
					t.Errorf("%s: %s is listed under %s: %s", path, f.Requirement, b.Requirement, b.Describe())
				}
			}
		}
		if slices.ContainsFunc(failures, func(f explain.Failure) bool { return shown[f.Outcome] != 1 }) {
			t.Errorf("%s: a failure is lost or shown twice", path)
		}
		rand.New(rand.NewPCG(1, 0)).Shuffle(len(failures), func(i, k int) { failures[i], failures[k] = failures[k], failures[i] })
		if again := explain.Group(failures, passes, spec.Default()); !slices.Equal(names(again), names(bugs)) {
			t.Errorf("%s: the order of the failures matters:\n%q\n%q", path, names(bugs), names(again))
		}
	}
}

func failed(id spec.ID, check int, c bug.Facts) explain.Failure {
	o := &verdict.Outcome{Requirement: id, State: verdict.Violated}
	return explain.Failure{Outcome: o, Check: check, Cases: []bug.Facts{c}, Main: true}
}

func incidental(f explain.Failure) explain.Failure {
	f.Incidental, f.Main = true, false
	return f
}

func traffic(when bug.Settings, observed string) bug.Facts {
	return bug.Facts{When: when, From: "pod", To: "clusterIP", Observed: observed}
}

func TestWhichFailuresAreOneBug(t *testing.T) {
	const local, affinity = "internalTrafficPolicy=Local", "sessionAffinity=ClientIP"
	ignoresLocal := failed(spec.ProxyInternalLocalNodeEndpoints, 0, traffic(local, bug.RemoteEndpoint))
	rejected := bug.Facts{Request: "patch", Field: "spec.healthCheckNodePort", Observed: bug.Status(422)}
	dryRun := failed(spec.APIDryRunUpdate, 0, bug.Facts{Request: "get", Field: "spec.type", Observed: bug.WrongValue})
	accepted := func(field string) bug.Facts {
		return bug.Facts{Request: "create", Field: field, Observed: bug.Accepted}
	}
	conflict := bug.Facts{Request: "update", Observed: bug.Status(409)}
	for name, c := range map[string]struct {
		first, second explain.Failure
		one           bool
	}{
		"a case that breaks another requirement": {ignoresLocal, failed(spec.ProxyAffinityClientIP, 1, traffic(local+"\n"+affinity, bug.RemoteEndpoint)), true},
		"a foundation whose setting is used":     {ignoresLocal, failed(spec.ProxyAffinityClientIP, 1, traffic(local+"\n"+affinity, bug.AffinityLost)), true},
		"a foundation whose setting is not used": {ignoresLocal, failed(spec.ProxyAffinityClientIP, 1, traffic(affinity, bug.AffinityLost)), false},
		"the same wrong result at one field": {
			failed(spec.APIHealthCheckNodePortCleared, 0, rejected), incidental(failed(spec.APIMergePatch, 1, rejected)), true,
		},
		"what a check meets after a wrong write": {dryRun, incidental(failed(spec.APIUpdateReplaces, 0, conflict)), true},
		"the same in a check of its own":         {dryRun, failed(spec.APIUpdateReplaces, 1, conflict), false},
		"two missing validations in one check": {
			failed(spec.APIPortsDistinct, 0, accepted("spec.ports")),
			incidental(failed(spec.APISessionAffinityValues, 0, accepted("spec.sessionAffinity"))), false,
		},
		"the API server and the proxy": {ignoresLocal, failed(spec.APIPortNamesUnique, 1, accepted("spec.ports.name")), false},
	} {
		bugs := explain.Group([]explain.Failure{c.second, c.first}, nil, spec.Default())
		if c.one && (len(bugs) != 1 || bugs[0].Requirement != c.first.Requirement) || !c.one && len(bugs) != 2 {
			t.Errorf("%s: %q", name, names(bugs))
		}
	}
}
