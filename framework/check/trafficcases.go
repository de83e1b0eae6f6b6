package check

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// toReportCases converts the cases of a traffic assertion for the report. relapses counts how often all passed and then failed again.
func (n *Network) toReportCases(step string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) (all []verdict.Case) {
	for i := range cases {
		c := &cases[i]
		all = append(all, verdict.Case{
			Met: c.Want.Met(outcomes[i]), Step: step, Waited: within.Seconds(), Unstable: relapses > maxStableRelapses, Client: n.clientOf(c), Destination: n.destinationOf(c),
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
		} else if i-failed < maxKeptCases {
			all[i].Facts = n.trafficFacts(&cases[i], nil)
		}
	}
	return all
}

func (n *Network) clientOf(c *Case) verdict.Place {
	from := verdict.Place{Kind: verdict.FromExternal, Name: c.From.Pod.Name, Node: n.nodeOf(c.From)}
	var details []string
	if pod := n.podNamed(c.From.Pod); c.From.Node != "" {
		from.Kind = verdict.FromNode
	} else if from.Name != "" {
		from.Kind = verdict.FromPod
		if len(pod.Labels) > 0 && n.isBackend(pod.PodName) {
			details = append(details, "backend "+from.Name)
		}
	}
	for _, d := range []struct {
		applies bool
		text    string
	}{
		{c.From.Address > 0, fmt.Sprint("address ", c.From.Address+1)}, {c.SourcePort != 0, "fixed source port"}, {c.Unconnected, "unconnected socket"},
		{c.Connection != "", "same connection throughout"},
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
	to := verdict.Place{Kind: verdict.ToClusterIP, Address: c.To.String(), Protocol: string(c.probe().Protocol), Node: n.nodeWithAddress(c.To.Addr()), Detail: c.Path}
	switch feature := n.pathOf(c).destinationKind; {
	case n.isPodAddress(c.To):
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
			t.Node = n.podNamed(o.Pod).Node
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

func (n *Network) podNamed(name candidate.PodName) candidate.Pod {
	n.mu.Lock()
	defer n.mu.Unlock()
	if i := slices.IndexFunc(n.pods, func(p candidate.Pod) bool { return p.PodName == name }); i >= 0 {
		return n.pods[i]
	}
	return candidate.Pod{}
}

func (n *Network) nodeWithAddress(a netip.Addr) string {
	shared := n.plane.Nodes()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, node := range slices.Concat(shared, n.nodes) {
		if slices.Contains(node.Addresses, a) || slices.Contains(node.SecondaryAddresses, a) {
			return node.Name
		}
	}
	return ""
}

func (n *Network) addressTextWithNodeName(a netip.Addr) string {
	if node := n.nodeWithAddress(a); node != "" {
		return fmt.Sprintf("%s (%s)", a, node)
	}
	return a.String()
}

// maxStableRelapses is how many times the cases may pass and then fail again before the failure message calls the result unstable.
const maxStableRelapses = 3

// maxListedCases limits the failed cases in a message. Reports show a table of the recorded cases instead of the message.
const maxListedCases = 40

// failureMessage says what an assertion waited for, and for how long. It has a line for each failed case.
func failureMessage(step string, within time.Duration, relapses int, failed []string) string {
	heading := fmt.Sprintf("when: %s\nnot met", step)
	if relapses > maxStableRelapses {
		heading = fmt.Sprintf("after: %s\nthe expected state was reached %d times but never remained stable", step, relapses)
	} else if within > 0 {
		heading = fmt.Sprintf("after: %s\nnot met within %s", step, within)
	}
	if more := len(failed) - maxListedCases; more > 0 {
		failed = append(failed[:maxListedCases], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(append([]string{heading}, failed...), "\n")
}

// describeFailedCases returns the message of a failed assertion on traffic.
func describeFailedCases(step string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) string {
	var failed []string
	for _, i := range unmetIndexes(indexesUpTo(len(cases)), cases, outcomes) {
		c := &cases[i]
		failed = append(failed, fmt.Sprintf("%s to %s/%s%s: expected %s, observed %s", clientText(c.From), c.To, c.probe().Protocol, c.Path, c.Want.Text, describe.Outcomes(outcomes[i])))
	}
	return failureMessage(step, within, relapses, failed)
}

// clientText names a client, and tells the addresses of an external one apart.
func clientText(c candidate.Client) string {
	if c.Gateway != "" && c.Address > 0 {
		return fmt.Sprintf("%s (address %d)", c, c.Address+1)
	}
	return c.String()
}

// failAndContinue records that the cases fail requirement id, and lets the check go on. uses are the optional features that they need.
func (n *Network) failAndContinue(id spec.ID, uses []string, step string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) {
	ginkgo.GinkgoHelper()
	recorded := n.toReportCases(step, within, relapses, cases, outcomes)
	recordFailureAndContinue(Finding{
		Requirement: id, Message: describeFailedCases(step, within, relapses, cases, outcomes), Uses: uses, Observations: recorded,
		Context: recap.Traffic(n.log.History(), recorded),
	})
}
