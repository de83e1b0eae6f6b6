package selftest

import (
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestASecondFaultIsExemptOnlyIfItAddsNoFailedCase(t *testing.T) {
	tcp, udp := bug.Facts{Observed: bug.NoAnswer}, bug.Facts{Observed: bug.NoAnswer, When: "protocol=UDP"}
	failed := func(id spec.ID, cases ...bug.Facts) result.Outcome {
		o := result.Outcome{Requirement: id, State: verdict.Violated}
		for _, facts := range cases {
			o.Observations = append(o.Observations, verdict.Case{Facts: facts})
		}
		return o
	}
	sampled := func(o result.Outcome) result.Outcome {
		o.Varies = true
		return o
	}
	const a, b = spec.ProxyInternalLocalDrops, spec.ProxyExternalLocalDrops
	type outcomes = []result.Outcome
	for name, c := range map[string]struct {
		first, both outcomes
		hidden      bool
	}{
		"the same cases":               {outcomes{failed(a, tcp)}, outcomes{failed(a, tcp)}, false},
		"fewer cases":                  {outcomes{failed(a, tcp, udp)}, outcomes{failed(a, udp)}, false},
		"another sample":               {outcomes{sampled(failed(a, tcp))}, outcomes{sampled(failed(a, tcp, tcp))}, false},
		"a check that passed":          {outcomes{{Requirement: a, State: verdict.Held}}, outcomes{failed(a, tcp)}, true},
		"another case of a red check":  {outcomes{failed(a, tcp)}, outcomes{failed(a, tcp, udp)}, true},
		"more cases of the same kind":  {outcomes{failed(a, tcp)}, outcomes{failed(a, tcp, tcp)}, true},
		"another case of a sample":     {outcomes{sampled(failed(a, tcp))}, outcomes{sampled(failed(a, udp))}, true},
		"another MUST of a red check":  {outcomes{failed(a, tcp)}, outcomes{failed(a, tcp), failed(b, tcp)}, true},
		"a SHOULD, which never counts": {nil, outcomes{failed(spec.ProxyNoEndpointsRefused, tcp)}, false},
	} {
		first, both := []result.Result{{Check: "c", Outcomes: c.first}}, []result.Result{{Check: "c", Outcomes: c.both}}
		if problem := describeHiddenFailures(first, both); (problem != "") != c.hidden {
			t.Errorf("%s: got the problem %q", name, problem)
		}
	}
}
