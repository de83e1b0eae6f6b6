// Package traffic sends and answers real packets: Server is the backend in a pod, and Prober is the client. It runs where
// its sockets are: in the network namespaces of a lab, or in a pod.
//
// A Server answers on the ports of a pod with the pod's identity and with the client address that it saw. On TCP and
// SCTP a request is a line, and any number may follow each other on a connection. A line that begins with "GET " begins
// an HTTP request instead. On UDP a request is a datagram. Each is answered with one line of JSON, which repeats the
// request. So an answer that comes too late is never taken for that of another attempt.
//
// A Prober makes the attempts of a candidate.Probe and classifies each as a candidate.Result:
//
//   - Answered is a complete answer from a Server, or from another peer, which names no pod. With Path it is any HTTP response.
//   - Refused is ECONNREFUSED: a TCP reset in answer to SYN, or ICMP port unreachable. So is the end of a UDP socket that something on the
//     machine aborts (ECONNABORTED, then EDESTADDRREQ): that is how a socket-level load balancer signals a removed endpoint.
//   - Unreachable is every other error that ICMP, a route or a filter causes.
//   - Dropped is silence for the timeout, either after the first packet or on an established connection. Progress (a connection is
//     established, a part of an answer has come) restarts the timeout. The socket is polled once more after the timeout, so that a prober
//     that was starved of CPU does not mistake that for a drop.
//     A datagram that a filter on the sender's machine discards is Dropped, too.
//   - Reset is the end of an established connection, even an orderly close, before the answer was complete.
//   - Broken is everything else: a feature that the prober's machine lacks, a source port that is taken, a cancelled context, an answer
//     that never ends.
//
// If a probe sets Wire, an Answered attempt then runs that packet-level exchange. The result stays Answered, and a failure goes in Outcome.Mishap.
//
// Ask sends a query to a DNS server.
//
// An attempt is one UDP datagram, resent only if the probe sets Repeats, or a request on a stream, which the kernel retransmits.
//
// Sockets exist on Linux only; elsewhere Serve fails and every outcome is Broken.
package traffic

// Namespace runs open on an OS thread in the network namespace where the sockets belong. It returns the error of open, or
// of entering the namespace. open only creates sockets and must not block. A nil Namespace uses the process's namespace.
type Namespace func(open func() error) error

func (n Namespace) do(open func() error) error {
	if n == nil {
		return open()
	}
	return n(open)
}
