package candidate

import "sync"

// IdlePods is a pool of the shared client pods (DataPlane.LendPod) that no check is using, by node. P is the
// type that the DataPlane uses for a pod. The zero value is ready, and safe for concurrent use. The pod that has
// been idle longest is reused first, which gives its conntrack entries the most time to expire.
type IdlePods[P any] struct {
	mu           sync.Mutex
	idle         map[string][]P
	createdCount map[string]int
}

// Take removes and returns an idle pod on the node. If there is none, it returns the number for a new pod there, counting from 1.
func (i *IdlePods[P]) Take(node string) (pod P, number int, found bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if len(i.idle[node]) > 0 {
		pod = i.idle[node][0]
		i.idle[node] = i.idle[node][1:]
		return pod, 0, true
	}
	if i.createdCount == nil {
		i.createdCount = map[string]int{}
	}
	i.createdCount[node]++
	return pod, i.createdCount[node], false
}

// Trim shrinks the node's pool to at most keep pods, and returns the pods that it removed.
func (i *IdlePods[P]) Trim(node string, keep int) (surplus []P) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if idle := i.idle[node]; len(idle) > keep {
		i.idle[node], surplus = idle[:keep:keep], idle[keep:]
	}
	return surplus
}

// TakeAll removes and returns all idle pods.
func (i *IdlePods[P]) TakeAll() (pods []P) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, idle := range i.idle {
		pods = append(pods, idle...)
	}
	i.idle = nil
	return pods
}

// Return adds a pod to the idle pods, after it came from Take or was newly created.
func (i *IdlePods[P]) Return(node string, pod P) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.idle == nil {
		i.idle = map[string][]P{}
	}
	i.idle[node] = append(i.idle[node], pod)
}
