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

// This file is the client side of candidate.Wire. Each step tolerates background packet loss, whatever the probe's
// timeout, so a failure needs no confirmation. The numbers assume that at most one round trip in six is lost.
const (
	// wireTimeout is how long a step waits for a response. It leaves TCP time to retransmit.
	wireTimeout = 8 * time.Second
	// datagramTries makes losing every try a 6^-16 event, which stays below 1e-9 even over all sizes of a sweep.
	datagramTries = 16
	// reconnects makes it a 6^-12 event, below 1e-9, that packet loss alone forces a second SYN on every reconnect.
	reconnects = 12
)

// A client with jumbo frames also tries the sizes from overlayRoom below its own MTU. An MTU above largestJumbo means loopback.
const overlayRoom, largestJumbo = 128, 9216

// errSecondSYN means that every reconnect was answered, but only after a SYN retransmission.
var errSecondSYN = errors.New("SYN retransmitted")

// runWire performs the probe's Wire exchange on a connection that a backend has answered. An error means that the prober itself failed.
func (c *connection) runWire(ctx context.Context, in Namespace, probe candidate.Probe, o *candidate.Outcome) error {
	probe.Timeout, probe.Repeats, c.socket.timeout = wireTimeout, datagramTries-1, wireTimeout
	probe.Reversed = probe.Wire == candidate.ReversedFragments
	var step string
	var err error
	switch probe.Wire {
	case candidate.PortReuse:
		step, err = c.reconnect(ctx, in, &probe)
	case candidate.HalfClose:
		step, err = "reply after the half-close", c.halfClose()
	case candidate.EachSize:
		step, err = c.sweep(&probe)
	case candidate.Fragments:
		step, err = c.fragment(&probe, o)
	case candidate.ReversedFragments: // the client splits these itself
		step, err = c.exchangePayloads(probe, c.askDatagram, candidate.FragmentedSizes())
	case candidate.Stream:
		step, err = c.exchangePayloads(probe, c.askLine, []int{candidate.StreamSize})
	case candidate.SegmentBehind:
		step, err = "request after the stray segment", c.surviveStray(strayBehind)
	case candidate.SegmentAhead:
		step, err = "request after the stray segment", c.surviveStray(strayAhead)
	}
	switch result := classify(err); {
	case errors.Is(err, errSecondSYN):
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

// exchangePayloads sends each payload size in turn, and stops at the first failure.
func (c *connection) exchangePayloads(probe candidate.Probe, ask func(*candidate.Probe, *candidate.Outcome) error, payloads []int) (step string, err error) {
	for _, probe.Payload = range payloads {
		if err := ask(&probe, &candidate.Outcome{}); err != nil {
			return fmt.Sprintf("payload of %d bytes", probe.Payload), err
		}
	}
	return "", nil
}

// fragment exchanges datagrams that the kernel has to split.
func (c *connection) fragment(probe *candidate.Probe, o *candidate.Outcome) (step string, err error) {
	mtu, err := pathMTU(c.socket.raw, probe.To.Addr())
	if err != nil {
		return "read the MTU", err
	}
	payloads := fragmentedPayloads(mtu)
	o.Unfragmented = slices.Max(payloads) < mtu
	return c.exchangePayloads(*probe, c.askDatagram, payloads)
}

func fragmentedPayloads(mtu int) []int {
	payloads := candidate.FragmentedSizes()
	if slices.Max(payloads) < mtu && mtu <= largestJumbo {
		return append(payloads, mtu+largestPacket)
	}
	return payloads
}

// sweep exchanges single packets of each size. The reply is as large as the request.
func (c *connection) sweep(probe *candidate.Probe) (step string, err error) {
	mtu, err := pathMTU(c.socket.raw, probe.To.Addr())
	if err != nil {
		return "read the MTU", err
	}
	ask, headers := c.askDatagram, 20+8
	if probe.Protocol == corev1.ProtocolTCP {
		ask, headers = c.askEcho, 20+32 // with timestamps
	}
	if probe.To.Addr().Is6() {
		headers += 20
	}
	return c.exchangePayloads(*probe, ask, sweptPayloads(mtu, headers))
}

func sweptPayloads(mtu, headers int) (payloads []int) {
	if mtu > largestJumbo {
		mtu = 0
	}
	const beyond = candidate.LargestPacket - largestPacket
	for size := candidate.SmallestPacket; size <= max(candidate.LargestPacket, mtu+beyond); size++ {
		if size <= candidate.LargestPacket || size >= mtu-overlayRoom {
			payloads = append(payloads, size-headers)
		}
	}
	return payloads
}

// askEcho writes exactly the probe's payload at once, and the backend writes it back at once.
func (c *connection) askEcho(probe *candidate.Probe, _ *candidate.Outcome) error {
	message := echoMessage(token(), probe.Payload)
	if _, err := c.socket.Write(message); err != nil {
		return err
	}
	got := make([]byte, len(message))
	c.budget = maxResponse
	if _, err := io.ReadFull(c.reader, got); err != nil {
		return err
	}
	if !bytes.Equal(got, message) {
		return errAltered
	}
	return nil
}

func (c *connection) halfClose() error {
	request := afterFIN + token()
	if _, err := c.socket.Write([]byte(request + "\n")); err != nil {
		return err
	}
	if err := c.socket.closeWrite(); err != nil {
		return err
	}
	_, err := c.awaitLine(request)
	return err
}

// reconnect closes the connection and reopens it from the same port, until one attempt needs only a single SYN. The client closes
// first, so that no backend is left in TIME_WAIT, which could delay other clients behind the same node address. Linux lets the client's
// bound socket replace its own TIME_WAIT socket.
func (c *connection) reconnect(ctx context.Context, in Namespace, probe *candidate.Probe) (step string, err error) {
	own, _, err := socketAddresses(c.socket.raw)
	if err != nil {
		return "read the source port", err
	}
	for range reconnects {
		if err := c.closeInOrder(); err != nil {
			return "orderly close", err
		}
		s, err := oncePortIsFree(ctx, func() (*socket, error) { return dial(ctx, in, probe, own, probe.To, probe.Timeout) })
		if err == nil {
			c.socket = s
			c.reader.Reset(c)
			done := s.use(ctx, probe.Timeout)
			err = c.askLine(probe, &candidate.Outcome{})
			done()
		}
		if err != nil || s.repeated == 0 {
			return "reconnect from the same port", err
		}
	}
	return fmt.Sprintf("each of %d reconnects", reconnects), errSecondSYN
}

// closeInOrder sends a FIN and waits for the backend's.
func (c *connection) closeInOrder() error {
	defer c.socket.close()
	if err := c.socket.closeWrite(); err != nil {
		return err
	}
	c.budget = maxResponse
	_, err := io.Copy(io.Discard, c.reader)
	return err
}

// surviveStray asks the backend for an out-of-window segment, and sends nothing until the reply: a reset that the segment
// provokes is accepted only while the backend still expects the same sequence number. A second request then reveals any reset.
func (c *connection) surviveStray(verb string) error {
	c.socket.timeout = candidate.DefaultProbeTimeout
	for _, request := range []string{verb + token(), token()} {
		if _, err := c.socket.Write([]byte(request + "\n")); err != nil {
			return err
		}
		a, err := c.awaitLine(request)
		switch {
		case a.Error != "":
			return fmt.Errorf("the backend could not send the segment: %s", a.Error)
		case err != nil && (c.socket.timeout == wireTimeout || !errors.Is(err, errSilence)):
			return err
		}
		c.socket.timeout = wireTimeout
	}
	return nil
}

// closeWrite sends a FIN.
func (s *socket) closeWrite() error {
	var shutdownErr error
	if err := s.raw.Control(func(fd uintptr) { shutdownErr = unix.Shutdown(int(fd), unix.SHUT_WR) }); err != nil {
		return err
	}
	return asNetworkError(shutdownErr)
}
