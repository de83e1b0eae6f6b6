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

// Server is the test backend that responds on the ports of a pod. Its methods are safe for concurrent use.
type Server struct {
	identity   candidate.PodName
	namespace  Namespace
	ports      []candidate.PodPort
	listeners  []io.Closer
	closing    chan struct{}
	goroutines sync.WaitGroup

	mu          sync.Mutex
	closed      bool
	connections map[*net.TCPConn]bool
}

// Serve opens the ports in the given namespace and responds on them until Close. It listens on all IPv4 and IPv6 addresses, or only on IPv4 if
// the kernel has no IPv6. For port number 0 it picks a free port; see Server.Ports. If one port cannot be opened, it closes the others.
func Serve(identity candidate.PodName, ports []candidate.PodPort, in Namespace) (*Server, error) {
	files := make([]*os.File, len(ports))
	err := in.do(func() (err error) {
		for i, p := range ports {
			files[i], err = retryWhilePortInUse(context.Background(), func() (*os.File, error) { return listen(p.Protocol, p.Number) })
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
	s := &Server{identity: identity, namespace: in, closing: make(chan struct{}), connections: map[*net.TCPConn]bool{}}
	for i, f := range files {
		if err := s.startServingPort(ports[i], f); err != nil {
			s.Close()
			return nil, fmt.Errorf("listen on port %d/%s of pod %s: %w", ports[i].Number, ports[i].Protocol, identity, err)
		}
	}
	return s, nil
}

func (s *Server) startServingPort(port candidate.PodPort, f *os.File) error {
	if port.Protocol == corev1.ProtocolUDP {
		c, err := net.FilePacketConn(f)
		if err != nil {
			return err
		}
		udp := c.(*net.UDPConn)
		port.Number = udp.LocalAddr().(*net.UDPAddr).Port
		s.listeners, s.ports = append(s.listeners, udp), append(s.ports, port)
		s.goroutines.Go(func() { s.serveDatagrams(udp, port.Number) })
		return nil
	}
	l, err := net.FileListener(f)
	if err != nil {
		return err
	}
	port.Number = l.Addr().(*net.TCPAddr).Port
	s.listeners, s.ports = append(s.listeners, l), append(s.ports, port)
	s.goroutines.Go(func() { s.accept(l, port.Number) })
	return nil
}

// Ports returns the ports that the server listens on, in the order in which they were passed to Serve.
func (s *Server) Ports() []candidate.PodPort { return s.ports }

// Close stops the server: established connections are reset, and new ones are refused. It returns once all the server's
// goroutines have exited. It may be called more than once.
func (s *Server) Close() {
	s.mu.Lock()
	if !s.closed {
		s.closed = true
		close(s.closing)
		for _, l := range s.listeners {
			l.Close()
		}
		for c := range s.connections {
			closeWithReset(c)
		}
	}
	s.mu.Unlock()
	s.goroutines.Wait()
}

func closeWithReset(c *net.TCPConn) {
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
		_ = tcp.SetKeepAlive(false) // keep-alives would refresh conntrack entries that a check expects to expire
		s.mu.Lock()
		if s.closed {
			closeWithReset(tcp)
		} else {
			s.connections[tcp] = true
			s.goroutines.Go(func() { s.serveConnection(tcp, port) })
		}
		s.mu.Unlock()
	}
}

func (s *Server) serveConnection(c *net.TCPConn, port int) {
	defer func() {
		s.mu.Lock()
		delete(s.connections, c)
		s.mu.Unlock()
		c.Close()
	}()
	r := bufio.NewReaderSize(c, maxLineBytes)
	source := c.RemoteAddr().(*net.TCPAddr).AddrPort()
	failure := ""
	for {
		q, err := readRequest(r)
		if err != nil {
			return
		}
		got, err := io.ReadAll(io.LimitReader(r, int64(q.payloadSize))) // do not allocate q.payloadSize bytes before they arrive
		if err != nil || len(got) < q.payloadSize {
			return
		}
		if err := s.runRequestedAction(c, r, q.text); err != nil {
			failure = err.Error()
		}
		a := s.newResponse(q.text, port, source)
		a.Error = failure
		var b []byte
		switch {
		case q.isHTTP:
			b = a.httpResponse(q.closesConnection)
		case q.isEcho:
			b = append([]byte(q.text+"\n"), got...)
		case q.payloadSize > 0:
			if bytes.Equal(got, pseudoRandomBytes(q.text, q.payloadSize)) {
				a.Payload = q.payloadSize
			}
			b = append(a.jsonLine(), pseudoRandomBytes(responsePayloadSeed(q.text), q.payloadSize)...)
		default:
			b = a.jsonLine()
		}
		if _, err := c.Write(b); err != nil || q.closesConnection {
			return
		}
	}
}

// runRequestedAction performs the action that a request's prefix asks for, if there is one.
func (s *Server) runRequestedAction(c *net.TCPConn, r io.Reader, request string) (err error) {
	switch {
	case strings.HasPrefix(request, afterFINPrefix):
		_, err = io.Copy(io.Discard, r)
	case strings.HasPrefix(request, strayBehindPrefix):
		err = sendStraySegment(s.namespace, c, -straySequenceOffset)
	case strings.HasPrefix(request, strayAheadPrefix):
		err = sendStraySegment(s.namespace, c, straySequenceOffset)
	}
	return err
}

func (s *Server) serveDatagrams(c *net.UDPConn, port int) {
	datagram, control := make([]byte, maxDatagramBytes), make([]byte, controlBufferSize)
	for {
		n, controlLen, _, source, err := c.ReadMsgUDPAddrPort(datagram, control)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || n == 0 { // empty datagrams only keep a flow active
			continue
		}
		if answer := s.responseToDatagram(datagram[:n], port, source); answer != nil {
			// A failed send is just a lost datagram.
			_, _, _ = c.WriteMsgUDPAddrPort(answer, replyControlMessage(control[:controlLen]), source)
		}
	}
}

// responseToDatagram returns the response to a datagram, or nil. The source address can be forged, so a response is never
// larger than its request, and is never itself a valid request.
func (s *Server) responseToDatagram(datagram []byte, port int, source netip.AddrPort) []byte {
	head, _, _ := bytes.Cut(datagram[:min(len(datagram), maxLineBytes)], []byte("\n"))
	token, n, ok := parseLineWithSize(payloadRequestPrefix, string(head))
	if !ok {
		return nil
	}
	a := s.newResponse(token, port, source)
	if n == len(datagram) && bytes.Equal(datagram, paddedDatagramRequest(token, n)) {
		a.Payload = n
	}
	b := a.jsonLine()
	if len(b) > len(datagram) {
		return nil
	}
	return append(b, pseudoRandomBytes(responsePayloadSeed(token), len(datagram)-len(b))...)
}

func (s *Server) newResponse(request string, port int, source netip.AddrPort) *backendResponse {
	return &backendResponse{
		Request: request, Namespace: s.identity.Namespace, Pod: s.identity.Name, Port: port,
		Source: netip.AddrPortFrom(source.Addr().Unmap(), source.Port()),
	}
}
