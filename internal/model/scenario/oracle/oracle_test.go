package oracle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

var testCluster = Cluster{Zones: [scenario.Nodes]string{"a", "a", "b"}, UDPFlows: "follow"}

// stateJSON returns a state with one Service, one EndpointSlice and one probe, built from JSON fragments. Backends 0 and 3 are on node 0.
func stateJSON(service, endpoints, probe string) string {
	return fmt.Sprintf(`{"services":[{"id":0,"families":"46","ports":[{"protocol":"UDP","number":80}]%s}],
		"slices":[{"id":0,"service":0,"family":6,"ports":[{"protocol":"UDP","number":8080}],"endpoints":[%s]}],
		"probes":[{"family":6,%s}]}`, service, endpoints, probe)
}

func readyJSON(pod int, extra string) string {
	return fmt.Sprintf(`{"pod":%d,"ready":true,"serving":true,"terminating":false%s}`, pod, extra)
}

func TestOutcomes(t *testing.T) {
	const (
		balanced  = `,"type":"LoadBalancer","ingress":[{"address":0}]`
		fromPod   = `"from":"pod","to":"clusterIP"`
		toIngress = `"from":"outside","to":"load balancer"`
		draining  = `{"pod":0,"ready":false,"serving":true,"terminating":true}`
	)
	two := readyJSON(0, "") + "," + readyJSON(1, "")
	for name, c := range map[string]struct {
		states string
		// backends lists the backend that responds to each request (-1 for none), and is nil if the outcome is unspecified.
		backends []int
		breaks   spec.ID
	}{
		"all answer":                {stateJSON("", two, fromPod), []int{0, 1}, ""},
		"one is left out":           {stateJSON("", two, fromPod), []int{0, 0}, spec.ProxyEveryEndpointSelected},
		"no answer":                 {stateJSON("", two, fromPod), []int{0, -1}, spec.ProxyUDPForwarded},
		"not an endpoint":           {stateJSON("", two, fromPod), []int{2}, spec.ProxyEndpointRemoved},
		"remote under Local":        {stateJSON(`,"internalLocal":true`, two, fromPod), []int{1}, spec.ProxyInternalLocalNodeEndpoints},
		"fallback under Local":      {stateJSON(`,"internalLocal":true`, two, fromPod+`,"node":2`), []int{1}, spec.ProxyInternalLocalDrops},
		"draining under Local":      {stateJSON(`,"internalLocal":true`, draining+","+readyJSON(1, ""), fromPod), []int{-1}, spec.ProxyTerminatingLocalUsed},
		"pod to external IP, Local": {stateJSON(`,"internalLocal":true,"external":[0]`, two, `"from":"pod","to":"`+string(scenario.ToExternal)+`"`), []int{0, 0}, spec.ProxyInternalLocalFromCluster},
		"draining beside ready":     {stateJSON("", draining+","+readyJSON(1, ""), fromPod), []int{0}, spec.ProxyTerminatingAvoided},
		"affinity":                  {stateJSON(`,"affinity":true`, two, fromPod), []int{0, 1}, spec.ProxyAffinityClientIP},
		"source ranges":             {stateJSON(balanced+`,"sources":["pod-0"]`, two, toIngress), []int{0}, spec.ProxyLoadBalancerSourceRanges},
		"within source ranges":      {stateJSON(balanced+`,"sources":["external-0"]`, two, toIngress), []int{0, 1}, ""},
		"zone hints":                {stateJSON(`,"distribution":"PreferClose"`, readyJSON(0, `,"zones":[1]`)+","+readyJSON(2, `,"zones":[2]`), fromPod), []int{2}, spec.ProxyTopologyHintsUsed},
		"a SHOULD takes the blame":  {stateJSON("", `{"pod":0}`, fromPod), []int{-1}, spec.ProxyReadyUnsetUsed},
		"hairpin does not make hints a MUST": {
			stateJSON(`,"distribution":"PreferClose"`, readyJSON(0, `,"zones":[0]`)+","+readyJSON(2, `,"zones":[2]`), `"from":"backend","to":"clusterIP"`), []int{2}, spec.ProxyTopologyHintsUsed,
		},
		"ignored hints do not hide a missing answer": {
			stateJSON(`,"distribution":"PreferClose"`, readyJSON(0, `,"zones":[0]`)+","+readyJSON(2, `,"zones":[2]`), fromPod), []int{2, -1}, spec.ProxyUDPForwarded,
		},
		"same node without hints":    {stateJSON(`,"distribution":"PreferSameNode"`, two, fromPod), []int{0, 0}, ""},
		"other node without hints":   {stateJSON(`,"distribution":"PreferSameNode"`, two, fromPod), []int{1, 1}, spec.ProxyEveryEndpointSelected},
		"same zone without hints":    {stateJSON(`,"distribution":"PreferClose"`, two+","+readyJSON(2, ""), fromPod), []int{0, 1}, ""},
		"same zone with some hints":  {stateJSON(`,"distribution":"PreferClose"`, readyJSON(0, `,"zones":[0]`)+","+readyJSON(2, ""), fromPod), []int{0, 0}, spec.ProxyTopologyHintsIncomplete},
		"cleared selector":           {`{"services":[{"id":0,"families":"46","selector":"all","ports":[{"protocol":"UDP","number":80}]}]},` + stateJSON("", two, fromPod), nil, ""},
		"hints without opting in":    {stateJSON("", readyJSON(0, `,"zones":[0]`), fromPod), nil, ""},
		"undeclared nodeless":        {stateJSON(`,"internalLocal":true`, readyJSON(0, `,"node":"none"`), fromPod), nil, ""},
		"external to cluster IP":     {stateJSON("", two, `"from":"outside","to":"clusterIP"`), nil, ""},
		"pod to node port, Local":    {stateJSON(`,"type":"NodePort","externalLocal":true`, two, `"from":"pod","to":"nodePort"`), nil, ""},
		"former address":             {stateJSON(balanced, two, toIngress) + "," + stateJSON("", two, toIngress+`,"former":true`), []int{0}, spec.ProxyAddressWithdrawn},
		"flow with a replaced pod":   {stateJSON("", readyJSON(0, ""), fromPod+`,"flow":true`) + "," + stateJSON("", readyJSON(1, ""), fromPod+`,"flow":true`), []int{0}, spec.ProxyUDPFlowFollowsEndpoints},
		"flow after a policy change": {stateJSON("", two, fromPod+`,"flow":true`) + "," + stateJSON(`,"internalLocal":true`, two, fromPod+`,"flow":true`), nil, ""},
		"deleted":                    {stateJSON("", two, fromPod) + `,{"probes":[{"family":6,"former":true,` + fromPod + `}]}`, []int{0}, spec.ProxyServiceRemoved},
		"created again":              {stateJSON("", two, fromPod) + ",{}," + stateJSON("", two, fromPod), []int{-1}, spec.ProxyServiceRecreated},
		"replaced at once":           {stateJSON("", two, fromPod) + "," + stateJSON(`,"incarnation":1`, two, fromPod), []int{-1}, spec.ProxyServiceRecreated},
		"created late":               {"{}," + stateJSON("", two, fromPod), []int{-1}, spec.ProxyUDPForwarded},
		"inherited address":          {`{"services":[{"id":1,"families":"46"}]},` + stateJSON(`,"inherits":1`, two, fromPod), []int{2}, spec.ProxyServiceRemoved},
		"brief":                      {stateJSON("", two, fromPod+`,"brief":true`), []int{0, 0}, ""},
	} {
		s, err := scenario.Parse([]byte(`{"states":[` + c.states + `]}`))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		last := len(s.States) - 1
		out, specified := testCluster.Expect(s, last, s.States[last].Probes[0])
		if specified != (c.backends != nil) {
			t.Errorf("%s: specified is %t", name, specified)
			continue
		}
		var answers []Answer
		for _, b := range c.backends {
			answers = append(answers, Answer{Backend: b, Port: scenario.BackendPort, SourceKept: true})
		}
		if got := out.Violation(answers, true); specified && got != c.breaks {
			t.Errorf("%s: breaks %q, want %q", name, got, c.breaks)
		}
	}
}

func TestSessions(t *testing.T) {
	const local, draining = `,"internalLocal":true`, `{"pod":1,"ready":false,"serving":true,"terminating":true}`
	with := func(fields string, endpoints ...string) string {
		return stateJSON(`,"affinity":true`+fields, strings.Join(endpoints, ","), `"from":"pod","to":"clusterIP"`)
	}
	near, far, alsoNear := readyJSON(0, ""), readyJSON(1, ""), readyJSON(3, "")
	all, allLocal := with("", near, far, alsoNear), with(local, near, far, alsoNear)
	for name, c := range map[string]struct {
		states []string
		// from and to are the client's backends before and after the last change.
		from, to int
		breaks   spec.ID
	}{
		"moves to a second endpoint":    {[]string{with("", near), with("", near, far)}, 0, 1, spec.ProxyAffinityBackendAdded},
		"moves when another is removed": {[]string{all, with("", near, far)}, 0, 1, spec.ProxyAffinityBackendAdded},
		"moves when its own is removed": {[]string{all, with("", near, far)}, 3, 1, ""},
		"stays remote under Local":      {[]string{all, allLocal}, 1, 1, spec.ProxyInternalLocalNodeEndpoints},
		"moves to a local pod":          {[]string{all, allLocal}, 1, 3, ""},
		"leaves a local pod":            {[]string{all, allLocal}, 0, 3, spec.ProxyAffinityClientIP},
		"moves when Local ends":         {[]string{allLocal, all}, 0, 1, spec.ProxyAffinityClientIP},
		"goes back to an earlier pod":   {[]string{all, allLocal, all}, 0, 1, ""},
		"moves while another returns":   {[]string{all, allLocal, all}, 0, 3, spec.ProxyAffinityClientIP},
		"stays with a terminating pod":  {[]string{all, with("", near, draining)}, 1, 1, spec.ProxyTerminatingAvoided},
		"moves with a label":            {[]string{all, with(`,"labeled":true`, near, far, alsoNear)}, 0, 1, spec.ProxyAffinityClientIP},
		"moves to a recreated Service":  {[]string{all, with(`,"incarnation":1`, near, far)}, 0, 1, ""},
		"moves with a new timeout":      {[]string{all, with(`,"affinityTimeout":3600`, near, far)}, 0, 1, ""},
		"moves after a short timeout":   {slices.Repeat([]string{with(`,"affinityTimeout":10`, near, far)}, 2), 0, 1, ""},
		"moves within a long timeout":   {slices.Repeat([]string{with(`,"affinityTimeout":65536`, near, far)}, 2), 0, 1, spec.ProxyAffinityClientIP},
		"moves to a preferred pod":      {[]string{all, with(`,"distribution":"PreferSameNode"`, near, far)}, 1, 0, ""},
	} {
		s, err := scenario.Parse([]byte(`{"states":[` + strings.Join(c.states, ",") + `]}`))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		out, specified := testCluster.Expect(s, len(s.States)-1, s.States[0].Probes[0])
		got := cmp.Or(out.Violation([]Answer{{Backend: c.to, Port: scenario.BackendPort, SourceKept: true}}, true), out.Moved(c.from, c.to))
		if !specified || got != c.breaks {
			t.Errorf("%s: breaks %q, want %q; specified: %t", name, got, c.breaks, specified)
		}
	}
}

func TestASessionIsTimedOnlyIfEveryProxyHasAChoice(t *testing.T) {
	const hinted = `,"zones":[0]`
	for name, c := range map[string]struct {
		first, second string
		choices       int
	}{
		"both endpoints have the client's zone as a hint": {hinted, hinted, 2},
		"no hint fits":                {`,"zones":[2]`, "", 2},
		"only one endpoint has hints": {hinted, "", 1},
	} {
		state := stateJSON(`,"affinity":true,"distribution":"PreferClose"`, readyJSON(0, c.first)+","+readyJSON(1, c.second), `"from":"pod","to":"clusterIP"`)
		s, err := scenario.Parse([]byte(`{"states":[` + state + `]}`))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if out, _ := testCluster.Expect(s, 0, s.States[0].Probes[0]); out.FewestChoices() != c.choices {
			t.Errorf("%s: %d choices, want %d", name, out.FewestChoices(), c.choices)
		}
	}
}
