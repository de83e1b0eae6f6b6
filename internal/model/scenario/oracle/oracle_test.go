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

var cluster = Cluster{Zones: [scenario.Nodes]string{"a", "a", "b"}, UDPFlows: "follow"}

// state is a Service with extra fields and endpoints. Backends 0 and 3 are on node 0.
func state(service, endpoints, probe string) string {
	return fmt.Sprintf(`{"services":[{"id":0,"families":"46","ports":[{"protocol":"UDP","number":80}]%s}],
		"slices":[{"id":0,"service":0,"family":6,"ports":[{"protocol":"UDP","number":8080}],"endpoints":[%s]}],
		"probes":[{"family":6,%s}]}`, service, endpoints, probe)
}

func ready(pod int, extra string) string {
	return fmt.Sprintf(`{"pod":%d,"ready":true,"serving":true,"terminating":false%s}`, pod, extra)
}

func TestOutcomes(t *testing.T) {
	const (
		balanced  = `,"type":"LoadBalancer","ingress":[{"address":0}]`
		fromPod   = `"from":"pod","to":"clusterIP"`
		toIngress = `"from":"outside","to":"load balancer"`
		draining  = `{"pod":0,"ready":false,"serving":true,"terminating":true}`
	)
	two := ready(0, "") + "," + ready(1, "")
	for name, c := range map[string]struct {
		states string
		// Answers from these backends break the requirement. -1 is no answer. No backends means unspecified.
		backends []int
		breaks   spec.ID
	}{
		"all answer":                {state("", two, fromPod), []int{0, 1}, ""},
		"one is left out":           {state("", two, fromPod), []int{0, 0}, spec.ProxyEveryEndpointSelected},
		"no answer":                 {state("", two, fromPod), []int{0, -1}, spec.ProxyUDPForwarded},
		"not an endpoint":           {state("", two, fromPod), []int{2}, spec.ProxyEndpointRemoved},
		"remote under Local":        {state(`,"internalLocal":true`, two, fromPod), []int{1}, spec.ProxyInternalLocalNodeEndpoints},
		"fallback under Local":      {state(`,"internalLocal":true`, two, fromPod+`,"node":2`), []int{1}, spec.ProxyInternalLocalDrops},
		"draining under Local":      {state(`,"internalLocal":true`, draining+","+ready(1, ""), fromPod), []int{-1}, spec.ProxyTerminatingLocalUsed},
		"pod to external IP, Local": {state(`,"internalLocal":true,"external":[0]`, two, `"from":"pod","to":"`+string(scenario.ToExternal)+`"`), []int{0, 0}, spec.ProxyInternalLocalFromCluster},
		"draining beside ready":     {state("", draining+","+ready(1, ""), fromPod), []int{0}, spec.ProxyTerminatingAvoided},
		"affinity":                  {state(`,"affinity":true`, two, fromPod), []int{0, 1}, spec.ProxyAffinityClientIP},
		"source ranges":             {state(balanced+`,"sources":["pod-0"]`, two, toIngress), []int{0}, spec.ProxyLoadBalancerSourceRanges},
		"within source ranges":      {state(balanced+`,"sources":["external-0"]`, two, toIngress), []int{0, 1}, ""},
		"zone hints":                {state(`,"distribution":"PreferClose"`, ready(0, `,"zones":[1]`)+","+ready(2, `,"zones":[2]`), fromPod), []int{2}, spec.ProxyTopologyHintsUsed},
		"a SHOULD takes the blame":  {state("", `{"pod":0}`, fromPod), []int{-1}, spec.ProxyReadyUnsetUsed},
		"hairpin does not make hints a MUST": {
			state(`,"distribution":"PreferClose"`, ready(0, `,"zones":[0]`)+","+ready(2, `,"zones":[2]`), `"from":"backend","to":"clusterIP"`), []int{2}, spec.ProxyTopologyHintsUsed,
		},
		"ignored hints do not hide a missing answer": {
			state(`,"distribution":"PreferClose"`, ready(0, `,"zones":[0]`)+","+ready(2, `,"zones":[2]`), fromPod), []int{2, -1}, spec.ProxyUDPForwarded,
		},
		"same node without hints":    {state(`,"distribution":"PreferSameNode"`, two, fromPod), []int{0, 0}, ""},
		"other node without hints":   {state(`,"distribution":"PreferSameNode"`, two, fromPod), []int{1, 1}, spec.ProxyEveryEndpointSelected},
		"same zone without hints":    {state(`,"distribution":"PreferClose"`, two+","+ready(2, ""), fromPod), []int{0, 1}, ""},
		"same zone with some hints":  {state(`,"distribution":"PreferClose"`, ready(0, `,"zones":[0]`)+","+ready(2, ""), fromPod), []int{0, 0}, spec.ProxyTopologyHintsIncomplete},
		"cleared selector":           {`{"services":[{"id":0,"families":"46","selector":"all","ports":[{"protocol":"UDP","number":80}]}]},` + state("", two, fromPod), nil, ""},
		"hints without opting in":    {state("", ready(0, `,"zones":[0]`), fromPod), nil, ""},
		"undeclared nodeless":        {state(`,"internalLocal":true`, ready(0, `,"node":"none"`), fromPod), nil, ""},
		"external to cluster IP":     {state("", two, `"from":"outside","to":"clusterIP"`), nil, ""},
		"pod to node port, Local":    {state(`,"type":"NodePort","externalLocal":true`, two, `"from":"pod","to":"nodePort"`), nil, ""},
		"former address":             {state(balanced, two, toIngress) + "," + state("", two, toIngress+`,"former":true`), []int{0}, spec.ProxyAddressWithdrawn},
		"flow with a replaced pod":   {state("", ready(0, ""), fromPod+`,"flow":true`) + "," + state("", ready(1, ""), fromPod+`,"flow":true`), []int{0}, spec.ProxyUDPFlowFollowsEndpoints},
		"flow after a policy change": {state("", two, fromPod+`,"flow":true`) + "," + state(`,"internalLocal":true`, two, fromPod+`,"flow":true`), nil, ""},
		"deleted":                    {state("", two, fromPod) + `,{"probes":[{"family":6,"former":true,` + fromPod + `}]}`, []int{0}, spec.ProxyServiceRemoved},
		"created again":              {state("", two, fromPod) + ",{}," + state("", two, fromPod), []int{-1}, spec.ProxyServiceRecreated},
		"replaced at once":           {state("", two, fromPod) + "," + state(`,"incarnation":1`, two, fromPod), []int{-1}, spec.ProxyServiceRecreated},
		"created late":               {"{}," + state("", two, fromPod), []int{-1}, spec.ProxyUDPForwarded},
		"inherited address":          {`{"services":[{"id":1,"families":"46"}]},` + state(`,"inherits":1`, two, fromPod), []int{2}, spec.ProxyServiceRemoved},
		"brief":                      {state("", two, fromPod+`,"brief":true`), []int{0, 0}, ""},
	} {
		s, err := scenario.Parse([]byte(`{"states":[` + c.states + `]}`))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		last := len(s.States) - 1
		out, specified := cluster.Expect(s, last, s.States[last].Probes[0])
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
		return state(`,"affinity":true`+fields, strings.Join(endpoints, ","), `"from":"pod","to":"clusterIP"`)
	}
	near, far, alsoNear := ready(0, ""), ready(1, ""), ready(3, "")
	all, allLocal := with("", near, far, alsoNear), with(local, near, far, alsoNear)
	for name, c := range map[string]struct {
		states []string
		// The client had the backend from before the last change, and has the backend to after it.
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
		out, specified := cluster.Expect(s, len(s.States)-1, s.States[0].Probes[0])
		got := cmp.Or(out.Violation([]Answer{{Backend: c.to, Port: scenario.BackendPort, SourceKept: true}}, true), out.Moved(c.from, c.to))
		if !specified || got != c.breaks {
			t.Errorf("%s: breaks %q, want %q; specified: %t", name, got, c.breaks, specified)
		}
	}
}
