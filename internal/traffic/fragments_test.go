//go:build linux

package traffic

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"
	"runtime"
	"slices"
	"testing"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/prerequisite"
)

// TestFragmentsAreOneDatagram puts the packets together again, in the reversed order, as their headers say.
func TestFragmentsAreOneDatagram(t *testing.T) {
	for _, c := range []struct {
		from, to string
		header   int // with that of the fragment
	}{{"198.18.0.1:5000", "203.0.113.7:80", 20}, {"[2001:db8:52::1]:5000", "[2001:db8::7]:80", 48}} {
		from, to := netip.MustParseAddrPort(c.from), netip.MustParseAddrPort(c.to)
		for _, size := range []int{1, 1400, 4000, 8001} {
			content := bytes.Repeat([]byte("0123456"), size/7+1)[:size]
			packets := fragmentsOf(from, to, content, 77, 1500)
			message, last := make([]byte, 8+size), 0
			for _, p := range slices.Backward(packets) {
				if len(p) > 1500 {
					t.Fatalf("%d bytes to %s: a packet of %d bytes", size, to, len(p))
				}
				field := binary.BigEndian.Uint16(p[6:8])
				at, more := int(field&0x1fff)*8, field&0x2000 != 0
				if to.Addr().Is6() {
					field = binary.BigEndian.Uint16(p[42:44])
					at, more = int(field&^7), field&1 != 0
				}
				copy(message[at:], p[c.header:])
				if !more {
					last++
				}
			}
			if last != 1 || !bytes.Equal(message[8:], content) {
				t.Errorf("%d bytes to %s: %d packets say that they are the last, and the content is right: %v", size, to, last, bytes.Equal(message[8:], content))
			}
			if sum := checksumOf(from.Addr(), to.Addr(), message); sum != 0 && sum != 0xffff {
				t.Errorf("%d bytes to %s: the checksum does not add up: %#x", size, to, sum)
			}
		}
	}
}

// newNamespace returns a network namespace that lasts as long as the test.
func newNamespace(t *testing.T) Namespace {
	t.Helper()
	// Each thread returns to its namespace, because /proc/self/net follows the main thread and other tests read it.
	visit := func(enter, call func() error) error {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		home, err := netns.Get()
		if err != nil {
			return err
		}
		defer home.Close()
		if err := enter(); err != nil {
			return err
		}
		return errors.Join(call(), netns.Set(home))
	}
	var ns netns.NsHandle
	prerequisite.Require(t, visit(func() (err error) { ns, err = netns.New(); return err }, func() error { return nil }))
	t.Cleanup(func() { ns.Close() })
	return func(call func() error) error { return visit(func() error { return netns.Set(ns) }, call) }
}

func TestReversedFragmentsFitThePath(t *testing.T) {
	in := newNamespace(t)
	if err := in(func() error {
		lo := &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: 1}}
		if err := netlink.LinkSetMTU(lo, candidate.NarrowMTU); err != nil {
			return err
		}
		return netlink.LinkSetUp(lo)
	}); err != nil {
		t.Fatal(err)
	}
	s, err := Serve(pod, []candidate.PodPort{{Protocol: udp}}, in)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, a := range families() {
		probe := candidate.Probe{To: to(a, s.Ports()[0].Number), Protocol: udp, Payload: 4000, Reversed: true, Timeout: patient}
		want(t, newProber(t).Send(t.Context(), in, probe, netip.Addr{}), candidate.Answered)
	}
}
