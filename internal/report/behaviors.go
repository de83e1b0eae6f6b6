package report

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// BehaviorResult is the result of a run for one of the six headline behaviors of sixbehaviors.All, such as traffic policies.
type BehaviorResult struct {
	// Name is the translation key of the behavior, and Class is the CSS class of the result.
	Name, Class string
	Result      words.Phrase
	// Details explain what is missing for a pass. Failed lists the MUST requirements that make the behavior fail.
	Details []words.Phrase
	Failed  []spec.ID
	// Excused lists the behavior's requirements that failed as known deviations.
	Excused []spec.ID
}

// String is the result with its details, in English.
func (b BehaviorResult) String() string {
	item := summaryItem{Text: b.Result, IDs: b.Failed}
	if len(b.Details) > 0 {
		item.Text = words.Say("aside", b.Result, joinPhrases(b.Details))
	}
	return item.String()
}

type serviceSetting struct{ field, value string }

// settingsByBehavior maps a behavior to the Service settings that turn it on.
var settingsByBehavior = map[string][]serviceSetting{
	"affinity-timeouts": {{"sessionAffinity", "ClientIP"}},
	"traffic-policies":  {{"internalTrafficPolicy", "Local"}, {"externalTrafficPolicy", "Local"}},
}

// behaviorGroups returns the verdict of each sixbehaviors.Behavior (a group of requirements, such as traffic policies). A failed MUST outside the group also fails it
// if the failure occurs only with the behavior turned on, or if the API server wrongly rejected a create as a conflict.
func (r *Report) behaviorGroups() []verdict.Group {
	v := r.computeVerdicts(r.catalogue(), verdict.Policy{})
	failures := map[spec.ID][]result.Outcome{}
	for i := range r.Checks {
		for k, o := range r.Checks[i].found().Recorded() {
			if v.Outcomes[i][k].Verdict == verdict.Failed {
				failures[o.Requirement] = append(failures[o.Requirement], o)
			}
		}
	}
	for i := range v.Behaviors {
		g := &v.Behaviors[i]
		if g.Verdict == verdict.Failed && !slices.ContainsFunc(g.Members, func(q *verdict.Requirement) bool { return r.failsItsBehavior(q, v) }) {
			g.Verdict = verdict.Blocked
		}
		for _, q := range v.Requirements {
			if q.Level != spec.Must || !q.Broken || slices.Contains(g.Members, q) {
				continue
			}
			if failuresNeedSetting(failures[q.ID], settingsByBehavior[g.Name]) || sixbehaviors.All()[i].FailedByRefusal(q.ID) && hasRejectedCreate(failures[q.ID]) {
				g.Verdict, g.Members = verdict.Failed, append(g.Members, q)
			}
		}
	}
	return v.Behaviors
}

// hasRejectedCreate reports whether one of the failures is a create request that the API server rejected after the check's setup had succeeded.
func hasRejectedCreate(failures []result.Outcome) bool {
	return slices.ContainsFunc(failures, func(o result.Outcome) bool {
		return !o.SetUp && slices.ContainsFunc(o.Facts(false), func(f bug.Facts) bool {
			return f.Request == "create" && (f.Observed == bug.Status(http.StatusUnprocessableEntity) || f.Observed == bug.Status(http.StatusInternalServerError))
		})
	})
}

// failuresNeedSetting reports whether the traffic failures occur only with one of the given Service settings. That is the case if a minimized failing scenario
// still has such a setting, or if every failed case has one.
func failuresNeedSetting(failures []result.Outcome, settings []serviceSetting) bool {
	lacks := func(f bug.Facts) bool {
		return f.From == "" || !slices.ContainsFunc(settings, func(s serviceSetting) bool { return f.When.Get(s.field) == s.value })
	}
	always := len(failures) > 0
	for _, o := range failures {
		facts := o.Facts(false)
		if o.Context != nil && len(o.Context.Needs) > 0 && !lacks(facts[0]) {
			return true
		}
		always = always && !slices.ContainsFunc(facts, lacks)
	}
	return always
}

// Behaviors returns the result of each behavior. Reports do not store these results, so the current rules also apply to older reports.
func (r *Report) Behaviors() (all []BehaviorResult) {
	stored := r.ByID()
	for i, g := range r.behaviorGroups() {
		v := result.Verdict(g.Verdict)
		b := BehaviorResult{Name: g.Name, Class: cssClassByVerdict[v], Result: qualifiedResult(v)}
		incomplete, causes := map[spec.ID]bool{}, map[spec.ID]bool{}
		for _, id := range sixbehaviors.All()[i].DefinedBy {
			incomplete[id] = true
		}
		for _, q := range g.Members {
			if stored[q.ID].KnownDeviation {
				b.Excused = append(b.Excused, q.ID)
			}
			if q.Level != spec.Must || q.Verdict == verdict.NotApplicable {
				continue
			}
			if q.Incomplete {
				incomplete[q.ID] = true
			} else if q.Verdict != verdict.NotTested {
				delete(incomplete, q.ID)
			}
			if q.Broken && g.Verdict == verdict.Failed {
				b.Failed = append(b.Failed, q.ID)
			}
			for _, id := range stored[q.ID].BlockedBy {
				causes[id] = true
			}
		}
		switch {
		case b.Result.Key == "inconclusive" && len(causes) > 0:
			b.Details = append(b.Details, words.Say("because-of", formatIDList(slices.Sorted(maps.Keys(causes)))))
		case v == InPart && len(incomplete) > 0:
			b.Details = append(b.Details, words.Count("musts-incomplete", len(incomplete)))
		case v == InPart:
			b.Details = append(b.Details, words.Say("grounds-incomplete"))
		}
		if n := countsOf(g.Members).KnownDeviations; n > 0 && (v == InPart || v == result.Conformant) {
			b.Details = append(b.Details, words.Count("n-known", n))
		}
		if names := r.unclaimedProfilesAndFeatures(&g); len(names) > 0 && (v == InPart || v == result.Conformant) {
			b.Details = append(b.Details, words.Say("left-out-of-behavior", strings.Join(names, ", ")))
		}
		all = append(all, b)
	}
	return all
}

// BehaviorRows returns the results of Behaviors that a summary shows. A run of the proxy suite alone has none for the API server.
func (r *Report) BehaviorRows() []BehaviorResult {
	s, onlyProxy := cmp.Or(r.Selection, &Selection{}), []string{string(spec.Proxy)}
	if !slices.Equal(s.Suites, onlyProxy) && !slices.Equal(s.ClaimedSuites, onlyProxy) {
		return r.Behaviors()
	}
	return slices.DeleteFunc(r.Behaviors(), func(b BehaviorResult) bool {
		return spec.Default().Get(sixbehaviors.Named(b.Name).DefinedBy[0]).Area != spec.Proxy && len(b.Failed) == 0
	})
}

// unclaimedProfilesAndFeatures returns the profiles and features of a behavior's MUSTs that are not claimed, or that the cluster forbids or ignores.
func (r *Report) unclaimedProfilesAndFeatures(g *verdict.Group) (names []string) {
	claim := r.claim(r.catalogue())
	for _, q := range g.Members {
		forbidden := r.Candidate.Admission != nil && r.Candidate.Admission.Refused[q.Feature] != ""
		switch {
		case q.Level != spec.Must, claim.Includes(q.Requirement) && !forbidden:
		case claim.ListsFeature(q.Feature):
			names = append(names, string(q.Profile))
		default:
			names = append(names, q.Feature)
		}
	}
	return union(names)
}
