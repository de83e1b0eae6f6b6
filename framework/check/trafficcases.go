package check

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// toReportCases converts the cases of a traffic assertion for the report. relapses counts how often all passed and then failed again.
func (n *Network) toReportCases(step string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) (all []verdict.Case) {
	for i := range cases {
		c := &cases[i]
		all = append(all, verdict.Case{
			Met: c.Want.Met(outcomes[i]), Step: step, Waited: within.Seconds(), Unstable: relapses > describe.MaxStableRelapses,
			Client: n.clientOf(c), Destination: n.destinationOf(c),
			Expected: verdict.Observation{Text: c.Want.Text}, Observed: verdict.Observation{Results: n.tallyOutcomes(&c.Want, outcomes[i])},
			Recording: n.recordingOf(step, within, c, outcomes[i]),
		})
	}
	if !slices.ContainsFunc(all, func(c verdict.Case) bool { return !c.Met }) {
		return all
	}
	failed := 0
	for i := range all {
		if !all[i].Met {
			all[i].Facts = n.trafficFacts(&cases[i], outcomes[i])
			failed++
		} else if i-failed < state.MaxKeptCases {
			all[i].Facts = n.trafficFacts(&cases[i], nil)
		}
	}
	return all
}

func (n *Network) clientOf(c *Case) verdict.Place {
	from := verdict.Place{Kind: verdict.FromExternal, Name: c.From.Pod.Name, Node: n.topology.NodeOf(c.From)}
	var details []string
	if pod := n.topology.Pod(c.From.Pod); c.From.Node != "" {
		from.Kind = verdict.FromNode
	} else if from.Name != "" {
		from.Kind = verdict.FromPod
		if len(pod.Labels) > 0 && pod.IsBackend() {
			details = append(details, "backend "+from.Name)
		}
	}
	for _, d := range []struct {
		applies bool
		text    string
	}{
		{c.From.Address > 0, fmt.Sprint("address ", c.From.Address+1)}, {c.SourcePort != 0, "fixed source port"}, {c.Unconnected, "unconnected socket"},
		{c.Connection != "", "same connection throughout"}, {c.Mapped, "IPv6 socket"},
	} {
		if d.applies {
			details = append(details, d.text)
		}
	}
	from.Detail = strings.Join(details, ", ")
	return from
}

// destinationOf describes the destination of c. recap.Traffic adds the Service's name later, from the check's recorded API requests.
func (n *Network) destinationOf(c *Case) verdict.Place {
	to := verdict.Place{Kind: verdict.ToClusterIP, Address: c.To.String(), Protocol: string(c.probe().Protocol),
		Node: n.topology.NodeWithAddress(c.To.Addr()), Detail: c.Path}
	switch feature := n.pathOf(c).destinationKind; {
	case n.topology.IsPodAddress(c.To):
		to.Kind = verdict.ToPod
	case feature == spec.FeatureNodePort:
		to.Kind = verdict.ToNodePort
	case feature == spec.FeatureExternalIPs:
		to.Kind = verdict.ToExternalIP
	case feature == spec.FeatureLoadBalancer || c.From.Balanced:
		to.Kind = verdict.ToLoadBalancer
	case to.Node != "" || c.To.Addr().IsLoopback():
		to.Kind = verdict.ToNode
	}
	return to
}

func (n *Network) tallyOutcomes(want *Want, outcomes []candidate.Outcome) (all []verdict.Tally) {
	for _, o := range outcomes {
		t := verdict.Tally{Result: string(o.Result), Backend: o.Pod.Name}
		switch {
		case o.Mishap != "":
			t = verdict.Tally{Result: "answered, then " + o.Mishap}
		case o.Pod.Name != "":
			t.Node = n.topology.Pod(o.Pod).Node
			if want.AboutPort || o.PodPort != BackendPort {
				t.Port = o.PodPort
			}
			if want.AboutSource {
				t.Source = n.addressTextWithNodeName(o.Source.Addr().Unmap())
			}
		case o.HTTP != nil:
			t.Result = describe.HTTP(o.HTTP)
		case describe.IsFromUnexpectedResponder(o):
			t.Result = "accepted by something that is no backend"
		}
		k := slices.IndexFunc(all, func(other verdict.Tally) bool { other.Count = 0; return other == t })
		if k < 0 {
			k, all = len(all), append(all, t)
		}
		all[k].Count++
	}
	slices.SortStableFunc(all, func(a, b verdict.Tally) int { return strings.Compare(a.Backend, b.Backend) })
	return all
}

func (n *Network) addressTextWithNodeName(a netip.Addr) string {
	if node := n.topology.NodeWithAddress(a); node != "" {
		return fmt.Sprintf("%s (%s)", a, node)
	}
	return a.String()
}

// describeFailedCases returns the message of a failed assertion on traffic.
func describeFailedCases(step string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) string {
	var failed []string
	for _, i := range unmetIndexes(indexesUpTo(len(cases)), cases, outcomes) {
		c := &cases[i]
		failed = append(failed, fmt.Sprintf("%s to %s/%s%s: expected %s, observed %s", describe.Client(c.From), c.To, c.probe().Protocol,
			c.Path, c.Want.Text, describe.Outcomes(outcomes[i])))
	}
	return describe.Failure(step, within, relapses, failed)
}

// failAndContinue records that the cases fail requirement id, and lets the check go on. uses are the optional features that they need.
func (n *Network) failAndContinue(id spec.ID, uses []string, step string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	recorded := n.toReportCases(step, within, relapses, cases, outcomes)
	state.FailAndContinue(Finding{
		Requirement: id, Message: describeFailedCases(step, within, relapses, cases, outcomes), Uses: uses, Observations: recorded,
		Context: recap.Traffic(n.log.History(), recorded),
	})
}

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
	n.session.Model.At(n.log.History(), func(cluster *recap.Cluster) { f(cluster.Route(new(c.probe()), from, to)) })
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
