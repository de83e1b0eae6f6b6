//go:build linux

package traffic

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Server answers on the ports of a pod. Its methods are safe for concurrent use.
type Server struct {
	identity  candidate.PodName
	in        Namespace
	ports     []candidate.PodPort
	listeners []io.Closer
	closing   chan struct{}
	running   sync.WaitGroup

	mu          sync.Mutex
	closed      bool
	connections map[*net.TCPConn]bool
}

// Serve opens the ports in the namespace and answers on them until Close. It listens on all addresses of both families,
// or of IPv4 alone where the kernel has no IPv6. A port with the number 0 gets one that is free, see Ports. No port
// stays open if one cannot be opened.
func Serve(identity candidate.PodName, ports []candidate.PodPort, in Namespace) (*Server, error) {
	files := make([]*os.File, len(ports))
	err := in.do(func() (err error) {
		for i, p := range ports {
			files[i], err = oncePortIsFree(context.Background(), func() (*os.File, error) { return listen(p.Protocol, p.Number) })
			if err != nil {
				return fmt.Errorf("open port %d/%s of pod %s: %w", p.Number, p.Protocol, identity, err)
			}
		}
		return nil
	})
	defer func() {
		for _, f := range files {
			f.Close() // package net works on a duplicate of the descriptor
		}
	}()
	if err != nil {
		return nil, err
	}
	s := &Server{identity: identity, in: in, closing: make(chan struct{}), connections: map[*net.TCPConn]bool{}}
	for i, f := range files {
		if err := s.start(ports[i], f); err != nil {
			s.Close()
			return nil, fmt.Errorf("listen on port %d/%s of pod %s: %w", ports[i].Number, ports[i].Protocol, identity, err)
		}
	}
	return s, nil
}

func (s *Server) start(port candidate.PodPort, f *os.File) error {
	if port.Protocol == corev1.ProtocolUDP {
		c, err := net.FilePacketConn(f)
		if err != nil {
			return err
		}
		udp := c.(*net.UDPConn)
		port.Number = udp.LocalAddr().(*net.UDPAddr).Port
		s.listeners, s.ports = append(s.listeners, udp), append(s.ports, port)
		s.running.Go(func() { s.answerDatagrams(udp, port.Number) })
		return nil
	}
	l, err := net.FileListener(f)
	if err != nil {
		return err
	}
	port.Number = l.Addr().(*net.TCPAddr).Port
	s.listeners, s.ports = append(s.listeners, l), append(s.ports, port)
	s.running.Go(func() { s.accept(l, port.Number) })
	return nil
}

// Ports are the ports that the server answers on, in the order of Serve.
func (s *Server) Ports() []candidate.PodPort { return s.ports }

// Close stops answering: established connections are reset, and new ones are refused. It returns when nothing of the server is left.
// It may be called more than once.
func (s *Server) Close() {
	s.mu.Lock()
	if !s.closed {
		s.closed = true
		close(s.closing)
		for _, l := range s.listeners {
			l.Close()
		}
		for c := range s.connections {
			reset(c)
		}
	}
	s.mu.Unlock()
	s.running.Wait()
}

// reset ends a connection with a reset instead of an orderly end.
func reset(c *net.TCPConn) {
	_ = c.SetLinger(0)
	c.Close()
}

func (s *Server) accept(l net.Listener, port int) {
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // probably temporary: too many open files, or an aborted connection
			select {
			case <-s.closing:
				return
			case <-time.After(5 * time.Millisecond):
			}
			continue
		}
		tcp := c.(*net.TCPConn)     // also for SCTP, whose one-to-one sockets support the same calls
		_ = tcp.SetKeepAlive(false) // keep-alives would refresh state on the path that a check expects to expire
		s.mu.Lock()
		if s.closed {
			reset(tcp)
		} else {
			s.connections[tcp] = true
			s.running.Go(func() { s.answerRequests(tcp, port) })
		}
		s.mu.Unlock()
	}
}

func (s *Server) answerRequests(c *net.TCPConn, port int) {
	defer func() {
		s.mu.Lock()
		delete(s.connections, c)
		s.mu.Unlock()
		c.Close()
	}()
	r := bufio.NewReaderSize(c, maxLine)
	source := c.RemoteAddr().(*net.TCPAddr).AddrPort()
	failure := ""
	for {
		q, err := readRequest(r)
		if err != nil {
			return
		}
		got, err := io.ReadAll(io.LimitReader(r, int64(q.size))) // a claimed size alone must not take memory
		if err != nil || len(got) < q.size {
			return
		}
		if err := s.beforeAnswer(c, r, q.text); err != nil {
			failure = err.Error()
		}
		a := s.answer(q.text, port, source)
		a.Error = failure
		var b []byte
		switch {
		case q.http:
			b = a.http(q.last)
		case q.echo:
			b = append([]byte(q.text+"\n"), got...)
		case q.size > 0:
			if bytes.Equal(got, content(q.text, q.size)) {
				a.Payload = q.size
			}
			b = append(a.line(), content(replySeed(q.text), q.size)...)
		default:
			b = a.line()
		}
		if _, err := c.Write(b); err != nil || q.last {
			return
		}
	}
}

// beforeAnswer performs the action that a request's prefix asks for, if there is one.
func (s *Server) beforeAnswer(c *net.TCPConn, r io.Reader, request string) (err error) {
	switch {
	case strings.HasPrefix(request, afterFIN):
		_, err = io.Copy(io.Discard, r)
	case strings.HasPrefix(request, strayBehind):
		err = sendStray(s.in, c, -strayDistance)
	case strings.HasPrefix(request, strayAhead):
		err = sendStray(s.in, c, strayDistance)
	}
	return err
}

func (s *Server) answerDatagrams(c *net.UDPConn, port int) {
	datagram, control := make([]byte, maxDatagram), make([]byte, maxControl)
	for {
		n, controlLen, _, source, err := c.ReadMsgUDPAddrPort(datagram, control)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || n == 0 { // empty datagrams only keep a flow active
			continue
		}
		if answer := s.answerDatagram(datagram[:n], port, source); answer != nil {
			// A failed send is just a lost datagram.
			_, _, _ = c.WriteMsgUDPAddrPort(answer, replyControl(control[:controlLen]), source)
		}
	}
}

// answerDatagram returns the answer to a datagram, or nil. The source can be forged, so an answer is never larger than its
// request, and is not itself a valid request.
func (s *Server) answerDatagram(datagram []byte, port int, source netip.AddrPort) []byte {
	head, _, _ := bytes.Cut(datagram[:min(len(datagram), maxLine)], []byte("\n"))
	token, n, ok := parseSized(sized, string(head))
	if !ok {
		return nil
	}
	a := s.answer(token, port, source)
	if n == len(datagram) && bytes.Equal(datagram, sizedDatagram(token, n)) {
		a.Payload = n
	}
	b := a.line()
	if len(b) > len(datagram) {
		return nil
	}
	return append(b, content(replySeed(token), len(datagram)-len(b))...)
}

func (s *Server) answer(request string, port int, source netip.AddrPort) *answer {
	return &answer{
		Request: request, Namespace: s.identity.Namespace, Pod: s.identity.Name, Port: port,
		Source: netip.AddrPortFrom(source.Addr().Unmap(), source.Port()),
	}
}
