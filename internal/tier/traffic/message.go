package traffic

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
)

// The limits on what is read from a peer.
const (
	maxLineBytes     = 4 << 10  // the length of a request or response line
	maxDatagramBytes = 64 << 10 // the size of a datagram, including its payload
	maxHeaders       = 100
)

// minDatagramBytes is the size to which UDP requests are padded. The longest possible response line fits in it.
const minDatagramBytes = 512

// backendResponse is the line of JSON that a Server sends in response to each request.
type backendResponse struct {
	// Request repeats the request's line or token, or the request target for HTTP.
	Request   string         `json:"request"`
	Namespace string         `json:"namespace"`
	Pod       string         `json:"pod"`
	Port      int            `json:"port"`
	Source    netip.AddrPort `json:"source"`
	// Payload is the size of the request's payload, if it arrived intact. A payload of the same size follows this line.
	Payload int `json:"payload,omitempty"`
	// Error says why the server could not perform a special action that the client requested on this connection, such as sending an out-of-window segment.
	Error string `json:"error,omitempty"`
}

func (a *backendResponse) jsonLine() []byte {
	b, err := json.Marshal(a)
	if err != nil {
		panic(err) // cannot happen: the struct has only strings and numbers
	}
	return append(b, '\n')
}

func (a *backendResponse) httpResponse(last bool) []byte {
	body, connection := a.jsonLine(), ""
	if last {
		connection = "Connection: close\r\n"
	}
	return fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n%s\r\n%s", len(body), connection, body)
}

func (a *backendResponse) copyToOutcome(o *candidate.Outcome) {
	o.Pod, o.PodPort, o.Source = candidate.PodName{Namespace: a.Namespace, Name: a.Pod}, a.Port, a.Source
}

// payloadRequestPrefix is the prefix of a request with a payload: the line "SIZED token n", then n bytes. In a datagram, n includes the line.
const payloadRequestPrefix = "SIZED "

// The prefixes of TCP and SCTP requests that ask the server for a special action.
const (
	echoPrefix        = "ECHO "      // "ECHO token n" begins an n-byte message, which the server sends back unchanged
	afterFINPrefix    = "AFTER-FIN " // the server responds only after the client's FIN
	strayBehindPrefix = "BEHIND "    // the server first sends a TCP segment that lies before (BEHIND) or after (AHEAD) the client's receive window
	strayAheadPrefix  = "AHEAD "
)

func echoMessage(token string, n int) []byte {
	head := fmt.Sprintf("%s%s %d\n", echoPrefix, token, n)
	return append([]byte(head), pseudoRandomBytes(token, max(0, n-len(head)))...)
}

// pseudoRandomBytes returns n bytes that are derived from the seed text. They do not repeat, so the receiver can detect reordered or duplicated data.
func pseudoRandomBytes(text string, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(text))).Read(b) // this Read never fails
	return b
}

// errPayloadAltered means that a payload changed in transit.
var errPayloadAltered = errors.New("the payload was corrupted")

func payloadRequestLine(token string, n int) string {
	return fmt.Sprintf("%s%s %d\n", payloadRequestPrefix, token, n)
}

// parseLineWithSize parses a "VERB token n" line without a line ending. ok is false unless the verb matches and n is a valid size.
func parseLineWithSize(verb, line string) (token string, n int, ok bool) {
	fields := strings.Split(line, " ")
	if len(fields) != 3 || fields[0]+" " != verb {
		return "", 0, false
	}
	n, err := strconv.Atoi(fields[2])
	return fields[1], n, err == nil && n > 0 && n <= candidate.MaxPayload
}

func paddedDatagramRequest(token string, n int) []byte {
	head := payloadRequestLine(token, n)
	return append([]byte(head), pseudoRandomBytes(token, max(0, n-len(head)))...)
}

// responsePayloadSeed returns the seed of a response's payload, which must differ from the seed of the request's payload.
func responsePayloadSeed(token string) string { return token + " back" }

// errNotBackend means that the response came from something other than a Server.
var errNotBackend = errors.New("the response is not from a test backend")

// parseBackendResponse parses a response line. It returns errNotBackend if a Server did not write the line.
func parseBackendResponse(line []byte) (backendResponse, error) {
	var a backendResponse
	if err := json.Unmarshal(line, &a); err != nil {
		return backendResponse{}, fmt.Errorf("%w: %w: %.80q", errNotBackend, err, line)
	}
	if a.Pod == "" || a.Port < 1 || a.Port > 65535 || !a.Source.IsValid() {
		return backendResponse{}, fmt.Errorf("%w: it lacks a pod, a port or a source: %.80q", errNotBackend, line)
	}
	return a, nil
}

type request struct {
	text             string // the request line, the HTTP target, or the token of a request with a payload
	payloadSize      int    // in bytes
	isEcho           bool
	isHTTP           bool
	closesConnection bool // the server closes the connection after responding
}

var errMalformedRequest = errors.New("malformed request")

// readRequest reads the next request of a connection. The size of r's buffer limits the length of a line.
func readRequest(r *bufio.Reader) (request, error) {
	line, err := readLine(r)
	if err != nil {
		return request{}, err
	}
	if token, n, ok := parseLineWithSize(payloadRequestPrefix, line); ok {
		return request{text: token, payloadSize: n}, nil
	}
	if _, n, ok := parseLineWithSize(echoPrefix, line); ok && n > len(line) {
		return request{text: line, payloadSize: n - len(line) - 1, isEcho: true}, nil
	}
	if !strings.HasPrefix(line, "GET ") {
		return request{text: line}, nil
	}
	fields := strings.Split(line, " ")
	if len(fields) != 3 || !strings.HasPrefix(fields[2], "HTTP/1.") {
		return request{}, errMalformedRequest
	}
	q := request{text: fields[1], isHTTP: true, closesConnection: fields[2] == "HTTP/1.0"}
	for range maxHeaders {
		line, err := readLine(r)
		if err != nil {
			return request{}, err
		}
		if line == "" {
			return q, nil
		}
		name, value, _ := strings.Cut(strings.ToLower(line), ":")
		value = strings.TrimSpace(value)
		switch {
		case name == "connection" && value == "close",
			name == "content-length" && value != "0", name == "transfer-encoding": // the request has a body, which the server does not read
			q.closesConnection = true
		}
	}
	return request{}, errMalformedRequest
}

func readLine(r *bufio.Reader) (string, error) {
	line, err := r.ReadSlice('\n')
	if err != nil {
		return "", err
	}
	return string(bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))), nil
}
