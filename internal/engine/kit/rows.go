package kit

import "github.com/service-conformance/conformance/internal/model/steps"

// These clients and ports are shared by several table-driven checks (engine.Row).
var (
	InCluster = steps.From(steps.Pods(), steps.Hosts())
	FourPorts = steps.Ports(steps.TCP("p0", 80, 8080), steps.UDP("p1", 81, 9090), steps.TCP("p2", 82, 9091), steps.UDP("p3", 83, 9092))
	// FromOutside sends external traffic through each node to the node ports, the external IP and the load balancer IP of a Service.
	FromOutside = steps.Outside().To(steps.EveryNodePort).Alternating().And(steps.Outside().To(steps.ExternalIP, steps.LoadBalancerIP))
)
