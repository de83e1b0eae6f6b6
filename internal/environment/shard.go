package environment

import "fmt"

// Shard is one part of a run that is divided among several processes, which may test the same cluster at the same time.
// The zero value is an undivided run.
type Shard struct {
	// Index counts from 1.
	Index int `json:"index"`
	// Of is the total number of shards in the run.
	Of int `json:"of"`
}

func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Index, s.Of) }

// Share splits the integers 0 to n-1 evenly among the shards, and returns the start and size of this shard's part. The zero Shard gets all.
func (s Shard) Share(n int) (first, size int) {
	if s.Of == 0 {
		return 0, n
	}
	first = (s.Index - 1) * n / s.Of
	return first, s.Index*n/s.Of - first
}
