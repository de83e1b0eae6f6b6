package engine

import (
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

func TestAFailureOnASharedAddressIsReducedEvenIfSharingHasFailed(t *testing.T) {
	failed := failedIDs{spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerSourceRanges}
	for broken, want := range map[spec.ID]bool{spec.ProxyLoadBalancerAddressShared: false, spec.ProxyLoadBalancerSourceRanges: true} {
		if got := failed.repeats(broken); got != want {
			t.Errorf("%s repeats: %t, want %t", broken, got, want)
		}
	}
}
