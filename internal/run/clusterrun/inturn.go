package clusterrun

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/service-conformance/conformance/internal/run/schedule"
)

// inTurn creates, tests and removes the cluster of each unit, in order and as soon as the machine has room. Every
// cluster that was created is removed, even if the context ends, and test is called for every unit.
func inTurn[T any](ctx context.Context, units []schedule.Unit, m schedule.Machine, create func(context.Context, int) (T, error),
	test func(context.Context, int, T, error), remove func(context.Context, T)) {
	always := context.WithoutCancel(ctx)
	slots, cores := make(chan struct{}, m.Clusters), semaphore.NewWeighted(int64(m.Cores))
	var all sync.WaitGroup
	for i := range units {
		needs := int64(m.Needs(&units[i]))
		slots <- struct{}{}
		_ = cores.Acquire(always, needs) // it fails only when its context ends
		all.Go(func() {
			cluster, err := create(ctx, i)
			test(ctx, i, cluster, err)
			cores.Release(needs)
			if err == nil {
				remove(always, cluster)
			}
			<-slots
		})
	}
	all.Wait()
}
