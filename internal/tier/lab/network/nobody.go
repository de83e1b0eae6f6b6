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

// nowhere is the interface to which the root namespace routes unassigned addresses.
const nowhere = "nowhere"

// deleteTableScript removes the nftables table of an earlier Fabric in this process.
const deleteTableScript = "nft delete table inet nobody 2>/dev/null\n"

// rejectScript rejects traffic to unassigned addresses, with nft or else iptables. Without such a rule, the kernel
// reports a missing route to each peer only once a second, whatever the ICMP rate limits (ip_error in Linux's
// net/ipv4/route.c).
const rejectScript = deleteTableScript + `
{ nft -f - <<-end
	add table inet nobody
	add chain inet nobody forward { type filter hook forward priority 0; }
	add rule inet nobody forward oifname nowhere reject with icmpx type no-route
	end
} 2>/dev/null && exit
iptables -A FORWARD -o nowhere -j REJECT --reject-with icmp-net-unreachable &&
ip6tables -A FORWARD -o nowhere -j REJECT --reject-with icmp6-no-route`

// rules returns the nft script for any surroundings other than Unreachable.
func rules(s Surroundings, port int) string {
	filter := "oifname nowhere drop"
	nat := ""
	switch s {
	case Resetting:
		filter = "oifname nowhere meta l4proto tcp reject with tcp reset\n\t\toifname nowhere reject with icmpx type port-unreachable"
	case Accepting:
		nat = fmt.Sprintf("\tchain prerouting {\n\t\ttype nat hook prerouting priority -100;\n\t\tip daddr { %s } return\n\t\tip6 daddr { %s } return\n\t\tiifname nodes meta l4proto tcp redirect to :%d\n\t}\n",
			joinedRanges(0), joinedRanges(1), port)
	}
	return fmt.Sprintf(deleteTableScript+"nft -f - <<-end\ntable inet nobody {\n\tchain forward {\n\t\ttype filter hook forward priority 0;\n\t\t%s\n\t}\n%s}\nend", filter, nat)
}

// joinedRanges lists the ranges of an IP family that are in use in the lab, including link-local ones, for an nft set.
func joinedRanges(family int) string {
	local := []string{"127.0.0.0/8, 169.254.0.0/16", "fe80::/10, ff00::/8"}[family]
	return strings.Join([]string{PodRanges[family].String(), hostRanges[family].String(), local}, ", ")
}

// Surround sets how the network treats unassigned addresses, with the nft or iptables found in path. It reports whether
// the rules were installed. Failing to install them is an error for all surroundings but Unreachable.
func (f *Fabric) Surround(s Surroundings, path string) (bool, error) {
	attrs := netlink.NewLinkAttrs()
	attrs.Name = nowhere
	link := &netlink.Bridge{LinkAttrs: attrs}
	if err := f.root.addLink(link); err != nil {
		return false, fmt.Errorf("create interface %s: %w", nowhere, err)
	}
	if err := f.root.up(nowhere); err != nil {
		return false, err
	}
	script := rejectScript
	if s != Unreachable {
		port, err := f.accept(s)
		if err != nil {
			return false, err
		}
		script = rules(s, port)
	}
	cmd := exec.Command("/bin/sh", "-c", script)
	cmd.Env = append(os.Environ(), "PATH="+path)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := f.root.Do(cmd.Start); err != nil {
		return false, err
	}
	if err := cmd.Wait(); err != nil {
		if s != Unreachable {
			err = fmt.Errorf("upstream network mode %s requires nft: %w: %s", s, err, strings.TrimSpace(stderr.String()))
			return false, err
		}
		return false, nil
	}
	for _, all := range defaultRoutes {
		if err := f.root.route(link, all, netip.Addr{}); err != nil {
			return false, err
		}
	}
	return true, nil
}

// accept starts the listener for unassigned addresses and returns its port, if the surroundings are Accepting.
func (f *Fabric) accept(s Surroundings) (port int, err error) {
	if s != Accepting {
		return 0, nil
	}
	if err := f.root.Do(func() error { f.catchAll, err = net.Listen("tcp", ":0"); return err }); err != nil { //nolint:gosec // in a namespace of its own
		return 0, fmt.Errorf("listen for traffic to unassigned addresses: %w", err)
	}
	go func() {
		for {
			c, err := f.catchAll.Accept()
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
	return f.catchAll.Addr().(*net.TCPAddr).Port, nil
}
