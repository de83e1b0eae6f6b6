//go:build linux

package traffic

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// This file implements the client side of the packet-level tests, such as fragmentation and half-close, that a probe's Wire field selects. Each step tolerates
// random packet loss, whatever the probe's timeout, so a failure needs no retry to confirm it. The constants assume that at most one round trip in six is lost.
const (
	// exchangeStepTimeout is how long a step waits for a response. It leaves TCP time to retransmit.
	exchangeStepTimeout = 8 * time.Second
	// datagramTries is how many times a datagram is sent before it counts as dropped. Random loss defeats all tries of one datagram with probability 6^-16.
	// Summed over all payload sizes that a test sends, that is below 1e-9.
	datagramTries = 16
	// maxReconnects limits the tries to get a handshake without a SYN retransmission. Random loss defeats all tries with probability 6^-12 < 1e-9.
	maxReconnects = 12
)

// With jumbo frames, the prober also sends packets of each size from MTU-maxOverlayOverhead upward, where an overlay network's headers may make a packet exceed
// the MTU. An MTU above maxJumboMTU belongs to a loopback interface, and is ignored.
const maxOverlayOverhead, maxJumboMTU = 128, 9216

// errSYNRetransmitted means that every reconnect was answered, but only after a SYN retransmission.
var errSYNRetransmitted = errors.New("SYN retransmitted")

// runPacketExchange runs the packet-level test that probe.Wire selects, on a connection on which a backend has already responded. It records a failed test in
// o.Mishap, and returns an error only if the prober itself failed.
func (c *connection) runPacketExchange(ctx context.Context, in Namespace, probe candidate.Probe, o *candidate.Outcome) error {
	probe.Timeout, probe.Repeats, c.socket.timeout = exchangeStepTimeout, datagramTries-1, exchangeStepTimeout
	probe.Reversed = probe.Wire == candidate.ReversedFragments
	var step string
	var err error
	switch probe.Wire {
	case candidate.PortReuse:
		step, err = c.reconnect(ctx, in, &probe)
	case candidate.HalfClose:
		step, err = "reply after the half-close", c.exchangeAfterHalfClose()
	case candidate.EachSize:
		step, err = c.exchangeSizesAroundMTU(&probe)
	case candidate.Fragments:
		step, err = c.exchangeFragmented(&probe, o)
	case candidate.ReversedFragments: // the prober, not the kernel, splits these datagrams into fragments
		step, err = c.exchangePayloads(probe, c.exchangeDatagram, candidate.FragmentedSizes())
	case candidate.Stream:
		step, err = c.exchangePayloads(probe, c.exchangeLine, []int{candidate.StreamSize})
	case candidate.SegmentBehind:
		step, err = "request after the stray segment", c.exchangeAfterStraySegment(strayBehindPrefix)
	case candidate.SegmentAhead:
		step, err = "request after the stray segment", c.exchangeAfterStraySegment(strayAheadPrefix)
	}
	switch result := classifyError(err); {
	case errors.Is(err, errSYNRetransmitted):
		o.Mishap = fmt.Sprintf("%s: %s", step, err)
	case result == candidate.Broken:
		return fmt.Errorf("%s: %w", step, err)
	case errors.Is(err, errNotBackend):
		o.Mishap = fmt.Sprintf("%s: %s", step, candidate.Altered)
	case err != nil:
		o.Mishap = fmt.Sprintf("%s: %s", step, result)
	}
	o.Wire = probe.Wire
	return nil
}

func (c *connection) exchangePayloads(probe candidate.Probe, ask func(*candidate.Probe, *candidate.Outcome) error, payloads []int) (step string, err error) {
	for _, probe.Payload = range payloads {
		if err := ask(&probe, &candidate.Outcome{}); err != nil {
			return fmt.Sprintf("payload of %d bytes", probe.Payload), err
		}
	}
	return "", nil
}

// exchangeFragmented exchanges datagrams that are large enough for the kernel to fragment.
func (c *connection) exchangeFragmented(probe *candidate.Probe, o *candidate.Outcome) (step string, err error) {
	mtu, err := pathMTU(c.socket.raw, probe.To.Addr())
	if err != nil {
		return "read the MTU", err
	}
	payloads := fragmentedPayloadSizes(mtu)
	o.Unfragmented = slices.Max(payloads) < mtu
	return c.exchangePayloads(*probe, c.exchangeDatagram, payloads)
}

func fragmentedPayloadSizes(mtu int) []int {
	payloads := candidate.FragmentedSizes()
	if slices.Max(payloads) < mtu && mtu <= maxJumboMTU {
		return append(payloads, mtu+maxFragmentSize)
	}
	return payloads
}

// exchangeSizesAroundMTU exchanges a single packet of each size in a range around common MTUs. Each reply is as large as its request.
func (c *connection) exchangeSizesAroundMTU(probe *candidate.Probe) (step string, err error) {
	mtu, err := pathMTU(c.socket.raw, probe.To.Addr())
	if err != nil {
		return "read the MTU", err
	}
	ask, headers := c.exchangeDatagram, 20+8
	if probe.Protocol == corev1.ProtocolTCP {
		ask, headers = c.exchangeEcho, 20+32 // the TCP header includes the timestamp option
	}
	if probe.To.Addr().Is6() {
		headers += 20
	}
	return c.exchangePayloads(*probe, ask, payloadSizesAroundMTU(mtu, headers))
}

func payloadSizesAroundMTU(mtu, headers int) (payloads []int) {
	if mtu > maxJumboMTU {
		mtu = 0
	}
	const beyond = candidate.LargestPacket - maxFragmentSize
	for size := candidate.SmallestPacket; size <= max(candidate.LargestPacket, mtu+beyond); size++ {
		if size <= candidate.LargestPacket || size >= mtu-maxOverlayOverhead {
			payloads = append(payloads, size-headers)
		}
	}
	return payloads
}

// exchangeEcho sends probe.Payload bytes in a single write, and expects the backend to send the same bytes back.
func (c *connection) exchangeEcho(probe *candidate.Probe, _ *candidate.Outcome) error {
	message := echoMessage(newRequestToken(), probe.Payload)
	if _, err := c.socket.Write(message); err != nil {
		return err
	}
	got := make([]byte, len(message))
	c.remainingResponseBytes = maxResponseBytes
	if _, err := io.ReadFull(c.reader, got); err != nil {
		return err
	}
	if !bytes.Equal(got, message) {
		return errPayloadAltered
	}
	return nil
}

func (c *connection) exchangeAfterHalfClose() error {
	request := afterFINPrefix + newRequestToken()
	if _, err := c.socket.Write([]byte(request + "\n")); err != nil {
		return err
	}
	if err := c.socket.closeWrite(); err != nil {
		return err
	}
	_, err := c.awaitLine(request)
	return err
}

// reconnect closes the connection and reopens it from the same port, repeating until a handshake needs no SYN retransmission. The client
// closes first, so that the backend is not left in TIME_WAIT, which could delay other clients behind the same node address. The client's
// TIME_WAIT does no harm, because Linux lets a bound socket reuse that port.
func (c *connection) reconnect(ctx context.Context, in Namespace, probe *candidate.Probe) (step string, err error) {
	own, _, err := socketAddresses(c.socket.raw)
	if err != nil {
		return "read the source port", err
	}
	for range maxReconnects {
		if err := c.closeGracefully(); err != nil {
			return "orderly close", err
		}
		s, err := retryWhilePortInUse(ctx, func() (*socket, error) { return dial(ctx, in, probe, own, probe.To, probe.Timeout) })
		if err == nil {
			c.socket = s
			c.reader.Reset(c)
			done := s.beginAttempt(ctx, probe.Timeout)
			err = c.exchangeLine(probe, &candidate.Outcome{})
			done()
		}
		if err != nil || s.synRetransmissions == 0 {
			return "reconnect from the same port", err
		}
	}
	return fmt.Sprintf("each of %d reconnects", maxReconnects), errSYNRetransmitted
}

// closeGracefully sends a FIN and waits for the backend's FIN.
func (c *connection) closeGracefully() error {
	defer c.socket.close()
	if err := c.socket.closeWrite(); err != nil {
		return err
	}
	c.remainingResponseBytes = maxResponseBytes
	_, err := io.Copy(io.Discard, c.reader)
	return err
}

// exchangeAfterStraySegment asks the backend to send an out-of-window TCP segment, which may make a node reset the connection. The client
// sends nothing until the reply, because new data would make the backend ignore that reset. A second request then detects a reset.
func (c *connection) exchangeAfterStraySegment(verb string) error {
	c.socket.timeout = candidate.DefaultProbeTimeout
	for _, request := range []string{verb + newRequestToken(), newRequestToken()} {
		if _, err := c.socket.Write([]byte(request + "\n")); err != nil {
			return err
		}
		a, err := c.awaitLine(request)
		switch {
		case a.Error != "":
			return fmt.Errorf("the backend could not send the segment: %s", a.Error)
		case err != nil && (c.socket.timeout == exchangeStepTimeout || !errors.Is(err, errNoResponse)):
			return err
		}
		c.socket.timeout = exchangeStepTimeout
	}
	return nil
}

func (s *socket) closeWrite() error {
	var shutdownErr error
	if err := s.raw.Control(func(fd uintptr) { shutdownErr = unix.Shutdown(int(fd), unix.SHUT_WR) }); err != nil {
		return err
	}
	return asNetworkError(shutdownErr)
}
