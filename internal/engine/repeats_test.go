package engine

import (
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

func TestAFailureOnASharedAddressIsReducedEvenIfSharingHasFailed(t *testing.T) {
	failed := failedMustIDs{spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerSourceRanges}
	for broken, want := range map[spec.ID]spec.ID{spec.ProxyLoadBalancerAddressShared: "", spec.ProxyLoadBalancerSourceRanges: spec.ProxyLoadBalancerSourceRanges} {
		if got := failed.requirementRepeatedBy(scenario.Probe{To: scenario.ToIngress}, broken); got != want {
			t.Errorf("%s repeats %q, want %q", broken, got, want)
		}
	}
}
