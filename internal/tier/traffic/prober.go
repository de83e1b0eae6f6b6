//go:build linux

package traffic

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// The size limits of an HTTP response.
const (
	maxBodyBytes     = 1 << 20
	maxResponseBytes = 2 << 20 // including headers and chunk framing
)

// Prober sends probes. It keeps open the connections that probes name in Probe.Connection, so each check needs a separate
// Prober. The zero value is ready to use, and all methods are safe for concurrent use.
type Prober struct {
	// Ports, if not nil, chooses the source ports. Probers that send from the same clients should share it.
	Ports *Ports

	mu               sync.Mutex
	closed           bool
	namedConnections map[connectionName]*connection
	reservedFlows    map[flow]bool
	defaultPorts     Ports // used if Ports is nil
	// activeSlots is a semaphore with one slot per running probe.
	activeSlots chan struct{}
}

// connectionName identifies a connection that probes reuse through Probe.Connection. Each client has a separate set of names.
type connectionName struct {
	from     candidate.Client
	protocol corev1.Protocol
	name     string
	to       netip.AddrPort // the destination; set only for an unconnected socket
}

// flow identifies a UDP flow. The prober tracks flows, because the kernel lets a second socket take over a flow and receive all its responses.
type flow struct {
	from       candidate.Client
	source, to netip.AddrPort
}

// connection is the socket and protocol state that a probe's attempts use.
type connection struct {
	attemptLock chan struct{} // a lock, held by the attempt that is using the connection
	socket      *socket       // nil until the connection is established
	reader      *bufio.Reader // nil for UDP
	flow        flow
	// pendingResponseCount counts the HTTP requests that still await a response, including the requests of attempts that timed out.
	pendingResponseCount int
	// unusableErr is set once an incomplete response makes it impossible to find the start of the next response.
	unusableErr error
	// backendResponded is set once a test backend has responded. Until then the peer may be something else, because some
	// networks accept connections to unassigned addresses.
	backendResponded         bool
	remainingResponseBytes   int // how many more bytes of the response may be read
	lastReadErr              error
	sendsBackgroundDatagrams bool
}

func newConnection() *connection { return &connection{attemptLock: make(chan struct{}, 1)} }

// Send makes the probe's attempts in order, from sockets in the namespace, and returns one outcome per attempt. local
// is the source address; the kernel chooses one if it is invalid. If the context ends, the remaining attempts are Broken.
//
// Once the connection named in probe.Connection has been reset, every further attempt on it has the result Reset. An attempt reconnects
// only if the connection was never established, no backend has responded on it, or its UDP socket was aborted.
func (p *Prober) Send(ctx context.Context, in Namespace, probe candidate.Probe, local netip.Addr) []candidate.Outcome {
	probe.Timeout = cmp.Or(probe.Timeout, candidate.DefaultProbeTimeout)
	probe.To = netip.AddrPortFrom(probe.To.Addr().Unmap(), probe.To.Port())
	source := netip.AddrPortFrom(local.Unmap(), uint16(probe.SourcePort))
	admitted := p.acquireSlot(probe.Timeout)
	defer admitted.releaseUnlessExpired()
	outcomes := make([]candidate.Outcome, max(1, probe.Count))
	series := requestSeries{probe: &probe}
	for i := range outcomes {
		if i > 0 && probe.Interval > 0 {
			sleep(ctx, time.Until(outcomes[i-1].Start.Add(probe.Interval)))
		} else if i > 0 {
			admitted.renew()
		}
		series.run(&outcomes[i], func() { outcomes[i] = p.outcomeOfAttempt(ctx, in, &probe, source) })
	}
	series.pending.Wait()
	return outcomes
}

func (p *Prober) outcomeOfAttempt(ctx context.Context, in Namespace, probe *candidate.Probe, source netip.AddrPort) candidate.Outcome {
	o := candidate.Outcome{Start: time.Now()}
	err := p.sendAttempt(ctx, in, probe, source, &o)
	o.Duration, o.Result = time.Since(o.Start), classifyError(err)
	if o.Result != candidate.Answered {
		o = candidate.Outcome{Result: o.Result, Start: o.Start, Duration: o.Duration, Stranger: o.Stranger}
	}
	var netErr networkError
	switch {
	case o.Result == candidate.Broken:
		o.Error = err.Error()
	case o.Result == candidate.Unreachable && errors.As(err, &netErr):
		o.Error, o.AtConnect = netErr.errno.Error(), errors.As(err, &connectError{})
	}
	return o
}

func sleep(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

func (p *Prober) sendAttempt(ctx context.Context, in Namespace, probe *candidate.Probe, source netip.AddrPort, o *candidate.Outcome) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !probe.To.IsValid() || probe.To.Port() == 0:
		return fmt.Errorf("invalid destination address and port %s", probe.To)
	case probe.SourcePort < 0 || probe.SourcePort > 65535:
		return fmt.Errorf("invalid source port %d", probe.SourcePort)
	case probe.Payload < 0 || probe.Payload > candidate.MaxPayload || probe.Protocol == corev1.ProtocolUDP && probe.Payload > candidate.MaxDatagram || probe.Payload > 0 && probe.Path != "":
		return fmt.Errorf("unsupported payload size of %d bytes for %s", probe.Payload, probe.Protocol)
	case probe.Reversed && (probe.Protocol != corev1.ProtocolUDP || probe.Payload == 0):
		return fmt.Errorf("cannot reverse the fragment order of a %d-byte %s request", probe.Payload, probe.Protocol)
	case probe.Unconnected && (probe.Protocol != corev1.ProtocolUDP || probe.Reversed):
		return errors.New("an unconnected socket requires UDP and cannot reverse the fragment order")
	case probe.Wire != "" && (!probe.Wire.Suits(probe.Protocol) || probe.Connection != "" || probe.Unconnected || probe.Path != "" || probe.Payload > 0):
		return fmt.Errorf("cannot do %q with %s, or with a named connection, an unconnected socket, a path or a payload", probe.Wire, probe.Protocol)
	case probe.Rate < 0 || probe.Rate > candidate.MaxRate || probe.Rate > 0 && (probe.Protocol != corev1.ProtocolUDP || probe.Connection == ""):
		return fmt.Errorf("cannot send %d background datagrams per second over %s on connection %q; this requires UDP, a named connection and a rate up to candidate.MaxRate", probe.Rate, probe.Protocol, probe.Connection)
	case probe.Path != "" && (probe.Protocol != corev1.ProtocolTCP || !strings.HasPrefix(probe.Path, "/")):
		return fmt.Errorf("HTTP needs the protocol TCP and a path that begins with a slash, not %s and %q", probe.Protocol, probe.Path)
	}
	c, err := p.connectionFor(probe)
	if err != nil {
		return err
	}
	select {
	case c.attemptLock <- struct{}{}:
		defer func() { <-c.attemptLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.socket == nil {
		if err := p.connectSocket(ctx, in, c, probe, source); err != nil {
			o.Stranger = classifyError(err) == candidate.Reset // a reset during connect means that some other peer, not a test backend, accepted the connection
			return err
		}
		o.Repeated, o.Local = c.socket.synRetransmissions, c.socket.local
	}
	if probe.Connection == "" {
		defer p.closeSocketAndFreeFlow(c)
	}
	if probe.Rate > 0 && !c.sendsBackgroundDatagrams {
		c.sendsBackgroundDatagrams = true
		go c.socket.sendBackgroundDatagrams(time.Second / time.Duration(probe.Rate))
	}
	defer c.socket.beginAttempt(ctx, probe.Timeout)()
	err = c.exchangeRequest(probe, o)
	c.backendResponded = c.backendResponded || err == nil && (o.Pod.Name != "" || o.HTTP != nil)
	if !c.backendResponded && probe.Payload == 0 && probe.Protocol != corev1.ProtocolUDP && classifyError(err) != candidate.Broken {
		o.Stranger = true
		defer p.discardSocket(c)
	}
	if err == nil && probe.Wire != "" {
		return c.runPacketExchange(ctx, in, *probe, o)
	}
	if probe.Protocol == corev1.ProtocolUDP && isSocketAborted(err) {
		// The socket is unusable now. Discard it and report a refusal, because a UDP application would also open a new socket after an error.
		defer p.discardSocket(c)
		return networkError{unix.ECONNREFUSED}
	}
	return err
}

// isSocketAborted reports whether something on this machine destroyed a UDP socket. A socket-level load balancer does that to
// the flows of a removed endpoint (SOCK_DESTROY, udp_abort in Linux's net/ipv4/udp.c). The kernel reports the abort
// once, and after that reports the socket as not connected.
func isSocketAborted(err error) bool {
	return errors.Is(err, networkError{unix.ECONNABORTED}) || errors.Is(err, networkError{unix.EDESTADDRREQ})
}

// discardSocket closes a connection's socket, so that the next attempt opens a new socket.
func (p *Prober) discardSocket(c *connection) {
	p.closeSocketAndFreeFlow(c)
	p.mu.Lock()
	c.socket = nil
	p.mu.Unlock()
	c.pendingResponseCount, c.unusableErr, c.lastReadErr, c.sendsBackgroundDatagrams = 0, nil, nil, false
}

func (p *Prober) connectionFor(probe *candidate.Probe) (*connection, error) {
	if probe.Connection == "" {
		return newConnection(), nil
	}
	name := connectionName{from: probe.From, protocol: probe.Protocol, name: probe.Connection}
	if probe.Unconnected {
		name.to = probe.To
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errClosed
	}
	c := p.namedConnections[name]
	if c == nil {
		c = newConnection()
		if p.namedConnections == nil {
			p.namedConnections = map[connectionName]*connection{}
		}
		p.namedConnections[name] = c
	}
	return c, nil
}

var errClosed = errors.New("the prober is closed")

func (p *Prober) connectSocket(ctx context.Context, in Namespace, c *connection, probe *candidate.Probe, source netip.AddrPort) error {
	var s *socket
	var err error
	for try := 0; ; try++ {
		from := source
		if from.Port() == 0 {
			from = netip.AddrPortFrom(source.Addr(), p.sourcePortAllocator().next(route{probe.From, probe.Protocol, probe.To}))
		}
		if probe.Protocol == corev1.ProtocolUDP {
			if err := p.reserveFlow(c, flow{probe.From, from, probe.To}); err != nil {
				return err
			}
		}
		connect := func() (*socket, error) { return dial(ctx, in, probe, from, probe.To, probe.Timeout) }
		if source.Port() == 0 {
			s, err = connect()
		} else {
			s, err = retryWhilePortInUse(ctx, connect)
		}
		if err == nil {
			break
		}
		p.closeSocketAndFreeFlow(c)
		if !isPortInUse(err) || source.Port() != 0 || try == maxPortRetries {
			return err
		}
	}
	if probe.Protocol != corev1.ProtocolUDP {
		c.reader = bufio.NewReaderSize(c, maxLineBytes)
	}
	p.mu.Lock()
	c.socket = s
	closed := p.closed && probe.Connection != ""
	p.mu.Unlock()
	if closed {
		p.closeSocketAndFreeFlow(c)
		return errClosed
	}
	return nil
}

// maxPortRetries is how many further source ports are tried when other sockets in the namespace have taken them.
const maxPortRetries = 16

func (p *Prober) sourcePortAllocator() *Ports {
	if p.Ports != nil {
		return p.Ports
	}
	return &p.defaultPorts
}

// reserveFlow reserves the UDP flow f for c, until the socket is closed.
func (p *Prober) reserveFlow(c *connection, f flow) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.reservedFlows[f] {
		return fmt.Errorf("another socket sends from port %d to %s", f.source.Port(), f.to)
	}
	if p.reservedFlows == nil {
		p.reservedFlows = map[flow]bool{}
	}
	p.reservedFlows[f], c.flow = true, f
	return nil
}

func (p *Prober) closeSocketAndFreeFlow(c *connection) {
	if c.socket != nil {
		c.socket.close()
	}
	p.mu.Lock()
	delete(p.reservedFlows, c.flow)
	p.mu.Unlock()
}

// Close closes the connections that probes keep open by name. Current and later attempts on them get the result Broken. It is idempotent.
func (p *Prober) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, c := range p.namedConnections {
		if c.socket != nil {
			c.socket.close()
		}
		delete(p.reservedFlows, c.flow)
	}
	p.namedConnections = nil
}

func (c *connection) exchangeRequest(probe *candidate.Probe, o *candidate.Outcome) error {
	switch {
	case c.unusableErr != nil:
		return c.unusableErr
	case probe.Path != "":
		return c.exchangeHTTP(probe, o)
	case probe.Protocol == corev1.ProtocolUDP:
		return c.exchangeDatagram(probe, o)
	}
	return c.exchangeLine(probe, o)
}

// markUnusable marks the connection as unusable, because a response stopped partway. It does nothing after a reset, as later attempts then fail anyway.
func (c *connection) markUnusable(err error) {
	if classifyError(err) != candidate.Reset {
		c.unusableErr = fmt.Errorf("the connection is unusable after an incomplete response: %s", err.Error()) // not wrapped, so that later attempts are classified as Broken
	}
}

// newRequestToken returns a random request ID, which the server repeats in its response.
func newRequestToken() string { return strconv.FormatUint(rand.Uint64(), 36) }

func (c *connection) exchangeLine(probe *candidate.Probe, o *candidate.Outcome) error {
	if c.pendingResponseCount > 0 {
		return errors.New("an HTTP response is still pending on the connection")
	}
	request := newRequestToken()
	message := []byte(request + "\n")
	if probe.Payload > 0 {
		message = append([]byte(payloadRequestLine(request, probe.Payload)), pseudoRandomBytes(request, probe.Payload)...)
	}
	if _, err := c.socket.Write(message); err != nil {
		return err
	}
	a, err := c.awaitLine(request)
	if err != nil {
		return err
	}
	a.copyToOutcome(o)
	return c.readAndVerifyPayload(probe, &a, o)
}

// awaitLine waits for the response to the given request, and skips late responses to attempts that timed out.
func (c *connection) awaitLine(request string) (backendResponse, error) {
	for {
		c.remainingResponseBytes = maxResponseBytes
		line, err := c.reader.ReadSlice('\n')
		if err != nil && len(line) > 0 {
			c.markUnusable(err)
		}
		if err != nil {
			return backendResponse{}, err
		}
		if a, err := parseBackendResponse(line); err != nil || a.Request == request {
			return a, err
		}
	}
}

func (c *connection) readAndVerifyPayload(probe *candidate.Probe, a *backendResponse, o *candidate.Outcome) error {
	if probe.Payload == 0 {
		return nil
	}
	got := make([]byte, probe.Payload)
	c.remainingResponseBytes = maxResponseBytes + len(got)
	if _, err := io.ReadFull(c.reader, got); err != nil {
		c.markUnusable(err)
		return err
	}
	if a.Payload != probe.Payload || !bytes.Equal(got, pseudoRandomBytes(responsePayloadSeed(a.Request), len(got))) {
		return errPayloadAltered
	}
	o.Payload = probe.Payload
	return nil
}

func (c *connection) exchangeDatagram(probe *candidate.Probe, o *candidate.Outcome) error {
	if err := c.socket.clearErrors(); err != nil {
		return err
	}
	request := newRequestToken()
	message := paddedDatagramRequest(request, max(probe.Payload, minDatagramBytes))
	c.socket.timeout = probe.Timeout / time.Duration(1+max(0, probe.Repeats))
	for sent, mtuRetries := 0, 0; ; sent++ {
		err := c.socket.send(message, probe.Reversed)
		if err == nil || droppedByEgressFilter(err, probe.Payload) {
			err = c.awaitDatagram(probe, request, o)
		}
		switch {
		case errors.Is(err, networkError{unix.EMSGSIZE}) && mtuRetries < maxMTURetries: // the kernel has now learned the path MTU
			mtuRetries++
			sent--
		case !errors.Is(err, errNoResponse) || sent >= probe.Repeats:
			return err
		}
	}
}

// droppedByEgressFilter reports whether a send error means that a packet filter on this machine dropped the datagram. Netfilter causes EPERM,
// and a tc or eBPF egress program causes ENOBUFS (net_xmit_errno in Linux). The datagram is then lost, or an ICMP error follows. A full send
// buffer also causes ENOBUFS for a large datagram, so ENOBUFS counts only for small datagrams.
func droppedByEgressFilter(err error, payload int) bool {
	return errors.Is(err, networkError{unix.EPERM}) || payload <= maxSmallPayload && errors.Is(err, networkError{unix.ENOBUFS})
}

// maxSmallPayload is the largest payload assumed to always fit in the send buffer: a small part of Linux's default of 200 KiB.
const maxSmallPayload = 16 << 10

// maxMTURetries is how many times a datagram is resent after EMSGSIZE. Each link on the path may lower the MTU.
const maxMTURetries = 3

func (c *connection) awaitDatagram(probe *candidate.Probe, request string, o *candidate.Outcome) error {
	datagram := make([]byte, max(probe.Payload, minDatagramBytes)+maxLineBytes) // a longer datagram is truncated, and so reported as corrupted
	for {
		n, err := c.socket.Read(datagram)
		if errors.Is(err, io.EOF) { // socket.Read reports an empty datagram as io.EOF
			n, err = 0, nil
		}
		if err != nil {
			return err
		}
		line, rest := datagram[:n], []byte(nil)
		if end := bytes.IndexByte(line, '\n'); end >= 0 {
			line, rest = line[:end+1], line[end+1:]
		}
		a, err := parseBackendResponse(line)
		if err != nil {
			return err
		}
		if a.Request != request {
			continue
		}
		a.copyToOutcome(o)
		if size := max(probe.Payload, minDatagramBytes); probe.Payload > 0 {
			if a.Payload != size || !bytes.Equal(rest, pseudoRandomBytes(responsePayloadSeed(request), max(0, size-len(line)))) {
				return errPayloadAltered
			}
			o.Payload = probe.Payload
		}
		return nil
	}
}

// exchangeHTTP sends an HTTP/1.1 GET. If probe.Connection is set, the connection stays open unless the server closes it.
func (c *connection) exchangeHTTP(probe *candidate.Probe, o *candidate.Outcome) error {
	r, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+probe.To.String()+probe.Path, nil)
	if err != nil {
		return fmt.Errorf("path %q: %w", probe.Path, err)
	}
	var message bytes.Buffer
	if err := r.Write(&message); err != nil {
		return fmt.Errorf("path %q: %w", probe.Path, err)
	}
	if _, err := c.socket.Write(message.Bytes()); err != nil {
		return err
	}
	c.pendingResponseCount++
	for {
		c.remainingResponseBytes = maxResponseBytes
		if _, err := c.reader.Peek(1); err != nil {
			return err
		}
		answer, err := c.readHTTPResponse(r)
		if err != nil {
			if c.lastReadErr != nil {
				err = c.lastReadErr // the socket's error is the cause; the parser only reports an incomplete response
			}
			c.markUnusable(err)
			return err
		}
		c.pendingResponseCount--
		if c.pendingResponseCount > 0 {
			continue // a late response to an attempt that timed out
		}
		o.HTTP = answer
		if a, err := parseBackendResponse([]byte(answer.Body)); err == nil {
			a.copyToOutcome(o)
		}
		return nil
	}
}

func (c *connection) readHTTPResponse(r *http.Request) (*candidate.HTTPAnswer, error) {
	response, err := http.ReadResponse(c.reader, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBodyBytes+1))
	if err != nil {
		return nil, err
	}
	if len(body) > maxBodyBytes {
		body = body[:maxBodyBytes]
		c.unusableErr = fmt.Errorf("the connection is unusable after a response of more than %d bytes", maxBodyBytes)
	}
	return &candidate.HTTPAnswer{Code: response.StatusCode, Header: response.Header, Body: string(body)}, nil
}

// Read reads from the socket, and fails once a response exceeds its size limit.
func (c *connection) Read(p []byte) (int, error) {
	if c.remainingResponseBytes <= 0 {
		return 0, fmt.Errorf("the response exceeds %d bytes", maxResponseBytes)
	}
	n, err := c.socket.Read(p[:min(len(p), c.remainingResponseBytes)])
	c.remainingResponseBytes -= n
	c.lastReadErr = err
	return n, err
}
