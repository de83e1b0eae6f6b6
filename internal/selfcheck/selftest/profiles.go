package selftest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// needAnotherFeature lists the MUSTs whose faults all need a feature outside their profile, and that feature.
var needAnotherFeature = map[spec.ID]string{
	spec.APIExternalNameType: spec.FeatureWarnings, spec.ProxyServiceRecreated: spec.FeatureEndpointControllers, spec.ProxyVIPForEveryType: spec.FeatureNodePort,
}

// testProfileAlone claims only profile p (law 7). The reference must pass, and each MUST of p must then catch its faults or be reported as not tested.
// A fault can also need a feature that p does not include, such as affinity on node ports. It is exempt if its MUSTs catch other faults.
func (s *session) testProfileAlone(ctx context.Context, p spec.Profile) {
	claim := []spec.Profile{p}
	alone := s.runInParallel(job{Profiles: claim}, s.checks).report()
	if alone.ExitCode() != report.ExitConformant {
		s.recordTrial(ctx, Trial{Law: 7, Profile: p, Problem: fmt.Sprintf("exit %d: %s", alone.ExitCode(), joinFirstFew(describeNotPassed(alone, true)))})
		return
	}
	verdicts := alone.ByID()
	ownMusts := func(f *fault.Fault) []spec.ID {
		return filter(f.Breaks, func(id spec.ID) bool { return isMust(id) && spec.Default().Get(id).Profile == p })
	}
	var (
		mu      sync.Mutex
		missed  []*fault.Fault
		guarded []spec.ID
	)
	forEachConcurrently(filter(fault.All(), func(f *fault.Fault) bool { return len(ownMusts(f)) > 0 }), func(f *fault.Fault) {
		j := s.jobForFault(f)
		j.Profiles, j.Until = claim, &stopCondition{FailsRun: true}
		id, _ := s.findCatchingCheck(j, f, s.checks, s.catchingCheckID(f), false)
		mu.Lock()
		defer mu.Unlock()
		if id == "" {
			missed = append(missed, f)
			return
		}
		guarded = append(guarded, ownMusts(f)...)
		s.recordTrial(ctx, Trial{Law: 7, Profile: p, Faults: j.Faults})
	})
	for _, f := range missed {
		t := Trial{Law: 7, Profile: p, Faults: []string{f.Name}, Exempt: "the report says that its MUSTs are not tested, or only in part"}
		// Core also has rules, such as those of externalTrafficPolicy, that apply only with one of several optional features.
		tested := filter(ownMusts(f), func(id spec.ID) bool {
			v := verdicts[id]
			return v.Verdict != result.NotJudged && !v.InPart && (p != spec.ProfileCore || v.Verdict != result.NotApplicable)
		})
		if blind := filter(tested, func(id spec.ID) bool { return !slices.Contains(guarded, id) && needAnotherFeature[id] == "" }); len(blind) > 0 {
			t.Exempt, t.Problem = "", fmt.Sprintf("%s is %s, but catches no fault", blind[0], verdicts[blind[0]].Verdict)
		} else if len(tested) > 0 {
			t.Exempt = "a wider claim catches it with " + s.catchingCheckID(f)
		}
		s.recordTrial(ctx, t)
	}
}
