package pipeline

import (
	"fmt"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
)

// Preview returns text that gives the expected duration of the run on c, and lists its disruptive effects on the cluster.
func (p *Plan) Preview(c candidate.Candidate) string {
	run := &report.Run{}
	run.Candidate, _ = p.Describe(c) // the probe reports the error
	what, o := &run.Candidate, newRunSchedule(p.Selection, run)
	var effects []string
	loadBalancers, expected := 0, o.timeLeft()
	for _, item := range o.items {
		effects = append(effects, item.Effects(what, item.ServiceCIDR)...)
		expected = max(expected, item.Alone)
		loadBalancers += item.LoadBalancersOn(what)
	}
	if p.Slow && !p.Essential && what.Shared != nil && !what.Has(spec.SmallServiceCIDR) {
		effects = append(effects, "with --slow, it may fill a Service CIDR as large as a /16")
	}
	if loadBalancers > 0 {
		effects = append(effects, fmt.Sprintf("it requests load balancers, which a cloud may bill: about %d in all, and at most %d at a time",
			loadBalancers, min(loadBalancers, candidate.MaxLoadBalancers)))
	}
	text := fmt.Sprintf("expected time: about %d min, going by the durations of these checks on kind\n", max(1, expected.Round(time.Minute)/time.Minute))
	if len(effects) > 0 {
		text += "disruptive effects of the run:\n"
	}
	slices.Sort(effects)
	for _, effect := range slices.Compact(effects) {
		text += "  - " + effect + "\n"
	}
	return text
}
