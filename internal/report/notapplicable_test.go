package report

import (
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func notApplicableResult(id spec.ID, name, why string) result.Result {
	r := resultOf(id, name, result.NotApplicable)
	r.Reason = why
	return r
}

// If Service DNS is claimed without headless Services, the report must state how many requirements that leaves out.
func TestAProfileThatIsConformantByOneRequirementSaysHowManyDoNotApply(t *testing.T) {
	const why = "it uses HeadlessService, which is not claimed or declared"
	r := Build(Run{Candidate: candidate.Description{Version: "v1.37.1"}, Started: time.Now(), Planned: 5, Selection: &Selection{}}, []result.Result{
		resultOf(spec.ProxyDNSClusterIP, "a", result.Conformant), notApplicableResult(spec.ProxyDNSHeadless, "b", why), notApplicableResult(spec.ProxyDNSHeadlessReverse, "c", why),
		resultOf(spec.AllocUnique, "d", result.Conformant), notApplicableResult(spec.AllocNodePortRandom, "e", "feature NodePort is not claimed"),
	})
	faces := renderAllFormats(t, r)
	for name, wants := range map[string][]string{
		"text": {"2 passed, 3 not applicable"},
		"md":   {"| ServiceDNS | passed | 1 | 0 | 0 | 0 | 0 | 2 |", "- ServiceDNS, 2 not applicable: " + why},
		"html": {"<li>ServiceDNS: " + why + `: <a href="#proxy-dns-headless`},
	} {
		for _, want := range wants {
			if !strings.Contains(faces[name], want) {
				t.Errorf("%s does not say %q", name, want)
			}
		}
	}
	// WhyNotApplicable must omit a profile in which nothing was tested.
	if all := r.WhyNotApplicable(); len(all) != 1 {
		t.Errorf("reasons: %+v", all)
	}
	if problems := r.Problems(); len(problems) > 0 {
		t.Errorf("the report contradicts itself: %v", problems)
	}
}
