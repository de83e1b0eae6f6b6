package clusterrun

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/service-conformance/conformance/internal/run/schedule"
)

// runClusters creates, tests and removes a cluster for each unit, in order, starting each as soon as m has free cores and a cluster slot. The callback
// test runs for every unit, even if creation failed. Every created cluster is removed, even if ctx is canceled.
func runClusters[T any](ctx context.Context, units []schedule.Unit, m schedule.Machine, create func(context.Context, int) (T, error),
	test func(context.Context, int, T, error, *serialPhase), remove func(context.Context, T)) {
	uncancelable := context.WithoutCancel(ctx)
	slots, cores := make(chan struct{}, m.Clusters), semaphore.NewWeighted(int64(m.Cores))
	var all sync.WaitGroup
	for i := range units {
		needs := int64(m.Needs(&units[i]))
		slots <- struct{}{}
		_ = cores.Acquire(uncancelable, needs) // cannot fail, because this context is never canceled
		all.Go(func() {
			cluster, err := create(ctx, i)
			shrink := sync.OnceFunc(func() { cores.Release(needs - 1) })
			test(ctx, i, cluster, err, newSerialPhase(&units[i], shrink))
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

// serialPhase calls onBegin once a cluster has at most one parallel check left. Its checks then run one at a time, so other clusters can have its extra cores.
type serialPhase struct {
	pendingParallelChecks map[string]bool // keys of the unfinished checks that run in parallel
	onBegin               func()
}

func newSerialPhase(u *schedule.Unit, begin func()) *serialPhase {
	s := &serialPhase{map[string]bool{}, begin}
	for _, item := range u.Items {
		if !item.Serial {
			s.pendingParallelChecks[item.Key()] = true
		}
	}
	return s
}

func (s *serialPhase) markFinished(key string) {
	delete(s.pendingParallelChecks, key)
	if key != "" && len(s.pendingParallelChecks) <= 1 {
		s.onBegin()
	}
}
