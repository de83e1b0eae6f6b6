package reproducer

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

const (
	testNamespace = "conformance-abc-1-1"
	servicesPath  = "/api/v1/namespaces/" + testNamespace + "/services"
)

func requestStep(method, target, body string, code int, answer string) transcript.Step {
	request := &transcript.Request{Method: method, Target: target, Body: body}
	if body != "" {
		request.ContentType = map[bool]string{true: "application/merge-patch+json", false: "application/json"}[method == "PATCH"]
	}
	return transcript.Step{Request: request, Response: &transcript.Response{Code: code, Body: answer}}
}

func createStep(name, spec, ip string) transcript.Step {
	return requestStep("POST", servicesPath, fmt.Sprintf(`{"metadata":{"name":%q},"spec":{%s"ports":[{"port":80}]}}`, name, spec), 201,
		fmt.Sprintf(`{"metadata":{"name":%q},"spec":{"clusterIP":%q}}`, name, ip))
}

func expectRejection(s transcript.Step) transcript.Step {
	s.Expected = []transcript.Condition{{Subject: transcript.Status, Operator: transcript.Matches, Value: "^4"}}
	return s
}

func newTranscript(cidr string, needs transcript.Needs, steps ...transcript.Step) *transcript.Transcript {
	return &transcript.Transcript{ServiceCIDRs: []string{cidr}, Needs: needs, Namespaces: []string{testNamespace}, Steps: steps}
}

func createStepsForAddresses(addresses ...int) (steps []transcript.Step) {
	for i, a := range addresses {
		steps = append(steps, createStep(fmt.Sprint("fill-", i+1), "", fmt.Sprint("10.96.0.", a)))
	}
	return steps
}

func trafficTranscript(spec string, probe transcript.Probe) *transcript.Transcript {
	start := func(name, node, ip string, labels map[string]string) transcript.Step {
		return transcript.Step{Pod: &transcript.Pod{Action: transcript.Start, Name: name, Node: node, Addresses: []string{ip}, Labels: labels, Ports: []transcript.Port{{Protocol: "TCP", Number: 8080}}}}
	}
	probe.Protocol, probe.Count, probe.Failed, probe.Allowed = cmp.Or(probe.Protocol, "TCP"), 30, true, []string{"web-1:8080"}
	if probe.Gateway == "" {
		probe.Pod = "client"
	}
	t := newTranscript("10.96.0.0/16", transcript.AnyCluster,
		start("web-1", "a", "10.1.0.1", map[string]string{"app": "web"}), start("client", "b", "10.1.0.2", nil),
		createStep("web", spec+`"selector":{"app":"web"},`, "10.96.7.7"), transcript.Step{What: "the Service is created", Probes: []transcript.Probe{probe}})
	t.Nodes, t.ExternalClient = []transcript.Node{{Name: "a", Addresses: []string{"240.0.0.1"}}, {Name: "b"}}, []string{"240.0.0.9"}
	return t
}

func TestScripts(t *testing.T) {
	for name, c := range map[string]struct {
		transcript *transcript.Transcript
		message    string
		has, lacks []string
	}{
		"an address is carried in a variable, and unrelated requests are dropped": {
			newTranscript("10.96.0.0/16", "", createStep("other", "", "10.96.5.5"), createStep("a", "", "10.96.7.7"), expectRejection(createStep("b", `"clusterIP":"10.96.7.7",`, "10.96.7.7"))), "",
			[]string{"capture ip1 .spec.clusterIP", `"clusterIP":"'"$ip1"'"`, "expect status matches '^4' || bug"}, []string{"10.96.", "other", "need_", testNamespace},
		},
		"a request stays if it is about a Service that has the address": {
			newTranscript("10.96.0.0/16", "", createStep("a", `"clusterIP":"10.96.0.7",`, "10.96.0.7"), requestStep("PATCH", servicesPath+"/a?dryRun=All", "{}", 200, "{}"),
				expectRejection(createStep("b", `"clusterIP":"10.96.0.7",`, "10.96.0.7"))), "", []string{"need_unused 10.96.0.7", "request PATCH"}, nil,
		},
		"a field is compared with its earlier value": {
			newTranscript("10.96.0.0/16", "", createStep("a", "", "10.96.7.7"), requestStep("PATCH", servicesPath+"/a", `{"spec":{"type":"NodePort"}}`, 200, `{"spec":{"clusterIP":"10.96.8.8"}}`)),
			"expected 10.96.7.7\nobserved 10.96.8.8", []string{`expect .spec.clusterIP is "$ip1" || bug`}, []string{"10.96."},
		},
		"a named address needs the same range": {
			newTranscript("10.96.0.0/24", "", expectRejection(createStep("a", `"clusterIP":"10.96.1.1",`, "10.96.1.1"))), "", []string{"need_service_cidrs 10.96.0.0/24"}, nil,
		},
		"the reference shows that the IP families matter": {
			newTranscript("10.96.0.0/16", "", expectRejection(createStep("a", `"ipFamilies":["IPv6"],`, "10.96.7.7"))), "", []string{"need_families IPv4\n"}, nil,
		},
		"every allocation is held to its band, in a loop": {
			newTranscript("10.96.0.0/27", transcript.EmptyRanges, createStepsForAddresses(20, 21, 3, 22, 23)...), "expected an address in the upper band\nobserved 10.96.0.3",
			[]string{"need_no_other_services", "for i in {1..5}; do", "expect_between .spec.clusterIP 10.96.0.17 10.96.0.30 || bug"}, nil,
		},
		"a failed dynamic allocation is tried again, in half of the range that is left": {
			newTranscript("10.96.0.0/28", transcript.EmptyRanges, createStep("a", `"clusterIP":"10.96.0.7",`, "10.96.0.7"),
				requestStep("POST", servicesPath, `{"metadata":{"name":"b"},"spec":{"ports":[{"port":80}]}}`, 500, `{"kind":"Status"}`)), "",
			[]string{"for i in {1..5}; do", "    expect status is-not 500 || bug\n  done"}, nil,
		},
		"a list is tested for one entry, whatever its order and its other entries": {
			newTranscript("10.96.0.0/16", "", createStep("here", "", "10.96.7.7"),
				requestStep("GET", servicesPath, "", 200, `{"items":[{"metadata":{"name":"here"}},{"metadata":{"name":"there"}},{"metadata":{"name":"web"}}]}`)),
			"observed there", []string{`expect '.items[*].metadata.name' does-not-match '(^| )there( |$)' || bug`}, []string{"web"},
		},
		"a pod sends to the cluster IP": {
			trafficTranscript("", transcript.Probe{To: "10.96.7.7:80"}), "",
			[]string{"need_nodes node1 node2\n", `start_pod web-1 "$node1"`, "client_in_pod client IPv4", `expect_outcomes 30 30 "TCP $ip1 80" any-of web-1:8080`}, []string{"10.96."},
		},
		"the placeholders of a bundle become the addresses of the node and the external client": {
			trafficTranscript(`"loadBalancerSourceRanges":["240.0.0.9/32"],`, transcript.Probe{Gateway: "a", To: "240.0.0.1:30001", Protocol: "UDP", Unconnected: true}), "",
			[]string{`client_outside "$node1" IPv4`, "ip2=$client_address", `"UDP $ip1 30001 unconnected"`}, []string{"240.0."},
		},
		"a client returns before its session expires": {
			trafficTranscript("", transcript.Probe{To: "10.96.7.7:80", Spread: transcript.SessionLasts, Timeout: 10}), "", []string{`expect_session lasts 2 "TCP $ip1 80 idle=7 within=9"`}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := planFor(t.Context(), c.transcript, c.message, "")
			if err != nil {
				t.Fatal(err)
			}
			script := string(p.script(""))
			main, _, _ := strings.Cut(script, "\n# The rest is the same")
			for _, text := range c.has {
				if !strings.Contains(main, text) {
					t.Errorf("there is no %q in\n%s", text, main)
				}
			}
			for _, text := range c.lacks {
				if strings.Contains(main, text) {
					t.Errorf("there is %q in\n%s", text, main)
				}
			}
			runBash(t, "-n", "-c", script)
		})
	}
}

func TestScriptsFollowThePolicyOfTheRun(t *testing.T) {
	p, err := planFor(t.Context(), trafficTranscript("", transcript.Probe{To: "10.96.7.7:80"}), "", "")
	if err != nil {
		t.Fatal(err)
	}
	p.policy = Policy{
		Metadata: candidate.Metadata{
			NamespaceLabels: map[string]string{testobjects.PodSecurityLabel: "restricted"}, NamespaceAnnotations: map[string]string{"owner": "it's $HOME"},
			ObjectLabels: map[string]string{"app": "required", "team": "net"},
		},
		NodeSelector: "pool in (a, b)", Tolerations: []string{"a=b", "c:NoExecute"}, PullSecret: "ci/login",
	}
	script := string(p.script(""))
	for _, text := range []string{
		`NAMESPACE_ANNOTATIONS=${NAMESPACE_ANNOTATIONS-'{"owner":"it'\''s $HOME"}'}`,
		`create_namespace "$ns" '{"pod-security.kubernetes.io/enforce":"restricted"}' "$NAMESPACE_ANNOTATIONS"`,
		`NODE_SELECTOR=${NODE_SELECTOR-'pool in (a, b)'} TOLERATIONS=${TOLERATIONS-'a=b c:NoExecute'}`,
		`start_pod web-1 "$node1" '{"app":"web","team":"net"}'`, "# To pull as the run did, set PULL_SECRET=ci/login\n",
		"\nrestrict_pods() {", "\nis_tolerated() {", "\npod_tolerations() {", "\ncopy_pull_secret() {",
	} {
		if !strings.Contains(script, text) {
			t.Errorf("there is no %q in\n%s", text, script)
		}
	}
	runBash(t, "-n", "-c", script)
}

func TestNoScriptIsBetterThanAnUnsoundOne(t *testing.T) {
	concurrent := expectRejection(createStep("a", `"clusterIP":"10.96.0.7",`, "10.96.0.7"))
	concurrent.Concurrent = true
	foreign := requestStep("DELETE", "/api/v1/namespaces/kube-system", "", 200, "{}")
	injected := requestStep("GET", "/version HTTP/1.0\r\n\r\nDELETE /", "", 200, "{}")
	podPatch := trafficTranscript("", transcript.Probe{To: "10.96.7.7:80"})
	podPatch.Steps[2] = requestStep("PATCH", "/api/v1/namespaces/"+testNamespace+"/pods/client", `{"spec":{"containers":[{"image":"other"}]}}`, 200, `{"spec":{"clusterIP":"10.96.7.7"}}`)
	for reason, recording := range map[string]*transcript.Transcript{
		"run the check again": nil,
		"restarts":            {Obstacle: "the check restarts the API server"},
		"race":                newTranscript("10.96.0.0/16", "", concurrent),
		"does not always":     newTranscript("10.96.0.0/29", "", createStep("a", "", "10.96.0.2"), createStep("b", `"clusterIP":"10.96.0.3",`, "10.96.0.3"), expectRejection(createStep("c", `"clusterIP":"10.96.0.4",`, "10.96.0.4"))),
		"statistics":          newTranscript("10.96.0.0/24", "", createStepsForAddresses(20, 21, 22)...),
		"may not":             newTranscript("10.96.0.0/16", "", foreign, expectRejection(createStep("a", `"type":"Odd",`, "10.96.7.7"))),
		"malformed":           newTranscript("10.96.0.0/16", "", injected),
		"is malformed":        trafficTranscript("", transcript.Probe{To: "10.96.7.7:80", Path: "/$(id)"}),
		"PATCH":               podPatch,
		"only this cluster":   trafficTranscript("", transcript.Probe{To: "192.0.2.1:80"}),
	} {
		_, err := planFor(t.Context(), recording, "the addresses are in ascending order", "")
		if none, ok := errors.AsType[*NoScriptError](err); !ok || !strings.Contains(none.Reason, reason) {
			t.Errorf("want a reason with %q, got %v", reason, err)
		}
	}
}

func TestTheTimesOfTwoObjectsAreNotCompared(t *testing.T) {
	steps := createStepsForAddresses(20, 21)
	for i := range steps {
		steps[i].Response.Abridged = true
		steps[i].Response.Body = strings.Replace(steps[i].Response.Body, `{"name"`, fmt.Sprintf(`{"creationTimestamp":"2026-01-01T00:00:0%dZ","name"`, i), 1)
	}
	if p, err := planFor(t.Context(), newTranscript("10.96.0.0/24", "", steps...), "expected that they are random\nobserved that this was false", ""); err == nil {
		t.Errorf("got a script:\n%s", p.mainFunctions())
	}
}

func runBash(t *testing.T, args ...string) string {
	t.Helper()
	_, err := exec.LookPath("bash")
	prerequisite.Require(t, err)
	out, err := exec.Command("bash", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

func FuzzTextStaysText(f *testing.F) {
	for _, text := range []string{"", "a b", `it's "$HOME" $(echo x) ` + "`echo y`" + ` \n *`, "line\n::error::x\x1b[31m ##[group] é\xff", "~", "{a,b}"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		text = strings.ReplaceAll(text, "\x00", "")
		if got := runBash(t, "-c", "printf %s "+shellQuote(text)+" "+shellComment(text)); got != text {
			t.Errorf("%q became %q", text, got)
		}
	})
}

// TestTheShellJudges tests the shell functions that need no cluster.
func TestTheShellJudges(t *testing.T) {
	functions, _, _ := strings.Cut(shellLibrary, "\nset -uf\n")
	functions += trafficLibrary
	for command, want := range map[string]bool{
		`body='"clusterIP":"10.96.0.100"'; expect_between .spec.clusterIP 10.96.0.17 10.96.0.254`:      true,
		`body='"clusterIP":"10.96.0.2"'; expect_between .spec.clusterIP 10.96.0.17 10.96.0.254`:        false,
		`body='"clusterIP":"fd00::1:0:a"'; expect_between .spec.clusterIP fd00::101 fd00::f:0:0`:       true,
		`body='"clusterIP":"fd00::ff"'; expect_between .spec.clusterIP fd00::101 fd00::f:0:0`:          false,
		`field() { echo 30090,30100; }; expect_between '.a .b' 30086 32767`:                            true,
		`field() { echo 30090,30002; }; expect_between '.a .b' 30086 32767`:                            false,
		`field() { echo 30090,; }; expect_between '.a .b' 30086 32767`:                                 false,
		`body=; expect_between .spec.clusterIP 10.96.0.17 10.96.0.254`:                                 false,
		`client_address=10.0.0.1 outcomes=$'a:80 10.0.0.2\ndropped'; outcomes_allowed any-of a:80`:     false,
		`client_address=10.0.0.1 outcomes='a:80 10.0.0.1'; outcomes_allowed any-of a:80:preserved`:     true,
		`client_address=10.0.0.1 outcomes='a:80 10.0.0.2'; outcomes_allowed any-of a:80:preserved`:     false,
		`client_address=10.0.0.1 outcomes=$'a:80 x\na:80 x'; outcomes_allowed each-of a:80 b:80`:       false,
		`client_address=10.0.0.1 outcomes=$'a:80 x\nb:80 x'; outcomes_allowed each-of a:80 b:80`:       true,
		`client_address=10.0.0.1 outcomes=$'a:80 x\nb:80 x'; outcomes_allowed one-of a:80 b:80`:        false,
		`client_address=10.0.0.1 outcomes=$'b:80 x\nb:80 x'; outcomes_allowed one-of a:80 b:80`:        true,
		`usable='a:x b:y c:y'; assign_nodes ' ' n1:z1 n2:z1 n3:z2 && [ $n1$n2$n3$z1 = bcay ]`:          true,
		`usable='a:x b:y c:z'; assign_nodes ' ' n1:z1 n2:z1`:                                           false,
		`usable='a: b:'; assign_nodes ' ' n1 n2 && [ $n1$n2 = ab ]`:                                    true,
		`kubectl() { echo a=b:PreferNoSchedule; }; TOLERATIONS=; is_tolerated n`:                       true,
		`kubectl() { echo a=b:NoSchedule; }; TOLERATIONS='a=c a:NoExecute'; is_tolerated n`:            false,
		`kubectl() { echo a=b:NoSchedule c=:NoExecute; }; TOLERATIONS='a=b'; is_tolerated n`:           false,
		`kubectl() { echo a=b:NoSchedule c=:NoExecute; }; TOLERATIONS='c:NoExecute a'; is_tolerated n`: true,
	} {
		if got := runBash(t, "-c", "export LC_ALL=C\n"+functions+"\n"+command+" && echo true || echo false"); got != fmt.Sprintln(want) {
			t.Errorf("%s: %s", command, got)
		}
	}
}

func TestOnlyABugEndsAScriptWithStatus1(t *testing.T) {
	functions, _, _ := strings.Cut(shellLibrary, "\nset -uf\n")
	const setup = `set -uf; ns=n family=IPv4 created=() undo_traffic=: shows_bug= findings= gateway= engine= proxy=
kill() { :; }; kubectl() { echo fd00::1 10.0.0.1; }; await_answer() { [ "$3" = 10.0.0.1 ]; }; trap cleanup EXIT
`
	for command, want := range map[string]string{"bug": "1", "passed": "0", "unfit why": "2", "echo $unbound": "2", "need_network TCP 10.96.0.9 && bug": "1"} {
		if got := runBash(t, "-c", `bash -c "$0" >/dev/null 2>&1; printf %s $?`, functions+trafficLibrary+"\n"+setup+command); got != want {
			t.Errorf("%s: status %s, want %s", command, got, want)
		}
	}
}

// TestTheAgentNamesEachOutcome runs the client against the backend, on loopback.
func TestTheAgentNamesEachOutcome(t *testing.T) {
	_, err := exec.LookPath("python3")
	prerequisite.Require(t, err)
	health := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer health.Close()
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	closed := httptest.NewServer(nil)
	closed.Close()
	port := func(a net.Addr) uint16 { return netip.MustParseAddrPort(a.String()).Port() }
	free := port(closed.Listener.Addr())
	send := func(requests string) string {
		client := exec.CommandContext(t.Context(), "python3", "-c", agentProgram)
		client.Stdin = strings.NewReader(strings.ReplaceAll(requests, ";", " timeout=1\n"))
		output, _ := client.CombinedOutput()
		return strings.Join(strings.Fields(string(output)), " ")
	}
	got := send(fmt.Sprintf("1 TCP 127.0.0.1 %d;1 UDP 127.0.0.1 %[1]d;1 TCP 127.0.0.1 %d path=/healthz;5 UDP 127.0.0.1 %d;", free, port(health.Listener.Addr()), port(silent.LocalAddr())))
	if want := "ready refused end refused end http-503 end dropped dropped end"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	ready := filepath.Join(t.TempDir(), "serving")
	program := strings.NewReplacer("/tmp/serving", ready, `bind(("", `, `bind(("127.0.0.1", `, "in PKTINFO:", "in [socket.AF_INET]:").Replace(agentProgram)
	backend := exec.CommandContext(t.Context(), "python3", "-c", program, "serve", "web", fmt.Sprint("TCP:", free), fmt.Sprint("UDP:", free))
	if err := backend.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = backend.Wait() }) // the context has killed it
	gomega.NewWithT(t).Eventually(ready, time.Minute).Should(gomega.BeAnExistingFile())
	got = send(fmt.Sprintf("2 TCP 127.0.0.1 %d connection=kept;1 UDP 127.0.0.1 %[1]d unconnected;", free))
	if want := fmt.Sprintf("ready web:%d 127.0.0.1 web:%[1]d 127.0.0.1 end web:%[1]d 127.0.0.1 end", free); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
