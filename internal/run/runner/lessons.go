package runner

import (
	"encoding/json"
	"io"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/contract/remote"
)

// lessons collects what the checks of all workers have found out about the implementation.
type lessons struct {
	mu    sync.Mutex
	all   harness.Lessons
	draws harness.Counters
}

// share stores add, and returns all that is known so far. It implements check.Setup.Share.
func (l *lessons) share(add harness.Lessons) harness.Lessons {
	if add.Sequence != "" {
		return harness.Lessons{Position: l.draws.Next(add.Sequence)}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all.Triggers = append(l.all.Triggers, add.Triggers...)
	return harness.Lessons{Triggers: slices.Clone(l.all.Triggers)}
}

// Share handles a worker's call to remote.Client.Share.
func (s settings) Share(body io.Reader) (any, error) {
	var add harness.Lessons
	if err := json.NewDecoder(body).Decode(&add); err != nil {
		return nil, err
	}
	return s.lessons.share(add), nil
}

// shareThrough returns a function for check.Setup.Share that exchanges lessons between a worker and its parent.
func shareThrough(client *remote.Client) func(harness.Lessons) harness.Lessons {
	return func(add harness.Lessons) (all harness.Lessons) {
		_ = client.Share(add, &all) // an error is harmless: checks just take longer
		return all
	}
}
