// Package topology knows the pods and nodes of a traffic check, and what an address or a client belongs to.
package topology

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Topology holds the running pods of a check, and the nodes that it has added. Its methods are safe for concurrent use.
type Topology struct {
	// Plane has the nodes that all checks share.
	Plane candidate.DataPlane

	mu    sync.Mutex
	pods  []Pod
	added []candidate.Node
}

// Pod is a running pod, and its role in the check.
type Pod struct {
	candidate.Pod
	Shared      bool // other checks may use it at the same time
	Pooled      bool // it was already running when the check asked for it
	Client      bool // it is only a client
	Unrelated   bool // it backs only Services that are not under test
	Terminating bool // the check has begun to terminate it
}

// IsBackend reports whether the pod can be an endpoint of a Service: it has ports and is not just a client.
func (p *Pod) IsBackend() bool { return !p.Shared && !p.Client && len(p.Ports) > 0 }

// AddPod records a pod that has started.
func (t *Topology) AddPod(pod Pod) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pods = append(t.pods, pod)
}

// UpdatePod changes the role of a pod.
func (t *Topology) UpdatePod(name candidate.PodName, change func(*Pod)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.pods {
		if t.pods[i].PodName == name {
			change(&t.pods[i])
		}
	}
}

// ForgetPod drops a pod that no longer serves.
func (t *Topology) ForgetPod(name candidate.PodName) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pods = slices.DeleteFunc(t.pods, func(p Pod) bool { return p.PodName == name })
}

// Pods returns the running pods.
func (t *Topology) Pods() []Pod {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.pods)
}

// FindPod returns the first pod that the predicate accepts. The predicate must not call the Topology.
func (t *Topology) FindPod(accepts func(*Pod) bool) (Pod, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.pods {
		if accepts(&t.pods[i]) {
			return t.pods[i], true
		}
	}
	return Pod{}, false
}

// Pod returns a copy of the pod with this name, or a zero Pod if it is not running.
func (t *Topology) Pod(name candidate.PodName) *Pod {
	pod, _ := t.FindPod(func(p *Pod) bool { return p.PodName == name })
	return &pod
}

// IsPodAddress reports whether an address belongs to a pod of the check. For a host-network pod, the port must match too.
func (t *Topology) IsPodAddress(to netip.AddrPort) bool {
	listens := func(port candidate.PodPort) bool { return port.Number == int(to.Port()) }
	_, found := t.FindPod(func(p *Pod) bool {
		return slices.Contains(p.Addresses, to.Addr()) && (!p.HostNetwork || slices.ContainsFunc(p.Ports, listens))
	})
	return found
}

// AddNode records a node that only this check uses.
func (t *Topology) AddNode(node candidate.Node) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.added = append(t.added, node)
}

// AddedNodes returns the nodes that only this check uses.
func (t *Topology) AddedNodes() []candidate.Node {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.added)
}

// IsSharedNode reports whether all checks share the node.
func (t *Topology) IsSharedNode(node string) bool {
	return slices.ContainsFunc(t.Plane.Nodes(), func(shared candidate.Node) bool { return shared.Name == node })
}

// SharedNodeWithAddress returns the shared node that has a as a primary address, or "".
func (t *Topology) SharedNodeWithAddress(a netip.Addr) string {
	for _, node := range t.Plane.Nodes() {
		if slices.Contains(node.Addresses, a) {
			return node.Name
		}
	}
	return ""
}

// NodeWithAddress returns the shared or added node that has a as any of its addresses, or "".
func (t *Topology) NodeWithAddress(a netip.Addr) string {
	for _, node := range slices.Concat(t.Plane.Nodes(), t.AddedNodes()) {
		if slices.Contains(node.Addresses, a) || slices.Contains(node.SecondaryAddresses, a) {
			return node.Name
		}
	}
	return ""
}

// IsNodeAddress reports whether a belongs to a node, as a loopback address does.
func (t *Topology) IsNodeAddress(a netip.Addr) bool {
	return a.IsLoopback() || t.NodeWithAddress(a) != ""
}

// IsNodePort reports whether a request with the given HTTP path, if any, goes to a node port. Port 0 counts: it comes from a
// Service that was given no node port.
func (t *Topology) IsNodePort(to netip.AddrPort, path string) bool {
	if to.Port() == 0 || path != "" || !t.IsNodeAddress(to.Addr()) {
		return to.Port() == 0
	}
	first, last := t.Plane.NodePorts()
	return int(to.Port()) >= first && int(to.Port()) <= last
}

// NodeOf returns the node that a client runs on or, for an external client, its gateway node.
func (t *Topology) NodeOf(from candidate.Client) string {
	return cmp.Or(t.Pod(from.Pod).Node, from.Node, from.Gateway)
}

// HandlingNode returns the node whose proxy handles a request: the client's node, or the node that an external client sends to.
func (t *Topology) HandlingNode(from candidate.Client, to netip.AddrPort) string {
	if node := t.NodeOf(from); node != "" {
		return node
	}
	return t.NodeWithAddress(to.Addr())
}
