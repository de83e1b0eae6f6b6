package coverage

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestUpdatesArePairedWithProtocolsAndFamilies(t *testing.T) {
	effort.Sweep(t)
	for _, g := range Plan() {
		if g.Kind != Update {
			continue
		}
		stored := rowsOf(t, &g)
		for i, r := range addProtocolAndFamilyProbes(rowsOf(t, &g), dimensionIndex(g.Subject)) {
			if r.String() != stored[i].String() {
				t.Errorf("%s lacks a protocol or an IP family; run make plan", &stored[i])
			}
		}
	}
}

// The test assumes an implementation that supports nothing optional except selectors, because that leaves the fewest probes.
func TestEveryLiteralGetsTrafficWithBothProtocols(t *testing.T) {
	seen := map[string]bool{}
	for _, g := range Plan() {
		for _, r := range rowsOf(t, &g) {
			s, _ := r.Scenario(func(needs []spec.ID) bool {
				return len(needs) == 0 || needs[0] == spec.ProxySelectorAllLabels || g.Kind == Provisioned
			})
			for i, state := range s.States {
				for _, p := range state.Probes {
					out, ok := plannedCluster.Expect(s, i, p)
					if !ok || out.Backends == 0 || p.Service != 0 || g.Kind == Triples {
						continue
					}
					port := state.Service(0).Ports[p.Port]
					if g.Kind == Provisioned && !slices.Contains([]int32{1, defaultPort}, port.Number) {
						t.Errorf("%s has a load balancer open port %d", g.Name(), port.Number)
					}
					if p.From == scenario.FromPod && p.To == scenario.ToClusterIP {
						seen[fmt.Sprint(port.Protocol, " port ", port.Number)], seen[fmt.Sprint(port.Protocol, " name of length ", len(port.Name))] = true, true
						seen[fmt.Sprint(port.Protocol, " target port ", out.Port)] = true
					}
				}
			}
		}
	}
	wanted := []string{"name of length 1", "name of length 63", "port 1", "port 65535", "target port 65535"}
	for _, number := range specialPortNumbers {
		wanted = append(wanted, fmt.Sprint("port ", number))
	}
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
		for _, literal := range wanted {
			if name := fmt.Sprint(protocol, " ", literal); !seen[name] {
				t.Errorf("no traffic for %s", name)
			}
		}
	}
}

func TestListsAreEditedEverywhereBySeveralEntries(t *testing.T) {
	seen := map[string]bool{}
	for i, next := range listContentsByState[1:] {
		short, long, edit := listContentsByState[i], next, "insert"
		if len(short) > len(long) {
			short, long, edit = long, short, "remove"
		}
		for at := range len(short) + 1 {
			changed := long[at : at+len(long)-len(short)]
			if len(changed) > 1 && slices.Contains(changed, toggledEntry) && slices.Equal(slices.Insert(slices.Clone(short), at, changed...), long) {
				seen[fmt.Sprint(edit, " first=", at == 0, " last=", at == len(short))] = true
			}
		}
	}
	if len(seen) != 6 {
		t.Errorf("want insertions and removals at the front, in the middle and at the end; got %v", seen)
	}
}

func TestEverySizeOfAListGetsBothProtocols(t *testing.T) {
	for _, c := range slices.Concat(ExternalIPLists, Lists) {
		s := c.Scenario()
		for i, state := range s.States {
			answered := map[corev1.Protocol]bool{}
			for _, p := range state.Probes {
				if out, ok := plannedCluster.Expect(s, i, p); ok && out.Backends != 0 {
					answered[state.Service(0).Ports[p.Port].Protocol] = true
				}
			}
			if len(answered) != 2 {
				t.Errorf("%s with the entries %v is answered only over %v", c.Name, listContentsByState[i], answered)
			}
		}
	}
}
