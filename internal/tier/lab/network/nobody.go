//go:build linux

package network

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"

	"github.com/vishvananda/netlink"
)

// sinkInterface names a dead-end interface. The bridge's network namespace routes traffic for unassigned addresses to it, where firewall rules match it.
const sinkInterface = "nowhere"

// deleteTableScript removes the nftables table that an earlier Fabric of this process may have left.
const deleteTableScript = "nft delete table inet nobody 2>/dev/null\n"

// rejectUnassignedScript rejects traffic to unassigned addresses, with nft or else iptables. Just having no route is not enough: the kernel would then send
// each peer only one ICMP error per second, regardless of the ICMP rate limit sysctls (ip_error in Linux's net/ipv4/route.c).
const rejectUnassignedScript = deleteTableScript + `
{ nft -f - <<-end
	add table inet nobody
	add chain inet nobody forward { type filter hook forward priority 0; }
	add rule inet nobody forward oifname nowhere reject with icmpx type no-route
	end
} 2>/dev/null && exit
iptables -A FORWARD -o nowhere -j REJECT --reject-with icmp-net-unreachable &&
ip6tables -A FORWARD -o nowhere -j REJECT --reject-with icmp6-no-route`

// unassignedTrafficScript returns a shell script whose nft rules drop, refuse or accept traffic to unassigned addresses, as s selects. s must not be Unreachable. If
// s is Accepting, the rules redirect TCP connections to the given local port.
func unassignedTrafficScript(s Surroundings, port int) string {
	filter := "oifname nowhere drop"
	nat := ""
	switch s {
	case Resetting:
		filter = "oifname nowhere meta l4proto tcp reject with tcp reset\n\t\toifname nowhere reject with icmpx type port-unreachable"
	case Accepting:
		nat = fmt.Sprintf("\tchain prerouting {\n\t\ttype nat hook prerouting priority -100;\n\t\tip daddr { %s } return\n\t\tip6 daddr { %s } return\n\t\tiifname nodes meta l4proto tcp redirect to :%d\n\t}\n",
			labRangesAsNFTSet(0), labRangesAsNFTSet(1), port)
	}
	return fmt.Sprintf(deleteTableScript+"nft -f - <<-end\ntable inet nobody {\n\tchain forward {\n\t\ttype filter hook forward priority 0;\n\t\t%s\n\t}\n%s}\nend", filter, nat)
}

// labRangesAsNFTSet lists the ranges of an IP family that are in use in the lab, including link-local ones, for an nft set.
func labRangesAsNFTSet(family int) string {
	local := []string{"127.0.0.0/8, 169.254.0.0/16", "fe80::/10, ff00::/8"}[family]
	return strings.Join([]string{PodRanges[family].String(), bridgeCIDRs[family].String(), local}, ", ")
}

// Surround sets how the network treats traffic to unassigned addresses. path is the PATH in which to find nft or iptables. The result reports
// whether the rules were installed. A failure to install them is an error unless s is Unreachable.
func (f *Fabric) Surround(s Surroundings, path string) (bool, error) {
	attrs := netlink.NewLinkAttrs()
	attrs.Name = sinkInterface
	link := &netlink.Bridge{LinkAttrs: attrs}
	if err := f.bridgeNamespace.addLink(link); err != nil {
		return false, fmt.Errorf("create interface %s: %w", sinkInterface, err)
	}
	if err := f.bridgeNamespace.setLinkUp(sinkInterface); err != nil {
		return false, err
	}
	script := rejectUnassignedScript
	if s != Unreachable {
		port, err := f.startCatchAllListener(s)
		if err != nil {
			return false, err
		}
		script = unassignedTrafficScript(s, port)
	}
	cmd := exec.Command("/bin/sh", "-c", script)
	cmd.Env = append(os.Environ(), "PATH="+path)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := f.bridgeNamespace.Do(cmd.Start); err != nil {
		return false, err
	}
	if err := cmd.Wait(); err != nil {
		if s != Unreachable {
			err = fmt.Errorf("upstream network mode %s requires nft: %w: %s", s, err, strings.TrimSpace(stderr.String()))
			return false, err
		}
		return false, nil
	}
	for _, all := range defaultRoutePrefixes {
		if err := f.bridgeNamespace.addRoute(link, all, netip.Addr{}); err != nil {
			return false, err
		}
	}
	return true, nil
}

// startCatchAllListener starts the listener for unassigned addresses and returns its port. It does nothing unless s is Accepting.
func (f *Fabric) startCatchAllListener(s Surroundings) (port int, err error) {
	if s != Accepting {
		return 0, nil
	}
	if err := f.bridgeNamespace.Do(func() error { f.catchAllListener, err = net.Listen("tcp", ":0"); return err }); err != nil { //nolint:gosec // in a namespace of its own
		return 0, fmt.Errorf("listen for traffic to unassigned addresses: %w", err)
	}
	go func() {
		for {
			c, err := f.catchAllListener.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.ReadFull(c, make([]byte, 1))
				_ = c.(*net.TCPConn).SetLinger(0) // makes Close send a reset
				_ = c.Close()
			}()
		}
	}()
	return f.catchAllListener.Addr().(*net.TCPAddr).Port, nil
}
