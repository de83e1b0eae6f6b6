package traffic

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
)

// inNetworkNamespace runs the calling test again in a new network namespace. It returns true only there.
func inNetworkNamespace(t *testing.T) bool {
	t.Helper()
	const inside = "TRAFFIC_TEST_IN_NAMESPACE"
	if os.Getenv(inside) != "" {
		return true
	}
	run := func(pattern string) ([]byte, error) {
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run="+pattern)
		cmd.Env = append(os.Environ(), inside+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{
			Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		}
		return cmd.CombinedOutput()
	}
	_, err := run("^$")
	prerequisite.Require(t, err)
	out, err := run("^" + t.Name() + "$")
	if bytes.Contains(out, []byte(syscall.EPERM.Error())) { // AppArmor can allow the namespace but deny its capabilities
		prerequisite.Require(t, fmt.Errorf("configure a network namespace: %w", syscall.EPERM))
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return false
}

func TestABlackholeRouteIsNoFaultOfTheClient(t *testing.T) {
	if !inNetworkNamespace(t) {
		return
	}
	to := netip.MustParseAddrPort("192.0.2.1:80")
	lo := &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: 1}}
	blackhole := &netlink.Route{Dst: netlink.NewIPNet(to.Addr().AsSlice()), Type: unix.RTN_BLACKHOLE}
	if err := errors.Join(netlink.LinkSetUp(lo), netlink.RouteAdd(blackhole)); err != nil {
		t.Fatal(err)
	}
	for _, probe := range []candidate.Probe{{To: to, Protocol: tcp}, {To: to, Protocol: udp}, {To: to, Protocol: udp, Unconnected: true}} {
		expectResult(t, send(t, newProber(t), probe), candidate.Unreachable)
	}
}
