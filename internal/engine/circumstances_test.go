package engine

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const (
	plainState = `{"services": [{"families": "4", "ports": [{"protocol": "TCP"}]}], "probes": [{"from": "pod", "to": "clusterIP", "family": 4}],
		"slices": [{"family": 4, "ports": [{"number": 8080}], "endpoints": [{"ready": true, "serving": true, "terminating": false}]}]}`
	loadBalancerEdits = `Service.type="LoadBalancer" Service.ingress=[{}] `
	twoPortsEdit      = `Service.ports=[{},{"name":"b","protocol":"TCP"}] `
)

// Each trigger is a list of edits to plainState, where "then" starts a new state. The last edit could provoke a bug, so it must show in the bug.Facts.
var triggers = []string{
	`Scenario.states=[{},` + strings.Join(strings.Fields(strings.Replace(plainState, `"ready"`, `"pod":3,"ready"`, 1)), "") + `]`,
	`State.services=[{},{"id":1,"families":"4"}]`, `State.slices=[]`, `State.slices=[{},{"id":1,"family":4}]`,
	`State.slices=[{},{"id":1,"family":4,"endpoints":[{}]}]`, `then State.idleSeconds=9`, `then State.slicesFirst=true`,
	`State.node={"restart":true,"moved":true}`, `Node.absent=true`, `Node.moved=true`, `Node.secondAddress=true`, `Node.restart=true`,

	`Service.external=[0] Probe.to="externalIP" Service.kind="headless"`, `Service.external=[0] Probe.to="externalIP" then Probe.former=true Service.kind="alias" Service.target="a.example"`,
	`then Service.incarnation=1`, `then Service.incarnation=1 Service.inherits=0`, `Service.address=1`, `Service.type="NodePort"`,
	`Service.families="46"`, `Service.families="64"`, `Service.preferDualStack=true`, `Service.digit=true`, `Service.longName=true`,
	`Service.prefixName=true`, `Service.labeled=true`, `Service.managed=true`, `Service.otherProxy=true`, `Service.selector="all"`,
	`Service.selector="two-labels"`, `Service.mirrored=true`, `Service.internalLocal=true`, `Service.externalLocal=true`, `Service.leftovers=true`,
	`Service.affinity=true`, `Service.affinity=true Service.affinityTimeout=9`, `Service.affinity=true Service.affinityTimeout=65536`,
	`Service.distribution="PreferClose"`, `Service.distribution="PreferSameNode"`, `Service.publishNotReady=true`, `Service.external=[0]`, `Service.external=[0,1]`,
	loadBalancerEdits, loadBalancerEdits + `Service.ingress=[{},{"address":1}]`, loadBalancerEdits + `Service.hostnameIngress=true`, loadBalancerEdits + `Service.noBalancerPorts=true`,
	loadBalancerEdits + `Service.sources=["everybody"]`, loadBalancerEdits + `Service.sources=["everybody","nobody"]`, loadBalancerEdits + `Ingress.mode="Proxy"`, loadBalancerEdits + `Ingress.hostname=true`,

	twoPortsEdit, twoPortsEdit + `Service.ports=[{},{},{"name":"c","protocol":"TCP"}]`, `Port.name="a"`, `Port.name="xxxxxxxxxxxxxxxa"`, `Port.protocol="UDP"`,
	`Port.number=53`, `Port.number=65535`, `Port.target=81`, `Port.target=65535`, `Port.targetByName=true`, `Port.appProtocol="http"`,
	`Port.nodePort=1`, `Port.nodePort=1 Port.sameAsNodePort=true`,

	`Slice.ports=[{},{"number":81}]`, `Slice.endpoints=[]`, `Slice.endpoints=[{},{"pod":1}]`, `Slice.endpoints=[{},{"pod":1},{"pod":2}]`, `Slice.targetRefs=true`,
	`Service.families="46" Slice.family=6`, `SlicePort.name="a"`, `SlicePort.number=0`, `SlicePort.number=65535`,
	`Endpoint.pod=1`, `Endpoint.pod=6`, `Endpoint.hostname="a"`, `Endpoint.ready=false`, `Endpoint.ready=null`, `Endpoint.terminating=true`,
	`Endpoint.terminating=true Endpoint.serving=false`, `Endpoint.node="none"`, `Endpoint.node="other"`, `Endpoint.zones=[0]`, `Endpoint.nodes=[0]`,

	`Probe.from="host"`, `Probe.from="backend"`, `Probe.from="outside"`, `Probe.from="outside-other"`, `Probe.from="outside-other" Probe.address=1`,
	`Probe.from="host" Probe.node=1`, twoPortsEdit + `Probe.port=1`, loadBalancerEdits + `Port.nodePort=1 Probe.to="nodePort"`, `Service.external=[0,1] Probe.to="externalIP" Probe.at=1`,
	`Service.families="46" Probe.family=6`, `then Port.number=81 Probe.former=true`, `Port.protocol="UDP" Probe.unconnected=true`,
	`Port.protocol="UDP" Probe.flow=true`, `Probe.samePort=true`, `Probe.wire="any"`,
}

// fieldsWithoutTrigger lists the scenario fields that triggers omits, keyed by the reason why bug.Settings need not record them.
var fieldsWithoutTrigger = map[string]string{
	"shrinking keeps it":                     "State.probes State.questions State.epilogue Service.id Slice.id Slice.service Probe.service",
	"scenarios with it are not shrunk":       "State.pods Service.provisioned Service.requests Service.singleAddressPool Service.pending",
	"it follows another field":               "SlicePort.protocol Endpoint.address",
	"it only picks one of equivalent values": "Ingress.address",
	"it changes only the number of requests": "Probe.brief",
}

func TestWhenExpressesEveryTriggerOfShrinking(t *testing.T) {
	covered, seen := map[string]bool{}, map[bug.Facts]string{}
	for _, trigger := range triggers {
		edits := strings.Fields(trigger)
		with, without := factsAfterEdits(t, edits), factsAfterEdits(t, edits[:len(edits)-1])
		if with == without || seen[with] != "" {
			t.Errorf("%s has the same settings as %s", trigger, cmp.Or(seen[with], "without its last edit"))
		}
		field, _, _ := strings.Cut(edits[len(edits)-1], "=")
		covered[field], seen[with] = true, trigger
	}
	for _, fields := range fieldsWithoutTrigger {
		for field := range strings.FieldsSeq(fields) {
			covered[field] = true
		}
	}
	for name, part := range partsOf(scenarioAfterEdits(t, strings.Fields(loadBalancerEdits))) {
		for _, field := range reflect.VisibleFields(reflect.TypeOf(part).Elem()) {
			if key, _, _ := strings.Cut(field.Tag.Get("json"), ","); !covered[name+"."+key] {
				t.Errorf("%s.%s needs a setting, and an example in triggers", name, key)
			}
		}
	}
}

// partsOf returns pointers to the first Service, Port, Slice and so on in the last state of s, keyed by type name.
func partsOf(s *scenario.Scenario) map[string]any {
	state := &s.States[len(s.States)-1]
	v, l := &state.Services[0], &state.Slices[0]
	parts := map[string]any{
		"Scenario": s, "State": state, "Node": &state.Node, "Service": v, "Port": &v.Ports[0], "Probe": &state.Probes[0],
		"Slice": l, "SlicePort": &l.Ports[0], "Endpoint": &l.Endpoints[0],
	}
	if len(v.Ingress) > 0 {
		parts["Ingress"] = &v.Ingress[0]
	}
	return parts
}

func scenarioAfterEdits(t *testing.T, edits []string) *scenario.Scenario {
	s, err := scenario.Parse([]byte(`{"states": [` + plainState + `]}`))
	for _, edit := range edits {
		if edit == "then" {
			s.States = append(s.States, scenario.Clone(s.States[0]))
			continue
		}
		field, value, _ := strings.Cut(edit, "=")
		part, key, _ := strings.Cut(field, ".")
		err = cmp.Or(err, json.Unmarshal(fmt.Appendf(nil, "{%q: %s}", key, value), partsOf(&s)[part]))
	}
	if err != nil {
		t.Fatal(edits, err)
	}
	return &s
}

// factsAfterEdits applies the edits to plainState, simulates writing that scenario to an API server, and returns the facts of the last probe.
func factsAfterEdits(t *testing.T, edits []string) bug.Facts {
	s, cluster := scenarioAfterEdits(t, edits), recap.NewCluster()
	both := func(n int) []netip.Addr {
		return []netip.Addr{netip.MustParseAddr(fmt.Sprint("10.0.0.", n)), netip.MustParseAddr(fmt.Sprint("fd00::", n))}
	}
	env := scenario.Environment{Namespace: "ns", HostPort: 9000, FreeNodePort: func() int32 { return 30000 }, FreeClusterIPs: func() []netip.Addr { return both(100) }}
	for i := range scenario.AllPods {
		node := i % scenario.Nodes
		env.Nodes[node] = candidate.Node{Name: fmt.Sprint("node-", node), Addresses: both(10 + node)}
		pod := candidate.Pod{PodName: candidate.PodName{Name: fmt.Sprint(i)}, Node: env.Nodes[node].Name, Addresses: both(20 + i), HostNetwork: i >= scenario.Backends}
		env.Backends, env.Externals = append(env.Backends, pod), append(env.Externals, both(30+i)...)
		cluster.FollowPod(transcript.Start, pod)
	}
	placement, assigned := env.Place(0, *s), map[string]int{}
	for index := range s.States {
		placement.ApplyWith(index, func(w scenario.Write) (stored *corev1.Service) {
			r := recap.Request{Method: http.MethodPost, Target: "/apis/discovery.k8s.io/v1/namespaces/ns/endpointslices"}
			r.Body, _ = json.Marshal(w.Object)
			r.Response = r.Body
			switch object := w.Object.(type) {
			case *corev1.Endpoints:
				r.Target = "/api/v1/namespaces/ns/endpoints"
			case *corev1.Service:
				r.Target, stored = "/api/v1/namespaces/ns/services", object.DeepCopy()
				assigned[object.Name] = cmp.Or(assigned[object.Name], 100+len(assigned))
				for _, a := range both(assigned[object.Name]) {
					stored.Spec.ClusterIPs = append(stored.Spec.ClusterIPs, a.String())
				}
				r.Response, _ = json.Marshal(stored)
			}
			if w.Remove {
				r.Method, r.Target = http.MethodDelete, r.Target+"/"+w.Object.GetName()
			} else if w.Patch != nil {
				r.Method, r.Target = http.MethodPut, r.Target+"/"+w.Object.GetName()
			}
			cluster.Follow(r)
			return stored
		})
	}
	p := lastProbe(*s)
	sent, exists := placement.Probe(p)
	if !exists {
		t.Fatalf("%s: no such address", edits)
	}
	from, to := verdict.Place{Kind: verdict.FromPod, Node: env.Nodes[p.Node].Name}, verdict.Place{}
	if p.From.External() {
		from.Kind = verdict.FromExternal
	} else if p.From == scenario.FromHost {
		from.Kind = verdict.FromNode
	}
	if p.To == scenario.ToNodePort {
		to = verdict.Place{Kind: verdict.ToNodePort, Node: env.Nodes[p.At].Name}
	}
	if p.SamePort {
		sent.SourcePort = 1
	}
	facts := cluster.Route(&sent, from, to).Facts
	facts.When.Add((&probeTrial{batchMember: &batchMember{Scenario: *s}, probe: p}).hiddenSettings(len(s.States) - 1))
	return facts
}
