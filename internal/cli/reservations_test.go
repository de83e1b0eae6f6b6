package cli

import (
	"strings"
	"testing"
)

func TestALargeFillReservesAddressesOnlyWithoutDualWrites(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]int{
		"--kubernetes-version v1.33.4 --slow=false": 2, // nothing is tested
		"--kubernetes-version v1.33.4 --slow":       1,
		"--kubernetes-version v1.34.0 --slow=false": 1,
	} {
		stdout, _, code := conformance(t, t.TempDir(), strings.Fields("run --fault band-offset-no-maximum --focus alloc-upper-band-first-14 "+flags)...)
		if code != want {
			t.Errorf("%s: exit code %d, want %d\n%s", flags, code, want, stdout)
		}
	}
}
