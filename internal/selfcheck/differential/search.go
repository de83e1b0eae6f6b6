package differential

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// Found is a minimal request sequence on which the servers differ.
type Found struct {
	Story      Story
	Difference Told
}

// Search compares the servers on the given number of random sequences, and returns one minimal sequence for each class of difference.
// The same seed gives the same sequences. An error means that a server did not respond.
func (p *Pair) Search(ctx context.Context, seed uint64, sequences int) ([]Found, error) {
	var mu sync.Mutex
	var found []Found
	group, searching := errgroup.WithContext(ctx)
	for slot := range Slots {
		group.Go(func() error {
			for n := slot; n < sequences; n += Slots {
				story := RandomStory(rand.New(rand.NewPCG(seed, uint64(n))))
				differences, err := p.reproducibleDifferences(searching, slot, story)
				if err != nil {
					return err
				}
				mu.Lock()
				for _, d := range differences {
					if !slices.ContainsFunc(found, func(f Found) bool { return f.Difference.Class() == d.Class() }) {
						found = append(found, Found{story, d})
					}
				}
				mu.Unlock()
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	for i, f := range found {
		found[i].Story, found[i].Difference = p.shrink(ctx, f.Story, f.Difference)
	}
	return found, nil
}

// reproducibleDifferences returns the differences that no tolerance covers and that a second comparison shows again.
func (p *Pair) reproducibleDifferences(ctx context.Context, slot int, s Story) ([]Told, error) {
	first, err := p.Compare(ctx, slot, s)
	first = slices.DeleteFunc(first, func(d Told) bool { return d.Tolerated != "" })
	if err != nil || len(first) == 0 {
		return nil, err
	}
	again, err := p.Compare(ctx, slot, s)
	return slices.DeleteFunc(first, func(d Told) bool {
		return !slices.ContainsFunc(again, func(other Told) bool { return other.Class() == d.Class() })
	}), err
}
