package clusterrun

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"
)

// trafficCores is how many cores are set aside for a cluster whose checks send traffic. Unlike the others, which get
// one, these checks measure time, and turn inconclusive on an overloaded machine.
const trafficCores = 3

// schedule says in what order clusters are tested, and how many at once.
type schedule struct {
	order []int // of creation
	needs []int // cores, for each cluster
	alive int   // clusters that may exist at once
	cores int   // of the machine
}

// newSchedule plans the work for a machine. Where every cluster can be tested beside another, the longest go first.
func newSchedule(planned []work, alive, cores int) schedule {
	s := schedule{alive: alive, cores: cores}
	for i, w := range planned {
		s.order, s.needs = append(s.order, i), append(s.needs, 1)
		if w.traffic {
			s.needs[i] = min(trafficCores, cores)
		}
	}
	if alive > 1 && cores > trafficCores {
		slices.SortStableFunc(s.order, func(a, b int) int { return cmp.Compare(planned[b].seconds, planned[a].seconds) })
	}
	return s
}

// inTurn creates things one after the other, judges each as soon as it has its cores, and removes it. Every one that was
// created is removed, also when the context ends; judge is called for every one.
func inTurn[T any](ctx context.Context, s schedule, create func(context.Context, int) (T, error),
	judge func(context.Context, int, T, error), remove func(context.Context, T)) {
	always := context.WithoutCancel(ctx)
	slots, cores := make(chan struct{}, s.alive), semaphore.NewWeighted(int64(s.cores))
	var all sync.WaitGroup
	for _, i := range s.order {
		slots <- struct{}{}
		thing, err := create(ctx, i)
		_ = cores.Acquire(always, int64(s.needs[i])) // it fails only when its context ends
		all.Go(func() {
			judge(ctx, i, thing, err)
			cores.Release(int64(s.needs[i]))
			if err == nil {
				remove(always, thing)
			}
			<-slots
		})
	}
	all.Wait()
}
