//go:build linux

package traffic

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// straySequenceOffset is added to or subtracted from a TCP sequence number to put a segment outside the window of any new connection.
const straySequenceOffset = 1 << 24

// sendStraySegment sends the peer of a connection one segment that is valid, except that its sequence number is off by the given offset.
// It needs CAP_NET_ADMIN and CAP_NET_RAW in the namespace.
func sendStraySegment(in Namespace, c *net.TCPConn, offset int32) error {
	connected, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var seq, ack uint32
	var readErr error
	if err := connected.Control(func(fd uintptr) { seq, ack, readErr = sequenceNumbers(int(fd)) }); err != nil || readErr != nil {
		return fmt.Errorf("read the sequence numbers: %w", errors.Join(err, readErr))
	}
	from, to, err := socketAddresses(connected)
	if err != nil {
		return err
	}
	raw, err := openRawSocket(in, connected, unix.IPPROTO_TCP)
	if err != nil {
		return err
	}
	defer raw.Close()
	return unix.Sendto(int(raw.Fd()), buildTCPSegment(from, to, seq+uint32(offset), ack), 0, sockaddr(netip.AddrPortFrom(to.Addr(), 0)))
}

// sequenceNumbers returns the next sequence number that a socket will send, and the next that it expects. Reading them needs TCP_REPAIR mode.
func sequenceNumbers(fd int) (seq, ack uint32, err error) {
	const receiveQueue, sendQueue = 1, 2 // TCP_RECV_QUEUE and TCP_SEND_QUEUE in linux/tcp.h
	if err := setSocketOptions(fd, [3]int{unix.SOL_TCP, unix.TCP_REPAIR, unix.TCP_REPAIR_ON}); err != nil {
		return 0, 0, err
	}
	next := func(queue int) uint32 {
		selected := setSocketOptions(fd, [3]int{unix.SOL_TCP, unix.TCP_REPAIR_QUEUE, queue})
		n, read := unix.GetsockoptInt(fd, unix.SOL_TCP, unix.TCP_QUEUE_SEQ)
		err = errors.Join(err, selected, read)
		return uint32(n)
	}
	seq, ack = next(sendQueue), next(receiveQueue)
	return seq, ack, errors.Join(err, setSocketOptions(fd, [3]int{unix.SOL_TCP, unix.TCP_REPAIR, unix.TCP_REPAIR_OFF_NO_WP}))
}

// buildTCPSegment returns a TCP segment with a few bytes of data and no options (RFC 9293, section 3.1).
func buildTCPSegment(from, to netip.AddrPort, seq, ack uint32) []byte {
	const fiveWords, pshAck, window = 5 << 4, 0x18, 512
	b := binary.BigEndian.AppendUint16(nil, from.Port())
	b = binary.BigEndian.AppendUint16(b, to.Port())
	b = binary.BigEndian.AppendUint32(b, seq)
	b = binary.BigEndian.AppendUint32(b, ack)
	b = binary.BigEndian.AppendUint16(append(b, fiveWords, pshAck), window)
	b = append(append(b, 0, 0, 0, 0), "stray\n"...)
	binary.BigEndian.PutUint16(b[16:], checksumOf(from.Addr(), to.Addr(), unix.IPPROTO_TCP, b))
	return b
}
