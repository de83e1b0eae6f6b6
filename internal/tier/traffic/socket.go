//go:build linux

package traffic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Sockets are created with system calls rather than package net, which detects IPv6 support once per process, in
// whichever namespace it happens to be, and does not promise on which thread it creates a socket.

// socketTypeAndProtocol returns the socket type and IP protocol number for protocol. SCTP uses TCP-like one-to-one sockets (RFC 6458, section 4).
func socketTypeAndProtocol(protocol corev1.Protocol) (kind, number int, err error) {
	switch protocol {
	case corev1.ProtocolTCP:
		return unix.SOCK_STREAM, unix.IPPROTO_TCP, nil
	case corev1.ProtocolSCTP:
		return unix.SOCK_STREAM, unix.IPPROTO_SCTP, nil
	case corev1.ProtocolUDP:
		return unix.SOCK_DGRAM, unix.IPPROTO_UDP, nil
	}
	return 0, 0, fmt.Errorf("unsupported protocol %q; use TCP, UDP or SCTP", protocol)
}

func newSocket(family int, protocol corev1.Protocol) (int, error) {
	kind, number, err := socketTypeAndProtocol(protocol)
	if err != nil {
		return -1, err
	}
	fd, err := unix.Socket(family, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, number)
	if err != nil {
		return -1, fmt.Errorf("create %s socket: %w", protocol, err)
	}
	return fd, nil
}

// setSocketOptions sets socket options, each given as {level, name, value}. It stops at the first error.
func setSocketOptions(fd int, options ...[3]int) error {
	for _, o := range options {
		if err := unix.SetsockoptInt(fd, o[0], o[1], o[2]); err != nil {
			return fmt.Errorf("set socket option %d: %w", o[1], err)
		}
	}
	return nil
}

func listen(protocol corev1.Protocol, port int) (*os.File, error) {
	f, err := listenOn(&unix.SockaddrInet6{Port: port}, unix.AF_INET6, protocol)
	if errors.Is(err, unix.EAFNOSUPPORT) || errors.Is(err, unix.EADDRNOTAVAIL) {
		f, err = listenOn(&unix.SockaddrInet4{Port: port}, unix.AF_INET, protocol)
	}
	return f, err
}

func listenOn(address unix.Sockaddr, family int, protocol corev1.Protocol) (_ *os.File, err error) {
	fd, err := newSocket(family, protocol)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			unix.Close(fd)
		}
	}()
	if family == unix.AF_INET6 {
		if err := setSocketOptions(fd, [3]int{unix.SOL_IPV6, unix.IPV6_V6ONLY, 0}); err != nil {
			return nil, err
		}
	}
	if protocol == corev1.ProtocolUDP {
		// A reply must come from the address that the request was sent to. This option reports that address, even for IPv4 on an IPv6 socket.
		info := [3]int{unix.SOL_IP, unix.IP_PKTINFO, 1}
		if family == unix.AF_INET6 {
			info = [3]int{unix.SOL_IPV6, unix.IPV6_RECVPKTINFO, 1}
		}
		if err := setSocketOptions(fd, info); err != nil {
			return nil, err
		}
	} else if err := setSocketOptions(fd, [3]int{unix.SOL_SOCKET, unix.SO_REUSEADDR, 1}); err != nil {
		return nil, err
	}
	if err := unix.Bind(fd, address); err != nil {
		return nil, fmt.Errorf("bind: %w", err)
	}
	if protocol != corev1.ProtocolUDP {
		if err := unix.Listen(fd, 4096); err != nil { // the kernel caps the backlog at net.core.somaxconn
			return nil, fmt.Errorf("listen: %w", err)
		}
	}
	return os.NewFile(uintptr(fd), "listener"), nil
}

// controlBufferSize is the buffer size for the control message with a datagram's destination address.
const controlBufferSize = 64

// replyControlMessage turns a received datagram's control message into one that sends the reply from the datagram's
// destination address. The routing table chooses the interface.
func replyControlMessage(control []byte) []byte {
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil {
		return nil
	}
	for _, m := range messages {
		switch {
		case m.Header.Level == unix.SOL_IPV6 && m.Header.Type == unix.IPV6_PKTINFO && len(m.Data) >= unix.SizeofInet6Pktinfo:
			return unix.PktInfo6(&unix.Inet6Pktinfo{Addr: [16]byte(m.Data)})
		case m.Header.Level == unix.SOL_IP && m.Header.Type == unix.IP_PKTINFO && len(m.Data) >= unix.SizeofInet4Pktinfo:
			return unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: [4]byte(m.Data[4:])}) // the address follows the 4-byte interface index
		}
	}
	return nil
}

// socket is a socket of the prober. Except for close and sendBackgroundDatagrams, its methods must not be called concurrently.
type socket struct {
	file    *os.File
	raw     syscall.RawConn
	ctx     context.Context // the context of the current attempt
	timeout time.Duration
	// unconnectedPeer is the destination of an unconnected socket, and invalid for a connected one.
	unconnectedPeer netip.AddrPort
	// fragmentSocket is a raw socket for hand-built fragments, or nil if the kernel does the fragmenting.
	fragmentSocket *os.File
	// synRetransmissions is the number of SYN retransmissions before the connection was established.
	synRetransmissions int
	// local is the address of this end of a TCP connection.
	local netip.Addr
}

// networkError is an errno from connecting, sending or receiving, such as one that an ICMP error or a reset causes.
type networkError struct{ errno unix.Errno }

func (e networkError) Error() string { return "network: " + e.errno.Error() }

// errNoResponse means that nothing arrived before the timeout.
var errNoResponse = errors.New("no answer")

// openBoundSocket creates a socket in the namespace and binds it to source. The kernel fills in a zero port or address.
func openBoundSocket(in Namespace, probe *candidate.Probe, source, to netip.AddrPort) (_ int, err error) {
	family, protocol, ipv6Only := unix.AF_INET, probe.Protocol, 1
	if to.Addr().Is6() {
		family = unix.AF_INET6
	}
	if to.Addr().Is4In6() {
		ipv6Only = 0
	}
	fd := -1
	if err := in.do(func() (err error) { fd, err = newSocket(family, protocol); return err }); err != nil {
		if fd >= 0 {
			unix.Close(fd)
		}
		return -1, err
	}
	defer func() {
		if err != nil {
			unix.Close(fd)
		}
	}()
	var options [][3]int
	if protocol != corev1.ProtocolUDP || source.Port() != 0 && !probe.Unconnected {
		// SO_REUSEADDR lets sockets with different peers share a port. Connections end with a reset, so no TIME_WAIT blocks the next attempt. UDP
		// gets the option only for a connected socket with a fixed port. Otherwise the kernel could pick a port that is already in use with the
		// same peer, or unconnected sockets would receive each other's replies.
		options = append(options, [3]int{unix.SOL_SOCKET, unix.SO_REUSEADDR, 1})
	}
	if family == unix.AF_INET6 {
		options = append(options, [3]int{unix.SOL_IPV6, unix.IPV6_V6ONLY, ipv6Only})
	}
	if protocol != corev1.ProtocolTCP { // enable ICMP error reporting, which TCP already has during the handshake
		options = append(options, [3]int{unix.SOL_IP, unix.IP_RECVERR, 1})
		if family == unix.AF_INET6 {
			options = append(options, [3]int{unix.SOL_IPV6, unix.IPV6_RECVERR, 1})
		}
	}
	if err := setSocketOptions(fd, options...); err != nil {
		return -1, err
	}
	if protocol != corev1.ProtocolUDP {
		if err := unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}); err != nil {
			return -1, fmt.Errorf("set SO_LINGER: %w", err)
		}
	}
	if source.Addr().IsValid() || source.Port() != 0 {
		if !source.Addr().IsValid() {
			source = netip.AddrPortFrom(unspecifiedAddressInFamilyOf(to.Addr()), source.Port())
		}
		if err := unix.Bind(fd, sockaddr(source)); err != nil {
			return -1, fmt.Errorf("bind to %s: %w", source, err)
		}
	}
	return fd, nil
}

func unspecifiedAddressInFamilyOf(like netip.Addr) netip.Addr {
	if like.Is6() {
		return netip.IPv6Unspecified()
	}
	return netip.IPv4Unspecified()
}

func sockaddr(a netip.AddrPort) unix.Sockaddr {
	if a.Addr().Is6() {
		return &unix.SockaddrInet6{Addr: a.Addr().As16(), Port: int(a.Port())}
	}
	return &unix.SockaddrInet4{Addr: a.Addr().As4(), Port: int(a.Port())}
}

// mapped returns an IPv4 address in the form that an IPv6 socket takes.
func mapped(a netip.AddrPort) netip.AddrPort {
	if !a.Addr().IsValid() {
		return a
	}
	return netip.AddrPortFrom(netip.AddrFrom16(a.Addr().As16()), a.Port())
}

// connectError is an error of the connect call itself.
type connectError struct{ error }

func (e connectError) Unwrap() error { return e.error }

// dial opens a socket and connects it, unless the probe asks for an unconnected socket.
func dial(ctx context.Context, in Namespace, probe *candidate.Probe, source, to netip.AddrPort, timeout time.Duration) (*socket, error) {
	if probe.Mapped && to.Addr().Is4() {
		s, err := dial(ctx, in, probe, mapped(source), mapped(to), timeout)
		if !errors.Is(err, unix.EAFNOSUPPORT) {
			return s, err
		}
	}
	fd, err := openBoundSocket(in, probe, source, to)
	if err != nil {
		return nil, err
	}
	var destination netip.AddrPort
	if probe.Unconnected {
		destination = to
	} else if err := unix.Connect(fd, sockaddr(to)); err != nil && !errors.Is(err, unix.EINPROGRESS) && !errors.Is(err, unix.EINTR) {
		unix.Close(fd)
		return nil, fmt.Errorf("connect to %s: %w", to, connectError{asNetworkError(err)})
	}
	// Call os.NewFile only after connect, because Go's poller would report a hang-up for a socket that is not yet connecting.
	s := &socket{file: os.NewFile(uintptr(fd), "prober"), timeout: timeout, unconnectedPeer: destination}
	if s.raw, err = s.file.SyscallConn(); err == nil && probe.Protocol != corev1.ProtocolUDP {
		err = s.waitUntilConnected(ctx)
	}
	if err == nil && (probe.Reversed || probe.Wire == candidate.ReversedFragments) {
		s.fragmentSocket, err = openRawSocket(in, s.raw, unix.IPPROTO_RAW)
	}
	if err != nil {
		s.close()
		return nil, fmt.Errorf("connect to %s: %w", to, err)
	}
	if probe.Protocol == corev1.ProtocolTCP {
		if err := s.raw.Control(func(fd uintptr) { s.recordSYNRetransmissions(fd); s.local = localAddress(int(fd)) }); err != nil {
			s.close()
			return nil, err
		}
	}
	return s, nil
}

func localAddress(fd int) netip.Addr {
	switch name, _ := unix.Getsockname(fd); a := name.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrFrom4(a.Addr)
	case *unix.SockaddrInet6:
		return netip.AddrFrom16(a.Addr).Unmap()
	}
	return netip.Addr{}
}

// recordSYNRetransmissions records the number of SYN retransmissions. It stays zero if the kernel does not report it.
func (s *socket) recordSYNRetransmissions(fd uintptr) {
	if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
		s.synRetransmissions = int(info.Total_retrans)
	}
}

func asNetworkError(err error) error {
	if errno, ok := errors.AsType[unix.Errno](err); ok {
		return networkError{errno}
	}
	return err
}

// beginAttempt sets the socket's context and timeout for one attempt. Call the returned function when the attempt ends.
func (s *socket) beginAttempt(ctx context.Context, timeout time.Duration) func() {
	s.ctx, s.timeout = ctx, timeout
	woken := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(woken)
		_ = s.file.SetDeadline(time.Unix(1, 0))
	})
	return func() {
		if !stop() {
			<-woken // wait for the running callback, or it could expire the deadline of the next attempt
		}
	}
}

// close resets the connection. It is safe to call concurrently and more than once.
func (s *socket) close() {
	s.file.Close()
	if s.fragmentSocket != nil {
		s.fragmentSocket.Close()
	}
}

// wait calls the non-blocking function tryIO until it returns true: first at once, then whenever the socket is ready, and once after the timeout.
func (s *socket) wait(ready func(func(uintptr) bool) error, tryIO func(fd int) bool) error {
	if err := s.file.SetDeadline(time.Now().Add(s.timeout)); err != nil {
		return err
	}
	if err := s.ctx.Err(); err != nil { // the context may have ended before the deadline was set
		return err
	}
	err := ready(func(fd uintptr) bool { return tryIO(int(fd)) })
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	done := false
	if err := s.raw.Control(func(fd uintptr) { done = tryIO(int(fd)) }); err != nil || done {
		return err
	}
	if err := s.ctx.Err(); err != nil {
		return err
	}
	return errNoResponse
}

func (s *socket) waitUntilConnected(ctx context.Context) error {
	defer s.beginAttempt(ctx, s.timeout)()
	var netErr error
	err := s.wait(s.raw.Write, func(fd int) bool {
		if netErr = takePendingError(fd); netErr != nil {
			return true
		}
		_, err := unix.Getpeername(fd)
		return err == nil
	})
	if err != nil {
		return err
	}
	return netErr
}

// takePendingError returns and clears the socket's pending error (SO_ERROR). Callers must ask for it, because it does not always wake Go's poller: after an
// ICMP error that arrives during the connect call, the kernel aborts the connection only a second later, when it would resend the SYN.
func takePendingError(fd int) error {
	n, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR)
	if err != nil {
		return err
	}
	if errno := unix.Errno(n); errno != 0 {
		return networkError{errno}
	}
	return nil
}

// clearErrors drops the errors that earlier attempts left on the socket, including its error queue (recvmsg(2), MSG_ERRQUEUE).
func (s *socket) clearErrors() error {
	return s.raw.Control(func(fd uintptr) {
		for err := error(nil); err == nil; {
			_, _, _, _, err = unix.Recvmsg(int(fd), nil, nil, unix.MSG_ERRQUEUE|unix.MSG_DONTWAIT)
		}
		_ = takePendingError(int(fd))
	})
}

// destination returns the address to send to, or nil for a connected socket. Each call returns a new value, because package unix modifies it.
func (s *socket) destination() unix.Sockaddr {
	if !s.unconnectedPeer.IsValid() {
		return nil
	}
	return sockaddr(s.unconnectedPeer)
}

// sendBackgroundDatagrams sends an empty datagram at each interval until the socket is closed. It ignores send errors.
func (s *socket) sendBackgroundDatagrams(interval time.Duration) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for range tick.C {
		if err := s.raw.Control(func(fd uintptr) {
			_, _ = unix.SendmsgN(int(fd), nil, nil, s.destination(), unix.MSG_NOSIGNAL|unix.MSG_DONTWAIT)
		}); err != nil {
			return
		}
	}
}

// Write sends all of b. With UDP that is one datagram.
func (s *socket) Write(b []byte) (int, error) {
	written := 0
	for written < len(b) {
		n, err := 0, error(nil)
		waited := s.wait(s.raw.Write, func(fd int) bool {
			if to := s.destination(); to != nil {
				n, err = len(b), unix.Sendto(fd, b, unix.MSG_NOSIGNAL, to)
			} else {
				n, err = unix.SendmsgN(fd, b[written:], nil, nil, unix.MSG_NOSIGNAL)
			}
			return !errors.Is(err, unix.EAGAIN)
		})
		if waited != nil {
			return written, waited
		}
		if err != nil {
			return written, asNetworkError(err)
		}
		written += n
	}
	return written, nil
}

// Read waits for the next bytes, or for the next datagram from the destination.
func (s *socket) Read(b []byte) (int, error) {
	n, err := 0, error(nil)
	waited := s.wait(s.raw.Read, func(fd int) bool {
		for {
			var from unix.Sockaddr
			if n, from, err = unix.Recvfrom(fd, b, 0); err != nil || !s.unconnectedPeer.IsValid() || addrPortOf(from) == s.unconnectedPeer {
				return !errors.Is(err, unix.EAGAIN)
			}
		}
	})
	switch {
	case waited != nil:
		return 0, waited
	case err != nil:
		return 0, asNetworkError(err)
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// classifyError maps the error of an attempt to its result.
func classifyError(err error) candidate.Result {
	var netErr networkError
	switch {
	case err == nil, errors.Is(err, errNotBackend):
		return candidate.Answered
	case errors.Is(err, errNoResponse):
		return candidate.Dropped
	case errors.Is(err, errPayloadAltered):
		return candidate.Altered
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return candidate.Reset
	case !errors.As(err, &netErr):
		return candidate.Broken
	}
	switch netErr.errno {
	case unix.ECONNREFUSED:
		return candidate.Refused
	case unix.ECONNRESET, unix.ECONNABORTED, unix.EPIPE, unix.ESHUTDOWN, unix.ENOTCONN:
		return candidate.Reset
	case unix.ETIMEDOUT:
		return candidate.Dropped
	case unix.EMSGSIZE:
		return candidate.TooBig
	// These errors come from ICMP (Linux's net/ipv4/icmp.c, net/ipv6/icmp.c), from unreachable or prohibit routes, and from filters on connect.
	case unix.EHOSTUNREACH, unix.ENETUNREACH, unix.EACCES, unix.EPERM, unix.EHOSTDOWN, unix.ENONET, unix.ENOPROTOOPT, unix.EPROTO:
		return candidate.Unreachable
	// A blackhole route gives EINVAL (fib_props in Linux's net/ipv4/fib_semantics.c), also to a send or a connection that is under way.
	// Calico has one for the pod IPs that a node no longer uses.
	case unix.EINVAL:
		return candidate.Unreachable
	}
	return candidate.Broken
}
