package realbugs

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

func TestRealBugsOfARequirementLeaveOutDuplicates(t *testing.T) {
	var urls []string
	for _, b := range RealBugs(spec.ProxyManyPorts) {
		urls = append(urls, b.URL())
	}
	// kubernetes/kubernetes#102972 breaks the same requirement, but is a duplicate of #99382.
	if want := []string{"https://github.com/kubernetes/kubernetes/issues/99382"}; !slices.Equal(urls, want) {
		t.Errorf("the bugs of %s are %v, want %v", spec.ProxyManyPorts, urls, want)
	}
}
