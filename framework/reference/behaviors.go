package reference

import (
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/absent"
	"github.com/service-conformance/conformance/framework/spec"
)

// editsByDeclaredBehavior holds the non-default ways to handle UDP sockets and load balancers, keyed by declaration and value. Each function
// edits the reference implementation's rules to behave that way. Package proxy handles the other declarations.
var editsByDeclaredBehavior = map[spec.Declarable]map[string]func(*book){
	spec.UDPFlows: {"stay": pinUDPSockets},
	spec.LoadBalancers: {
		"another-way": func(b *book) { needsFinalizer.In(b).Off() },
		"none":        func(b *book) { syncAllBalancers.In(b).Off() },
	},
}

// pinUDPSockets makes the proxy choose the endpoint of a UDP socket once, when the socket connects.
func pinUDPSockets(b *book) {
	isUDPSocketPinned.In(b).Replace(func(p *candidate.Probe) bool { return p.From.Gateway == "" && !p.Unconnected })
}

// applyBehaviors adds to o.Behaviors the declarations that o.Variants need, and validates the result. If hairpin traffic or host
// access is declared "not-served", it adds that feature to o.Absent.
func (o *Options) applyBehaviors() error {
	for _, v := range o.Variants {
		if declared := maps.Clone(declarationsByVariant[v]); declared != nil {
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
