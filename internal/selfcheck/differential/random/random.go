// Package random drives a differential test. It generates inputs from a seed, runs each on two implementations (the sides), and reports each class
// of difference once. The same seed gives the same inputs. Start at Test.Run.
package random

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Difference is one way in which the two sides differ on an input.
type Difference interface {
	// Class returns a key that groups similar differences, so that they are reported once.
	Class() string
	// Tolerance returns the name of the rule that accepts this difference as known, or "".
	Tolerance() string
}

// Test defines how inputs are generated and compared.
type Test[Input any, D Difference] struct {
	// Make generates an input.
	Make func(*rand.Rand) Input
	// Compare runs an input on both sides. slot is a number below Slots that no concurrent call uses. An error means that the comparison could not run.
	Compare func(ctx context.Context, slot int, input Input) ([]D, error)
	// Slots is the maximum number of concurrent calls to Compare.
	Slots int
}

// Options configure a run.
type Options[Input any, D Difference] struct {
	// Each input is generated from Seed and the input's number. From is the first number to try.
	Seed uint64
	From int
	// Until is the time after which no further input is started. Most is the maximum number of inputs, or 0 for no limit.
	Until time.Time
	Most  int
	// Workers is the number of concurrent comparisons, capped at Test.Slots.
	Workers int
	// First is called for the first difference of each class, and Progress after each input. The calls are serialized.
	First    func(Found[Input, D])
	Progress func(Tally)
}

// Found is a difference together with the input that caused it.
type Found[Input any, D Difference] struct {
	// Number identifies the input for a given seed.
	Number     int
	Input      Input
	Difference D
}

// Tally holds the counts of a run.
type Tally struct {
	// Inputs counts the compared inputs. Next is the lowest number that was not compared, where a later run can resume.
	Inputs, Next int
	// Unsteady counts the inputs whose difference did not reproduce on a second try.
	Unsteady int
	// Tolerated counts the tolerated differences, by tolerance. Classes counts the inputs with any other difference, by class of difference.
	Tolerated, Classes map[string]int
}

// Source returns the random generator for the input with the given seed and number.
func Source(seed uint64, number int) *rand.Rand {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	binary.LittleEndian.PutUint64(key[8:], uint64(number))
	return rand.New(rand.NewChaCha8(key))
}

// Run compares inputs until a limit in o is reached or ctx ends. An error means that the environment failed, and the tally is then partial.
func (t *Test[Input, D]) Run(ctx context.Context, o Options[Input, D]) (Tally, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r := run[Input, D]{Test: t, options: o, tally: Tally{Next: o.From, Tolerated: map[string]int{}, Classes: map[string]int{}}, finishedInputs: map[int]bool{}}
	free := make(chan int, t.Slots)
	for slot := range t.Slots {
		free <- slot
	}
	var next atomic.Int64
	next.Store(int64(o.From))
	var workers sync.WaitGroup
	for range max(1, min(o.Workers, t.Slots)) {
		workers.Go(func() {
			for ctx.Err() == nil && time.Now().Before(o.Until) {
				n := int(next.Add(1)) - 1
				if o.Most > 0 && n >= o.From+o.Most {
					return
				}
				slot := <-free
				err := r.compareInput(ctx, slot, n)
				free <- slot
				if err != nil && ctx.Err() == nil {
					stop(err)
				}
			}
		})
	}
	workers.Wait()
	if err := context.Cause(ctx); ctx.Err() != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		return r.tally, err
	}
	return r.tally, nil
}

type run[Input any, D Difference] struct {
	*Test[Input, D]
	options Options[Input, D]

	mu             sync.Mutex
	tally          Tally
	finishedInputs map[int]bool
}

// compareInput compares input number n, and updates the tally. A difference counts only if a second comparison reproduces it.
func (r *run[Input, D]) compareInput(ctx context.Context, slot, n int) error {
	input := r.Make(Source(r.options.Seed, n))
	all, err := r.Compare(ctx, slot, input)
	if err != nil {
		return err
	}
	differences, tolerated := splitTolerated(all)
	reproduced := true
	if len(differences) > 0 {
		again, err := r.Compare(ctx, slot, input)
		if err != nil {
			return err
		}
		again, _ = splitTolerated(again)
		differences = slices.DeleteFunc(again, func(d D) bool {
			return !slices.ContainsFunc(differences, func(before D) bool { return before.Class() == d.Class() })
		})
		reproduced = len(differences) > 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tally.Inputs++
	r.finishedInputs[n] = true
	for r.finishedInputs[r.tally.Next] {
		delete(r.finishedInputs, r.tally.Next)
		r.tally.Next++
	}
	for _, d := range tolerated {
		r.tally.Tolerated[d.Tolerance()]++
	}
	if !reproduced {
		r.tally.Unsteady++
	}
	counted := map[string]bool{}
	for _, d := range differences {
		class := d.Class()
		if counted[class] {
			continue
		}
		counted[class] = true
		r.tally.Classes[class]++
		if r.tally.Classes[class] == 1 {
			r.options.First(Found[Input, D]{n, input, d})
		}
	}
	if r.options.Progress != nil {
		r.options.Progress(r.tally)
	}
	return nil
}

func splitTolerated[D Difference](all []D) (counting, tolerated []D) {
	for _, d := range all {
		if d.Tolerance() == "" {
			counting = append(counting, d)
		} else {
			tolerated = append(tolerated, d)
		}
	}
	return counting, tolerated
}
