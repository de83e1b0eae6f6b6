package runner

import (
	"encoding/json"
	"io"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate/remote"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// triggers collects the failure triggers that the checks of a run have shared, from all processes.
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

// Share answers remote.Client.Share.
func (s settings) Share(body io.Reader) (any, error) {
	var add []verdict.Trigger
	if err := json.NewDecoder(body).Decode(&add); err != nil {
		return nil, err
	}
	return s.triggers.share(add), nil
}

// triggersThrough returns check.Setup.Triggers for a worker.
func triggersThrough(client *remote.Client) func([]verdict.Trigger) []verdict.Trigger {
	return func(add []verdict.Trigger) (all []verdict.Trigger) {
		_ = client.Share(add, &all) // on an error, checks just spend more time shrinking their failures
		return all
	}
}
