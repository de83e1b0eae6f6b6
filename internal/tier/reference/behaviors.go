package reference

import (
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/absent"
)

// editsByDeclaredBehavior covers choices that Kubernetes leaves open and that an implementation declares, for UDP sockets and load balancers.
// Each function makes the reference implementation behave as the non-default value in its key says. Package proxy handles the other choices.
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

// applyBehaviors completes and validates o.Behaviors, the declared choices where Kubernetes allows several behaviors. It adds the choices that
// o.Variants imply. If hairpin traffic or host access is declared "not-served", it adds that feature to the disabled features, o.Absent.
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
