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

// Bounds of what is read from a peer.
const (
	maxLine     = 4 << 10  // of a request or an answer
	maxDatagram = 64 << 10 // including the payload
	maxHeaders  = 100
)

// minDatagram is the size to which UDP requests are padded. An answer with the longest names and an IPv6 source fits into it.
const minDatagram = 512

// answer is the JSON line with which a Server responds.
type answer struct {
	// Request repeats the request's line or token, or the request target for HTTP.
	Request   string         `json:"request"`
	Namespace string         `json:"namespace"`
	Pod       string         `json:"pod"`
	Port      int            `json:"port"`
	Source    netip.AddrPort `json:"source"`
	// Payload is the size of the request's payload, if it arrived intact. A payload of the same size follows this line.
	Payload int `json:"payload,omitempty"`
	// Error is the reason why the server could not perform an action that this connection requested.
	Error string `json:"error,omitempty"`
}

// line encodes the answer as one line of JSON.
func (a *answer) line() []byte {
	b, err := json.Marshal(a)
	if err != nil {
		panic(err) // it consists of text and numbers
	}
	return append(b, '\n')
}

func (a *answer) http(last bool) []byte {
	body, connection := a.line(), ""
	if last {
		connection = "Connection: close\r\n"
	}
	return fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n%s\r\n%s", len(body), connection, body)
}

// fill copies the backend's identity and the observed source address into the outcome.
func (a *answer) fill(o *candidate.Outcome) {
	o.Pod, o.PodPort, o.Source = candidate.PodName{Namespace: a.Namespace, Name: a.Pod}, a.Port, a.Source
}

// sized starts a request with a payload: the line "SIZED token n", then n bytes. In a datagram, n includes the line.
const sized = "SIZED "

// A request on a stream that begins with one of these asks for more than an answer.
const (
	echo        = "ECHO "      // the line "ECHO token n" starts n bytes, which the server echoes instead of answering
	afterFIN    = "AFTER-FIN " // the answer comes once the client has closed its direction
	strayBehind = "BEHIND "    // a segment from outside the window comes before the answer
	strayAhead  = "AHEAD "
)

func echoMessage(token string, n int) []byte {
	head := fmt.Sprintf("%s%s %d\n", echo, token, n)
	return append([]byte(head), content(token, max(0, n-len(head)))...)
}

// content returns n pseudo-random bytes seeded by text, so that a misplaced or repeated part is detected.
func content(text string, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(text))).Read(b) // it never fails
	return b
}

// errAltered means that a payload changed in transit.
var errAltered = errors.New("the payload was corrupted")

func sizedHead(token string, n int) string { return fmt.Sprintf("%s%s %d\n", sized, token, n) }

// parseSized parses a "VERB token n" line without its line ending. ok is false unless it has this verb and a valid size.
func parseSized(verb, line string) (token string, n int, ok bool) {
	fields := strings.Split(line, " ")
	if len(fields) != 3 || fields[0]+" " != verb {
		return "", 0, false
	}
	n, err := strconv.Atoi(fields[2])
	return fields[1], n, err == nil && n > 0 && n <= candidate.MaxPayload
}

// sizedDatagram returns a UDP request that is padded with a payload to n bytes.
func sizedDatagram(token string, n int) []byte {
	head := sizedHead(token, n)
	return append([]byte(head), content(token, max(0, n-len(head)))...)
}

// replySeed returns the seed of a response's payload, which must differ from the request's.
func replySeed(token string) string { return token + " back" }

// errNotBackend means that the response came from something other than a Server.
var errNotBackend = errors.New("the response is not from a test backend")

// parseAnswer parses an answer line. It returns errNotBackend if a Server did not write it.
func parseAnswer(line []byte) (answer, error) {
	var a answer
	if err := json.Unmarshal(line, &a); err != nil {
		return answer{}, fmt.Errorf("%w: %w: %.80q", errNotBackend, err, line)
	}
	if a.Pod == "" || a.Port < 1 || a.Port > 65535 || !a.Source.IsValid() {
		return answer{}, fmt.Errorf("%w: it lacks a pod, a port or a source: %.80q", errNotBackend, line)
	}
	return a, nil
}

type request struct {
	text string // the line, the HTTP target, or the token of a request with a payload
	size int    // of the payload
	echo bool
	http bool
	last bool // the connection ends with the answer
}

var errRequest = errors.New("malformed request")

// readRequest reads the next request of a connection. The reader's buffer bounds a line.
func readRequest(r *bufio.Reader) (request, error) {
	line, err := readLine(r)
	if err != nil {
		return request{}, err
	}
	if token, n, ok := parseSized(sized, line); ok {
		return request{text: token, size: n}, nil
	}
	if _, n, ok := parseSized(echo, line); ok && n > len(line) {
		return request{text: line, size: n - len(line) - 1, echo: true}, nil
	}
	if !strings.HasPrefix(line, "GET ") {
		return request{text: line}, nil
	}
	fields := strings.Split(line, " ")
	if len(fields) != 3 || !strings.HasPrefix(fields[2], "HTTP/1.") {
		return request{}, errRequest
	}
	q := request{text: fields[1], http: true, last: fields[2] == "HTTP/1.0"}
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
			name == "content-length" && value != "0", name == "transfer-encoding": // a body, which is not read
			q.last = true
		}
	}
	return request{}, errRequest
}

func readLine(r *bufio.Reader) (string, error) {
	line, err := r.ReadSlice('\n')
	if err != nil {
		return "", err
	}
	return string(bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))), nil
}
