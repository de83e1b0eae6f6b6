// Package consulted records which declarations the checks in this process read, so that the self-test knows which
// checks a declaration can change.
package consulted

import (
	"maps"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
)

var (
	mu   sync.Mutex
	read = map[spec.Declarable]bool{}
)

// Note records that the running check has read a declaration.
func Note(d spec.Declarable) {
	mu.Lock()
	defer mu.Unlock()
	read[d] = true
}

// Take returns the declarations that were read since the last call, sorted.
func Take() []spec.Declarable {
	mu.Lock()
	defer mu.Unlock()
	defer clear(read)
	return slices.Sorted(maps.Keys(read))
}
