package recap

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const servicesPath = "/api/v1/namespaces/n/services"

func serviceJSON(name, spec string) []byte {
	return fmt.Appendf(nil, `{"kind":"Service","metadata":{"namespace":"n","name":%q,"uid":"1"},"spec":{%s}}`, name, spec)
}

func TestTheContextOfTraffic(t *testing.T) {
	const fields = `"type":"NodePort","clusterIP":"10.96.0.7","clusterIPs":["10.96.0.7"],"selector":{"app":"web"},"sessionAffinity":"None",` +
		`"ports":[{"port":80,"protocol":"TCP","nodePort":30007}],"internalTrafficPolicy":`
	var log history.Log
	for i, app := range []string{"web", "web", "other"} {
		log.Add(history.Pod{Action: transcript.Start, Pod: candidate.Pod{
			PodName: candidate.PodName{Namespace: "n", Name: fmt.Sprint("pod-", i)}, Node: fmt.Sprint("node-", i), Labels: map[string]string{"app": app},
			Addresses: []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})},
		}})
	}
	log.Add(&history.Request{Code: 200, Method: "POST", Target: servicesPath, Response: serviceJSON("web", fields+`"Cluster"`)})
	log.Add(&history.Request{Code: 200, Method: "POST", Target: "/apis/discovery.k8s.io/v1/namespaces/n/endpointslices", Response: []byte(
		`{"metadata":{"name":"more","labels":{"kubernetes.io/service-name":"web"}},"addressType":"IPv4","endpoints":[{"addresses":["10.0.0.2"],"conditions":{"ready":true}}]}`)})
	log.Add(history.Assertion{Held: true})
	log.Add(&history.Request{Code: 200, Method: "PATCH", Target: servicesPath + "/web", Response: serviceJSON("web", fields+`"Local"`)})
	log.Add(history.Pod{Action: transcript.Unready, Pod: candidate.Pod{PodName: candidate.PodName{Namespace: "n", Name: "pod-1"}}})

	cases := []verdict.Case{{Destination: verdict.Place{Kind: verdict.ToNode, Address: "172.30.0.2:30007"}}}
	got := Traffic(log.History(), cases)
	if to := cases[0].Destination; to.Kind != verdict.ToNodePort || to.Name != "web" {
		t.Errorf("the destination is %+v", to)
	}
	want := &verdict.Context{
		Services: []verdict.Service{{
			Name: "web", Settings: []string{"type: NodePort", "clusterIP: 10.96.0.7", "selector: {app: web}", "ports: [{port: 80, nodePort: 30007}]", "internalTrafficPolicy: Local"},
			Backends: []verdict.Backend{
				{Name: "pod-0", Node: "node-0"}, {Name: "pod-1", Node: "node-1", Settings: []string{"not ready"}},
				{Name: "pod-2", Node: "node-2", Settings: []string{"nodeName: unset"}, In: "EndpointSlice more"},
			},
		}},
		Steps: []string{trafficPassed, "updated Service web to internalTrafficPolicy: Local (was Cluster)", "pod pod-1 stopped being ready"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestStepsLeaveOutUnrelatedRequestsAndFoldLoops(t *testing.T) {
	create := func(name, sent, ip string) *history.Request {
		return &history.Request{
			Method: "POST", Target: servicesPath, Code: 201, Body: serviceJSON(name, sent), Response: serviceJSON(name, `"clusterIP":"`+ip+`"`),
		}
	}
	var h history.History
	for i := range 20 {
		h = h.With(create(fmt.Sprint("s-", i), "", fmt.Sprint("10.96.0.", 100+i)))
	}
	h = h.With(create("second", `"clusterIP":"10.96.0.103"`, "10.96.0.103"))
	h = h.With(history.Mismatch{Request: history.Last[*history.Request](h), Message: "wrong"}).With(create("later", "", "10.96.0.200"))
	const wrong = "create Service second with clusterIP: 10.96.0.103 → 201 Created"
	for id, want := range map[spec.ID][]string{
		"api-": {"create Service s-3 with default settings → 201 Created, cluster IP 10.96.0.103", wrong},
		"alloc-": {
			"create Service s-0 with default settings → 201 Created, cluster IP 10.96.0.100",
			"19 more like it; the last: 201 Created, cluster IP 10.96.0.119", wrong,
		},
	} {
		if got := API(h, &verdict.Outcome{Requirement: id, Evidence: "wrong"}, nil, "").Steps; !reflect.DeepEqual(got, want) {
			t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

func TestOnlyASettingThatIsMissingIsNamed(t *testing.T) {
	context := func(settings ...string) *verdict.Context {
		return &verdict.Context{Services: []verdict.Service{{Settings: settings}}}
	}
	if got := Lacking(context("a: 1", "b: 2"), context("a: 1")); !slices.Equal(got, []string{"b: 2"}) {
		t.Errorf("without b: %q", got)
	}
	if got := Lacking(context("a: 1", "b: 2", "a: 1", "b: 2"), context()); !slices.Equal(got, []string{"a: 1", "b: 2"}) {
		t.Errorf("without two of each: %q", got)
	}
	if got := Lacking(context("a: 1", "b: 2"), context("a: 3")); len(got) > 0 {
		t.Errorf("with another a: %q", got)
	}
}

// FuzzRequests checks that a failure can be described for any request or response body.
func FuzzRequests(f *testing.F) {
	f.Add(servicesPath, serviceJSON("a", `"ports":[{"port":80}]`))
	f.Add("/apis/discovery.k8s.io/v1/namespaces/n/endpointslices/a", []byte(`{"endpoints":[null,{"addresses":[""]}]}`))
	f.Add(servicesPath+"/a/status?dryRun=All", []byte("null"))
	f.Fuzz(func(t *testing.T, target string, body []byte) {
		var log history.Log
		for _, method := range []string{"POST", "PUT", "PATCH", "DELETE"} {
			log.Add(&history.Request{Method: method, Target: target, Code: 200, Body: body, Response: body})
		}
		h := log.History()
		if len(Traffic(h, nil).Steps) == 0 && h.Requests()[0].Writes() || len(API(h, &verdict.Outcome{}, nil, "").Steps) == 0 {
			t.Error("the deletion is no step")
		}
	})
}

func TestNeedsLeavesOutASetThatContainsAnother(t *testing.T) {
	got := Needs([][]string{{"a", "b"}, nil, {"b"}, {"c", "d"}, {"b"}})
	if want := []string{"b", "c and d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCommandsKeepTheSetupAndCollapseLoops(t *testing.T) {
	var log history.Log
	log.Add(&history.Request{Method: "DELETE", Target: "/setup"})
	log.Add(&history.Request{Method: "GET", Target: "/early"})
	for i := range 100 {
		log.Add(&history.Request{Method: "DELETE", Target: fmt.Sprint("/fill-", i)})
	}
	log.Add(&history.Request{Server: "second API server", Method: "GET", Target: "/late"})
	want := []string{
		"kubectl delete --raw '/setup'", "kubectl delete --raw '/fill-0'", "kubectl delete --raw '/fill-1'", "# and 98 more like it",
		"kubectl get --raw '/late' # through the second API server",
	}
	if got := Commands(log.History(), 30); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if got := Commands(log.History(), 3); !slices.Equal(got, []string{want[0], "# more requests are left out", want[4]}) {
		t.Errorf("with a limit of 3, got %q", got)
	}
}
