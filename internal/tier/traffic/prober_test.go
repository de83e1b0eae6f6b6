//go:build linux

package traffic

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// shortTimeout is for probes that expect no response.
const shortTimeout = 30 * time.Millisecond

// longTimeout is for probes that expect a response.
const longTimeout = 30 * time.Second

func newProber(t *testing.T) *Prober {
	p := &Prober{}
	t.Cleanup(p.Close)
	return p
}

// send sends a probe, with longTimeout unless the probe sets a timeout.
func send(t *testing.T, p *Prober, probe candidate.Probe) []candidate.Outcome {
	t.Helper()
	if probe.Timeout == 0 {
		probe.Timeout = longTimeout
	}
	before := time.Now()
	outcomes := p.Send(t.Context(), nil, probe, netip.Addr{})
	if len(outcomes) != max(1, probe.Count) {
		t.Fatalf("%d outcomes of %d shots", len(outcomes), probe.Count)
	}
	for _, o := range outcomes {
		if o.Start.Before(before) || o.Duration <= 0 || o.Start.Add(o.Duration).After(time.Now()) || (o.Error != "") != (o.Result == candidate.Broken || o.Result == candidate.Unreachable) {
			t.Errorf("outcome %+v", o)
		}
		before = o.Start
	}
	return outcomes
}

func expectResult(t *testing.T, outcomes []candidate.Outcome, result candidate.Result) {
	t.Helper()
	for i, o := range outcomes {
		if o.Result != result {
			t.Errorf("shot %d is %s (%s), want %s", i, o.Result, o.Error, result)
		}
	}
}

func addrPort(a netip.Addr, port int) netip.AddrPort { return netip.AddrPortFrom(a, uint16(port)) }

// startTCPPeer starts a TCP server on loopback and returns its address. It passes each connection to handle, which must return when the connection ends.
func startTCPPeer(t *testing.T, handle func(c *net.TCPConn, r *bufio.Reader)) netip.AddrPort {
	t.Helper()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: loopback4.AsSlice()})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { l.Close(); running.Wait() })
	running.Go(func() {
		for {
			c, err := l.AcceptTCP()
			if err != nil {
				return
			}
			running.Go(func() {
				defer c.Close()
				handle(c, bufio.NewReader(c))
			})
		}
	})
	return l.Addr().(*net.TCPAddr).AddrPort()
}

// listenLoopbackUDP opens a UDP socket on loopback, for the test to read and respond on.
func listenLoopbackUDP(t *testing.T) (*net.UDPConn, netip.AddrPort) {
	t.Helper()
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: loopback4.AsSlice()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c, c.LocalAddr().(*net.UDPAddr).AddrPort()
}

func TestAnswered(t *testing.T) {
	_, ports := startServer(t, tcp, udp)
	p := newProber(t)
	for i, protocol := range []corev1.Protocol{tcp, udp} {
		cases := []struct{ local, source, to netip.Addr }{
			{otherLoopback4, otherLoopback4, loopback4},
			{loopback4, loopback4, otherLoopback4}, // the response must come from the address that the request went to
		}
		for _, a := range loopbackAddresses() {
			cases = append(cases, struct{ local, source, to netip.Addr }{netip.Addr{}, a, a}, struct{ local, source, to netip.Addr }{a, a, a})
		}
		for _, c := range cases {
			outcomes := p.Send(t.Context(), nil, candidate.Probe{To: addrPort(c.to, ports[i]), Protocol: protocol, Count: 3, Timeout: longTimeout}, c.local)
			expectResult(t, outcomes, candidate.Answered)
			seen := map[netip.AddrPort]bool{}
			for _, o := range outcomes {
				if o.Pod != pod || o.PodPort != ports[i] || o.Source.Addr() != c.source || o.Source.Port() == 0 || o.HTTP != nil {
					t.Errorf("%s from %s to %s: %+v", protocol, c.local, c.to, o)
				}
				seen[o.Source] = true
			}
			if len(seen) == 1 {
				t.Errorf("%s: all shots came from the port of the first", protocol)
			}
		}
	}
}

func TestRefused(t *testing.T) {
	s, ports := startServer(t, tcp, udp)
	s.Close()
	for _, a := range loopbackAddresses() {
		expectResult(t, send(t, newProber(t), candidate.Probe{To: addrPort(a, ports[0]), Protocol: tcp, Count: 3}), candidate.Refused)
		expectResult(t, send(t, newProber(t), candidate.Probe{To: addrPort(a, ports[1]), Protocol: udp, Count: 3}), candidate.Refused)
		expectResult(t, send(t, newProber(t), candidate.Probe{To: addrPort(a, ports[1]), Protocol: udp, Count: 3, Connection: "a"}), candidate.Refused)
	}
}

func TestUnreachable(t *testing.T) {
	// TCP has no multicast, so connect fails with ENETUNREACH, as if there were no route.
	for _, a := range loopbackAddresses() {
		group := netip.MustParseAddr(map[bool]string{true: "224.0.0.1", false: "ff02::1"}[a.Is4()])
		os := send(t, newProber(t), candidate.Probe{To: addrPort(group, 80), Protocol: tcp})
		if len(os) != 1 || os[0].Result != candidate.Unreachable || os[0].Error != unix.ENETUNREACH.Error() {
			t.Errorf("outcomes %+v", os)
		}
	}
	for errno, result := range map[unix.Errno]candidate.Result{
		unix.EHOSTUNREACH: candidate.Unreachable, unix.EACCES: candidate.Unreachable, unix.ENOPROTOOPT: candidate.Unreachable,
		unix.ETIMEDOUT: candidate.Dropped, unix.EADDRNOTAVAIL: candidate.Broken, unix.EINVAL: candidate.Unreachable,
	} {
		if got := classifyError(fmt.Errorf("connect: %w", networkError{errno})); got != result {
			t.Errorf("%v of the network is %s, want %s", errno, got, result)
		}
		if got := classifyError(fmt.Errorf("bind: %w", errno)); got != candidate.Broken {
			t.Errorf("%v of this machine is %s", errno, got)
		}
	}
}

// An attempt on a UDP socket that was disconnected from outside must count as Refused, and the next attempt must open a new socket.
func TestAbortedDatagramSocket(t *testing.T) {
	_, ports := startServer(t, udp)
	for _, a := range loopbackAddresses() {
		p := newProber(t)
		probe := candidate.Probe{To: addrPort(a, ports[0]), Protocol: udp, Connection: "a", Timeout: longTimeout}
		expectResult(t, send(t, p, probe), candidate.Answered)
		c, err := p.connectionFor(&probe)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.socket.raw.Control(func(fd uintptr) {
			unspec := unix.RawSockaddr{Family: unix.AF_UNSPEC}
			if _, _, errno := unix.Syscall(unix.SYS_CONNECT, fd, uintptr(unsafe.Pointer(&unspec)), unsafe.Sizeof(unspec)); errno != 0 {
				t.Error("disconnect:", errno)
			}
		}); err != nil {
			t.Fatal(err)
		}
		expectResult(t, send(t, p, probe), candidate.Refused)
		expectResult(t, send(t, p, probe), candidate.Answered)
	}
	for _, errno := range []unix.Errno{unix.ECONNABORTED, unix.EDESTADDRREQ} {
		if !isSocketAborted(fmt.Errorf("recvfrom: %w", networkError{errno})) {
			t.Errorf("%v is not taken for the end of a socket", errno)
		}
	}
}

// A datagram that a filter drops must not count as a failure of the prober.
func TestADatagramThatAFilterTakesIsLost(t *testing.T) {
	for errno, is := range map[unix.Errno]bool{unix.EPERM: true, unix.ENOBUFS: true, unix.ENOMEM: false, unix.EHOSTUNREACH: false} {
		if droppedByEgressFilter(fmt.Errorf("sendmsg: %w", networkError{errno}), 0) != is {
			t.Errorf("%v: a filter took it: %v", errno, !is)
		}
	}
	if droppedByEgressFilter(networkError{unix.ENOBUFS}, 60000) {
		t.Error("a large datagram may lack room in the buffer of its sender")
	}
}

func TestDroppedDatagram(t *testing.T) {
	_, address := listenLoopbackUDP(t)
	expectResult(t, send(t, newProber(t), candidate.Probe{To: address, Protocol: udp, Count: 2, Timeout: shortTimeout}), candidate.Dropped)
}

// A lost datagram must be resent unchanged, in the same flow, and only as often as the probe asks.
func TestRepeatedDatagram(t *testing.T) {
	c, address := listenLoopbackUDP(t)
	type datagram struct {
		text string
		from netip.AddrPort
	}
	heard := make(chan []datagram, 1)
	go func() {
		var all []datagram
		b := make([]byte, 100)
		for range 2 {
			n, from, err := c.ReadFromUDPAddrPort(b)
			if err != nil {
				break
			}
			all = append(all, datagram{string(b[:n]), from})
		}
		_, _ = c.WriteToUDPAddrPort([]byte("here"), all[len(all)-1].from)
		heard <- all
	}()
	expectResult(t, send(t, newProber(t), candidate.Probe{To: address, Protocol: udp, Timeout: 100 * shortTimeout, Repeats: 99}), candidate.Answered)
	if all := <-heard; len(all) != 2 || all[0] != all[1] {
		t.Errorf("the datagrams were %v", all)
	}
	silent, address := listenLoopbackUDP(t)
	expectResult(t, send(t, newProber(t), candidate.Probe{To: address, Protocol: udp, Timeout: 3 * shortTimeout, Repeats: 2}), candidate.Dropped)
	if err := silent.SetReadDeadline(time.Now().Add(shortTimeout)); err != nil {
		t.Fatal(err)
	}
	got := 0
	for b := make([]byte, 100); ; got++ {
		if _, _, err := silent.ReadFromUDPAddrPort(b); err != nil {
			break
		}
	}
	if got != 3 {
		t.Errorf("a datagram that is to be repeated twice was sent %d times", got)
	}
}

// listenWithFullAcceptQueue opens a loopback listener whose accept queue is full, so that the kernel ignores SYNs.
func listenWithFullAcceptQueue(t *testing.T) (fd, port int) {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Addr: loopback4.As4()}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	port = bound.(*unix.SockaddrInet4).Port
	dialLoopback(t, port)
	return fd, port
}

func TestDroppedConnectionAttempt(t *testing.T) {
	_, port := listenWithFullAcceptQueue(t)
	expectResult(t, send(t, newProber(t), candidate.Probe{To: addrPort(loopback4, port), Protocol: tcp, Count: 2, Timeout: shortTimeout}), candidate.Dropped)
	// After a named connection has failed to connect, the next attempt must try to connect again.
	expectResult(t, send(t, newProber(t), candidate.Probe{To: addrPort(loopback4, port), Protocol: tcp, Count: 2, Timeout: shortTimeout, Connection: "a"}), candidate.Dropped)
}

func TestAConnectionThatWasDroppedAtFirstIsKnown(t *testing.T) {
	listener, port := listenWithFullAcceptQueue(t)
	repeated := make(chan int, 1)
	go func() {
		p := candidate.Probe{Protocol: tcp}
		s, err := dial(t.Context(), nil, &p, netip.AddrPort{}, addrPort(loopback4, port), time.Minute)
		if err != nil {
			repeated <- -1
			return
		}
		s.close()
		repeated <- s.synRetransmissions
	}()
	attempt := fmt.Sprintf(" 0100007F:%04X 02 ", port) // state 02 is SYN_SENT
	for len(repeated) == 0 {
		connections, err := os.ReadFile("/proc/self/net/tcp")
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(connections), attempt) {
			break
		}
	}
	if _, _, err := unix.Accept(listener); err != nil { // makes room for the next SYN
		t.Fatal(err)
	}
	if n := <-repeated; n < 1 {
		t.Errorf("SYN was repeated %d times, want once, or more often on a machine that stalls", n)
	}
}

func TestDroppedOnEstablishedConnection(t *testing.T) {
	silent := startTCPPeer(t, func(_ *net.TCPConn, r *bufio.Reader) { _, _ = io.Copy(io.Discard, r) })
	for _, path := range []string{"", "/"} {
		expectResult(t, send(t, newProber(t), candidate.Probe{To: silent, Protocol: tcp, Timeout: shortTimeout, Path: path}), candidate.Dropped)
	}
}

func TestReset(t *testing.T) {
	for name, end := range map[string]func(*net.TCPConn, *bufio.Reader){
		"at once":                   func(c *net.TCPConn, _ *bufio.Reader) { closeWithReset(c) },
		"after the request":         func(c *net.TCPConn, r *bufio.Reader) { _, _ = r.ReadString('\n'); closeWithReset(c) },
		"orderly":                   func(_ *net.TCPConn, r *bufio.Reader) { _, _ = r.ReadString('\n') },
		"in the midst of an answer": func(c *net.TCPConn, r *bufio.Reader) { _, _ = r.ReadString('\n'); fmt.Fprint(c, `{"pod":`) },
		"in the midst of headers": func(c *net.TCPConn, r *bufio.Reader) {
			_, _ = r.ReadString('\n')
			fmt.Fprint(c, "HTTP/1.1 200 OK\r\nA")
		},
	} {
		for _, path := range []string{"", "/"} {
			if name == "in the midst of headers" && path == "" {
				continue // a probe without HTTP would take the status line for a complete response
			}
			t.Run(name+path, func(t *testing.T) {
				address := startTCPPeer(t, end)
				expectResult(t, send(t, newProber(t), candidate.Probe{To: address, Protocol: tcp, Count: 3, Path: path}), candidate.Reset)
				expectResult(t, send(t, newProber(t), candidate.Probe{To: address, Protocol: tcp, Count: 3, Path: path, Connection: "a"}), candidate.Reset)
			})
		}
	}
}

func TestSourcePortIsThatOfEveryShot(t *testing.T) {
	_, ports := startServer(t, tcp, udp)
	for i, protocol := range []corev1.Protocol{tcp, udp} {
		for _, a := range loopbackAddresses() {
			source := freePort(t)
			outcomes := send(t, newProber(t), candidate.Probe{To: addrPort(a, ports[i]), Protocol: protocol, Count: 20, SourcePort: source})
			expectResult(t, outcomes, candidate.Answered)
			for _, o := range outcomes {
				if int(o.Source.Port()) != source {
					t.Errorf("%s shot from port %d, want %d", protocol, o.Source.Port(), source)
				}
			}
		}
	}
}

func TestSourcePortGoesToSeveralPeers(t *testing.T) {
	_, ports := startServer(t, tcp, udp)
	p, source := newProber(t), freePort(t)
	for i, protocol := range []corev1.Protocol{tcp, udp} {
		for n, a := range append(loopbackAddresses(), otherLoopback4) {
			probe := candidate.Probe{To: addrPort(a, ports[i]), Protocol: protocol, SourcePort: source, Connection: fmt.Sprint(n)}
			expectResult(t, send(t, p, probe), candidate.Answered)
		}
		for range 2 {
			again := send(t, p, candidate.Probe{To: addrPort(loopback4, ports[i]), Protocol: protocol, SourcePort: source})
			expectResult(t, again, candidate.Broken) // the port is in use, and a second socket would take the open connection's responses
		}
	}
}

func TestNamedConnections(t *testing.T) {
	s, ports := startServer(t, tcp, tcp, udp)
	p := newProber(t)
	for i, path := range []string{"", "/identity", ""} {
		probe := candidate.Probe{To: addrPort(loopback4, ports[i]), Protocol: s.Ports()[i].Protocol, Count: 3, Connection: "kept" + path, Path: path}
		first := send(t, p, probe)
		probe.To = addrPort(otherLoopback4, 1) // a named connection keeps the destination of its first attempt
		second := send(t, p, probe)
		probe.Connection, probe.To = "another", addrPort(loopback4, ports[i])
		another := send(t, p, probe)
		expectResult(t, append(append(first, second...), another...), candidate.Answered)
		for _, o := range append(first, second...) {
			if o.Source != first[0].Source || o.Pod != pod || o.PodPort != ports[i] {
				t.Errorf("the connection of %+v became %+v", first[0], o)
			}
		}
		if another[0].Source == first[0].Source {
			t.Errorf("connections with different names are one")
		}
		probe.From.Node = "elsewhere"
		if o := send(t, p, probe)[0]; o.Result != candidate.Answered || o.Source == another[0].Source {
			t.Errorf("different clients share a connection: %+v", o)
		}
	}
	s.Close()
	again, err := Serve(pod, s.Ports(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	expectResult(t, send(t, p, candidate.Probe{To: addrPort(loopback4, ports[0]), Protocol: tcp, Count: 3, Connection: "kept"}), candidate.Reset)
	expectResult(t, send(t, p, candidate.Probe{To: addrPort(loopback4, ports[1]), Protocol: tcp, Count: 3, Connection: "kept/identity", Path: "/"}), candidate.Reset)
	expectResult(t, send(t, p, candidate.Probe{To: addrPort(loopback4, ports[2]), Protocol: udp, Count: 3, Connection: "kept"}), candidate.Answered)
	p.Close()
	expectResult(t, send(t, p, candidate.Probe{To: addrPort(loopback4, ports[2]), Protocol: udp, Connection: "kept"}), candidate.Broken)
	expectResult(t, send(t, p, candidate.Probe{To: addrPort(loopback4, ports[2]), Protocol: udp}), candidate.Answered)
}

func TestCloseEndsShotsThatWait(t *testing.T) {
	p, asked := newProber(t), make(chan bool, 1)
	silent := startTCPPeer(t, func(_ *net.TCPConn, r *bufio.Reader) {
		_, _ = r.ReadString('\n')
		asked <- true
		_, _ = io.Copy(io.Discard, r)
	})
	go func() { <-asked; p.Close() }()
	expectResult(t, send(t, p, candidate.Probe{To: silent, Protocol: tcp, Connection: "a", Count: 2}), candidate.Broken)
}

// The peer responds to a request only when the next request arrives, by which time the first attempt has timed out.
func TestLateAnswersAreNotTakenForOthers(t *testing.T) {
	late := func(first bool) *backendResponse {
		return &backendResponse{Pod: map[bool]string{true: "late", false: "current"}[first], Port: 1, Source: addrPort(loopback4, 1)}
	}
	lines := startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
		respond := func(a *backendResponse, q string) {
			a.Request = q
			if strings.HasPrefix(q, "/") {
				_, _ = c.Write(a.httpResponse(false))
			} else {
				_, _ = c.Write(a.jsonLine())
			}
		}
		first, err := readRequest(r)
		if err != nil {
			return
		}
		respond(late(false), first.text)
		var requests []string
		for range 2 {
			q, err := readRequest(r)
			if err != nil {
				return
			}
			requests = append(requests, q.text)
		}
		for i, q := range requests {
			respond(late(i == 0), q)
		}
		_, _ = io.Copy(io.Discard, r)
	})
	socket, datagram := listenLoopbackUDP(t)
	go func() {
		var requests []string
		b := make([]byte, maxLineBytes)
		for i := range 2 {
			n, source, err := socket.ReadFromUDPAddrPort(b)
			if err != nil {
				return
			}
			requests = append(requests, strings.Fields(string(b[:n]))[1])
			if i == 0 {
				continue
			}
			for j, q := range requests {
				a := late(j == 0)
				a.Request = q
				_, _ = socket.WriteToUDPAddrPort(a.jsonLine(), source)
			}
		}
	}()
	for _, probe := range []candidate.Probe{{To: lines, Protocol: tcp}, {To: lines, Protocol: tcp, Path: "/"}, {To: datagram, Protocol: udp}} {
		p := newProber(t)
		probe.Connection, probe.Timeout = "a", longTimeout
		if probe.Protocol == tcp { // get one response first, or the prober would not reuse the connection
			expectResult(t, send(t, p, probe), candidate.Answered)
		}
		probe.Timeout = shortTimeout
		expectResult(t, send(t, p, probe), candidate.Dropped)
		probe.Timeout = longTimeout
		if o := send(t, p, probe)[0]; o.Pod.Name != "current" {
			t.Errorf("%s%s: the outcome after a late answer is %+v", probe.Protocol, probe.Path, o)
		}
	}
}

// If the prober gets no CPU time until after its timeout, it must still read a response that arrived in time.
func TestAnswerThatWaitsInTheSocketIsNotSilence(t *testing.T) {
	there, address := listenLoopbackUDP(t)
	s, err := dial(t.Context(), nil, &candidate.Probe{Protocol: udp}, netip.AddrPort{}, address, longTimeout)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	stop := s.beginAttempt(t.Context(), longTimeout)
	defer stop()
	if _, err := s.Write([]byte("question")); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 16)
	_, source, err := there.ReadFromUDPAddrPort(b)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := there.WriteToUDPAddrPort([]byte("answer"), source); err != nil {
		t.Fatal(err)
	}
	err = s.raw.Control(func(fd uintptr) {
		if n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(longTimeout.Milliseconds())); n != 1 {
			t.Errorf("the answer is not there: %v", err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	s.timeout = -time.Second
	if n, err := s.Read(b); err != nil || string(b[:n]) != "answer" {
		t.Errorf("read %q, %v", b[:n], err)
	}
	if _, err := s.Read(b); !errors.Is(err, errNoResponse) {
		t.Errorf("an empty socket gives %v", err)
	}
}

// SCTP must work if the kernel has it. Otherwise Serve must fail, and probes must be Broken.
func TestSCTP(t *testing.T) {
	const sctp = corev1.ProtocolSCTP
	s, err := Serve(pod, []candidate.PodPort{{Protocol: sctp}}, nil)
	if errors.Is(err, unix.EPROTONOSUPPORT) {
		expectResult(t, send(t, newProber(t), candidate.Probe{To: addrPort(loopback4, 1), Protocol: sctp}), candidate.Broken)
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	p, source := newProber(t), freePort(t)
	for _, a := range loopbackAddresses() {
		address := addrPort(a, s.Ports()[0].Number)
		for _, o := range send(t, p, candidate.Probe{To: address, Protocol: sctp, Count: 3, SourcePort: source}) {
			if o.Result != candidate.Answered || o.Pod != pod || o.Source != addrPort(a, source) {
				t.Errorf("outcome %+v", o)
			}
		}
		expectResult(t, send(t, p, candidate.Probe{To: address, Protocol: sctp, Count: 3, Connection: a.String()}), candidate.Answered)
	}
	s.Close()
	expectResult(t, send(t, p, candidate.Probe{To: addrPort(loopback4, s.Ports()[0].Number), Protocol: sctp, Count: 2, Connection: loopback4.String()}), candidate.Reset)
	expectResult(t, send(t, p, candidate.Probe{To: addrPort(loopback4, s.Ports()[0].Number), Protocol: sctp}), candidate.Refused)
}

func TestHTTP(t *testing.T) {
	_, ports := startServer(t, tcp)
	for _, a := range loopbackAddresses() {
		o := send(t, newProber(t), candidate.Probe{To: addrPort(a, ports[0]), Protocol: tcp, Path: "/x?y=z"})[0]
		if o.Result != candidate.Answered || o.HTTP == nil || o.HTTP.Code != 200 || o.Pod != pod || o.PodPort != ports[0] || o.Source.Addr() != a {
			t.Fatalf("outcome %+v", o)
		}
		if o.HTTP.Header["Content-Type"][0] != "application/json" || !strings.Contains(o.HTTP.Body, `"request":"/x?y=z"`) {
			t.Errorf("answer %+v", o.HTTP)
		}
	}
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["X-Seen"] = []string{r.RequestURI, "twice"}
		w.WriteHeader(http.StatusServiceUnavailable)
		if r.URL.Path == "/large" {
			_, _ = w.Write(make([]byte, maxBodyBytes+1)) // large enough to use chunked encoding
		}
	}))
	defer other.Close()
	address := netip.MustParseAddrPort(other.Listener.Addr().String())
	p := newProber(t)
	for _, o := range send(t, p, candidate.Probe{To: address, Protocol: tcp, Path: "/a", Count: 3, Connection: "c"}) {
		if o.Result != candidate.Answered || o.HTTP == nil || o.HTTP.Code != 503 || fmt.Sprint(o.HTTP.Header["X-Seen"]) != "[/a twice]" || o.Pod != (candidate.PodName{}) {
			t.Errorf("outcome %+v", o)
		}
	}
	large := send(t, p, candidate.Probe{To: address, Protocol: tcp, Path: "/large", Connection: "c"})[0]
	if large.Result != candidate.Answered || len(large.HTTP.Body) != maxBodyBytes {
		t.Errorf("a large answer is %s with %d bytes", large.Result, len(large.HTTP.Body))
	}
	expectResult(t, send(t, p, candidate.Probe{To: address, Protocol: tcp, Path: "/a", Connection: "c"}), candidate.Broken)
}

// A response from a peer that is not a test backend must count as Answered, not Broken, because some networks respond on every address.
func TestStranger(t *testing.T) {
	notBackend := startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
		_, _ = r.ReadString('\n')
		fmt.Fprintln(c, "HTTP/1.1 400 Bad Request")
	})
	outcomes := send(t, newProber(t), candidate.Probe{To: notBackend, Protocol: tcp})
	expectResult(t, outcomes, candidate.Answered)
	if o := outcomes[0]; o.Pod.Name != "" || o.Error != "" {
		t.Errorf("the answer of a stranger is that of pod %q (error %q)", o.Pod, o.Error)
	}
}

// Some networks accept every connection. If the peer is not a test backend, the next attempt must reconnect instead of reusing the connection.
func TestANamedConnectionThatMetAStrangerIsOpenedAgain(t *testing.T) {
	for name, stranger := range map[string]func(*net.TCPConn, *bufio.Reader){
		"resets":  func(c *net.TCPConn, _ *bufio.Reader) { closeWithReset(c) },
		"ends":    func(_ *net.TCPConn, r *bufio.Reader) { _, _ = r.ReadString('\n') },
		"is mute": func(_ *net.TCPConn, r *bufio.Reader) { _, _ = io.Copy(io.Discard, r) },
		"answers": func(c *net.TCPConn, r *bufio.Reader) { _, _ = r.ReadString('\n'); fmt.Fprintln(c, "who is there?") },
	} {
		t.Run(name, func(t *testing.T) {
			var met atomic.Int64
			address := startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
				if met.Add(1) == 1 {
					stranger(c, r)
					return
				}
				for {
					q, err := readRequest(r)
					if err != nil {
						return
					}
					_, _ = c.Write((&backendResponse{Request: q.text, Pod: "backend", Port: 1, Source: addrPort(loopback4, 1)}).jsonLine())
				}
			})
			p := newProber(t)
			probe := candidate.Probe{To: address, Protocol: tcp, Connection: "kept", Timeout: shortTimeout}
			if o := send(t, p, probe)[0]; !o.Stranger || o.Pod.Name != "" {
				t.Errorf("what a stranger said is %+v", o)
			}
			probe.Timeout, probe.Count = longTimeout, 3
			for _, o := range send(t, p, probe) {
				if o.Result != candidate.Answered || o.Stranger || o.Pod.Name != "backend" {
					t.Errorf("with a backend there, the outcome is %+v", o)
				}
			}
			if n := met.Load(); n != 2 {
				t.Errorf("%d connections, want 2: the second one is kept", n)
			}
		})
	}
}

func TestBroken(t *testing.T) {
	_, ports := startServer(t, tcp, udp)
	notBackend := startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
		_, _ = r.ReadString('\n')
		fmt.Fprintln(c, "HTTP/1.1 OK, or not")
	})
	noisy := startTCPPeer(t, func(c *net.TCPConn, r *bufio.Reader) {
		_, _ = r.ReadString('\n')
		fmt.Fprint(c, strings.Repeat("x", maxLineBytes+1))
	})
	here := addrPort(loopback4, ports[0])
	gone := errors.New("the namespace is gone")
	for name, c := range map[string]struct {
		probe candidate.Probe
		in    Namespace
		local netip.Addr
		text  string
	}{
		"no HTTP":                 {probe: candidate.Probe{To: notBackend, Protocol: tcp, Path: "/"}, text: "malformed HTTP"},
		"endless line":            {probe: candidate.Probe{To: noisy, Protocol: tcp, Connection: "a"}, text: "buffer full"},
		"no such namespace":       {probe: candidate.Probe{To: here, Protocol: tcp}, in: func(func() error) error { return gone }, text: gone.Error()},
		"not allowed there":       {probe: candidate.Probe{To: here, Protocol: tcp}, in: func(func() error) error { return unix.EPERM }, text: "not permitted"},
		"address of another":      {probe: candidate.Probe{To: here, Protocol: tcp}, local: netip.MustParseAddr("192.0.2.1"), text: "bind to 192.0.2.1:"},
		"address of other family": {probe: candidate.Probe{To: here, Protocol: tcp}, local: loopback6, text: "bind to [::1]:"},
		"port that listens":       {probe: candidate.Probe{To: here, Protocol: tcp, SourcePort: ports[0]}, text: "address already in use"},
		"no address":              {probe: candidate.Probe{Protocol: tcp}, text: "invalid destination address"},
		"no port":                 {probe: candidate.Probe{To: here, Protocol: tcp, SourcePort: 65536}, text: "invalid source port"},
		"no protocol":             {probe: candidate.Probe{To: here, Protocol: "ICMP"}, text: "use TCP, UDP or SCTP"},
		"no path":                 {probe: candidate.Probe{To: here, Protocol: tcp, Path: "x"}, text: "begins with a slash"},
		"HTTP over UDP":           {probe: candidate.Probe{To: addrPort(loopback4, ports[1]), Protocol: udp, Path: "/"}, text: "protocol TCP"},
	} {
		t.Run(name, func(t *testing.T) {
			c.probe.Count, c.probe.Timeout = 2, longTimeout
			outcomes := newProber(t).Send(t.Context(), c.in, c.probe, c.local)
			expectResult(t, outcomes, candidate.Broken)
			if !strings.Contains(outcomes[0].Error, c.text) {
				t.Errorf("error is %q, want %q in it", outcomes[0].Error, c.text)
			}
		})
	}
}

func TestCancelledContext(t *testing.T) {
	for _, name := range []string{"", "kept"} {
		ctx, cancel := context.WithCancel(t.Context())
		silent := startTCPPeer(t, func(_ *net.TCPConn, r *bufio.Reader) {
			_, _ = r.ReadString('\n')
			cancel()
			_, _ = io.Copy(io.Discard, r)
		})
		p := newProber(t)
		outcomes := p.Send(ctx, nil, candidate.Probe{To: silent, Protocol: tcp, Count: 3, Interval: longTimeout, Timeout: longTimeout, Connection: name}, netip.Addr{})
		expectResult(t, outcomes, candidate.Broken)
		if len(outcomes) != 3 || !strings.Contains(outcomes[2].Error, context.Canceled.Error()) {
			t.Errorf("outcomes %+v", outcomes)
		}
		// Canceling one attempt must not affect the next, which waits for its full timeout.
		expectResult(t, send(t, p, candidate.Probe{To: silent, Protocol: tcp, Timeout: shortTimeout, Connection: name}), candidate.Dropped)
		p.Close()
	}
}

func TestIntervalIsFromShotToShot(t *testing.T) {
	_, ports := startServer(t, udp)
	outcomes := send(t, newProber(t), candidate.Probe{To: addrPort(loopback4, ports[0]), Protocol: udp, Count: 4, Interval: shortTimeout})
	expectResult(t, outcomes, candidate.Answered)
	for i, o := range outcomes[1:] {
		if gap := o.Start.Sub(outcomes[i].Start); gap < shortTimeout {
			t.Errorf("shot %d followed after %s", i+1, gap)
		}
	}
}

func TestManyProbesAtATime(t *testing.T) {
	_, ports := startServer(t, tcp, udp)
	p, addresses := newProber(t), loopbackAddresses()
	var running sync.WaitGroup
	for i := range 200 {
		running.Go(func() {
			probe := candidate.Probe{To: addrPort(addresses[i/2%len(addresses)], ports[i%2]), Protocol: []corev1.Protocol{tcp, udp}[i%2], Count: 5}
			if i%4 == 0 {
				probe.Connection = fmt.Sprint(i % 8)
			}
			expectResult(t, send(t, p, probe), candidate.Answered)
		})
	}
	running.Wait()
}

func TestNamespaceOpensEverySocket(t *testing.T) {
	opened := 0
	in := func(open func() error) error { opened++; return open() }
	s, err := Serve(pod, []candidate.PodPort{{Protocol: tcp}, {Protocol: udp}}, in)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if opened == 0 {
		t.Error("the server opened its ports elsewhere")
	}
	opened = 0
	p := newProber(t)
	probe := candidate.Probe{To: addrPort(loopback4, s.Ports()[0].Number), Protocol: tcp, Count: 3, Timeout: longTimeout}
	expectResult(t, p.Send(t.Context(), in, probe, netip.Addr{}), candidate.Answered)
	if opened < 3 { // there may be more, one for each port that was already in use
		t.Errorf("3 shots opened %d sockets in the namespace", opened)
	}
}

// A probe with a Rate must send empty background datagrams until its connection is closed. They must get no response, and
// must not keep the probe's attempts from getting responses.
func TestABusySocketGoesOnBetweenShots(t *testing.T) {
	_, ports := startServer(t, udp)
	answers := addrPort(loopback4, ports[0])
	probe := candidate.Probe{From: candidate.Client{Node: "n"}, To: answers, Protocol: udp, Connection: "busy", Rate: 1000, Count: 3, Interval: 20 * time.Millisecond, Timeout: longTimeout}
	expectResult(t, newProber(t).Send(t.Context(), nil, probe, netip.Addr{}), candidate.Answered)

	plain, silent := listenLoopbackUDP(t)
	probe.To, probe.Count, probe.Timeout = silent, 1, 10*time.Millisecond
	newProber(t).Send(t.Context(), nil, probe, netip.Addr{})
	buffer := make([]byte, 100)
	for empty := 0; empty < 20; { // these background datagrams arrive after Send has returned
		n, err := plain.Read(buffer)
		if err != nil {
			t.Fatal(err)
		}
		if n == 0 {
			empty++
		}
	}
	for _, wrong := range []candidate.Probe{
		{To: answers, Protocol: udp, Rate: 1000},
		{To: answers, Protocol: tcp, Connection: "busy", Rate: 1000},
		{To: answers, Protocol: udp, Connection: "busy", Rate: candidate.MaxRate + 1},
		{To: answers, Protocol: udp, Connection: "busy", Rate: -1},
	} {
		expectResult(t, newProber(t).Send(t.Context(), nil, wrong, netip.Addr{}), candidate.Broken)
	}
}
