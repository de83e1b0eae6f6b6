package describe

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestDescribeSumsOutcomesUp(t *testing.T) {
	outcomeWith := func(r candidate.Result) candidate.Outcome { return candidate.Outcome{Result: r} }
	httpOutcome := func(code int) candidate.Outcome {
		return candidate.Outcome{Result: candidate.Answered, HTTP: &candidate.HTTPAnswer{Code: code}}
	}
	answerFrom := func(name string) candidate.Outcome {
		return candidate.Outcome{Result: candidate.Answered, Pod: candidate.PodName{Name: name}, PodPort: 8080, Source: netip.MustParseAddrPort("10.0.0.1:40000")}
	}
	refused, dropped := outcomeWith(candidate.Refused), outcomeWith(candidate.Dropped)
	kinds := []candidate.Outcome{answerFrom("a"), answerFrom("b"), answerFrom("c"), answerFrom("d"), refused, dropped,
		outcomeWith(candidate.Reset), outcomeWith(candidate.Unreachable)}
	for want, os := range map[string][]candidate.Outcome{
		"nothing sent":                        nil,
		"1× by a on 8080, seen from 10.0.0.1": {answerFrom("a")},
		"3× dropped, 2× by a on 8080, seen from 10.0.0.1, 1× refused": {answerFrom("a"), dropped, refused, dropped, answerFrom("a"), dropped},
		"2× HTTP 503, 1× dropped":                                     {httpOutcome(503), dropped, httpOutcome(503)},
		`1× HTTP 200, weight 4, {"localEndpoints": 4}`: {{Result: candidate.Answered, HTTP: &candidate.HTTPAnswer{
			Code: 200, Header: http.Header{"X-Load-Balancing-Endpoint-Weight": {"4"}}, Body: "{\"localEndpoints\":\n 4}\n"}}},
		"1× HTTP 404": {{Result: candidate.Answered, HTTP: &candidate.HTTPAnswer{Code: 404, Body: strings.Repeat("x", maxShownBodyLength+1)}}},
		"1× by a on 8080, seen from 10.0.0.1, 1× by b on 8080, seen from 10.0.0.1, 1× by c on 8080, seen from 10.0.0.1, " +
			"1× by d on 8080, seen from 10.0.0.1, 1× refused, 1× dropped, 2 more outcomes": kinds,
	} {
		if got := Outcomes(os); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	many := make([]candidate.Outcome, 10000)
	for i := range many {
		many[i] = kinds[i%len(kinds)]
	}
	if got := Outcomes(many); len(got) > 350 {
		t.Errorf("10000 outcomes are described in %d bytes: %s", len(got), got)
	}
}

func TestAFailureMessageListsOnlySomeOfManyCases(t *testing.T) {
	got := Failure("a change", time.Second, 0, slices.Repeat([]string{"wrong"}, maxListedCases+60))
	if strings.Count(got, "wrong") != maxListedCases || !strings.HasSuffix(got, "\nand 60 more") {
		t.Errorf("got\n%s", got)
	}
}
