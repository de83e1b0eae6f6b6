package scenario

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
)

const (
	serviceJSON     = `{"id":0,"type":"LoadBalancer","families":"4","ports":[{"protocol":"TCP","number":80}],"affinity":true,"external":[0],"ingress":[{"address":1}]`
	restOfStateJSON = `}],"slices":[{"id":0,"service":0,"family":4,"endpoints":[{"pod":1},{"pod":2,"zones":[1]}]}],` +
		`"probes":[{"from":"pod","node":0,"service":0,"port":0,"to":"externalIP","family":4}]}`
	// updateScenarioJSON is a scenario whose second state adds source ranges to a LoadBalancer Service.
	updateScenarioJSON = `{"states":[{"services":[` + serviceJSON + restOfStateJSON + `,{"services":[` + serviceJSON + `,"sources":["nobody"]` + restOfStateJSON + `]}`
)

func mustParse(t *testing.T, text string) Scenario {
	t.Helper()
	s, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func newTestEnvironment() *Environment {
	e := &Environment{Namespace: "ns", AddressOf: func(candidate.Client, corev1.IPFamily) netip.Addr { return netip.MustParseAddr("192.0.2.1") }}
	e.Externals = new(contract.ExternalAddresses).Take()
	return e
}

func TestInvalidInputIsNamed(t *testing.T) {
	for _, bad := range []struct{ from, to, want string }{
		{`"states"`, `"stages"`, "unknown field"},
		{`"id":0,"type"`, `"id":9,"type"`, "service 9"},
		{`"families":"4"`, `"families":"5"`, "families must be"},
		{`"families":"4"`, `"kind":"other"`, `unknown kind "other"`},
		{`"external":[0]`, `"external":[7]`, "external addresses must be below 4"},
		{`"service":0,"family":4`, `"service":3,"family":4`, "slice 0"},
		{`"pod":1`, `"address":8`, "pods must be below 8"},
		{`"zones":[1]`, `"zones":[4]`, "hints at most 3"},
		{`"node":0`, `"node":3`, "no such client or address"},
		{`"node":0`, `"former":true`, "state 0: probe"},
		{`"probes"`, `"questions":[{"type":"PTR","of":"endpoint","family":5}],"probes"`, "no such name or address"},
		{updateScenarioJSON, `{"states":[]}`, "at least one state"},
	} {
		if _, err := Parse([]byte(strings.Replace(updateScenarioJSON, bad.from, bad.to, 1))); err == nil || !strings.Contains(err.Error(), bad.want) {
			t.Errorf("%s: %v, want %s", bad.to, err, bad.want)
		}
	}
}

func TestAHintMayNameAZoneThatDoesNotExist(t *testing.T) {
	s := mustParse(t, strings.Replace(updateScenarioJSON, `"zones":[1]`, `"zones":[3]`, 1))
	if got := s.States[0].Slices[0].Endpoints[1].Zones[0]; got != Elsewhere {
		t.Errorf("zone %d, want %d", got, Elsewhere)
	}
}

func TestAnUpdateWritesOnlyWhatChanges(t *testing.T) {
	commands := newTestEnvironment().Commands(0, mustParse(t, updateScenarioJSON))
	want := `kubectl patch service -n ns s0-service-0 --type=merge -p '{"spec":{"loadBalancerSourceRanges":["203.0.113.0/24"]}}'`
	if len(commands) != 5 || !strings.Contains(commands[1], "--subresource=status") || commands[4] != want {
		t.Errorf("got\n%s", strings.Join(commands, "\n"))
	}
}

func TestAServiceIsRecreatedForAnImmutableField(t *testing.T) {
	s := mustParse(t, `{"states":[{"services":[{"id":0,"families":"4"}]},{"services":[{"id":0,"families":"64"}]}]}`)
	if commands := newTestEnvironment().Commands(0, s); len(commands) != 4 || commands[2] != "kubectl delete service -n ns s0-service-0" {
		t.Errorf("got\n%s", strings.Join(commands, "\n"))
	}
}

func TestIPv6FirstSwapsTheFamilies(t *testing.T) {
	e := newTestEnvironment()
	e.IPv6First = true
	if text := strings.Join(e.Commands(0, mustParse(t, updateScenarioJSON)), "\n"); strings.Contains(text, "IPv4") || strings.Contains(text, "198.") || strings.Contains(text, "203.") {
		t.Error(text)
	}
}

func TestNeighboringSlotsShareNoExternalAddress(t *testing.T) {
	e, seen := newTestEnvironment(), map[string]bool{}
	for slot := range e.Capacity() {
		for n := range Externals {
			seen[e.Place(5+slot, Scenario{}).externalIPsOf(n, []corev1.IPFamily{corev1.IPv4Protocol})[0]] = true
		}
	}
	if e.Capacity() != 24 || len(seen) != 24*Externals {
		t.Errorf("%d addresses in %d slots", len(seen), e.Capacity())
	}
}

func TestShrinkLeavesOneChangeAndOneProbe(t *testing.T) {
	// The simulated bug: source ranges are ignored if they are added later, and the Service has an endpoint.
	fails := func(s Scenario) bool {
		last := s.States[len(s.States)-1]
		return len(s.States) == 2 && len(s.States[0].Services) == 1 && s.States[0].Services[0].Sources == nil && last.Services[0].IsLoadBalancer() &&
			len(last.Services[0].Sources) > 0 && len(last.Slices) > 0 && len(last.Slices[0].Endpoints) > 0
	}
	for _, width := range []int{1, 8} {
		s, _ := Shrink(mustParse(t, updateScenarioJSON), true, width, func(_, _ Scenario) bool { return true }, func(candidates []Scenario) (results []*bool) {
			for _, c := range candidates {
				results = append(results, map[bool]*bool{true: new(true)}[fails(c)])
			}
			return results
		})
		data, _ := json.Marshal(s)
		if text := string(data); !fails(s) || countChanges(s) != 1 || countLastProbesAndQuestions(s) != 1 || strings.Count(text, `{"pod":0}`) != 2 ||
			strings.Contains(text, "affinity") || strings.Contains(text, "ingress") || strings.Contains(text, "zones") {
			t.Errorf("width %d: %s", width, data)
		}
	}
}

func TestShrinkKeepsTheExternalClientOfAnExternalIP(t *testing.T) {
	s := Scenario{States: []State{{
		Services: []Service{{Families: "4", Affinity: true, External: []int{0}, Ports: []Port{{Protocol: "TCP"}}}},
		Probes:   []Probe{{From: FromOutside, To: ToExternal, Family: 4}},
	}}}
	s, _ = Shrink(s, true, 1, func(_, c Scenario) bool { return c.States[0].Probes[0].To == ToExternal }, func([]Scenario) []*bool { return []*bool{new(true)} })
	if data, _ := json.Marshal(s); s.States[0].Probes[0].From != FromOutside || strings.Contains(string(data), "affinity") {
		t.Errorf("%s", data)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(updateScenarioJSON))
	f.Add([]byte(`{"states":[{"services":[{"id":0,"kind":"alias","target":"service 1"}],"questions":[{"service":2,"type":"A"}]}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := Parse(data)
		if err != nil {
			return
		}
		for _, command := range newTestEnvironment().Commands(0, s) {
			if strings.Contains(command, "\n") {
				t.Errorf("a command has several lines: %s", command)
			}
		}
	})
}

func TestTheOrderOfDeletion(t *testing.T) {
	const slice = `"slices":[{"id":0,"service":0,"family":4}]`
	verbs := func(next string) string {
		var all []string
		for _, c := range newTestEnvironment().Commands(0, mustParse(t, `{"states":[{"services":[{"id":0,"families":"4"}],`+slice+`},`+next+`]}`))[3:] {
			all = append(all, strings.Join(strings.Fields(c)[1:3], " "))
		}
		return strings.Join(all, ", ")
	}
	for next, want := range map[string]string{
		`{` + slice + `}`:      "delete service",
		`{}`:                   "delete service, delete endpointslice",
		`{"slicesFirst":true}`: "delete endpointslice, delete service",
		`{"services":[{"id":0,"families":"4","incarnation":1}],` + slice + `}`:                    "delete service, create -f",
		`{"services":[{"id":0,"families":"4","incarnation":1}],"slicesFirst":true,` + slice + `}`: "delete endpointslice, delete service, create -f, create -f",
		`{"services":[{"id":1,"families":"4","inherits":0}],` + slice + `}`:                       "delete service, add the, create -f",
	} {
		if got := verbs(next); got != want {
			t.Errorf("%s: %s, want %s", next, got, want)
		}
	}
}

func TestOnlyAnotherServiceExplainsARejectedNodePort(t *testing.T) {
	const requested, other = 31000, 31001
	state := `{"services":[{"id":0,"type":"NodePort","families":"4","ports":[{"protocol":"TCP","number":80,"nodePort":1},{"protocol":"TCP","number":81}]}]}`
	for _, c := range []struct {
		name        string
		holds, used int32
		lost        bool
	}{
		{"another Service has the port", other, requested, true},
		{"the port is free", other, other, false},
		{"the Service itself has the port", requested, requested, false},
	} {
		e := newTestEnvironment()
		e.FreeNodePort = func() int32 { return requested }
		p := e.Place(0, mustParse(t, `{"states":[`+state+`]}`))
		p.ApplyWith(0, func(w Write) *corev1.Service {
			stored := w.Object.(*corev1.Service).DeepCopy()
			stored.Spec.Ports[0].NodePort = c.holds
			return stored
		})
		if lost := p.LostNodePort(0, func(port int32) bool { return port == c.used }); lost != c.lost {
			t.Errorf("%s: lost is %t", c.name, lost)
		}
	}
}
