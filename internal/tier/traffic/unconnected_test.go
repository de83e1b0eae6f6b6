//go:build linux

package traffic

import (
	"errors"
	"net"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestUnconnectedSocket(t *testing.T) {
	for _, a := range loopbackAddresses() {
		server, ports := startServer(t, udp)
		p := newProber(t)
		probe := candidate.Probe{To: addrPort(a, ports[0]), Protocol: udp, Unconnected: true, Count: 2}
		var got []candidate.Outcome
		for _, probe.Connection = range []string{"", "kept"} {
			got = send(t, p, probe)
			expectResult(t, got, candidate.Answered)
			if (got[0].Source == got[1].Source) != (probe.Connection != "") {
				t.Errorf("connection %q: sources %s and %s", probe.Connection, got[0].Source, got[1].Source)
			}
		}
		c, err := p.connectionFor(&probe)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := socketAddresses(c.socket.raw); !errors.Is(err, unix.ENOTCONN) {
			t.Errorf("getpeername: got %v, want ENOTCONN", err)
		}
		samePort := probe
		samePort.SourcePort = int(got[0].Source.Port())
		expectResult(t, send(t, newProber(t), samePort), candidate.Broken)
		server.Close()
		expectResult(t, send(t, p, probe), candidate.Refused)
		probe.Protocol = tcp
		expectResult(t, send(t, p, probe), candidate.Broken)
	}
}

func TestUnconnectedSocketIgnoresOtherSenders(t *testing.T) {
	destination, address := listenLoopbackUDP(t)
	otherPort, _ := listenLoopbackUDP(t)
	otherAddress, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(addrPort(address.Addr().Next(), int(address.Port()))))
	if err != nil {
		t.Fatal(err)
	}
	defer otherAddress.Close()
	go func() {
		b := make([]byte, 100)
		n, from, _ := destination.ReadFromUDPAddrPort(b)
		for _, c := range []*net.UDPConn{otherPort, otherAddress, destination} {
			a := backendResponse{Request: strings.Fields(string(b[:n]))[1], Namespace: "ns", Pod: c.LocalAddr().String(), Port: 1, Source: from}
			_, _ = c.WriteToUDPAddrPort(a.jsonLine(), from)
		}
	}()
	if o := send(t, newProber(t), candidate.Probe{To: address, Protocol: udp, Unconnected: true})[0]; o.Pod.Name != address.String() {
		t.Errorf("got %+v, want the reply from %s", o, address)
	}
}
