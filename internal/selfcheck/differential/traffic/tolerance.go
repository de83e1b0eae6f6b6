package traffic

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Tolerance is a known kind of difference that is counted but does not fail the test.
type Tolerance struct {
	// Name identifies the tolerance in a run's counts.
	Name string
	// Why describes what each side does, and Source points to the real implementation's code.
	Why, Source string
	// appliesTo reports whether the tolerance covers the results of probe p in the scenario state s.
	appliesTo func(s *scenario.State, p *scenario.Probe, want, seen Seen) bool
}

// Tolerances lists all tolerances. The first one that matches applies.
var Tolerances = []Tolerance{
	{
		Name:   "node-to-outside-address",
		Why:    "The reference rejects a node's own traffic to an external address of a Service without endpoints. kube-proxy in iptables mode lets it leave the node.",
		Source: "pkg/proxy/iptables/proxier.go (v1.37.1) lines 365-366",
		appliesTo: func(s *scenario.State, p *scenario.Probe, want, seen Seen) bool {
			return p.From == scenario.FromHost && (p.To == scenario.ToExternal || p.To == scenario.ToIngress) && (want.isOnly("refused") || want.isOnly("dropped") && len(s.Service(p.Service).Sources) > 0) && (seen.isOnly("unreachable") || seen.isOnly("dropped"))
		},
	},
	{
		Name:   "source-range-of-nothing",
		Why:    "For a Service without endpoints, the reference still drops traffic from outside loadBalancerSourceRanges. kube-proxy rejects traffic from all clients.",
		Source: "pkg/proxy/iptables/proxier.go (v1.37.1) lines 893-896 and 1035-1048",
		appliesTo: func(s *scenario.State, p *scenario.Probe, want, seen Seen) bool {
			return p.To == scenario.ToIngress && len(s.Service(p.Service).Sources) > 0 && want.isOnly("dropped") && seen.isOnly("refused")
		},
	},
	{
		Name:   "hairpin-without-node",
		Why:    "The reference forwards hairpin traffic. kube-proxy in nftables mode does so only if the endpoint has a nodeName (a known deviation from proxy-hairpin).",
		Source: "pkg/proxy/nftables/proxier.go (v1.37.1) lines 1347-1358",
		appliesTo: func(s *scenario.State, p *scenario.Probe, want, seen Seen) bool {
			if p.From != scenario.FromBackend || !seen["dropped"] {
				return false
			}
			return slices.ContainsFunc(s.Slices, func(l scenario.Slice) bool {
				return l.Service == p.Service && slices.ContainsFunc(l.Endpoints, func(e scenario.Endpoint) bool { return e.Pod == p.Node && e.Node != scenario.OwnNode })
			})
		},
	},
	{
		Name:   "health-of-other-ports",
		Why:    "The kube-proxy health check counts endpoints whose port names match no Service port. The reference does not, because no traffic can reach them.",
		Source: "pkg/proxy/endpoint.go (v1.37.1), getLocalReadyEndpointIPs",
		appliesTo: func(s *scenario.State, p *scenario.Probe, _, seen Seen) bool {
			if p.To != scenario.ToHealth || !strings.HasPrefix(seen.String(), "HTTP 200") { // only a successful health check can be explained by the extra endpoints
				return false
			}
			v := s.Service(p.Service)
			return slices.ContainsFunc(s.Slices, func(l scenario.Slice) bool {
				return l.Service == v.ID && slices.ContainsFunc(l.Ports, func(port scenario.SlicePort) bool {
					return !slices.ContainsFunc(v.Ports, func(of scenario.Port) bool {
						return port.Name != nil && of.Name == *port.Name || port.Name == nil && of.Name == ""
					})
				})
			})
		},
	},
}

func (s Seen) isOnly(what string) bool { return len(s) == 1 && s[what] }

func toleranceOf(s *scenario.State, p *scenario.Probe, want, seen Seen) *Tolerance {
	for i := range Tolerances {
		if Tolerances[i].appliesTo(s, p, want, seen) {
			return &Tolerances[i]
		}
	}
	return nil
}
