package recap

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// routeAfterUpdate creates a Service and its EndpointSlice, updates both by replacing pairs of old and new text in their JSON, and returns a probe's route.
func routeAfterUpdate(oldAndNew ...string) *Route {
	c := NewCluster()
	for i, pod := range []string{"near", "far"} {
		c.FollowPod(transcript.Start, candidate.Pod{PodName: candidate.PodName{Name: pod}, Node: pod, Addresses: []netip.Addr{netip.MustParseAddr(fmt.Sprint("10.1.0.", i))}})
	}
	for target, object := range map[string]string{
		"/api/v1/namespaces/ns/services/s": `{"metadata":{"namespace":"ns","name":"s"},"spec":{"clusterIPs":["10.96.0.1"],"ports":[{"port":80,"protocol":"TCP"}]}}`,
		"/apis/discovery.k8s.io/v1/namespaces/ns/endpointslices/l": `{"metadata":{"namespace":"ns","name":"l","labels":{"kubernetes.io/service-name":"s"}},
			"endpoints":[{"addresses":["10.1.0.0"],"nodeName":"near"}]}`,
	} {
		c.Follow(Request{Method: http.MethodPut, Target: target, Response: []byte(object)})
		c.Follow(Request{Method: http.MethodPut, Target: target, Response: []byte(strings.NewReplacer(oldAndNew...).Replace(object))})
	}
	return c.Route(&candidate.Probe{To: netip.MustParseAddrPort("10.96.0.1:80"), Protocol: "TCP"}, verdict.Place{Kind: verdict.FromPod, Node: "near"}, verdict.Place{})
}

func TestDetailsFollowFromTheObjects(t *testing.T) {
	for name, edit := range map[string][2]string{
		"labels":                       {`"name":"s"`, `"name":"s","labels":{"a":"b"}`},
		"afterSecondPort":              {`"ports":[`, `"ports":[{"port":1},{"port":2},`},
		"unlistedAddress":              {"80", "81"},
		"internalTrafficPolicyChanged": {`"spec":{`, `"spec":{"internalTrafficPolicy":"Local",`},
		"endpointRemoved":              {"10.1.0.0", "10.1.0.1"},
		"wrongNodeName":                {"near", "far"},
		"readinessChanged":             {`"near"`, `"near","conditions":{"ready":false}`},
	} {
		if standard := bug.Settings("").Get(name); routeAfterUpdate("", "").When.Get(name) != standard || routeAfterUpdate(edit[0], edit[1]).When.Get(name) == standard {
			t.Errorf("%s does not follow from %s", name, edit[1])
		}
	}
}

func TestAPassRulesOutOnlyWhatItCouldHaveShown(t *testing.T) {
	near := candidate.Outcome{Result: candidate.Answered, Pod: candidate.PodName{Name: "near"}}
	isNear := func(o candidate.Outcome) bool { return o == near }
	for further, want := range map[string]bool{"": false, `{"addresses":["10.1.0.1"],"conditions":{"ready":false}},`: true} {
		p := routeAfterUpdate(`"endpoints":[`, `"endpoints":[`+further).Pass(Expectation{Accepts: isNear, Sticky: isNear}, []candidate.Outcome{near})
		if p.RulesOut.Has(bug.UnreadyEndpoint) != want || !p.RulesOut.Has(bug.NoAnswer) || !p.Sampled {
			t.Errorf("%+v", p)
		}
	}
}

func TestAPassSaysNothingAboutAnEndpointThatTwoRulesExclude(t *testing.T) {
	near := candidate.Outcome{Result: candidate.Answered, Pod: candidate.PodName{Name: "near"}}
	isNear := func(o candidate.Outcome) bool { return o == near }
	for far, want := range map[string]bool{
		``:                                     true,
		`,"conditions":{"ready":false}`:        false,
		`,"hints":{"forZones":[{"name":"b"}]}`: false,
		`,"conditions":{"ready":false,"serving":true,"terminating":true}`: false,
	} {
		route := routeAfterUpdate(`"spec":{`, `"spec":{"internalTrafficPolicy":"Local",`, `"endpoints":[`, `"endpoints":[{"addresses":["10.1.0.1"],"nodeName":"far"`+far+`},`)
		p := route.Pass(Expectation{Accepts: isNear, Sticky: isNear}, []candidate.Outcome{near})
		if p.RulesOut.Has(bug.RemoteEndpoint) != want || p.RulesOut.Has(bug.UnreadyEndpoint) || p.RulesOut.Has(bug.TerminatingEndpoint) || !p.RulesOut.Has(bug.NoAnswer) {
			t.Errorf("with a remote endpoint%s, the pass rules out %v", far, p.RulesOut.List())
		}
	}
}
