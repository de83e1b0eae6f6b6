package proxy

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// alternatives are the behaviors that an implementation may declare in place of the reference's own.
var alternatives = map[spec.Declarable]map[string]func(*book){
	spec.AffinityScope:   {"service": affinityPerService},
	spec.AffinityTimer:   {"fixed": func(b *book) { affinityRenewed.In(b).Off() }},
	spec.AffinityTimeout: {"fixed": changeAffinityTimeout(func(time.Duration) time.Duration { return defaultAffinity })},
	spec.NodelessEndpoints: {"local": func(b *book) {
		onNode.In(b).Replace(func(n *Node, e *Endpoint) bool { return e.Node == n.Name || e.Node == "" })
	}},
	spec.ProxyHealth:                   {"none": func(b *book) { healthAddress.In(b).Off() }},
	spec.NoEndpoints:                   {"drop": dropWithoutEndpoints},
	spec.InternalLocalWithoutEndpoints: {"reject": rejectWithoutLocal(true)},
	spec.ExternalLocalWithoutEndpoints: {"reject": rejectWithoutLocal(false)},
	spec.UnusedPort:                    {"drop": atUnusedPort(Drop), "network": atUnusedPort(Pass)},
	spec.NodePortLoopback: {"not-served": nodePortsIf(func(n *Node, a netip.Addr, served bool) bool {
		return served && (!a.IsLoopback() || n.namesLoopback(a))
	})},
	spec.Hairpin: {"cluster-ip": func(b *book) {
		hairpinAnswered.In(b).Replace(func(_ *Node, d Decision) bool { return d.Kind == ClusterIP })
	}},
}

const defaultAffinity = time.Duration(corev1.DefaultClientIPServiceAffinitySeconds) * time.Second

// affinityPerService keeps a client on one pod, whichever port of the Service it uses.
func affinityPerService(b *book) {
	affinityKeyWith(func(_ *servicePort, k *affinityKey) { k.port = "" })(b)
	affinityEndpoint.In(b).Wrap(func(right stickyRule) stickyRule {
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

func dropWithoutEndpoints(b *book) {
	clusterPolicy.In(b).Wrap(func(right policyRule) policyRule {
		return func(c *connection, all []*Endpoint) ([]*Endpoint, Answer) {
			eligible, _ := right(c, all)
			return eligible, Drop
		}
	})
}

// rejectWithoutLocal rejects traffic on a node without endpoints under the internal or the external Local policy.
func rejectWithoutLocal(internal bool) func(*book) {
	return func(b *book) {
		noLocalEndpoints.In(b).Wrap(func(right policyRule) policyRule {
			return func(c *connection, elsewhere []*Endpoint) ([]*Endpoint, Answer) {
				if (c.dest.kind == ClusterIP) == internal {
					return nil, Refuse
				}
				return right(c, elsewhere)
			}
		})
	}
}

func atUnusedPort(answer Answer) func(*book) {
	return func(b *book) { unusedPort.In(b).Replace(func(*Node) Answer { return answer }) }
}
