//go:build linux

package traffic

import (
	"bufio"
	"bytes"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestPayloadIsCarriedThereAndBack(t *testing.T) {
	_, ports := startServer(t, tcp, udp)
	p := newProber(t)
	for _, a := range loopbackAddresses() {
		for _, n := range []int{1, 100, maxLineBytes, 8000, candidate.MaxDatagram} {
			for i, protocol := range []candidate.Probe{{Protocol: tcp}, {Protocol: udp}} {
				protocol.To, protocol.Payload, protocol.Count, protocol.Connection = addrPort(a, ports[i]), n, 2, "kept"
				outcomes := send(t, p, protocol)
				expectResult(t, outcomes, candidate.Answered)
				for _, o := range outcomes {
					if o.Payload != n || o.Pod != pod {
						t.Errorf("%d bytes by %s: %d by %v", n, protocol.Protocol, o.Payload, o.Pod)
					}
				}
			}
		}
		expectResult(t, send(t, p, candidate.Probe{Protocol: tcp, To: addrPort(a, ports[0]), Payload: candidate.MaxPayload}), candidate.Answered)
	}
}

func TestPayloadOutOfRangeIsBroken(t *testing.T) {
	p := newProber(t)
	for _, probe := range []candidate.Probe{
		{Protocol: tcp, Payload: -1}, {Protocol: tcp, Payload: candidate.MaxPayload + 1}, {Protocol: udp, Payload: candidate.MaxDatagram + 1}, {Protocol: tcp, Payload: 1, Path: "/"},
	} {
		probe.To = addrPort(loopback4, 9)
		expectResult(t, send(t, p, probe), candidate.Broken)
	}
}

// startAlteringProxy forwards connections to a server, and passes each response through the given function.
func startAlteringProxy(t *testing.T, server int, change func(answer []byte) []byte) candidate.Probe {
	t.Helper()
	front := startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
		back, err := net.DialTCP("tcp4", nil, net.TCPAddrFromAddrPort(addrPort(loopback4, server)))
		if err != nil {
			return
		}
		go func() {
			defer back.Close() // this also ends the read loop below
			b := make([]byte, maxLineBytes)
			for {
				n, err := r.Read(b)
				if err != nil {
					return
				}
				_, _ = back.Write(b[:n])
			}
		}()
		b := make([]byte, maxLineBytes)
		for {
			n, err := back.Read(b)
			if err != nil {
				return
			}
			if _, err := c.Write(change(b[:n])); err != nil {
				return
			}
		}
	})
	return candidate.Probe{Protocol: tcp, To: front, Payload: 3000}
}

func TestPayloadThatIsAlteredIsToldFromOneThatIsLost(t *testing.T) {
	_, ports := startServer(t, tcp)
	p := newProber(t)
	same := startAlteringProxy(t, ports[0], func(b []byte) []byte { return b })
	expectResult(t, send(t, p, same), candidate.Answered)
	altered := startAlteringProxy(t, ports[0], func(b []byte) []byte {
		b = bytes.Clone(b)
		b[len(b)-1]++
		return b
	})
	expectResult(t, send(t, p, altered), candidate.Altered)
	cut := startAlteringProxy(t, ports[0], func(b []byte) []byte { return b[:min(len(b), 500)] })
	cut.Timeout = shortTimeout
	outcomes := send(t, p, cut)
	expectResult(t, outcomes, candidate.Dropped)
	if outcomes[0].Stranger {
		t.Error("silence in the midst of content says that somebody else had accepted the connection")
	}
}

func FuzzDatagramIsNeverAmplified(f *testing.F) {
	s := &Server{identity: candidate.PodName{Namespace: strings.Repeat("n", 63), Name: strings.Repeat("p", 253)}}
	source := netip.MustParseAddrPort("[2001:db8:aaaa:bbbb:cccc:dddd:eeee:ffff]:65535")
	ordinary := paddedDatagramRequest(newRequestToken(), minDatagramBytes)
	if s.responseToDatagram(ordinary, 65535, source) == nil {
		f.Fatal("a pod with the longest name does not answer an ordinary request")
	}
	for _, seed := range []string{"x", "SIZED a 65000", "SIZED a 65000\n" + strings.Repeat("x", 600), "SIZED " + strings.Repeat("\x01", 600) + " 1", string(ordinary)} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		answer := s.responseToDatagram(request, 65535, source)
		if len(answer) > len(request) {
			t.Errorf("%d bytes drew %d", len(request), len(answer))
		}
		if s.responseToDatagram(answer, 65535, source) != nil {
			t.Error("two backends would answer each other forever")
		}
	})
}
