package kit

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// TCPAndUDP returns a container port of each protocol for each number.
func TCPAndUDP(numbers ...int) (ports []candidate.PodPort) {
	for _, n := range numbers {
		ports = append(ports, candidate.PodPort{Protocol: corev1.ProtocolTCP, Number: n}, candidate.PodPort{Protocol: corev1.ProtocolUDP, Number: n})
	}
	return ports
}

// HostBackend starts a backend in the host network of a node, on a number that it returns.
func HostBackend(ctx context.Context, net *check.Network, app, node string) (candidate.Pod, int) {
	ginkgo.GinkgoHelper()
	number := net.HostPort()
	return net.Start(ctx, candidate.Pod{
		PodName: candidate.PodName{Name: net.Name(app)}, Node: node, Labels: map[string]string{"app": app}, HostNetwork: true,
		Ports: []candidate.PodPort{{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: number}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: number}},
	}), number
}
