package candidate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// LeasedPods tracks the pods of one data plane lease: those that it has started, and the shared pods that were lent to
// it. P is a tier's own type for a pod. The zero value is ready, and safe for concurrent use.
type LeasedPods[P any] struct {
	mu        sync.Mutex
	released  bool
	own, lent map[PodName]P
}

// ErrReleased is returned when a data plane is asked to start or lend something after Release.
var ErrReleased = errors.New("the data plane was released")

// AddOwn adds a pod that the lease has started or is starting. The only error is ErrReleased.
func (l *LeasedPods[P]) AddOwn(name PodName, pod P) error { return l.add(&l.own, name, pod) }

// AddLent adds a pod that was lent to the lease. The only error is ErrReleased.
func (l *LeasedPods[P]) AddLent(name PodName, pod P) error { return l.add(&l.lent, name, pod) }

func (l *LeasedPods[P]) add(to *map[PodName]P, name PodName, pod P) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.released {
		return ErrReleased
	}
	if *to == nil {
		*to = map[PodName]P{}
	}
	(*to)[name] = pod
	return nil
}

// Own returns a pod that the lease has started. Only such pods may be changed.
func (l *LeasedPods[P]) Own(name PodName) (P, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	pod, found := l.own[name]
	if !found {
		return pod, fmt.Errorf("pod %s does not belong to this check", name)
	}
	return pod, nil
}

// Sender finds a pod that the lease may send from: its own, or one that was lent to it.
func (l *LeasedPods[P]) Sender(name PodName) (P, error) {
	l.mu.Lock()
	pod, found := l.lent[name]
	l.mu.Unlock()
	if found {
		return pod, nil
	}
	return l.Own(name)
}

// Forget drops a pod that the lease has removed.
func (l *LeasedPods[P]) Forget(name PodName) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.own, name)
}

// Release returns all pods, and rejects any that are added later.
func (l *LeasedPods[P]) Release() (own, lent []P) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own, lent = slices.Collect(maps.Values(l.own)), slices.Collect(maps.Values(l.lent))
	l.released, l.own, l.lent = true, nil, nil
	return own, lent
}
