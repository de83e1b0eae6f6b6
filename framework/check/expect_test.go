package check

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/formatter"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// scriptedCandidate is a fake implementation under test. Each test sets its fields to control how the data plane responds.
type scriptedCandidate struct {
	api *httptest.Server

	mu             sync.Mutex
	pods           map[netip.Addr]candidate.Pod
	respond        func(p candidate.Probe, request int) candidate.Outcome // the outcome of each request; nil means respondWithoutProxy
	resolver       func(candidate.Question) candidate.Resolution
	nextClusterIPs []string            // the cluster IPs for the next Services, in order
	readyAddresses func() []netip.Addr // returns the ready addresses in EndpointSlices; nil lists none
	calls          int                 // the number of calls to Send and Resolve
	virtualTime    time.Duration       // time on the virtual clock
}

const forbiddenPath = "/api/v1/namespaces/forbidden/services/there/proxy/"

// cannedResponses maps a URL path to the fake API server's responses, in order. The last response is repeated.
var cannedResponses = map[string][]string{
	forbiddenPath:                       {`{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403,"details":{"kind":"services"}}`},
	"/api/v1/namespaces/denied/pods":    {`{"kind":"Status","apiVersion":"v1","status":"Failure","code":400,"message":"admission webhook \"no.pods\" denied the request: none here"}`},
	"/api/v1/namespaces/deaf/pods":      {`{"kind":"Status","apiVersion":"v1","status":"Failure","code":500,"message":"Internal error occurred: failed calling webhook \"no.pods\": EOF"}`},
	"/api/v1/namespaces/against/pods":   {`{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Invalid","code":422,"message":"pods \"a\" is forbidden: ValidatingAdmissionPolicy 'no' with binding 'pods' denied request: no"}`},
	"/api/v1/namespaces/away/pods":      {`{"kind":"Status","apiVersion":"v1","status":"Failure","code":504,"message":"Timeout: request did not complete"}`},
	"/api/v1/namespaces/overrun/pods":   {`{"kind":"Status","apiVersion":"v1","status":"Failure","code":429}`, `{"kind":"PodList","apiVersion":"v1","code":200}`},
	"/api/v1/namespaces/slow/pods":      {`{"kind":"Status","apiVersion":"v1","status":"Failure","code":504}`, `{"kind":"PodList","apiVersion":"v1","code":200}`},
	"/api/v1/namespaces/slower/pods":    {`{"kind":"Status","apiVersion":"v1","status":"Failure","code":504}`, `{"kind":"PodList","apiVersion":"v1","code":200}`},
	"/api/v1/namespaces/stuck/pods":     {`{"kind":"Status","apiVersion":"v1","status":"Failure","code":500,"message":"etcdserver: request timed out"}`},
	"/api/v1/namespaces/own/proxy/busy": {`{"kind":"Status","apiVersion":"v1","status":"Failure","code":503}`},
}

func newScriptedCandidate() *scriptedCandidate {
	s := &scriptedCandidate{}
	asked := map[string]int{}
	api := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if answers := cannedResponses[r.URL.Path]; answers != nil {
			s.mu.Lock()
			answer := answers[min(asked[r.URL.Path], len(answers)-1)]
			asked[r.URL.Path]++
			s.mu.Unlock()
			var status struct{ Code int }
			_ = json.Unmarshal([]byte(answer), &status)
			w.WriteHeader(status.Code)
			_, _ = io.WriteString(w, answer)
			return
		}
		if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/services") {
			s.mu.Lock()
			defer s.mu.Unlock()
			ip := "10.96.0.99" // used once nextClusterIPs is empty
			if len(s.nextClusterIPs) > 0 {
				ip, s.nextClusterIPs = s.nextClusterIPs[0], s.nextClusterIPs[1:]
			}
			var sent corev1.Service
			_ = json.NewDecoder(r.Body).Decode(&sent)
			_ = json.NewEncoder(w).Encode(map[string]any{"kind": "Service", "apiVersion": "v1", "spec": map[string]any{"clusterIP": ip, "ports": sent.Spec.Ports}})
			return
		}
		if strings.HasSuffix(r.URL.Path, "/endpointslices") {
			s.mu.Lock()
			defer s.mu.Unlock()
			var endpoints []map[string]any
			if s.readyAddresses != nil {
				for _, a := range s.readyAddresses() {
					endpoints = append(endpoints, map[string]any{"addresses": []string{a.String()}, "conditions": map[string]any{"ready": true}})
				}
			}
			_ = json.NewEncoder(w).Encode(map[string]any{"kind": "EndpointSliceList", "apiVersion": "discovery.k8s.io/v1", "items": []any{map[string]any{"endpoints": endpoints}}})
			return
		}
		kind := map[bool]string{true: "ServiceList", false: "Namespace"}[strings.HasSuffix(r.URL.Path, "/services")]
		_ = json.NewEncoder(w).Encode(map[string]any{"kind": kind, "apiVersion": "v1", "metadata": map[string]any{}})
	}
	s.api = httptest.NewServer(http.HandlerFunc(api))
	return s
}

func (s *scriptedCandidate) Describe() candidate.Description {
	return candidate.Description{Implementation: "scripted", Version: "v1.37.1", Capabilities: []spec.Capability{spec.DataPlane, spec.VirtualClock},
		Declarations: map[spec.Declarable]string{spec.HostAccess: "served"}}
}
func (s *scriptedCandidate) Close(context.Context) error { return nil }
func (s *scriptedCandidate) ControlPlane(context.Context, candidate.Request) (candidate.ControlPlane, error) {
	return nil, candidate.Unavailable("data planes only")
}

// DataPlane resets the fake's pods, traffic responses and counters for each check.
func (s *scriptedCandidate) DataPlane(context.Context, candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pods, s.respond, s.readyAddresses, s.calls, s.virtualTime = map[netip.Addr]candidate.Pod{}, nil, nil, 0, 0
	return &scriptedDataPlane{scriptedCandidate: s}, nil
}

// scriptedDataPlane panics if a check calls a method that is not implemented here.
type scriptedDataPlane struct {
	candidate.DataPlane
	*scriptedCandidate
}

func (p *scriptedDataPlane) Access() candidate.Access { return candidate.Access{URL: p.api.URL} }
func (p *scriptedDataPlane) ServiceCIDRs() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("10.96.0.0/24")}
}
func (p *scriptedDataPlane) NodePorts() (first, last int) { return 30000, 32767 }
func (p *scriptedDataPlane) Nodes() []candidate.Node {
	return []candidate.Node{{Name: "node-0"}, {Name: "node-1"}, {Name: "node-2"}}
}
func (p *scriptedDataPlane) ExternalAddresses() []netip.Addr { return nil }
func (p *scriptedDataPlane) Release()                        {}
func (p *scriptedDataPlane) Diagnose(_ context.Context, a netip.AddrPort) (string, error) {
	return "the rules of " + a.String(), nil
}

func (p *scriptedDataPlane) StartPod(_ context.Context, pod candidate.Pod) (candidate.Pod, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := netip.AddrFrom4([4]byte{10, 1, 0, byte(1 + len(p.pods))})
	pod.Addresses = []netip.Addr{a}
	p.pods[a] = pod
	return pod, nil
}

func (p *scriptedDataPlane) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	p.mu.Lock()
	name := candidate.PodName{Namespace: "elsewhere", Name: node + "-client-" + strconv.Itoa(1+len(p.pods))}
	p.mu.Unlock()
	return p.StartPod(ctx, candidate.Pod{PodName: name, Node: node, Ports: ports})
}

func (p *scriptedDataPlane) Pass(_ context.Context, d time.Duration) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.virtualTime += d
	return nil
}

func (p *scriptedDataPlane) Send(_ context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls++
	outcomes := make([][]candidate.Outcome, len(probes))
	for i, probe := range probes {
		for request := range max(1, probe.Count) {
			if p.respond != nil {
				outcomes[i] = append(outcomes[i], p.respond(probe, request))
			} else {
				outcomes[i] = append(outcomes[i], p.respondWithoutProxy(probe))
			}
		}
	}
	return outcomes, nil
}

// respondWithoutProxy behaves like a network without a proxy: pod IPs answer, and everything else is dropped.
func (s *scriptedCandidate) respondWithoutProxy(p candidate.Probe) candidate.Outcome {
	pod, ok := s.pods[p.To.Addr()]
	switch {
	case !ok:
		return outcomeWith(candidate.Dropped)
	case int(p.To.Port()) != BackendPort:
		return outcomeWith(candidate.Refused)
	}
	return candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName, PodPort: BackendPort, Source: netip.MustParseAddrPort("10.0.0.1:40000")}
}

var (
	fakeCandidate = newScriptedCandidate()
	serviceVIP    = netip.MustParseAddrPort("10.96.0.7:80")
)

type wantResult struct {
	verdict         result.Verdict
	reason          string   // a prefix of the reason
	message         []string // parts of the failure message, in order
	extraAssertions func(t *testing.T, f checkRun)
}

var wantResults = map[string]wantResult{}

// declareCheck declares a check, and records the result that TestDemandsOnTrafficAreJudged expects of it.
func declareCheck(text string, body TrafficBody, want wantResult) {
	const id = "proxy-clusterip-reachable"
	wantResults[id+": "+text] = want
	It(id, text, body)
}

func hasControlEvidence(r *result.Result) bool {
	return slices.ContainsFunc(r.Evidence, func(e result.Evidence) bool { return e.Name == "controls" })
}

var _ = ginkgo.Describe("a demand on traffic", func() {
	silence := Case{From: Host("node-0"), To: serviceVIP, Want: Dropped()}

	declareCheck("that is silent holds beside controls", func(ctx context.Context, net *Network) {
		net.Expect(ctx, "nothing", silence)
	}, wantResult{verdict: result.Conformant, extraAssertions: func(t *testing.T, f checkRun) {
		if !hasControlEvidence(f.Result) {
			t.Errorf("no controls among %+v", f.Evidence)
		}
	}})
	declareCheck("that is silent is not proven by a client that reaches nothing", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(candidate.Probe, int) candidate.Outcome { return outcomeWith(candidate.Dropped) }
		net.Expect(ctx, "nothing", silence)
	}, wantResult{verdict: result.Unknown, reason: "positive control: the client (host of node-0) cannot reach pod control-"})
	declareCheck("that is silent and must hold at once is not proven by a client that reaches nothing", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(candidate.Probe, int) candidate.Outcome { return outcomeWith(candidate.Refused) }
		net.ExpectNow(ctx, "nothing", Case{From: Outside("node-1"), To: serviceVIP, Want: Unanswered()})
	}, wantResult{verdict: result.Unknown, reason: "positive control: the client (external client via node-1) cannot reach pod control-"})
	declareCheck("that is silent is not proven where the wrong pod answers the control", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To == serviceVIP {
				return outcomeWith(candidate.Dropped)
			}
			return answerFrom("another")
		}
		net.Expect(ctx, "nothing", silence)
	}, wantResult{verdict: result.Unknown, reason: "positive control: "})
	declareCheck("that is silent is not proven where everything is answered", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To == serviceVIP {
				return outcomeWith(candidate.Dropped)
			}
			p.To = netip.AddrPortFrom(p.To.Addr(), BackendPort)
			return fakeCandidate.respondWithoutProxy(p)
		}
		net.Expect(ctx, "nothing", silence)
	}, wantResult{verdict: result.Unknown, reason: "negative control: the client (host of node-0) got a response from 10.1.0.1:9"})
	declareCheck("that is silent and unmet is no violation for a client that reaches nothing", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(candidate.Probe, int) candidate.Outcome { return outcomeWith(candidate.Dropped) }
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: ConnectionRefused()})
	}, wantResult{verdict: result.Unknown, reason: "positive control: "})
	routerErrors := func(refused candidate.Result) func(candidate.Probe, int) candidate.Outcome {
		return func(p candidate.Probe, _ int) candidate.Outcome {
			o := fakeCandidate.respondWithoutProxy(p)
			switch {
			case p.To == serviceVIP:
				return outcomeWith(candidate.Unreachable)
			case o.Result == candidate.Dropped: // an unassigned address
				return outcomeWith(refused)
			}
			return o
		}
	}
	declareCheck("to be refused is met by the ICMP error of a network that leaves others without answer", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = routerErrors(candidate.Dropped)
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: ConnectionRefused()})
	}, wantResult{verdict: result.Conformant})
	declareCheck("to be refused is met by another ICMP error than the network has for everybody", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, request int) candidate.Outcome {
			o := routerErrors(candidate.Unreachable)(p, request)
			if p.To == serviceVIP {
				o.Error = "no route to host"
			}
			return o
		}
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: ConnectionRefused()})
	}, wantResult{verdict: result.Conformant})
	declareCheck("to be refused is not met by what the network says of everybody", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = routerErrors(candidate.Unreachable)
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: AllOf(ConnectionRefused(), Unanswered())})
	}, wantResult{verdict: result.NonConformant, message: []string{"2× unreachable, like any unassigned address"}})
	declareCheck("is undecided for a pod that does not reach another by the protocol either", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.Protocol == corev1.ProtocolUDP {
				return outcomeWith(candidate.Dropped)
			}
			return fakeCandidate.respondWithoutProxy(p)
		}
		net.Expect(ctx, "nothing", Case{From: net.ClientPod(ctx, "node-0"), To: serviceVIP, Protocol: corev1.ProtocolUDP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.Unknown, reason: "positive control: the client (pod node-0-client-"})
	declareCheck("that is silent is not proven by a client that reaches itself alone", func(ctx context.Context, net *Network) {
		self := net.ClientPod(ctx, "node-1")
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if pod := fakeCandidate.pods[p.To.Addr()]; pod.PodName != self.Pod {
				return outcomeWith(candidate.Dropped)
			}
			return fakeCandidate.respondWithoutProxy(p)
		}
		net.Expect(ctx, "nothing", Case{From: self, To: serviceVIP, Want: Dropped()})
	}, wantResult{verdict: result.Unknown, reason: "positive control: the client (pod node-1-client-"})
	lossy := func(every int, patient bool) func(candidate.Probe, int) candidate.Outcome {
		sent := 0
		return func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To != serviceVIP {
				return fakeCandidate.respondWithoutProxy(p)
			}
			sent++
			if sent%every == 0 && (p.Timeout != LossTimeout || !patient) {
				return outcomeWith(candidate.Dropped)
			}
			return answerFrom("a")
		}
	}
	declareCheck("is not violated by a packet that is lost once", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = lossy(24, true)
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a")), Shots: 24})
	}, wantResult{verdict: result.Conformant, extraAssertions: func(t *testing.T, f checkRun) {
		if !slices.ContainsFunc(f.Evidence, func(e result.Evidence) bool { return e.Name == "lost packets" }) {
			t.Errorf("the loss is not among the evidence: %+v", f.Evidence)
		}
	}})
	// Linux sends a peer one ICMP error a second. Retransmitted datagrams eventually get one, unless the proxy drops them.
	rateLimited := func(drops bool) func(candidate.Probe, int) candidate.Outcome {
		return func(p candidate.Probe, request int) candidate.Outcome {
			switch {
			case p.To != serviceVIP:
				return fakeCandidate.respondWithoutProxy(p)
			case drops || request > 0 && p.Timeout/time.Duration(1+p.Repeats) < time.Second:
				return outcomeWith(candidate.Dropped)
			}
			return outcomeWith(candidate.Refused)
		}
	}
	refused := Case{From: Host("node-0"), To: serviceVIP, Protocol: corev1.ProtocolUDP, Want: ConnectionRefused()}
	declareCheck("to be refused is met by a kernel that tells a peer once a second", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = rateLimited(false)
		net.Expect(ctx, "nothing", refused)
	}, wantResult{verdict: result.Conformant})
	refusedConnection := refused
	refusedConnection.Protocol = corev1.ProtocolTCP
	declareCheck("to be refused is met by a kernel that tells a peer once a second, when it connects", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = rateLimited(false)
		net.Expect(ctx, "nothing", refusedConnection)
	}, wantResult{verdict: result.Conformant})
	for verdict, drops := range map[result.Verdict]bool{result.Conformant: false, result.NonConformant: true} {
		declareCheck("to be refused on a port whose ICMP errors another port used up, or that drops, is "+string(verdict), func(ctx context.Context, net *Network) {
			starved := refusedConnection
			starved.To = netip.AddrPortFrom(serviceVIP.Addr(), serviceVIP.Port()+1)
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				switch {
				case p.To.Addr() != serviceVIP.Addr():
					return fakeCandidate.respondWithoutProxy(p)
				case p.To == starved.To && (drops || p.Timeout < LossTimeout):
					return outcomeWith(candidate.Dropped)
				}
				return outcomeWith(candidate.Refused)
			}
			net.Expect(ctx, "nothing", refusedConnection, starved)
		}, wantResult{verdict: verdict})
	}
	declareCheck("to be refused is violated by who drops every second connection", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, request int) candidate.Outcome {
			switch {
			case p.To != serviceVIP:
				return fakeCandidate.respondWithoutProxy(p)
			case request%2 > 0:
				return outcomeWith(candidate.Dropped)
			}
			return outcomeWith(candidate.Refused)
		}
		net.Expect(ctx, "nothing", refusedConnection)
	}, wantResult{verdict: result.NonConformant, message: []string{"1× dropped"}})
	declareCheck("to be refused is violated by who drops", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = rateLimited(true)
		net.Expect(ctx, "nothing", refused)
	}, wantResult{verdict: result.NonConformant, message: []string{"2× dropped"}})
	declareCheck("is undecided where the network accepts what nobody has", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if o := fakeCandidate.respondWithoutProxy(p); o.Result == candidate.Answered {
				return o
			}
			return candidate.Outcome{Result: candidate.Reset, Stranger: true}
		}
		net.Expect(ctx, "nothing", Case{From: net.ClientPod(ctx, "node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.Unknown, reason: "negative control: the client (pod node-0-client-"})
	declareCheck("is violated where a stranger accepts what somebody has", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To == serviceVIP {
				return candidate.Outcome{Result: candidate.Reset, Stranger: true}
			}
			return fakeCandidate.respondWithoutProxy(p)
		}
		net.Expect(ctx, "nothing", Case{From: net.ClientPod(ctx, "node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.NonConformant, message: []string{"accepted by an unexpected responder, then reset"}})
	declareCheck("is violated by packets that are lost again", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = lossy(24, false)
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a")), Shots: 24})
	}, wantResult{verdict: result.NonConformant, message: []string{"23× by a", "1× dropped"}})
	declareCheck("is violated by one packet that is lost where every one counts", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = lossy(24, true)
		net.ExpectNow(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a")), Shots: 24})
		fakeCandidate.respond = func(p candidate.Probe, request int) candidate.Outcome {
			if request == 3 {
				return outcomeWith(candidate.Dropped)
			}
			return answerFrom("a")
		}
		net.ExpectNow(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a")), Shots: 24})
	}, wantResult{verdict: result.NonConformant, message: []string{"23× by a", "1× dropped"}})
	declareCheck("is violated by an answer that a lost packet stands beside", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, request int) candidate.Outcome {
			switch {
			case request == 3:
				return outcomeWith(candidate.Dropped)
			case request == 4 && p.Timeout != LossTimeout:
				return answerFrom("wrong")
			}
			return answerFrom("a")
		}
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a")), Shots: 24})
	}, wantResult{verdict: result.NonConformant, message: []string{"1× dropped", "by wrong"}})
	declareCheck("is undecided for a client outside that does not reach a pod either", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(candidate.Probe, int) candidate.Outcome { return outcomeWith(candidate.Dropped) }
		net.Expect(ctx, "nothing", Case{From: Outside("node-1"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.Unknown, reason: "positive control: the client (external client via node-1) cannot reach pod control-"})
	external := netip.MustParseAddrPort("198.19.0.1:80")
	for _, witnesses := range []bool{false, true} {
		want := wantResult{verdict: result.NonConformant, message: []string{"dropped"}}
		if witnesses {
			want = wantResult{verdict: result.Unknown, reason: "positive control: the client (external client via node-1) cannot reach its node at 198.19.255.254:9"}
		}
		declareCheck(fmt.Sprintf("of a network that a firewall drops, with witnesses %v", witnesses), func(ctx context.Context, net *Network) {
			net.description.Witnesses = witnesses
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				if contract.IsExternal(p.To.Addr()) {
					return outcomeWith(candidate.Dropped)
				}
				return fakeCandidate.respondWithoutProxy(p)
			}
			net.Expect(ctx, "nothing", Case{From: Outside("node-1"), To: external, Want: AnsweredBy(podNamed("a"))})
		}, want)
	}
	declareCheck("is violated where the node answers at the witness", func(ctx context.Context, net *Network) {
		net.description.Witnesses = true
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			switch {
			case p.To.Addr() == contract.Witness(false):
				return outcomeWith(candidate.Refused)
			case contract.IsExternal(p.To.Addr()):
				return outcomeWith(candidate.Dropped)
			}
			return fakeCandidate.respondWithoutProxy(p)
		}
		net.Expect(ctx, "nothing", Case{From: Outside("node-1"), To: external, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.NonConformant, message: []string{"dropped"}})
	declareCheck("is violated by many packets that are lost, which are not sent again", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = lossy(4, true)
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a")), Shots: 24})
	}, wantResult{verdict: result.NonConformant, message: []string{"18× by a", "6× dropped"}})
	declareCheck("is undecided by a prober that is broken", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(_ candidate.Probe, request int) candidate.Outcome {
			if request == 1 {
				return candidate.Outcome{Result: candidate.Broken, Error: "too many open files"}
			}
			return answerFrom("a")
		}
		net.Expect(ctx, "nothing", Case{From: Host("node-2"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.Unknown, reason: "the test client (host of node-2) could not send to 10.96.0.7:80/TCP: too many open files"})
	declareCheck("is about a virtual IP that no further Service of the check gets", func(ctx context.Context, net *Network) {
		fakeCandidate.nextClusterIPs = []string{"10.96.0.7", "10.96.0.7", "10.96.0.7", "10.96.0.8"}
		net.Expose(ctx, Service("first"))
		marker := net.ExposeApart(ctx, func() *corev1.Service { return Service(net.Name("marker")) })
		gomega.Expect(marker.Spec.ClusterIP).To(gomega.Equal("10.96.0.8"))
	}, wantResult{verdict: result.Conformant})
	declareCheck("is undecided by a request that the client may not send", func(ctx context.Context, net *Network) {
		gomega.Expect(net.Do(ctx, http.MethodGet, forbiddenPath, "", nil).Code).To(gomega.Equal(http.StatusNotFound))
	}, wantResult{verdict: result.Unknown, reason: "GET " + forbiddenPath + ": 403"})
	for _, namespace := range []string{"denied", "deaf", "against", "away", "stuck"} {
		path := "/api/v1/namespaces/" + namespace + "/pods"
		declareCheck("is undecided by an answer that is not the API server's own, "+namespace, func(ctx context.Context, net *Network) {
			net.Do(ctx, http.MethodGet, path, "", nil)
		}, wantResult{verdict: result.Unknown, reason: "GET " + path + ": "})
	}
	declareCheck("is decided by the answer that a server gives when it is no longer overloaded", func(ctx context.Context, net *Network) {
		gomega.Expect(net.Do(ctx, http.MethodGet, "/api/v1/namespaces/overrun/pods", "", nil).Code).To(gomega.Equal(http.StatusOK))
	}, wantResult{verdict: result.Conformant})
	declareCheck("is decided by the answer that a server gives to a read that it gave up before", func(ctx context.Context, net *Network) {
		gomega.Expect(net.Do(ctx, http.MethodGet, "/api/v1/namespaces/slow/pods", "", nil).Code).To(gomega.Equal(http.StatusOK))
	}, wantResult{verdict: result.Conformant})
	declareCheck("is undecided where time ran out while the server gave up reads", func(ctx context.Context, net *Network) {
		Converge(ctx, "nothing", time.Millisecond, func(g gomega.Gomega) {
			net.Do(ctx, http.MethodGet, "/api/v1/namespaces/slower/pods", "", nil)
			g.Expect("this").To(gomega.Equal("that"))
		})
	}, wantResult{verdict: result.Unknown, reason: "the API server failed to complete 1 read requests during the wait; "})
	declareCheck("is violated where time ran out after the server gave up reads of earlier", func(ctx context.Context, net *Network) {
		Converge(ctx, "nothing", time.Millisecond, func(g gomega.Gomega) { g.Expect("this").To(gomega.Equal("that")) })
	}, wantResult{verdict: result.NonConformant, message: []string{"that"}})
	declareCheck("takes enough samples on a virtual clock, however slow one of them is", func(ctx context.Context, _ *Network) {
		const limit = 60 * time.Millisecond
		samples := 0
		Converge(ctx, "the fifth sample", limit, func(g gomega.Gomega) {
			samples++
			if samples == 1 {
				time.Sleep(2 * limit)
			}
			g.Expect(samples).To(gomega.Equal(5))
		})
	}, wantResult{verdict: result.Conformant})
	declareCheck("is undecided by a typed client that got no answer", func(ctx context.Context, net *Network) {
		_, err := net.Client().CoreV1().Pods("stuck").List(ctx, metav1.ListOptions{})
		gomega.Expect(Responded(err)).NotTo(gomega.HaveOccurred())
	}, wantResult{verdict: result.Unknown, reason: "etcdserver: request timed out"})
	declareCheck("is violated by what a typed client was answered", func(ctx context.Context, net *Network) {
		_, err := net.Client().CoreV1().Pods("denied").List(ctx, metav1.ListOptions{})
		gomega.Expect(Responded(err)).NotTo(gomega.HaveOccurred())
	}, wantResult{verdict: result.NonConformant, message: []string{"denied the request"}})
	declareCheck("is decided by a backend's answer, whatever it is", func(ctx context.Context, net *Network) {
		gomega.Expect(net.Do(ctx, http.MethodGet, "/api/v1/namespaces/own/proxy/busy", "", nil).Code).To(gomega.Equal(http.StatusServiceUnavailable))
	}, wantResult{verdict: result.Conformant})
	declareCheck("is undecided where the network answers for every address", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(candidate.Probe, int) candidate.Outcome { return outcomeWith(candidate.Answered) }
		net.Expect(ctx, "nothing", Case{From: Outside("node-2"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.Unknown, reason: "negative control: the client (external client via node-2) got a response from the unassigned address 203.0.113.113:80"})
	declareCheck("that a stranger answers is a violation where nobody answers for every address", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To == serviceVIP {
				return outcomeWith(candidate.Answered)
			}
			return outcomeWith(candidate.Dropped)
		}
		net.Expect(ctx, "nothing", Case{From: Host("node-2"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.NonConformant, message: []string{"answered by an unexpected responder"}})
	declareCheck("that must hold at once is looked at once", func(ctx context.Context, net *Network) {
		net.ExpectNow(ctx, "a node has gone", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.NonConformant, message: []string{"when: a node has gone\nnot met\nhost of node-0 to "}, extraAssertions: func(t *testing.T, f checkRun) {
		if f.calls != 2 || f.virtualTime != 0 { // one Send call for the poll, and one for the control requests
			t.Errorf("looked %d times in %s", f.calls, f.virtualTime)
		}
	}})
	declareCheck("that comes to hold is met, and how long it took is recorded", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(candidate.Probe, int) candidate.Outcome {
			if fakeCandidate.virtualTime < 5*time.Second {
				return outcomeWith(candidate.Refused)
			}
			return answerFrom("a")
		}
		os := net.Expect(ctx, "the Service is created", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a")), Shots: 7})
		if len(os) != 1 || len(os[0]) != 7 || os[0][6].Pod.Name != "a" {
			ginkgo.Fail("the outcomes are not those of the look that decided: " + describe.Outcomes(os[0]))
		}
	}, wantResult{verdict: result.Conformant, extraAssertions: func(t *testing.T, f checkRun) {
		if len(f.Convergence) != 1 || f.Convergence[0].What != "the Service is created" || f.Convergence[0].Seconds < 4.9 || f.Convergence[0].Seconds > 7 {
			t.Errorf("convergence %+v", f.Convergence)
		}
		if hasControlEvidence(f.Result) {
			t.Error("controls were sent for a demand that is not silent")
		}
	}})
	declareCheck("that ceases to hold each time is a violation", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			switch {
			case p.To != serviceVIP:
				return fakeCandidate.respondWithoutProxy(p)
			case fakeCandidate.calls%2 == 0:
				return outcomeWith(candidate.Refused)
			}
			return answerFrom("a")
		}
		net.Expect(ctx, "a node has gone", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.NonConformant, message: []string{"after: a node has gone\nthe expected state was reached ", " times but never remained stable\n", "3× refused"}})
	declareCheck("that ceases to hold does not accuse one that holds", func(ctx context.Context, net *Network) {
		pods := []candidate.Pod{podNamed("p0"), podNamed("p1")}
		fakeCandidate.respond = func(p candidate.Probe, request int) candidate.Outcome {
			switch {
			case p.To == serviceVIP && fakeCandidate.calls%2 == 0:
				return outcomeWith(candidate.Refused)
			case p.To == serviceVIP:
				return answerFrom("a")
			case p.To.Addr().String() != "10.96.0.8":
				return fakeCandidate.respondWithoutProxy(p)
			}
			return answerFrom(pods[request/maxRecheckRequests%2].Name) // a small sample reaches only one pod, which is allowed
		}
		net.Expect(ctx, "a node has gone",
			Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))},
			Case{From: Host("node-1"), To: netip.MustParseAddrPort("10.96.0.8:80"), Want: AnsweredByEach(pods...)},
		)
	}, wantResult{verdict: result.NonConformant, message: []string{"host of node-0 to 10.96.0.7:80/TCP"}, extraAssertions: secondCasePassed})
})

var _ = ginkgo.Describe("a demand on traffic that nobody meets", func() {
	declareCheck("that never holds is a violation", func(ctx context.Context, net *Network) {
		harness.Learned().UnservedPaths.Store(hostPath, false) // the host network is known to reach other Services
		pod := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: "backend"}, Node: "node-1"})
		net.Expect(ctx, "the Service is created",
			Case{From: Host("node-0"), To: netip.AddrPortFrom(pod.Addresses[0], BackendPort), Want: AnsweredBy(pod)},
			Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(pod)},
		)
	}, wantResult{
		verdict: result.NonConformant,
		message: []string{
			"after: the Service is created\nnot met within 30s\nhost of node-0 to 10.96.0.7:80/TCP: expected answered by backend, observed 3× dropped",
		},
		extraAssertions: func(t *testing.T, f checkRun) {
			if !slices.Contains(f.Evidence, result.Evidence{Name: "diagnosis of 10.96.0.7:80", Value: "the rules of 10.96.0.7:80"}) || len(f.Evidence) != 2 || !hasControlEvidence(f.Result) {
				t.Errorf("evidence %+v: not the controls and the diagnosis of what is unmet alone", f.Evidence)
			}
			if len(f.Convergence) > 0 {
				t.Errorf("a convergence is recorded that never was: %+v", f.Convergence)
			}
			if f.virtualTime < ConvergenceBound-time.Second || f.virtualTime > ConvergenceBound+2*time.Second {
				t.Errorf("gave up after %s", f.virtualTime)
			}
		},
	})
})

func secondCasePassed(t *testing.T, f checkRun) {
	if cases := f.Outcomes[0].Observations; len(cases) != 2 || !cases[1].Met || strings.Contains(f.Failure.Message, cases[1].Destination.Address) {
		t.Errorf("got the cases %+v and the message %q", cases, f.Failure.Message)
	}
}

type failureIgnoringT struct{}

func (failureIgnoringT) Fail() {}

// checkRun is the result of a check, its position in the run, and the counters of the fake candidate.
type checkRun struct {
	*result.Result
	position    int
	calls       int
	virtualTime time.Duration
}

// checkRuns runs the checks of these tests and returns their results by name. It runs them once, because Ginkgo cannot run twice.
var checkRuns = sync.OnceValue(func() map[string]checkRun {
	out := formatter.ColorableStdOut
	formatter.ColorableStdOut = io.Discard
	defer func() { formatter.ColorableStdOut = out; fakeCandidate.api.Close() }()
	all := map[string]checkRun{}
	harness.Run(failureIgnoringT{}, harness.Setup{Candidate: fakeCandidate, KnownBugs: []bug.Known{{Checks: neverHoldsCheckName}}, Sink: func(e result.Event) {
		if e.Result != nil {
			all[e.Check] = checkRun{e.Result, len(all), fakeCandidate.calls, fakeCandidate.virtualTime}
		}
	}})
	return all
})

// neverHoldsCheckName is the name of the check that this file declares last.
const neverHoldsCheckName = "proxy-clusterip-reachable: that never holds is a violation"

func TestChecksThatAreExpectedToFailBeginFirst(t *testing.T) {
	if f, ok := checkRuns()[neverHoldsCheckName]; !ok || f.position != 0 {
		t.Errorf("the check that is expected to fail ran (%t) after %d others", ok, f.position)
	}
}

func TestDemandsOnTrafficAreJudged(t *testing.T) {
	found := checkRuns()
	if len(found) == 0 || len(found) != len(wantResults) {
		t.Fatalf("%d of %d checks ran", len(found), len(wantResults))
	}
	for name, want := range wantResults { // wantResults is complete only now, after Ginkgo has built its spec tree
		t.Run(name, func(t *testing.T) {
			f, ok := found[name]
			if !ok {
				t.Fatal("did not run")
			}
			if f.Verdict != want.verdict || !strings.HasPrefix(f.Reason, want.reason) {
				t.Fatalf("%s: %q (%+v), want %s: %q", f.Verdict, f.Reason, f.Failure, want.verdict, want.reason)
			}
			if f.Verdict == result.NonConformant {
				rest := f.Failure.Message
				for _, part := range want.message {
					_, after, found := strings.Cut(rest, part)
					if !found {
						t.Fatalf("the message does not go on with %q:\n%s", part, f.Failure.Message)
					}
					rest = after
				}
				if file, _, _ := strings.Cut(f.Failure.Location, ":"); !strings.HasSuffix(file, "_test.go") {
					t.Errorf("the demand is said to stand at %s", f.Failure.Location)
				}
			}
			if want.extraAssertions != nil {
				want.extraAssertions(t, f)
			}
		})
	}
}
