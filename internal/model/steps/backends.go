package steps

import "github.com/service-conformance/conformance/internal/model/scenario"

// Backend is a server pod that can be an endpoint of a Service. It is ready unless one of the methods below changes that.
type Backend scenario.Endpoint

// The backend pods. The digit in each name is the number of the pod's node. H0 and H1 use the host network.
var (
	A0 = Numbered(0)
	A1 = Numbered(1)
	A2 = Numbered(2)
	B0 = Numbered(3)
	B1 = Numbered(4)
	B2 = Numbered(5)
	H0 = Numbered(scenario.Backends)
	H1 = Numbered(scenario.Backends + 1)
)

// Numbered returns a ready Backend, given its backend number in package scenario.
func Numbered(pod int) Backend { return Backend{Pod: pod}.Conditions(new(true), new(true), new(false)) }

// Conditions sets the endpoint's conditions. A nil value leaves that condition unset.
func (b Backend) Conditions(ready, serving, terminating *bool) Backend {
	b.Ready, b.Serving, b.Terminating = ready, serving, terminating
	return b
}

// Unready makes the endpoint neither ready nor serving.
func (b Backend) Unready() Backend { return b.Conditions(new(false), new(false), nil) }

// Draining makes the endpoint terminating, but still serving.
func (b Backend) Draining() Backend { return b.Conditions(new(false), new(true), new(true)) }

// WithoutNodeName leaves the endpoint's nodeName unset.
func (b Backend) WithoutNodeName() Backend {
	b.Node = scenario.NoNode
	return b
}

// Elsewhere is a node number for ForZone and ForNode that yields a hint for a zone or a node that does not exist.
const Elsewhere = scenario.Elsewhere

// ForZone gives the endpoint a hint for the zone of the given node.
func (b Backend) ForZone(node int) Backend {
	b.Zones = []int{node}
	return b
}

// ForNode gives the endpoint a hint for a node.
func (b Backend) ForNode(node int) Backend {
	b.Nodes = []int{node}
	return b
}

func backendNumbers(backends []Backend) (pods []int) {
	for _, b := range backends {
		pods = append(pods, b.Pod)
	}
	return pods
}
