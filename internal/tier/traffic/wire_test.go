//go:build linux

package traffic

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestWireSucceedsWithoutAProxy(t *testing.T) {
	_, ports := startServer(t, tcp, udp)
	p := newProber(t)
	for _, a := range loopbackAddresses() {
		for _, wire := range []candidate.Wire{candidate.PortReuse, candidate.HalfClose, candidate.EachSize, candidate.Fragments, candidate.Stream} {
			for i, protocol := range []corev1.Protocol{tcp, udp} {
				o := send(t, p, candidate.Probe{Protocol: protocol, To: addrPort(a, ports[i]), Wire: wire})[0]
				if !wire.Suits(protocol) {
					expectResult(t, []candidate.Outcome{o}, candidate.Broken)
				} else if o.Result != candidate.Answered || o.Pod != pod || o.Wire != wire || o.Mishap != "" {
					t.Errorf("%s over %s to %s: %+v", wire, protocol, a, o)
				}
			}
		}
	}
}

// startRelay starts a TCP proxy to serverPort on loopback. It calls onClientFIN once a client has sent its FIN.
func startRelay(t *testing.T, serverPort int, onClientFIN func(client, back *net.TCPConn)) netip.AddrPort {
	t.Helper()
	return startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
		back, err := net.DialTCP("tcp4", nil, net.TCPAddrFromAddrPort(addrPort(loopback4, serverPort)))
		if err != nil {
			return
		}
		defer back.Close()
		var forth sync.WaitGroup
		forth.Go(func() {
			if _, err := io.Copy(back, r); err != nil {
				back.Close()
				return
			}
			onClientFIN(c, back)
		})
		_, _ = io.Copy(c, back)
		_ = c.CloseWrite()
		forth.Wait()
	})
}

func TestHalfCloseNoticesAProxyThatClosesBothDirections(t *testing.T) {
	_, ports := startServer(t, tcp)
	front := startRelay(t, ports[0], func(client, back *net.TCPConn) { _ = client.CloseWrite(); back.Close() })
	o := send(t, newProber(t), candidate.Probe{Protocol: tcp, To: front, Wire: candidate.HalfClose})[0]
	if o.Result != candidate.Answered || o.Mishap != "reply after the half-close: reset" {
		t.Errorf("%+v", o)
	}
}

func TestReconnectClosesInOrderAndKeepsItsPort(t *testing.T) {
	type end struct {
		client string
		err    error
	}
	closes := make(chan end, maxReconnects+1)
	backend := startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
		line, err := readLine(r)
		for ; err == nil; line, err = readLine(r) {
			a := backendResponse{Request: line, Pod: pod.Name, Port: 1, Source: addrPort(loopback4, 1)}
			_, _ = c.Write(a.jsonLine())
		}
		closes <- end{c.RemoteAddr().String(), err}
		c.Close()
	})
	o := send(t, newProber(t), candidate.Probe{Protocol: tcp, To: backend, Wire: candidate.PortReuse})[0]
	if o.Wire != candidate.PortReuse || o.Mishap != "" {
		t.Fatalf("%+v", o)
	}
	if first, second := <-closes, <-closes; !errors.Is(first.err, io.EOF) || first.client != second.client {
		t.Errorf("the connections ended with %v and %v", first, second)
	}
}

func TestEachSizeNamesTheFirstThatFails(t *testing.T) {
	_, ports := startServer(t, tcp)
	probe := startAlteringProxy(t, ports[0], func(b []byte) []byte {
		b = bytes.Clone(b)
		if len(b) == 1437 {
			b[len(b)-1]++
		}
		return b
	})
	probe.Payload, probe.Wire = 0, candidate.EachSize
	if o := send(t, newProber(t), probe)[0]; o.Result != candidate.Answered || o.Mishap != "payload of 1437 bytes: altered" {
		t.Errorf("%+v", o)
	}
}

func TestSweepCoversTheClientsMTU(t *testing.T) {
	for _, mtu := range []int{1300, 1450, 1500, 1600, 9001} {
		sizes := payloadSizesAroundMTU(mtu, 0)
		for size := max(candidate.SmallestPacket, mtu-100); size <= mtu+1; size++ {
			if !slices.Contains(sizes, size) {
				t.Errorf("MTU %d: no packet of %d bytes", mtu, size)
			}
		}
	}
	if sizes := payloadSizesAroundMTU(65536, 0); slices.Max(sizes) != candidate.LargestPacket {
		t.Errorf("a loopback interface gets packets of %d bytes", slices.Max(sizes))
	}
}

// If the backend lacks the privileges to send the out-of-window segment, the result must be Broken, not a false pass.
func TestStraySegmentIsSentOrTheProbeIsBroken(t *testing.T) {
	_, ports := startServer(t, tcp)
	p := newProber(t)
	for _, a := range loopbackAddresses() {
		for _, wire := range []candidate.Wire{candidate.SegmentBehind, candidate.SegmentAhead} {
			o := send(t, p, candidate.Probe{Protocol: tcp, To: addrPort(a, ports[0]), Wire: wire})[0]
			refused := o.Result == candidate.Broken && strings.Contains(o.Error, "operation not permitted")
			if !refused && (o.Wire != wire || o.Mishap != "") {
				t.Errorf("%s to %s: %+v", wire, a, o)
			}
		}
	}
	refusing := startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
		for line, err := readLine(r); err == nil; line, err = readLine(r) {
			a := backendResponse{Request: line, Pod: pod.Name, Port: 1, Source: addrPort(loopback4, 1), Error: "operation not permitted"}
			_, _ = c.Write(a.jsonLine())
		}
	})
	expectResult(t, send(t, p, candidate.Probe{Protocol: tcp, To: refusing, Wire: candidate.SegmentBehind}), candidate.Broken)
}

func TestDatagramsExceedTheMTUOrAreReportedAsUnfragmented(t *testing.T) {
	for _, mtu := range []int{1300, 1500, 8000, 8950, 9001, maxJumboMTU} {
		if largest := slices.Max(fragmentedPayloadSizes(mtu)); largest < mtu || largest > maxSmallPayload {
			t.Errorf("MTU %d: the largest payload is %d bytes", mtu, largest)
		}
	}
	_, ports := startServer(t, udp)
	if o := send(t, newProber(t), candidate.Probe{Protocol: udp, To: addrPort(loopback4, ports[0]), Wire: candidate.Fragments})[0]; !o.Unfragmented {
		t.Errorf("on a loopback interface: %+v", o)
	}
}
