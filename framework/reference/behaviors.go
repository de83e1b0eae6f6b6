package reference

import (
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/absent"
	"github.com/service-conformance/conformance/framework/spec"
)

// alternatives are the behaviors of sockets and load balancers that an implementation may declare in place of the
// reference's own. Package proxy has the others.
var alternatives = map[spec.Declarable]map[string]func(*book){
	spec.UDPFlows: {"stay": pinSockets},
	spec.LoadBalancers: {
		"another-way": func(b *book) { finalizerNeeded.In(b).Off() },
		"none":        func(b *book) { balancersSynced.In(b).Off() },
	},
}

// pinSockets makes the proxy choose the endpoint of a UDP socket once, when the socket connects.
func pinSockets(b *book) {
	socketPinned.In(b).Replace(func(p *candidate.Probe) bool { return p.From.Gateway == "" && !p.Unconnected })
}

// applyBehaviors validates Behaviors, and marks hairpin or host access as absent if it is declared as not served.
func (o *Options) applyBehaviors() error {
	for _, v := range o.Variants {
		if declared := maps.Clone(declaredVariants[v]); declared != nil {
			maps.Copy(declared, o.Behaviors)
			o.Behaviors = declared
		}
	}
	for d, value := range o.Behaviors {
		if !slices.Contains(spec.Declarables[d], value) {
			return fmt.Errorf("the reference has no behavior %q for %s", value, d)
		}
		if value == "not-served" && (d == spec.Hairpin || d == spec.HostAccess) {
			without := absent.Set{string(d): absent.Proxy}
			maps.Copy(without, o.Absent)
			o.Absent = without
		}
	}
	return nil
}
