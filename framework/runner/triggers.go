package runner

import (
	"slices"
	"sync"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

// triggers are those that the checks of a run have shared, in any process.
type triggers struct {
	mu  sync.Mutex
	all []verdict.Trigger
}

// share implements check.Setup.Triggers.
func (t *triggers) share(add []verdict.Trigger) []verdict.Trigger {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = append(t.all, add...)
	return slices.Clone(t.all)
}
