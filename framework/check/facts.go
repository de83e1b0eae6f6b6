package check

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/onsi/gomega/matchers"
	"github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file derives the facts of each case (bug.Facts): the structured description that known deviations are matched against.

// FactsOf describes a failed case for matching known deviations. observed is the kind of wrong result, such as bug.NoAnswer. Facts is not a stable API.
func (n *Network) FactsOf(c Case, observed string) bug.Facts {
	f := n.trafficFacts(&c, nil)
	f.Observed = observed
	return f
}

// trafficFacts describes case c in the form that known deviations are matched against. Pass the outcomes of c if it failed, and nil otherwise.
func (n *Network) trafficFacts(c *Case, wrong []candidate.Outcome) (f bug.Facts) {
	n.withModeledRoute(c, func(route *recap.Route) {
		f = route.Facts
		if len(wrong) > 0 {
			wrong = withoutIncidentalLosses(c, wrong)
			f.Observed = route.WrongResult(c.outcomePredicates(make([]candidate.Outcome, len(wrong))), wrong)
		}
	})
	return f
}

func (n *Network) withModeledRoute(c *Case, f func(*recap.Route)) {
	from, to := n.clientOf(c), n.destinationOf(c)
	n.model.At(n.log.History(), func(cluster *recap.Cluster) { f(cluster.Route(new(c.probe()), from, to)) })
}

// outcomePredicates lets failure analysis (package recap) ask whether c would pass if all requests had a given outcome. buffer has one slot per request.
func (c *Case) outcomePredicates(buffer []candidate.Outcome) recap.Expectation {
	always := func(w *Want) func(candidate.Outcome) bool {
		return func(o candidate.Outcome) bool {
			for i := range buffer {
				buffer[i] = o
			}
			return w.Met(buffer)
		}
	}
	return recap.Expectation{Accepts: always(cmp.Or(c.Want.Still, &c.Want)), Sticky: always(&c.Want), AboutSource: c.Want.AboutSource}
}

func (n *Network) lookupsToReportCases(step string, within time.Duration, relapses int, lookups []Lookup, answers []candidate.Resolution) (cases []verdict.Case) {
	for i, l := range lookups {
		c := verdict.Case{
			Met: l.Want.Met(l.Question, answers[i]), Step: step, Waited: within.Seconds(), Unstable: relapses > maxStableRelapses,
			Subject: fmt.Sprintf("the DNS response to %s %s", l.Type, l.Name), Facts: bug.Facts{Request: string(l.Type)},
			Expected: verdict.Observation{Text: l.Want.Text}, Observed: verdict.Observation{Text: describeAnswer(answers[i])},
		}
		n.model.At(n.log.History(), func(cluster *recap.Cluster) { c.Facts.When = cluster.Named(l.Name) })
		if !c.Met {
			c.Facts.Observed = cmp.Or(wrongResultByDNSStatus[answers[i].Said], bug.NoAnswer)
			if l.Want.absent && answers[i].Said == candidate.Found {
				c.Facts.Observed = bug.Unexpected
			}
		}
		cases = append(cases, c)
	}
	return cases
}

var wrongResultByDNSStatus = map[candidate.Said]string{candidate.Found: bug.WrongValue, candidate.NoName: bug.NXDomain, candidate.NoRecords: bug.Missing}

// facts describes a wrong response for matching known deviations. field is the field that the server should have rejected, or "" if unknown.
func (a Response) facts(field string) bug.Facts {
	method, target, _ := strings.Cut(a.Request, " ")
	r := cmp.Or(a.recorded(), &history.Request{Method: method, Target: target, Code: a.Code, Response: a.Body})
	f := recap.RequestFacts(r, cmp.Or(field, cmp.Or(a.Fields()...)))
	f.Observed = bug.Status(a.Code)
	if a.Accepted() {
		f.Observed = bug.Accepted
	}
	return f
}

// valueFacts describes a failed assertion on actual for matching known deviations. want is true for To(m) and false for NotTo(m).
func valueFacts(actual any, m types.GomegaMatcher, want bool) bug.Facts {
	if response, ok := actual.(Response); ok {
		if m, ok := m.(*matcher); ok {
			return response.facts(m.field)
		}
		return response.facts("")
	}
	if err, ok := actual.(apierrors.APIStatus); ok {
		return bug.Facts{Observed: bug.Status(int(err.Status().Code))}
	}
	v := reflect.Indirect(reflect.ValueOf(actual))
	f := bug.Facts{Observed: wrongValueKind(v, m, want)}
	if v.IsValid() && (f.Observed == bug.WrongValue || f.Observed == bug.Unexpected) {
		f.Value = recap.StableValue(v)
	}
	return f
}

func wrongValueKind(v reflect.Value, m types.GomegaMatcher, want bool) string {
	either := func(first bool, a, b string) string { return map[bool]string{true: a, false: b}[first] }
	list := v.Kind() == reflect.Slice || v.Kind() == reflect.Map
	switch m := m.(type) {
	case *matchers.BeNumericallyMatcher:
		if strings.ContainsAny(m.Comparator, "<>") {
			return either(strings.HasPrefix(m.Comparator, "<") == want, bug.TooHigh, bug.TooLow)
		}
	case *matchers.BeZeroMatcher, *matchers.BeEmptyMatcher, *matchers.BeNilMatcher:
		return either(want, bug.Unexpected, bug.Missing)
	case *matchers.ContainElementMatcher, *matchers.ContainElementsMatcher, *matchers.HaveKeyMatcher:
		return either(want, bug.Missing, bug.Unexpected)
	case *matchers.HaveLenMatcher:
		if count, ok := m.Count.(int); ok && list && want {
			return either(v.Len() > count, bug.Unexpected, bug.Missing)
		}
	}
	return either(!v.IsValid() || (list || v.Kind() == reflect.String) && v.Len() == 0, bug.Missing, bug.WrongValue)
}

// Kind sets the kind of wrong result, such as bug.Leaked, if the matcher implies none. See `observed` in docs/reference/known-deviations.md.
func (s *Subject) Kind(observed string) *Subject {
	s.kind = observed
	return s
}

// Kind returns a Subject that only sets the kind of wrong result, such as bug.Leaked. The assertion's description says what was examined.
func Kind(observed string) *Subject { return &Subject{kind: observed} }

// completeFacts adds the subject's field, object and request to c.Facts, the description that known deviations are matched against.
func (s *Subject) completeFacts(c *verdict.Case) {
	f := &c.Facts
	if s.object != nil {
		f.Field = strings.Trim(recap.FieldName(s.name.format)+"."+f.Field, ".")
	}
	// Omit a value that may differ between runs, such as a count, a name or a resourceVersion.
	if f.Field == "" && f.Request == "" || f.Request == "" && strings.HasPrefix(f.Field, "metadata.") {
		f.Value = ""
	}
	if svc, ok := s.object.(*corev1.Service); ok && svc != nil {
		f.When = bug.SettingsOf(svc)
	}
	if s.response != nil && f.Request == "" {
		request := s.response.facts("")
		f.Request, f.When = request.Request, request.When
		if c.Observed.Status != 0 {
			*f = request
		}
	}
	f.Observed = cmp.Or(s.kind, f.Observed)
}

// addCheckFacts adds check-wide details, such as the settings that all its Services share, to the Facts that known deviations are matched against.
func (r *running) addCheckFacts(o *result.Outcome) {
	for i := range o.Observations {
		c := &o.Observations[i]
		if !c.Met {
			c.Facts.Observed = cmp.Or(c.Facts.Observed, bug.WrongValue)
		}
		if o.Varies {
			c.Facts.Value = ""
		}
		if f := &c.Facts; f.From+f.Request+f.Field == "" && r.cp != nil {
			r.cp.model.At(r.cp.log.History(), func(cluster *recap.Cluster) { f.When = cluster.Shared() })
			f.When.Flag("sessionAffinity", f.Observed == bug.AffinityLost || f.Observed == bug.AffinityKept) // Shared omits a setting if any Service lacks it
			f.When.Flag("timeoutSeconds", f.Observed == bug.AffinityLost && o.Requirement == spec.ProxyAffinityTimeout)
			// Any check can be the first to see a write that breaks an invariant, so the check's settings say nothing about that bug.
			if len(c.Breaks) > 0 {
				f.When = ""
			}
		}
	}
}
