package clusterrun

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/service-conformance/conformance/internal/run/schedule"
)

// inTurn creates, tests and removes the cluster of each unit, in order and as soon as the machine has room. Every
// cluster that was created is removed, even if the context is canceled, and test is called for every unit.
func inTurn[T any](ctx context.Context, units []schedule.Unit, m schedule.Machine, create func(context.Context, int) (T, error),
	test func(context.Context, int, T, error, *tail), remove func(context.Context, T)) {
	uncancelable := context.WithoutCancel(ctx)
	slots, cores := make(chan struct{}, m.Clusters), semaphore.NewWeighted(int64(m.Cores))
	var all sync.WaitGroup
	for i := range units {
		needs := int64(m.Needs(&units[i]))
		slots <- struct{}{}
		_ = cores.Acquire(uncancelable, needs) // it cannot fail, because the context is never canceled
		all.Go(func() {
			cluster, err := create(ctx, i)
			shrink := sync.OnceFunc(func() { cores.Release(needs - 1) })
			test(ctx, i, cluster, err, newTail(&units[i], shrink))
			shrink()
			cores.Release(1)
			if err == nil {
				remove(uncancelable, cluster)
			}
			<-slots
		})
	}
	all.Wait()
}

// tail detects the end phase of a cluster's run, in which checks run one at a time and need only one core.
type tail struct {
	concurrent map[string]bool // the checks that have no result yet, other than serial ones
	begin      func()
}

func newTail(u *schedule.Unit, begin func()) *tail {
	t := &tail{map[string]bool{}, begin}
	for _, item := range u.Items {
		if !item.Serial {
			t.concurrent[item.Key()] = true
		}
	}
	return t
}

func (t *tail) finished(key string) {
	delete(t.concurrent, key)
	if key != "" && len(t.concurrent) <= 1 {
		t.begin()
	}
}
