// Package consulted records which of the implementation's declarations (such as unused-port: reject) the checks in this process read. The self-test
// uses it to learn which checks depend on each declaration.
package consulted

import (
	"maps"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
)

var (
	mu               sync.Mutex
	declarationsRead = map[spec.Declarable]bool{}
)

// Note records that the running check has read a declaration.
func Note(d spec.Declarable) {
	mu.Lock()
	defer mu.Unlock()
	declarationsRead[d] = true
}

// Take returns the declarations that were read since the last call, sorted.
func Take() []spec.Declarable {
	mu.Lock()
	defer mu.Unlock()
	defer clear(declarationsRead)
	return slices.Sorted(maps.Keys(declarationsRead))
}
