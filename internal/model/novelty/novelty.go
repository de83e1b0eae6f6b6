// Package novelty steers a random search toward what it has not tried yet. Start at Seen.
package novelty

import (
	"hash/maphash"
	"maps"
)

// Case describes one step of a history in words from a finite vocabulary, such as "spec.type=NodePort".
type Case struct {
	// Actions are what the step does: the transitions that it makes, or the probe that it sends. Values describe the Service that it does them to.
	Actions, Values []string
}

// Seen holds the combinations of an action and a value that a search has tried. The vocabulary bounds its size. The zero value is empty.
type Seen struct {
	values       map[string]bool
	combinations map[uint64]bool
}

var seed = maphash.MakeSeed()

func (c Case) combinations(yield func(uint64) bool) {
	for _, action := range c.Actions {
		a := maphash.String(seed, action)
		if !yield(a) {
			return
		}
		for _, value := range c.Values {
			if !yield(a*31 + maphash.String(seed, value)) {
				return
			}
		}
	}
}

// Gain returns the share of the combinations of c that are new.
func (s *Seen) Gain(c Case) float64 {
	unseen, all := 0, 0
	for key := range c.combinations {
		if all++; !s.combinations[key] {
			unseen++
		}
	}
	return float64(unseen) / float64(max(1, all))
}

// Add records that c has been tried.
func (s *Seen) Add(c Case) {
	if s.values == nil {
		s.values, s.combinations = map[string]bool{}, map[uint64]bool{}
	}
	for _, value := range c.Values {
		s.values[value] = true
	}
	for key := range c.combinations {
		s.combinations[key] = true
	}
}

// Clone returns an independent copy.
func (s *Seen) Clone() Seen {
	return Seen{values: maps.Clone(s.values), combinations: maps.Clone(s.combinations)}
}

// Count returns how many different values and combinations have been tried.
func (s *Seen) Count() (values, combinations int) { return len(s.values), len(s.combinations) }

// candidates is the number of draws that Prefer chooses from.
const candidates = 3

// Prefer draws several times, and returns the draw with the highest gain, or the first if they are equal. It does not record the draw.
func Prefer[T any](s *Seen, draw func() (T, Case)) (T, Case) {
	best, bestCase := draw()
	most := s.Gain(bestCase)
	for i := 1; i < candidates && most < 1; i++ {
		if next, c := draw(); s.Gain(c) > most {
			best, bestCase, most = next, c, s.Gain(c)
		}
	}
	return best, bestCase
}
