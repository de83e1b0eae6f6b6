package kindcluster

import (
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/contract"
)

func TestTheFenceSparesClientsOutside(t *testing.T) {
	script := fenceScript([]netip.Prefix{netip.MustParsePrefix("10.96.0.0/24"), netip.MustParsePrefix("fd00:10:96::/112")})
	for i := range 8 {
		for _, p := range clientRanges(i) {
			within := false
			for _, all := range externalClientNetworks {
				within = within || all.Contains(p.Addr()) && all.Bits() <= p.Bits()
			}
			if !within {
				t.Errorf("the clients of node %d (%s) are not spared", i, p)
			}
		}
	}
	_, chain, _ := strings.Cut(script, "chain fence {")
	for _, want := range []string{"ip daddr 10.96.0.0/24 reject", "ip6 daddr fd00:10:96::/112 reject", "ip daddr 203.0.113.0/24 reject", "ip6 daddr 2001:db8::/32 reject"} {
		before, _, _ := strings.Cut(chain, "reject")
		if at := strings.Index(chain, want); at < 0 || at < strings.LastIndex(before, "return") {
			t.Errorf("want %q after the clients are spared, in\n%s", want, script)
		}
	}
}

func TestTheFenceGuardsTheUplinksAndSparesOtherInterfaces(t *testing.T) {
	const node = `sysctl() { :; }
nft() { [ "$1" != -f ] || cat; }
ip() { case $1 in -4) echo default via 172.18.0.1 dev breth0 ;; -6) echo default via fc00::1 dev eth1 metric 1024 ;; esac; }
`
	rules, err := exec.CommandContext(t.Context(), "sh", "-ec", node+fenceScript(nil)).CombinedOutput()
	if want := `oifname != { lo, eth0, "breth0", "eth1" } return`; err != nil || strings.Count(string(rules), want) != 2 {
		t.Errorf("want %s before the rejections and before the counters, got %v:\n%s", want, err, rules)
	}
}

func TestOnlyANodeWithEBPFObjectsGetsTheDeadEnd(t *testing.T) {
	for pinned, routes := range map[string]int{"": 0, "/sys/fs/bpf/tc/globals/nat": len(testNetworks)} {
		node := "sysctl() { :; }\nnft() { :; }\nfind() { echo " + pinned + "; }\nip() { echo \"$*\"; }\n"
		commands, err := exec.CommandContext(t.Context(), "sh", "-ec", node+fenceScript(nil)).CombinedOutput()
		if err != nil || strings.Count(string(commands), " dev eth0 via ") != routes {
			t.Errorf("with %q pinned, want %d routes, got %v:\n%s", pinned, routes, err, commands)
		}
	}
	_, forward, _ := strings.Cut(fenceScript(nil), "chain forward {")
	if forward, _, _ = strings.Cut(forward, "}"); strings.Contains(forward, deadEndIPv4) {
		t.Errorf("forwarded packets are spared too:%s", forward)
	}
}

func TestCountersAreSummed(t *testing.T) {
	if n := sumPacketCounters("ip daddr 10.96.0.0/24 counter packets 3 bytes 180\n\t\tip6 daddr 2001:db8::/32 counter packets 40 bytes 1\n"); n != 43 {
		t.Errorf("counted %d, want 43", n)
	}
}

func TestLeasesHaveNoWitness(t *testing.T) {
	for _, six := range []bool{false, true} {
		w := contract.Witness(six)
		if !contract.IsExternal(w) || w.Is6() != six {
			t.Errorf("%s is no witness of external addresses", w)
		}
		if !strings.Contains(fenceScript(nil), " route add local "+w.String()+" dev lo") {
			t.Errorf("the nodes do not get %s", w)
		}
	}
}

func TestTheFenceChangesNoAddressOfANode(t *testing.T) {
	undo := undoFenceScript("net.ipv4.icmp_ratelimit=1000\n")
	if !strings.Contains(undo, "sysctl -w net.ipv4.icmp_ratelimit=1000 ") || !strings.Contains(undo, "route del local "+contract.Witness(true).String()) {
		t.Error(undo)
	}
	if want := " dev lo src " + contract.Witness(false).String(); !strings.Contains(fenceScript(nil), want) {
		t.Errorf("the local route lacks %q, so Cilium takes it for an address", want)
	}
	if both := fenceScript(nil) + undo; strings.Contains(both, "ip addr") {
		t.Errorf("a change of addresses makes an eBPF proxy compile its programs again:\n%s", both)
	}
}
