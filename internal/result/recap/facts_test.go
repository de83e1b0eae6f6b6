package recap

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestACaseHasTheFactsOfItsOwnService(t *testing.T) {
	c := newCluster()
	name := func(pod string) candidate.PodName { return candidate.PodName{Namespace: "ns", Name: pod} }
	for i, pod := range []string{"near", "far", "unready", "foreign"} {
		c.followPod(transcript.Start, candidate.Pod{
			PodName: name(pod), Node: pod, Unready: pod == "unready", Labels: map[string]string{"app": fmt.Sprint(i < 3)},
			Addresses: []netip.Addr{netip.AddrFrom4([4]byte{10, 1, 0, byte(i)})}, Ports: []candidate.PodPort{{Number: 8080}},
		})
	}
	for i, setting := range []string{`"internalTrafficPolicy":"Local"`, `"sessionAffinity":"ClientIP"`} {
		c.follow(&history.Request{Code: 200, Method: http.MethodPost, Target: "/api/v1/namespaces/ns/services", Response: fmt.Appendf(nil,
			`{"metadata":{"namespace":"ns","name":"s%d"},"spec":{"clusterIPs":["10.96.0.%[1]d"],"selector":{"app":"true"},%s}}`, i, setting)})
	}
	by := func(pod string, port int) candidate.Outcome {
		return candidate.Outcome{Result: candidate.Answered, Pod: name(pod), PodPort: port}
	}
	want := Expectation{Accepts: func(o candidate.Outcome) bool { return o == by("near", 8080) }}
	for to, service := range map[string][2]string{"10.96.0.0:80": {"internalTrafficPolicy=Local", bug.RemoteEndpoint}, "10.96.0.1:80": {"sessionAffinity=ClientIP", bug.WrongEndpoint}} {
		route := c.Route(&candidate.Probe{To: netip.MustParseAddrPort(to)}, verdict.Place{Kind: verdict.FromPod, Node: "near"}, verdict.Place{})
		if bug.Set(route.When) != bug.SetOf(service[0], "unreadyEndpoints=some") || route.To != "clusterIP" {
			t.Errorf("%s: %+v", to, route.Facts)
		}
		for kind, o := range map[string]candidate.Outcome{
			service[1]: by("far", 8080), bug.UnreadyEndpoint: by("unready", 8080), bug.NonEndpoint: by("foreign", 8080),
			bug.WrongPort: by("near", 80), bug.NoAnswer: {Result: candidate.Refused},
		} {
			if got := route.WrongResult(want, []candidate.Outcome{by("near", 8080), {Result: candidate.Dropped}, o}); got != kind {
				t.Errorf("%s: got %s, want %s", to, got, kind)
			}
		}
	}
}

func TestAnAddressThatStaysWithItsPreviousServiceIsOneBug(t *testing.T) {
	c := newCluster()
	by := map[string]candidate.Outcome{}
	for i, app := range []string{"old", "new", "foreign"} {
		pod := candidate.Pod{
			PodName: candidate.PodName{Namespace: "ns", Name: app}, Labels: map[string]string{"app": app}, Addresses: []netip.Addr{netip.AddrFrom4([4]byte{10, 1, 0, byte(i)})},
		}
		c.followPod(transcript.Start, pod)
		by[app] = candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName}
	}
	store := func(app, ip string) {
		c.follow(&history.Request{Code: 200, Method: http.MethodPut, Target: "/api/v1/namespaces/ns/services/" + app, Response: fmt.Appendf(nil,
			`{"metadata":{"namespace":"ns","name":%q},"spec":{"externalIPs":[%q],"ports":[{"port":80}],"selector":{"app":%[1]q}}}`, app, ip)})
	}
	facts := func(app string) bug.Facts {
		route := c.Route(&candidate.Probe{To: netip.MustParseAddrPort("192.0.2.1:80")}, verdict.Place{Kind: verdict.FromPod}, verdict.Place{})
		route.Observed = route.WrongResult(Expectation{Accepts: func(o candidate.Outcome) bool { return o == by["new"] }}, []candidate.Outcome{by[app]})
		return route.Facts
	}
	store("old", "192.0.2.1")
	store("old", "192.0.2.2")
	store("new", "192.0.2.1")
	entry := bug.Bug{Requirement: spec.ProxyExternalIPShared, Pattern: bug.Pattern{When: "updated=true", Observed: bug.PreviousService}}
	if f := facts("old"); !entry.Covers(spec.ProxyAddressWithdrawn, f) {
		t.Errorf("the entry does not cover an answer from the previous Service: %+v", f)
	}
	if f := facts("foreign"); f.Observed != bug.NonEndpoint || entry.Covers(entry.Requirement, f) {
		t.Errorf("an answer from a third Service: %+v", f)
	}
	c.follow(&history.Request{Code: 200, Method: http.MethodDelete, Target: "/api/v1/namespaces/ns/services/old"})
	if f := facts("old"); f.Observed != bug.NonEndpoint {
		t.Errorf("an answer from a deleted Service: %+v", f)
	}
}

func TestTheModelKnowsAServiceThatTheLogHasForgotten(t *testing.T) {
	var m Model
	log := history.Log{Traffic: true, BeforeForgetting: func(h history.History) { m.At(h, func(*Cluster) {}) }}
	for range 100 {
		log.Add(history.Action("set-up"))
	}
	log.Add(&history.Request{Method: http.MethodPost, Target: servicesPath, Code: 201, Response: serviceJSON("web", `"sessionAffinity":"ClientIP"`)})
	for passed := make([]history.Passed, 1000); len(log.History().Requests()) > 0; {
		log.Add(history.Assertion{Passed: passed})
	}
	m.At(log.History(), func(c *Cluster) {
		if got := c.Named("web.n.svc"); got != "sessionAffinity=ClientIP" {
			t.Errorf("got %q", got)
		}
	})
}
