package candidate

import corev1 "k8s.io/api/core/v1"

// Wire is a packet-level test that a client runs with a backend on a connection or UDP socket, after a plain
// request has succeeded. If the plain request fails, the path itself is broken, so the test is not attempted.
type Wire string

// The packet-level tests.
const (
	// PortReuse closes the connection gracefully, and at once reconnects from the same source port. The first SYN must succeed.
	PortReuse Wire = "port-reuse"
	// HalfClose sends a request and a FIN. The backend replies only after it has seen the FIN.
	HalfClose Wire = "half-close"
	// EachSize exchanges one packet of each size from SmallestPacket to LargestPacket, and of the sizes around the client's MTU if the MTU is higher.
	EachSize Wire = "each-size"
	// Fragments exchanges datagrams of each of the FragmentedSizes. If they all fit the client's MTU, it adds a larger datagram that does not.
	Fragments Wire = "fragments"
	// ReversedFragments is Fragments with the client's packets in reverse order. The client needs a raw socket.
	ReversedFragments Wire = "reversed-fragments"
	// Stream exchanges StreamSize bytes.
	Stream Wire = "stream"
	// SegmentBehind and SegmentAhead have the backend send one segment far below or above the client's receive window, and then
	// use the connection again (capability raw-sockets).
	SegmentBehind Wire = "segment-behind"
	SegmentAhead  Wire = "segment-ahead"
)

// The range of packet sizes for EachSize, including the IP header. It starts at the minimum MTU of IPv6, which
// is below the MTU of common overlay networks, and ends just above the MTU of Ethernet.
const (
	SmallestPacket = 1280
	LargestPacket  = 1512
)

// StreamSize is how many bytes the Stream test exchanges. It is large enough to take many round trips.
const StreamSize = 1 << 20

// FragmentedSizes returns the payload sizes of UDP datagrams that split into three and six fragments at an MTU of 1500.
func FragmentedSizes() []int { return []int{4000, 8000} }

// Suits reports whether w is a known test that works over the given protocol.
func (w Wire) Suits(protocol corev1.Protocol) bool {
	switch w {
	case PortReuse, HalfClose, Stream, SegmentBehind, SegmentAhead:
		return protocol == corev1.ProtocolTCP
	case Fragments, ReversedFragments:
		return protocol == corev1.ProtocolUDP
	}
	return w == EachSize && protocol != corev1.ProtocolSCTP
}

// Expectation describes the expected result of the test. Failure messages print it after the words "answered, and then".
func (w Wire) Expectation() string {
	return map[Wire]string{
		PortReuse:         "closes and reconnects from the same port with one SYN",
		HalfClose:         "gets a reply after a half-close",
		EachSize:          "exchanges packets of each size around the MTU",
		Fragments:         "exchanges fragmented datagrams",
		ReversedFragments: "gets a reply to fragments in reverse order",
		Stream:            "exchanges 1 MiB",
		SegmentBehind:     "survives a backend's segment far behind the window",
		SegmentAhead:      "survives a backend's segment far ahead of the window",
	}[w]
}
