package check

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestATableOfCasesMarksWhatIsUnmet(t *testing.T) {
	cases := []Case{
		{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed("a"))},
		{From: Outside("node-1"), To: netip.MustParseAddrPort("203.0.113.1:30080"), Protocol: corev1.ProtocolUDP, Want: Dropped()},
		{From: FromPod(podNamed("client")), To: serviceVIP, Path: "/healthz", SourcePort: 40000, Want: HTTPStatus(200)},
	}
	outcomes := [][]candidate.Outcome{{answerFrom("a")}, {answerFrom("b")}, {httpOutcome(503)}}
	want := strings.Join([]string{
		"after: the Service is created",
		"not met within 30s",
		"   client                      to                        expected       observed",
		"✗  external client via node-1  203.0.113.1:30080/UDP     dropped        1× by b on 8080, seen from 10.0.0.1",
		"✗  pod client from port 40000  10.96.0.7:80/TCP/healthz  HTTP 200       1× HTTP 503",
		"✓  host of node-0              10.96.0.7:80/TCP          answered by a  1× by a on 8080, seen from 10.0.0.1",
	}, "\n")
	if got := formatCaseTable("the Service is created", 30*time.Second, 0, cases, outcomes); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if now := formatCaseTable("a node has gone", 0, 0, cases, outcomes); !strings.HasPrefix(now, "when: a node has gone\nnot met\n") {
		t.Errorf("got\n%s", now)
	}
	flapped := formatCaseTable("a node has gone", time.Second, maxStableRelapses+1, cases, outcomes)
	if !strings.HasPrefix(flapped, "after: a node has gone\nthe expected state was reached 4 times but never remained stable\n") {
		t.Errorf("got\n%s", flapped)
	}
}

func TestATableOfCasesFoldsWhatFaredAlike(t *testing.T) {
	var cases []Case
	var outcomes [][]candidate.Outcome
	add := func(from candidate.Client, to string, o candidate.Outcome) {
		cases = append(cases, Case{From: from, To: netip.MustParseAddrPort(to), Want: AnsweredBy(podNamed("a"))})
		outcomes = append(outcomes, []candidate.Outcome{o})
	}
	for _, to := range []string{"198.19.0.1:80", "198.19.0.2:80"} {
		add(Outside("node-1"), to, outcomeWith(candidate.Dropped))
		add(Outside("node-2"), to, outcomeWith(candidate.Dropped))
		add(FromPod(podNamed("x")), to, outcomeWith(candidate.Dropped))
		add(FromPod(podNamed("y")), to, outcomeWith(candidate.Dropped))
		add(Host("node-1"), to, outcomeWith(candidate.Refused)) // a different result, so a row of its own
	}
	for i := range 5 {
		add(candidate.Client{Gateway: "node-3", Address: i}, "198.19.0.9:80", outcomeWith(candidate.Dropped))
	}
	want := strings.Join([]string{
		"✗  external clients via node-1, node-2; pods x, y             198.19.0.1:80/TCP, 198.19.0.2:80/TCP  answered by a  1× dropped",
		"✗  host of node-1                                             198.19.0.1:80/TCP, 198.19.0.2:80/TCP  answered by a  1× refused",
		"✗  external client via node-3 (addresses 1, 2, 3 and 2 more)  198.19.0.9:80/TCP                     answered by a  1× dropped",
	}, "\n")
	if got := formatCaseTable("a change", time.Second, 0, cases, outcomes); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant at the end\n%s", got, want)
	}
}

func TestATableOfCasesFitsOnAScreen(t *testing.T) {
	var cases []Case
	var outcomes [][]candidate.Outcome
	for i := range 100 {
		o := answerFrom("a")
		if i%2 == 0 {
			o = outcomeWith(candidate.Dropped)
		}
		o.Source = netip.MustParseAddrPort(fmt.Sprintf("10.0.1.%d:1", i))
		cases = append(cases, Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed(fmt.Sprint("a-", i)))})
		outcomes = append(outcomes, []candidate.Outcome{o})
	}
	clipped := formatCaseTable("the Service is created", time.Second, 0, cases, outcomes)
	if strings.Count(clipped, "✗") != maxTableRows || strings.Contains(clipped, "✓") || !strings.HasSuffix(clipped, "\nand 60 more failing rows, 0 passing") {
		t.Errorf("got\n%s", clipped)
	}
}
