package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

func TestOneBugIsOneShortBlock(t *testing.T) {
	must := requirement(t, spec.Must)
	var results []result.Result
	for i := range 30 {
		r := resultOf(must, fmt.Sprint("check ", i), result.NonConformant)
		r.Failure.Message = "after: x\nnot met\n   client  to  expected  observed\n" + strings.Repeat("✗  pod a   b   refused   dropped\n", 40)
		r.Failure.Offending = []string{"kubectl patch", "kubectl get"}
		results = append(results, r)
	}
	results[7].Failure.Transcript = &transcript.Transcript{}
	var out strings.Builder
	Build(Run{}, results).WriteFailuresOf(&out, Palette{}, "my dir", nil)
	for _, want := range []string{
		"FAILED  " + string(must) + " (MUST)\n", "Check     check 7", "more lines in the reports\n", "Request   kubectl patch\n            kubectl get\n",
		"failed in 29 more checks: ", "Script    conformance report defect 'my dir' " + string(must) + " --script\n",
	} {
		if strings.Count(out.String(), want) != 1 {
			t.Errorf("%q is not there once:\n%s", want, &out)
		}
	}
	if n := strings.Count(out.String(), "\n"); n > 25 {
		t.Errorf("%d lines:\n%s", n, &out)
	}
}

func TestAFailedShouldSaysWhichMustItLeavesUnknown(t *testing.T) {
	should, must := requirement(t, spec.Should), requirement(t, spec.Must)
	r := resultOf(should, "a", result.NonConformant)
	r.Requirements, r.Failure.Violated, r.Failure.Undecided = []spec.ID{should, must}, []spec.ID{should}, []spec.ID{must}
	if block := failureText(&CheckVerdict{Result: r}); !strings.Contains(strings.Join(strings.Fields(block), " "), "leaves MUST requirements inconclusive: "+string(must)) {
		t.Errorf("got\n%s", block)
	}
}

func TestJUnitErrorsHaveABodyAndPassesNoOutput(t *testing.T) {
	must := requirement(t, spec.Must)
	unknown := CheckVerdict{Result: resultOf(must, "a", result.Unknown), Effect: result.Unknown}
	if j := unknown.junit(""); j.Error == nil || !strings.Contains(j.Error.Text, unknown.Reason) {
		t.Errorf("an unknown check: %+v", j.Error)
	}
	passed := CheckVerdict{Result: resultOf(must, "b", result.Conformant)}
	passed.Evidence = []result.Evidence{{Name: "n", Value: "v"}}
	if j := passed.junit(""); j.Output != "" {
		t.Errorf("a check that passed has the output %q", j.Output)
	}
}

func TestABriefLogNamesLaterFailuresTogether(t *testing.T) {
	var out strings.Builder
	log := Log{Brief: true}
	for _, q := range spec.Default().Requirements[:unthrottledLines+5] {
		log.Write(&out, &CheckVerdict{Result: resultOf(q.ID, "a", result.NonConformant)})
	}
	if n := strings.Count(out.String(), "\n"); n != unthrottledLines {
		t.Errorf("%d lines:\n%s", n, &out)
	}
	out.Reset()
	log.lastPrintTime = log.lastPrintTime.Add(-logInterval)
	log.Write(&out, &CheckVerdict{Result: resultOf(spec.AllocUnique, "b", result.Conformant)})
	if next := spec.Default().Requirements[unthrottledLines].ID; !strings.HasPrefix(out.String(), "failed  "+string(next)) || !strings.HasSuffix(out.String(), " and 3 more\n") {
		t.Errorf("a minute later: %q", &out)
	}
}

func TestABriefLogNamesTheFirstFailureAtOnce(t *testing.T) {
	var out strings.Builder
	log := Log{Brief: true}
	for _, title := range []string{"a", "b", "c"} {
		c := resultOf(spec.AllocUnique, title, result.Unknown)
		c.Reason = title
		log.Write(&out, &CheckVerdict{Result: c})
	}
	log.Write(&out, &CheckVerdict{Result: resultOf(spec.AllocUnique, "d", result.NonConformant)})
	if want := "inconclusive  alloc-unique: a\n    a\nfailed  alloc-unique (MUST)\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestALongWordIsBrokenAfterAComma(t *testing.T) {
	if got := strings.Join(wrap(`{"a":1,"b":2,"c":3}`, 14, 14), "\n"); got != "{\"a\":1,\"b\":2,\n\"c\":3}" {
		t.Errorf("got\n%s", got)
	}
}
