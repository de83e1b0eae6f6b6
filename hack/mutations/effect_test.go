//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

func TestCompareRules(t *testing.T) {
	// This proxy writes a rule for each external IP, and nothing else.
	write := func(_ context.Context, states []mutation.State) (rules []string, _ error) {
		for _, state := range states {
			var objects []struct{ Spec corev1.ServiceSpec }
			if err := json.Unmarshal([]byte(state), &objects); err != nil {
				return nil, err
			}
			text := ""
			for _, o := range objects {
				for _, ip := range o.Spec.ExternalIPs {
					text += fmt.Sprintln(ip)
				}
			}
			rules = append(rules, text)
		}
		return rules, nil
	}
	cut, frozen, node := mutation.Named("cut Service spec.externalIPs after 4"), mutation.Named(affinity), mutation.Named("freeze Node spec.taints")
	effects, err := compareRules(t.Context(), write, []*mutation.Mutation{cut, frozen, node})
	if err != nil {
		t.Fatal(err)
	}
	if effects[cut].difference == "" || effects[cut].none() || !effects[frozen].none() || effects[node].none() {
		t.Errorf("cut: %s\nfrozen: %s\nNode: %s", effects[cut], effects[frozen], effects[node])
	}
	if got, want := firstDifference("a\nb\n", "a\n"), `"b" becomes "(no more rules)"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRulesByNamespace(t *testing.T) {
	got := rulesByNamespace(`*nat
:KUBE-SVC-AAAAAAAAAAAAAAAA - [0:0]
-A KUBE-SERVICES -m comment --comment "one/s:b cluster IP" -d 10.96.0.1 --dport 81 -j KUBE-SVC-AAAAAAAAAAAAAAAA
-A KUBE-NODEPORTS -m comment --comment one/s:b --dport 30000 -j KUBE-SVC-AAAAAAAAAAAAAAAA
-A KUBE-SVC-AAAAAAAAAAAAAAAA -m recent --name KUBE-SEP-BBBBBBBBBBBBBBBB --rcheck --seconds 5 -j KUBE-SEP-BBBBBBBBBBBBBBBB
-A KUBE-SEP-BBBBBBBBBBBBBBBB -m comment --comment one/s:b -j DNAT --to-destination 10.0.0.1:80
-A KUBE-SEP-CCCCCCCCCCCCCCCC -m comment --comment one/s:b -j DNAT --to-destination 10.0.0.2:80
-A KUBE-SERVICES -m comment --comment "two/s has no endpoints" -d 10.96.0.1 -j REJECT
-A KUBE-SERVICES -m comment --comment "shared by TCP/UDP" -j KUBE-NODEPORTS
COMMIT
`)
	const chains = " -j KUBE-SVC\n -m recent --rcheck --seconds 5 -j KUBE-SEP\n  -j DNAT --to-destination 10.0.0.1:80\n"
	want := map[string][]string{
		"one": {"KUBE-NODEPORTS --dport 30000" + chains, "KUBE-SERVICES -d 10.96.0.1 --dport 81" + chains},
		"two": {"KUBE-SERVICES -d 10.96.0.1 -j REJECT\n"},
	}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %q, want %q", got, want)
	}
}
