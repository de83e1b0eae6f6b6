package report

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
)

func TestAProbableCauseNeverChangesTheVerdictOfARow(t *testing.T) {
	const local, affinity = "internalTrafficPolicy=Local", "sessionAffinity=ClientIP"
	failed := func(id spec.ID, when bug.Settings, observed string) result.Result {
		return resultWithFailedCases(id, "a", bug.Facts{When: when, From: "pod", To: "clusterIP", Observed: observed})
	}
	ignoresLocal := failed(spec.ProxyInternalLocalNodeEndpoints, local, bug.RemoteEndpoint)
	for name, c := range map[string]struct {
		results  []result.Result
		affinity result.Verdict
	}{
		"two bugs":      {[]result.Result{ignoresLocal, failed(spec.ProxyAffinityClientIP, affinity, bug.AffinityLost)}, result.NonConformant},
		"a side effect": {[]result.Result{ignoresLocal, failed(spec.ProxyAffinityClientIP, local+"\n"+affinity, bug.AffinityLost)}, result.NonConformant},
		"only a check of affinity sees the policy ignored": {
			[]result.Result{failed(spec.ProxyAffinityClientIP, local+"\n"+affinity, bug.RemoteEndpoint)}, result.NonConformant,
		},
	} {
		r, rows := Build(Run{}, c.results), map[string]result.Verdict{}
		for _, b := range r.BehaviorVerdicts {
			rows[b.Name] = b.Verdict
		}
		if rows["session-affinity"] != c.affinity || rows["traffic-policies"] != result.NonConformant || r.ExitCode() != ExitNonConformant {
			t.Errorf("%s: exit code %d, rows %v", name, r.ExitCode(), rows)
		}
	}
}

func TestTheRowsAreShownAsStoredAndVerified(t *testing.T) {
	r, err := Decode(asJSON(Build(Run{}, []result.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)})))
	if err != nil {
		t.Fatal(err)
	}
	last := len(r.BehaviorVerdicts) - 1
	if got := r.Behaviors()[last].String(); !strings.Contains(got, "failed") || !strings.Contains(got, string(localDropsID)) {
		t.Errorf("the row is %q", got)
	}
	r.BehaviorVerdicts[last].Verdict, r.BehaviorVerdicts[last].Failed = result.Conformant, nil
	if got := r.Behaviors()[last].String(); got != "passed" {
		t.Errorf("the edited row is shown as %q", got)
	}
	if _, err := Decode(asJSON(r)); err == nil || !strings.Contains(err.Error(), "field behaviors") {
		t.Errorf("the edit gives the error %v", err)
	}
}
