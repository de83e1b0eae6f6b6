package proxy

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	"pgregory.net/rapid"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestEndpointsThatAConnectionMayBeGiven(t *testing.T) {
	one := func(es ...discoveryv1.Endpoint) []discoveryv1.Endpoint { return es }
	for name, c := range map[string]struct {
		endpoints      []discoveryv1.Endpoint
		cluster, local string
	}{
		"none":                           {nil, "refuse", "refuse"},
		"ready ones of both nodes":       {one(endpoint(1, "n1", ready), endpoint(2, "n2", ready)), "1:8080 2:8080", "1:8080"},
		"unready never":                  {one(endpoint(1, "n1", unready), endpoint(2, "n2", unready)), "refuse", "refuse"},
		"unready beside ready":           {one(endpoint(1, "n1", unready), endpoint(2, "n1", ready)), "2:8080", "2:8080"},
		"terminating beside ready":       {one(endpoint(1, "n1", terminating), endpoint(2, "n1", ready)), "2:8080", "2:8080"},
		"terminating alone":              {one(endpoint(1, "n1", terminating), endpoint(2, "n1", unready)), "1:8080", "1:8080"},
		"finished alone":                 {one(endpoint(1, "n1", terminatingNotServing)), "refuse", "refuse"},
		"terminating before finished":    {one(endpoint(1, "n1", terminatingNotServing), endpoint(2, "n1", terminating)), "2:8080", "2:8080"},
		"terminating here, ready there":  {one(endpoint(1, "n1", terminating), endpoint(2, "n2", ready)), "2:8080", "1:8080"},
		"finished here, ready there":     {one(endpoint(1, "n1", terminatingNotServing), endpoint(2, "n2", ready)), "2:8080", "drop"},
		"unready here, ready there":      {one(endpoint(1, "n1", unready), endpoint(2, "n2", ready)), "2:8080", "drop"},
		"unready here, terminating both": {one(endpoint(1, "n1", terminating), endpoint(2, "n2", terminating)), "1:8080 2:8080", "1:8080"},
		"ready on another node only":     {one(endpoint(1, "n2", ready)), "1:8080", "drop"},
		"terminating on another node":    {one(endpoint(1, "n2", terminating)), "1:8080", "drop"},
		"without a node":                 {one(endpoint(1, "", ready)), "1:8080", "drop"},
		"without a node beside a local":  {one(endpoint(1, "", ready), endpoint(2, "n1", ready)), "1:8080 2:8080", "2:8080"},
		"nothing said is ready":          {one(discoveryv1.Endpoint{Addresses: []string{"10.244.0.1"}, NodeName: new("n1")}), "1:8080", "1:8080"},

		"hints of the zone":            {one(withZoneHints(endpoint(1, "n2", ready), "z1"), withZoneHints(endpoint(2, "n1", ready), "z2")), "1:8080", "2:8080"},
		"hints of several zones":       {one(withZoneHints(endpoint(1, "n2", ready), "z2", "z1"), withZoneHints(endpoint(2, "n2", ready), "z2")), "1:8080", "drop"},
		"incomplete hints":             {one(withZoneHints(endpoint(1, "n2", ready), "z1"), endpoint(2, "n2", ready)), "1:8080 2:8080", "drop"},
		"unfitting hints":              {one(withZoneHints(endpoint(1, "n2", ready), "z2"), withZoneHints(endpoint(2, "n2", ready), "z3")), "1:8080 2:8080", "drop"},
		"unready ones need no hint":    {one(withZoneHints(endpoint(1, "n2", ready), "z1"), withZoneHints(endpoint(2, "n2", ready), "z2"), endpoint(3, "n2", unready)), "1:8080", "drop"},
		"unready one has the hint":     {one(withZoneHints(endpoint(1, "n2", unready), "z1"), withZoneHints(endpoint(2, "n2", ready), "z2")), "2:8080", "drop"},
		"no hints for terminating":     {one(withZoneHints(endpoint(1, "n2", terminating), "z1"), withZoneHints(endpoint(2, "n2", terminating), "z2")), "1:8080 2:8080", "drop"},
		"hints of the node":            {one(withNodeHints(endpoint(1, "n2", ready), "n1"), withNodeHints(endpoint(2, "n2", ready), "n2")), "1:8080", "drop"},
		"node before zone":             {one(withNodeHints(withZoneHints(endpoint(1, "n2", ready), "z2"), "n1"), withNodeHints(withZoneHints(endpoint(2, "n2", ready), "z1"), "n2")), "1:8080", "drop"},
		"unfitting node, fitting zone": {one(withNodeHints(withZoneHints(endpoint(1, "n2", ready), "z2"), "n2"), withNodeHints(withZoneHints(endpoint(2, "n2", ready), "z1"), "n2")), "2:8080", "drop"},
		"incomplete node hints, zone":  {one(withZoneHints(endpoint(1, "n2", ready), "z1"), withNodeHints(withZoneHints(endpoint(2, "n2", ready), "z2"), "n1")), "1:8080", "drop"},
	} {
		for _, mode := range []string{"iptables", "nftables", "ipvs"} {
			config := candidate.ProxyConfiguration{Mode: mode}
			what := name + " in mode " + mode
			expectEqual(t, what+", Cluster", routingResults(newProgrammedNode(config, webService(nil), webSlice(c.endpoints...)), packet(podIP, clusterIP)), c.cluster)
			n := newProgrammedNode(config, webService(setBothPoliciesLocal), webSlice(c.endpoints...))
			expectEqual(t, what+", internal Local", routingResults(n, packet(podIP, clusterIP)), c.local)
			expectEqual(t, what+", external Local", routingResults(n, packet(outsideIP, loadBalancerIP)), c.local)
			expectEqual(t, what+", external Local from inside", routingResults(n, packet(podIP, loadBalancerIP)), c.cluster)
		}
	}
}

// Whatever the mode and hints, traffic goes only to endpoints that are ready, or terminating and serving, and under the
// Local policy it never leaves the node.
func TestNoConnectionGoesWhereItMustNot(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var es []discoveryv1.Endpoint
		states := map[string]string{}
		nodes := map[string]string{}
		for i := range rapid.IntRange(0, 6).Draw(t, "endpoints") {
			node := rapid.SampledFrom([]string{"n1", "n2", ""}).Draw(t, "node")
			state := rapid.SampledFrom([]string{ready, unready, terminating, terminatingNotServing}).Draw(t, "state")
			e := endpoint(i+1, node, state)
			if rapid.Bool().Draw(t, "zone hint") {
				e = withZoneHints(e, rapid.SampledFrom([]string{"z1", "z2"}).Draw(t, "zone"))
			}
			if rapid.Bool().Draw(t, "node hint") {
				e = withNodeHints(e, rapid.SampledFrom([]string{"n1", "n2"}).Draw(t, "for node"))
			}
			es = append(es, e)
			states[e.Addresses[0]], nodes[e.Addresses[0]] = state, node
		}
		config := candidate.ProxyConfiguration{Mode: rapid.SampledFrom([]string{"iptables", "nftables", "ipvs"}).Draw(t, "mode")}
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		for _, isLocal := range []bool{false, true} {
			service := webService(nil)
			if isLocal {
				setBothPoliciesLocal(service)
			}
			n := newProgrammedNode(config, service, webSlice(es...))
			anyReady, anyTerminating := false, false // among the endpoints that the policy allows
			for a, state := range states {
				if !isLocal || nodes[a] == "n1" {
					anyReady, anyTerminating = anyReady || state == ready, anyTerminating || state == terminating
				}
			}
			for _, p := range []*Packet{packet(podIP, clusterIP), packet(outsideIP, loadBalancerIP), packet(outsideIP, fmt.Sprint(nodeIP, ":", nodePort))} {
				d := n.Decide(testStartTime, p, random, countZeroConnections)
				if (d.Answer == Forward) != (anyReady || anyTerminating) {
					t.Fatalf("%v, local %v: answer %v with endpoints %v on %v", p.To, isLocal, d.Answer, states, nodes)
				}
				if d.Answer != Forward {
					continue
				}
				a := d.To.Addr().String()
				if state := states[a]; state != ready && (state != terminating || anyReady) {
					t.Fatalf("%v, local %v: went to %s, which is %q, of %v", p.To, isLocal, a, state, states)
				}
				if isLocal && nodes[a] != "n1" {
					t.Fatalf("%v: left the node to %s of %v", p.To, a, nodes)
				}
			}
		}
	})
}

func TestWhatNoServiceClaims(t *testing.T) {
	n := newProgrammedNode(candidate.ProxyConfiguration{}, webService(nil), webSlice(endpoint(1, "n1", ready)))
	for to, want := range map[string]string{
		clusterIP + ":81": "refuse", // an unused port of a cluster IP
		"10.96.0.11:80":   "drop",   // an unallocated address in the Service CIDR
		"10.244.0.1:8080": "pass", nodeIP + ":80": "pass",
		clusterIP + ":80": "1:8080", strings.Join([]string{nodeIP, "30081"}, ":"): "pass",
	} {
		expectEqual(t, to, routingResults(n, packet(podIP, to)), want)
	}
	udp := packet(podIP, clusterIP)
	udp.Protocol = "UDP"
	expectEqual(t, "the port with another protocol", routingResults(n, udp), "refuse")
	unprogrammed := New(fault.Set{}).NewNode(candidate.Node{Name: "n1"}, true)
	expectEqual(t, "a node without a proxy", routingResults(unprogrammed, packet(podIP, clusterIP)), "pass")
}
