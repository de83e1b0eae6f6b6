// Package podpool keeps track of the pods that a tier starts for checks, and of those that wait for reuse.
package podpool

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
)

// LeasedPods tracks the pods of the check that has leased a DataPlane: those from StartPod, and the shared ones from
// LendPod. P is the type that the DataPlane uses for a pod. The zero value is ready, and safe for concurrent use.
type LeasedPods[P any] struct {
	mu                      sync.Mutex
	isReleased              bool
	startedPods, sharedPods map[candidate.PodName]P
}

// ErrReleased is returned when a data plane is asked to start or lend something after Release.
var ErrReleased = errors.New("the data plane was released")

// AddOwn adds a pod that the check has started or is starting. The only error is ErrReleased.
func (l *LeasedPods[P]) AddOwn(name candidate.PodName, pod P) error {
	return l.add(&l.startedPods, name, pod)
}

// AddLent adds a shared pod that the check got from LendPod. The only error is ErrReleased.
func (l *LeasedPods[P]) AddLent(name candidate.PodName, pod P) error {
	return l.add(&l.sharedPods, name, pod)
}

func (l *LeasedPods[P]) add(to *map[candidate.PodName]P, name candidate.PodName, pod P) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isReleased {
		return ErrReleased
	}
	if *to == nil {
		*to = map[candidate.PodName]P{}
	}
	(*to)[name] = pod
	return nil
}

// Own returns the named pod if the check has started it, and otherwise an error. A check may change only pods that it has started.
func (l *LeasedPods[P]) Own(name candidate.PodName) (P, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	pod, found := l.startedPods[name]
	if !found {
		return pod, fmt.Errorf("pod %s does not belong to this check", name)
	}
	return pod, nil
}

// Sender returns the named pod if the check may send traffic from it, that is, if it came from StartPod or LendPod.
func (l *LeasedPods[P]) Sender(name candidate.PodName) (P, error) {
	l.mu.Lock()
	pod, found := l.sharedPods[name]
	l.mu.Unlock()
	if found {
		return pod, nil
	}
	return l.Own(name)
}

// Forget stops tracking a pod that the check has started and then removed.
func (l *LeasedPods[P]) Forget(name candidate.PodName) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.startedPods, name)
}

// Release returns all pods, and rejects any that are added later.
func (l *LeasedPods[P]) Release() (own, lent []P) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own, lent = slices.Collect(maps.Values(l.startedPods)), slices.Collect(maps.Values(l.sharedPods))
	l.isReleased, l.startedPods, l.sharedPods = true, nil, nil
	return own, lent
}
