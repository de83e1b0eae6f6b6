package runner

import (
	"encoding/json"
	"io"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/internal/contract/remote"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// triggers collects the input conditions that any worker has found to cause a failure. Checks use them to minimize failing cases faster.
type triggers struct {
	mu  sync.Mutex
	all []verdict.Trigger
}

// share stores the failure triggers in add, and returns all that are known so far. It implements check.Setup.Triggers.
func (t *triggers) share(add []verdict.Trigger) []verdict.Trigger {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = append(t.all, add...)
	return slices.Clone(t.all)
}

// Share handles a worker's call to remote.Client.Share. It stores the failure triggers in body, and returns those of all workers.
func (s settings) Share(body io.Reader) (any, error) {
	var add []verdict.Trigger
	if err := json.NewDecoder(body).Decode(&add); err != nil {
		return nil, err
	}
	return s.triggers.share(add), nil
}

// triggersThrough returns a function for check.Setup.Triggers that exchanges the known causes of failures between a worker and its parent.
func triggersThrough(client *remote.Client) func([]verdict.Trigger) []verdict.Trigger {
	return func(add []verdict.Trigger) (all []verdict.Trigger) {
		_ = client.Share(add, &all) // an error is harmless: checks just take longer to minimize their failing cases
		return all
	}
}
