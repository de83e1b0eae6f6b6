package cli

import (
	"strings"
	"testing"
)

func TestChecksThatAllowForDualWritesStillCatchBugs(t *testing.T) {
	t.Parallel()
	const fill, sample = " --fault band-offset-no-maximum --focus alloc-upper-band-first-14", " --focus alloc-upper-band-first-13"
	for flags, want := range map[string]int{
		"v1.33.4 --slow=false" + fill:                     2, // exit code 2, because the only selected check is slow and nothing runs
		"v1.33.4 --slow" + fill:                           1,
		"v1.34.0 --slow=false" + fill:                     1,
		"v1.33.4" + sample:                                0,
		"v1.33.4 --fault lower-band-first" + sample:       1,
		"v1.33.4 --fault dynamic-stops-at-taken" + sample: 1,
	} {
		stdout, _, code := runConformance(t, t.TempDir(), strings.Fields("run --seed 1 --kubernetes-version "+flags)...)
		if code != want {
			t.Errorf("%s: exit code %d, want %d\n%s", flags, code, want, stdout)
		}
	}
}
