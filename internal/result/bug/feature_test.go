package bug

import (
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

func TestOnlyAnEntryForAMustCoversAnUnreachableFeature(t *testing.T) {
	facts := Facts{From: "external", To: "externalIP", Observed: NoAnswer}
	for id, want := range map[spec.ID]bool{spec.ProxyExternalClusterAllEndpoints: true, spec.ProxyExternalIPFromNode: false} {
		b := Bug{Requirement: id, Pattern: Pattern{To: "externalIP", Observed: NoAnswer}}
		if got := b.Covers(spec.ProxyExternalIPReachable, facts); got != want {
			t.Errorf("an entry for %s covers it: %v, want %v", id, got, want)
		}
	}
}
