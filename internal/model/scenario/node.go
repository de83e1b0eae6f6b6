package scenario

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// ChangingNode is the number of the one node that scenarios can change. It starts in the zone of node 0.
const ChangingNode = Nodes - 1

// Node is the state of the ChangingNode. Before the first state of a scenario, it is the zero value.
type Node struct {
	// Absent means that the node has left the cluster: it has no Node object, no running proxy and no proxy rules.
	Absent bool `json:"absent,omitempty"`
	// Moved puts the node in the zone of node 1.
	Moved bool `json:"moved,omitempty"`
	// SecondAddress gives the node another address of each IP family, on its interface and in its Node object.
	SecondAddress bool `json:"secondAddress,omitempty"`
	// Restart stops the node's proxy before the state's objects are written, and starts it again afterward.
	Restart bool `json:"restart,omitempty"`
}

// NodeBefore returns the state of the ChangingNode just before s.States[index] is applied.
func (s Scenario) NodeBefore(index int) Node {
	if index == 0 {
		return Node{}
	}
	return s.States[index-1].Node
}

// SameNodeEvents reports whether both scenarios change the ChangingNode in the same way at each step, so that they can run concurrently.
func (s Scenario) SameNodeEvents(other Scenario) bool {
	return slices.EqualFunc(s.States, other.States, func(a, b State) bool { return a.Node == b.Node })
}

// NodeControl changes the ChangingNode of an Environment.
type NodeControl struct {
	env          *Environment
	owner        candidate.NodeOwner
	originalNode *corev1.Node // the Node before any scenario changed it
	current      Node
	// isUntouched is true if the node has not been changed since its proxy started.
	isUntouched bool
}

// ControlNode sets e.Node, so that scenarios can change the ChangingNode, which must be a node that the calling check added to the cluster. The node is
// not modified until the first NodeControl.Apply, because some proxies must be ready before pods can start. If the parameter addresses is true, that
// first call also removes the node's secondary addresses, so that a scenario can add them.
func (e *Environment) ControlNode(ctx context.Context, owner candidate.NodeOwner, addresses bool) error {
	object, err := e.API.CoreV1().Nodes().Get(ctx, e.Nodes[ChangingNode].Name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	e.Node = &NodeControl{env: e, owner: owner, originalNode: object, current: Node{Moved: true, SecondAddress: addresses}} // pretend that the zone and addresses were changed, so that the first reset restores both
	return nil
}

// Apply changes the node to match s.States[index].Node. It calls write after updating the Node object, and before starting a stopped proxy.
func (c *NodeControl) Apply(ctx context.Context, s Scenario, index int, write func()) error {
	if index == 0 {
		if err := c.reset(ctx); err != nil {
			return err
		}
	}
	return c.moveTo(ctx, s.States[index].Node, write)
}

// reset undoes the node changes of earlier scenarios, and restarts the proxy to clear its state.
func (c *NodeControl) reset(ctx context.Context) error {
	if c.isUntouched {
		return nil
	}
	err := c.moveTo(ctx, Node{Restart: true}, func() {})
	c.isUntouched = err == nil
	return err
}

func (c *NodeControl) moveTo(ctx context.Context, to Node, write func()) error {
	from, name := c.current, c.originalNode.Name
	c.current, c.isUntouched = to, c.isUntouched && to == Node{}
	if !from.Absent && (to.Absent || to.Restart) {
		if err := c.owner.StopProxy(ctx, name); err != nil {
			return err
		}
	}
	if from.SecondAddress != to.SecondAddress {
		change := map[bool]candidate.Interference{true: candidate.AddSecondaryAddresses, false: candidate.RemoveSecondaryAddresses}[to.SecondAddress]
		if err := c.owner.Interfere(ctx, name, change); err != nil {
			return err
		}
	}
	if err := c.writeObject(ctx, from, to); err != nil {
		return fmt.Errorf("change node %s: %w", name, err)
	}
	write()
	if !to.Absent && (from.Absent || to.Restart) {
		return c.owner.StartProxy(ctx, name, candidate.ProxyConfiguration{})
	}
	return nil
}

// writeObject writes the Node object as a kubelet would: a new Node is created first, and becomes ready afterward.
func (c *NodeControl) writeObject(ctx context.Context, from, to Node) (err error) {
	nodes, object := c.env.API.CoreV1().Nodes(), c.originalNode.DeepCopy()
	switch {
	case to.Absent && from.Absent:
		return nil
	case to.Absent:
		return errors.Join(c.owner.Interfere(ctx, object.Name, candidate.FlushRules), insist.Delete(ctx, nodes, object.Name, metav1.DeleteOptions{}))
	case from.Absent:
		object.ResourceVersion, object.UID, object.Status = "", "", corev1.NodeStatus{}
		metav1.SetMetaDataLabel(&object.ObjectMeta, corev1.LabelTopologyZone, c.env.zoneIn(to))
		_, err = insist.Create(ctx, nodes, object)
	case from.Moved != to.Moved:
		err = insist.Patch(ctx, nodes, object.Name, types.MergePatchType, fmt.Sprintf(`{"metadata":{"labels":{%q:%q}}}`, corev1.LabelTopologyZone, c.env.zoneIn(to)))
	}
	if err != nil || !from.Absent && from.SecondAddress == to.SecondAddress {
		return err
	}
	if object, err = nodes.Get(ctx, object.Name, metav1.GetOptions{}); err != nil {
		return err
	}
	object.Status = *c.originalNode.Status.DeepCopy()
	for _, a := range c.env.secondAddressesIn(to) {
		object.Status.Addresses = append(object.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: a.String()})
	}
	return insist.SetStatus(ctx, nodes, object)
}

// NodesAfter returns the nodes with the zones that they have at the end of a scenario.
func (e *Environment) NodesAfter(s Scenario) []candidate.Node {
	nodes := e.Nodes
	nodes[ChangingNode].Zone = e.zoneIn(s.NodeBefore(len(s.States)))
	return nodes[:]
}

func (e *Environment) zoneIn(n Node) string {
	if n.Moved {
		return e.Nodes[1].Zone
	}
	return e.Nodes[ChangingNode].Zone
}

func (e *Environment) secondAddressesIn(n Node) []netip.Addr {
	if n.SecondAddress {
		return e.Nodes[ChangingNode].SecondaryAddresses
	}
	return nil
}

// describeNodeEvents describes, for a report, how the ChangingNode changes before and after a state's objects are written.
func (e *Environment) describeNodeEvents(from, to Node) (before, after []string) {
	name := e.Nodes[ChangingNode].Name
	switch {
	case to.Absent && !from.Absent:
		return []string{"Node " + name + " left the cluster"}, nil
	case to.Absent:
		return nil, nil
	case from.Absent:
		before = []string{"Node " + name + " joined the cluster"}
	case to.Restart:
		before, after = []string{"stopped the proxy on " + name}, []string{"started the proxy on " + name}
	}
	if from.Moved != to.Moved {
		before = append(before, fmt.Sprintf("labeled Node %s with zone %s", name, e.zoneIn(to)))
	}
	if second := nthAddress(e.Nodes[ChangingNode].SecondaryAddresses, e.Family(4), 0); from.SecondAddress != to.SecondAddress {
		before = append(before, fmt.Sprintf("Node %s %s the second address %s", name, map[bool]string{true: "gained", false: "lost"}[to.SecondAddress], second))
	}
	return before, after
}
