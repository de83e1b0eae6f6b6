package proxy

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// failedMusts are requirements that other checks have failed. A probe that fails one again needs no long wait and no shrinking.
type failedMusts []spec.ID

// alreadyFailed is empty for scenarios with a load balancer, whose failures can count against its requirement instead.
func (st *stage) alreadyFailed() failedMusts {
	if st.env.AwaitIngress != nil {
		return nil
	}
	return check.AlreadyFailed()
}

// repeatedBy returns the requirement that a probe fails again by breaking the given one, or "". A probe that no backend answers
// on a cluster IP never repeats anything, because only shrinking tells which setting is at fault. Nor does a known deviation.
func (failed failedMusts) repeatedBy(p scenario.Probe, broken spec.ID) spec.ID {
	if len(failed) == 0 || broken == "" || broken == spec.ProxyClusterIPReachable || broken == spec.ProxyEveryWay || knownDeviation(p, broken) {
		return ""
	}
	if id := oracle.OutsideCore(p, broken); slices.Contains(failed, id) && slices.Contains(failed, broken) {
		return id
	}
	return ""
}

// repeated returns the requirement that a finding fails again, or "".
func (st *stage) repeated(f *finding) spec.ID {
	if f.control {
		return ""
	}
	return st.alreadyFailed().repeatedBy(lastProbe(f.scenario), f.requirement)
}
