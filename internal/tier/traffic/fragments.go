//go:build linux

package traffic

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxFragmentSize is the size of an IP fragment, including its headers, unless the path MTU is lower.
const maxFragmentSize = 1500

// openRawSocket opens a raw socket for a protocol in the namespace; with IPPROTO_RAW, the caller writes the IP headers too.
// It binds to the local address of a connected socket, because routing may depend on the source address.
func openRawSocket(in Namespace, connected syscall.RawConn, protocol int) (*os.File, error) {
	from, _, err := socketAddresses(connected)
	if err != nil {
		return nil, err
	}
	family := unix.AF_INET
	if from.Addr().Is6() {
		family = unix.AF_INET6
	}
	fd := -1
	if err := in.do(func() (err error) {
		fd, err = unix.Socket(family, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
		return err
	}); err != nil {
		return nil, fmt.Errorf("create a raw socket: %w", err)
	}
	if err := unix.Bind(fd, sockaddr(netip.AddrPortFrom(from.Addr(), 0))); err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("bind a raw socket to %s: %w", from.Addr(), err)
	}
	return os.NewFile(uintptr(fd), "packets"), nil
}

// socketAddresses returns the local and remote addresses of a connected socket.
func socketAddresses(connected syscall.RawConn) (own, peer netip.AddrPort, err error) {
	if controlErr := connected.Control(func(fd uintptr) {
		var a, b unix.Sockaddr
		if a, err = unix.Getsockname(int(fd)); err == nil {
			b, err = unix.Getpeername(int(fd))
		}
		own, peer = addrPortOf(a), addrPortOf(b)
	}); controlErr != nil {
		return own, peer, controlErr
	}
	return own, peer, err
}

// pathMTU returns the kernel's path MTU to the peer of a connected socket. An ICMP error about any earlier packet to that address lowers it.
func pathMTU(connected syscall.RawConn, peer netip.Addr) (mtu int, err error) {
	level, option := unix.IPPROTO_IP, unix.IP_MTU
	if peer.Is6() {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_MTU
	}
	if controlErr := connected.Control(func(fd uintptr) { mtu, err = unix.GetsockoptInt(int(fd), level, option) }); controlErr != nil {
		return 0, controlErr
	}
	return mtu, err
}

// send sends a datagram. If reversed is true, it sends the datagram's IP fragments in reverse order.
func (s *socket) send(datagram []byte, reversed bool) error {
	if !reversed {
		_, err := s.Write(datagram)
		return err
	}
	from, to, err := socketAddresses(s.raw)
	if err != nil {
		return err
	}
	mtu, err := pathMTU(s.raw, to.Addr())
	if err != nil {
		return err
	}
	packets := fragmentsOf(from, to, datagram, rand.Uint32(), min(mtu, maxFragmentSize))
	slices.Reverse(packets)
	raw, err := s.fragmentSocket.SyscallConn()
	if err != nil {
		return err
	}
	var sendErr error
	if err := raw.Control(func(fd uintptr) {
		for _, p := range packets {
			if sendErr = unix.Sendto(int(fd), p, 0, sockaddr(netip.AddrPortFrom(to.Addr(), 0))); sendErr != nil {
				return
			}
		}
	}); err != nil {
		return err
	}
	return asNetworkError(sendErr)
}

func addrPortOf(a unix.Sockaddr) netip.AddrPort {
	switch a := a.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port))
	}
	return netip.AddrPort{}
}

// fragmentsOf splits a UDP datagram into IP fragments, in order. Both addresses must be of the same family.
func fragmentsOf(from, to netip.AddrPort, datagram []byte, id uint32, mtu int) (packets [][]byte) {
	message := binary.BigEndian.AppendUint16(nil, from.Port())
	message = binary.BigEndian.AppendUint16(message, to.Port())
	message = binary.BigEndian.AppendUint16(message, uint16(8+len(datagram)))
	message = append(append(message, 0, 0), datagram...)
	binary.BigEndian.PutUint16(message[6:], checksumOf(from.Addr(), to.Addr(), unix.IPPROTO_UDP, message))
	headers := 20
	if to.Addr().Is6() {
		headers = 48 // including the Fragment header
	}
	room := (mtu - headers) &^ 7 // fragments begin at multiples of 8 (RFC 791, RFC 8200)
	for at := 0; at < len(message); at += room {
		part := message[at:min(at+room, len(message))]
		more := at+room < len(message)
		if to.Addr().Is6() {
			packets = append(packets, append(fragmentHeaders6(from.Addr(), to.Addr(), len(part), at, more, id), part...))
		} else {
			packets = append(packets, append(fragmentHeader4(from.Addr(), to.Addr(), len(part), at, more, uint16(id|1)), part...))
		}
	}
	return packets
}

// fragmentHeader4 returns the IPv4 header of a fragment (RFC 791). The kernel fills in the checksum.
func fragmentHeader4(from, to netip.Addr, length, at int, more bool, id uint16) []byte {
	offset := uint16(at / 8)
	if more {
		offset |= 0x2000
	}
	h := []byte{0x45, 0}
	h = binary.BigEndian.AppendUint16(h, uint16(20+length))
	h = binary.BigEndian.AppendUint16(h, id)
	h = binary.BigEndian.AppendUint16(h, offset)
	h = append(h, 64, unix.IPPROTO_UDP, 0, 0)
	h = append(h, from.AsSlice()...)
	return append(h, to.AsSlice()...)
}

// fragmentHeaders6 returns the IPv6 header followed by the Fragment header (RFC 8200, section 4.5).
func fragmentHeaders6(from, to netip.Addr, length, at int, more bool, id uint32) []byte {
	offset := uint16(at)
	if more {
		offset |= 1
	}
	h := []byte{0x60, 0, 0, 0}
	h = binary.BigEndian.AppendUint16(h, uint16(8+length))
	h = append(h, unix.IPPROTO_FRAGMENT, 64)
	h = append(h, from.AsSlice()...)
	h = append(h, to.AsSlice()...)
	h = append(h, unix.IPPROTO_UDP, 0)
	h = binary.BigEndian.AppendUint16(h, offset)
	return binary.BigEndian.AppendUint32(h, id)
}

// checksumOf returns the checksum of a UDP datagram or TCP segment, including the pseudo-header (RFC 768, RFC 8200 section 8.1).
func checksumOf(from, to netip.Addr, protocol uint32, message []byte) uint16 {
	sum := protocol + uint32(len(message))
	for _, b := range [][]byte{from.AsSlice(), to.AsSlice(), message} {
		for len(b) > 1 {
			sum += uint32(binary.BigEndian.Uint16(b))
			b = b[2:]
		}
		if len(b) == 1 {
			sum += uint32(b[0]) << 8
		}
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	if sum == 0xffff { // the checksum would be zero, which in UDP means "no checksum"
		return 0xffff
	}
	return ^uint16(sum)
}
