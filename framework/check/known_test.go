package check

import (
	"testing"

	"github.com/service-conformance/conformance/internal/result/bug"
)

func TestACaseThatIsWrongInTwoWaysMatchesAnEntryForEither(t *testing.T) {
	check, known := current, setup.KnownBugs
	t.Cleanup(func() { current, setup.KnownBugs = check, known })
	current = &running{declared: &Declaration{Name: "proxy-affinity-client-ip-1"}}
	entry := func(to, observed bug.Set) bug.Known {
		return bug.Known{Bug: bug.Bug{Pattern: bug.Pattern{To: to, Observed: observed}}, Check: "*"}
	}
	for name, x := range map[string]struct {
		entries []bug.Known
		want    string
	}{
		"no entry":                       {nil, bug.AffinityLost},
		"an entry for the lost requests": {[]bug.Known{entry("nodePort", bug.NoAnswer)}, bug.NoAnswer},
		"an entry for each":              {[]bug.Known{entry("nodePort", bug.NoAnswer), entry("nodePort", bug.AffinityLost)}, bug.AffinityLost},
		"an entry for other traffic":     {[]bug.Known{entry("clusterIP", bug.NoAnswer)}, bug.AffinityLost},
	} {
		setup.KnownBugs = x.entries
		if got := withKnownResult(bug.Facts{From: "external", To: "nodePort"}, bug.AffinityLost, bug.NoAnswer); got.Observed != x.want {
			t.Errorf("%s: the result is %s, want %s", name, got.Observed, x.want)
		}
	}
}
