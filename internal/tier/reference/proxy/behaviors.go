package proxy

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// editsByDeclaredBehavior maps each non-default behavior that an implementation may declare, such as "unused-port: drop", to the rule change for it.
var editsByDeclaredBehavior = map[spec.Declarable]map[string]func(*book){
	spec.AffinityScope:                 {"service": shareAffinityAcrossPorts},
	spec.AffinityTimer:                 {"fixed": func(b *book) { renewSession.In(b).Off() }},
	spec.AffinityTimeout:               {"fixed": changeAffinityTimeout(func(time.Duration) time.Duration { return defaultAffinityTimeout })},
	spec.NodelessEndpoints:             {"local": isEndpointOnNode.Replaced(func(n *Node, e *Endpoint) bool { return e.Node == n.Name || e.Node == "" })},
	spec.ProxyHealth:                   {"none": func(b *book) { servesHealthPort.In(b).Off() }},
	spec.NoEndpoints:                   {"drop": dropTrafficWithoutEndpoints},
	spec.InternalLocalWithoutEndpoints: {"reject": rejectWithoutLocalEndpoints(true)},
	spec.ExternalLocalWithoutEndpoints: {"reject": rejectWithoutLocalEndpoints(false)},
	spec.UnusedPort:                    {"drop": setUnusedPortAction(Drop), "network": setUnusedPortAction(Pass)},
	spec.NodePortLoopback: {"not-served": changeNodePortAddresses(func(n *Node, a netip.Addr, served bool) bool {
		return served && (!a.IsLoopback() || n.explicitlyListsLoopback(a))
	})},
	spec.Hairpin: {"cluster-ip": supportsHairpin.Replaced(func(_ *Node, d Decision) bool { return d.Kind == ClusterIP })},
}

const defaultAffinityTimeout = time.Duration(corev1.DefaultClientIPServiceAffinitySeconds) * time.Second

// shareAffinityAcrossPorts keeps a client on one pod, whichever port of the Service it uses.
func shareAffinityAcrossPorts(b *book) {
	changeSessionKey(func(_ *servicePort, k *affinityKey) { k.port = "" })(b)
	findSessionEndpoint.In(b).Wrap(func(right sessionEndpointRule) sessionEndpointRule {
		return func(sp *servicePort, eligible []*Endpoint, was netip.AddrPort) *Endpoint {
			if e := right(sp, eligible, was); e != nil {
				return e
			}
			if i := slices.IndexFunc(eligible, func(e *Endpoint) bool { return e.Address.Addr() == was.Addr() }); i >= 0 {
				return eligible[i]
			}
			return nil
		}
	})
}

func dropTrafficWithoutEndpoints(b *book) {
	applyClusterPolicy.In(b).Wrap(func(right policyRule) policyRule {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
			eligible, _ := right(c, all)
			return eligible, Drop
		}
	})
}

// rejectWithoutLocalEndpoints makes a node without local endpoints reject traffic instead of dropping it. It affects
// internalTrafficPolicy Local if internal is true, and otherwise externalTrafficPolicy Local.
func rejectWithoutLocalEndpoints(internal bool) func(*book) {
	return handleNoLocalEndpoints.Wrapped(func(right policyRule) policyRule {
		return func(c *connection, elsewhere []*Endpoint) ([]*Endpoint, Answer) {
			if (c.dest.kind == ClusterIP) == internal {
				return nil, Refuse
			}
			return right(c, elsewhere)
		}
	})
}

func setUnusedPortAction(answer Answer) func(*book) {
	return func(b *book) { unusedPortAction.In(b).Replace(func(*Node) Answer { return answer }) }
}
