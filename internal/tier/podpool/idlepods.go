package podpool

import "sync"

// IdlePods is a pool of the shared client pods (DataPlane.LendPod) that no check is using, by node. P is the
// type that the DataPlane uses for a pod. The zero value is ready, and safe for concurrent use. The pod that has
// been idle longest is reused first, which gives its conntrack entries the most time to expire.
type IdlePods[P any] struct {
	mu                 sync.Mutex
	idleByNode         map[string][]P
	createdCountByNode map[string]int
}

// Take removes and returns an idle pod on the node. If there is none, it returns a sequence number, from 1, for naming a new pod.
func (i *IdlePods[P]) Take(node string) (pod P, number int, found bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if len(i.idleByNode[node]) > 0 {
		pod = i.idleByNode[node][0]
		i.idleByNode[node] = i.idleByNode[node][1:]
		return pod, 0, true
	}
	if i.createdCountByNode == nil {
		i.createdCountByNode = map[string]int{}
	}
	i.createdCountByNode[node]++
	return pod, i.createdCountByNode[node], false
}

// Trim shrinks the node's pool to the size given by the parameter keep, and returns the pods that it removed.
func (i *IdlePods[P]) Trim(node string, keep int) (surplus []P) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if idle := i.idleByNode[node]; len(idle) > keep {
		i.idleByNode[node], surplus = idle[:keep:keep], idle[keep:]
	}
	return surplus
}

// TakeAll removes and returns all idle pods.
func (i *IdlePods[P]) TakeAll() (pods []P) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, idle := range i.idleByNode {
		pods = append(pods, idle...)
	}
	i.idleByNode = nil
	return pods
}

// Return adds a pod to the idle pods, after it came from Take or was newly created.
func (i *IdlePods[P]) Return(node string, pod P) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.idleByNode == nil {
		i.idleByNode = map[string][]P{}
	}
	i.idleByNode[node] = append(i.idleByNode[node], pod)
}
