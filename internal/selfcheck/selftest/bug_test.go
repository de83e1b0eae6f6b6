package selftest

import (
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

func TestOnlyPublicBugsClassedAsCaughtAreConfirmed(t *testing.T) {
	manyPorts, restores := []spec.ID{spec.ProxyManyPorts}, []spec.ID{spec.ProxyRestoreFailuresNone}
	// The first fault has one bug and its duplicate. The bugs of the second are only related to it.
	card := Card{Bugs: claimedBugs([]Score{scored("many-ports-ignored", manyPorts, manyPorts...), scored("restore-failures-grow", restores, restores...)})}
	if len(card.Bugs) != 1 || card.Bugs[0].Issue != "kubernetes/kubernetes#99382" || card.Bugs[0].Class != spec.BugSameTrigger || !card.Passed() {
		t.Errorf("bugs %+v, passed %v", card.Bugs, card.Passed())
	}
	card.Bugs = claimedBugs([]Score{scored("many-ports-ignored", manyPorts)})
	if card.Passed() {
		t.Errorf("passed although no requirement of %+v failed", card.Bugs)
	}
}
