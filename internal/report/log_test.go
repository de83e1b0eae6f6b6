package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func TestALogStaysShort(t *testing.T) {
	var text strings.Builder
	var log Log
	write := func(r result.Result) { log.Write(&text, &CheckVerdict{Result: r}) }
	for i := range 100 {
		write(result.Result{Check: fmt.Sprint("red ", i), Verdict: result.NonConformant, Failure: &result.Failure{Message: "a\nb\nc\nd\ne", Location: "proxy/x.go:1"}})
		write(result.Result{Check: fmt.Sprint("lost ", i), Verdict: result.Unknown, Reason: fmt.Sprintf("pod p-%d did not start", i)})
	}
	write(result.Result{Check: "other", Verdict: result.Unknown, Reason: "no answer"})
	write(result.Result{Check: "fine", Verdict: result.Conformant})
	later := result.Result{Check: "later", Verdict: result.Unknown, Requirements: []spec.ID{"a"}, Reason: "its set-up failed"}
	log.Write(&text, &CheckVerdict{Result: later, BlockedBy: map[spec.ID][]spec.ID{"a": {"b"}}})
	got := text.String()
	if n := strings.Count(got, "(proxy/x.go:1)"); n != maxFullFailures {
		t.Errorf("%d failures were told in full, want %d", n, maxFullFailures)
	}
	for want, times := range map[string]int{"failed  red": 100 - maxFullFailures, "inconclusive  lost 0": 1, "inconclusive  lost": 1, "inconclusive  other": 1, "fine": 0, "later": 0} {
		if n := strings.Count(got, want); n != times {
			t.Errorf("%q stands %d times, want %d, in\n%s", want, n, times, got)
		}
	}
	if !strings.Contains(got, "\nfailed  red 99\n") {
		t.Errorf("the last failure has no line of its own in\n%s", got)
	}
}

func TestReasonsAreCounted(t *testing.T) {
	r := &Report{}
	for i := range 12 {
		r.Checks = append(r.Checks, CheckVerdict{Result: result.Result{Verdict: result.Unknown, Reason: fmt.Sprintf("pod p-%d did not start\nits log", i)}})
		r.Checks = append(r.Checks, CheckVerdict{Result: result.Result{Verdict: result.Unknown, Reason: "odd " + strings.Repeat("x", i+1)}})
	}
	root := spec.ID("proxy-root")
	explained := result.Result{Verdict: result.Unknown, Requirements: []spec.ID{"a"}}
	r.Checks = append(r.Checks, CheckVerdict{Result: explained, BlockedBy: map[spec.ID][]spec.ID{"a": {root}}})
	var text strings.Builder
	r.WriteReasons(&text, Palette{})
	got := text.String()
	if !strings.HasPrefix(got, "inconclusive  12 checks: pod p-0 did not start its log\ninconclusive  1 check: odd x\n") ||
		!strings.HasSuffix(got, "inconclusive  for 3 more reasons: see the reports\n") {
		t.Errorf("got\n%s", got)
	}
}
