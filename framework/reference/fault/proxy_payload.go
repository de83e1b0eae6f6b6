package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs that only large contents meet.
var (
	FragmentsLost = New("fragments-lost", "Fragmented datagrams sent through a Service are dropped.",
		spec.ProxyLargeDatagrams)
	FragmentsNeedFirst = New("fragments-need-first", "Fragments sent through a Service are dropped if they arrive before the first fragment.",
		spec.ProxyLargeDatagrams)
	FragmentsLostBetweenNodes = New("fragments-lost-between-nodes", "Fragmented datagrams are dropped if the backend is on another node.",
		spec.ProxyLargeDatagrams)
	DirectReturnTooBig = New("direct-return-too-big", "Full-size packets from external clients to a load balancer IP are dropped if the backend is on another node.",
		spec.ProxyLargeDatagrams, spec.ProxyLargeStreams, spec.ProxyNarrowLinks)
	StreamsCut = New("streams-cut", "A stream through a Service stalls after 64 KiB.",
		spec.ProxyLargeStreams)
	TooBigUntoldToClients = New("too-big-untold-to-clients", "A client gets no ICMP error when its packets exceed the MTU of the backend's link.",
		spec.ProxyNarrowLinks)
	TooBigUntoldToBackends = New("too-big-untold-to-backends", "A backend gets no ICMP error when its packets exceed the MTU of the client's link.",
		spec.ProxyNarrowLinks)
	OutsideBackendsUnserved = New("outside-backends-unserved", "Endpoints that are neither Pods nor nodes get no connections.",
		spec.ProxyOutsideBackends)
	OutsideBackendsFromOutside = New("outside-backends-from-outside", "External clients cannot reach endpoints outside the cluster.",
		spec.ProxyOutsideBackends)
)
