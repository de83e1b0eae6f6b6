// Package traffic sends and responds to real packets: Server is the backend in a pod, and Prober is the client. It runs where
// its sockets are: in the network namespaces of a lab, or in a pod.
//
// A Server responds on the ports of a pod with the pod's identity and with the client address that it saw. On TCP and
// SCTP a request is a line, and any number may follow each other on a connection. A line that begins with "GET " begins
// an HTTP request instead. On UDP a request is a datagram. Each request gets a response of one line of JSON, which repeats the
// request. So a late response is never mistaken for the response to another attempt.
//
// A Prober makes the attempts of a candidate.Probe and classifies each as a candidate.Result:
//
//   - Answered is a complete response from a Server or, without a pod name, from another peer. If the probe sets Path, any HTTP response counts.
//   - Refused is ECONNREFUSED: a TCP reset in response to a SYN, or ICMP port unreachable. So is the end of a UDP socket that something on the
//     machine aborts (ECONNABORTED, then EDESTADDRREQ): that is how a socket-level load balancer signals a removed endpoint.
//   - Unreachable is every other error that ICMP, a route or a filter causes.
//   - Dropped is silence for the timeout, either after the first packet or on an established connection. Progress (a connection is
//     established, part of a response arrives) restarts the timeout. The socket is polled once more after the timeout, so that a prober
//     that was starved of CPU does not mistake that for a drop.
//     A datagram that a filter on the sender's machine discards is Dropped, too.
//   - Reset is the end of an established connection, even an orderly close, before the response was complete.
//   - Altered is a payload that changed in transit, and TooBig is EMSGSIZE.
//   - Broken is everything else: a feature that the prober's machine lacks, a source port that is taken, a canceled context, a response that never ends.
//
// Probe.Wire selects a packet-level test, such as a half-close, to run after an Answered attempt. Its failure sets Outcome.Mishap, not the result.
//
// Ask sends a query to a DNS server.
//
// An attempt is one UDP datagram, resent only after EMSGSIZE or if the probe sets Repeats, or a request on a stream, which the kernel retransmits.
//
// Sockets exist on Linux only; elsewhere Serve fails and every outcome is Broken.
package traffic

// Namespace runs the function openSockets on an OS thread in the network namespace where the sockets belong. It returns that function's error, or
// the error of entering the namespace. openSockets must only create sockets, and not block. A nil Namespace uses the process's namespace.
type Namespace func(openSockets func() error) error

func (n Namespace) do(openSockets func() error) error {
	if n == nil {
		return openSockets()
	}
	return n(openSockets)
}
