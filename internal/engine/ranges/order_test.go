package ranges

import (
	"net/netip"
	"slices"
	"testing"
)

func TestOnlyConcurrentResponsesMayOverlapBetweenTheBands(t *testing.T) {
	upper, lower := []byte{21, 22, 23, 24, 25, 26, 27, 28, 29}, []byte{2, 3, 4, 5, 6, 7, 8, 9, 10}
	overlapping := slices.Concat(upper, []byte{1, 30}, lower)
	for _, c := range []struct {
		name            string
		received        []byte
		overtakenCounts map[int]int
		want            bool
	}{
		{"no addresses", nil, nil, false},
		{"the upper band first", slices.Concat(upper, lower), nil, true},
		{"the lower band first", slices.Concat(lower, upper), nil, false},
		{"a slow response from the upper band", overlapping, map[int]int{10: 1}, true},
		{"the upper band again in a later request", overlapping, nil, false},
		{"the highest address among the first by chance", slices.Concat([]byte{1, 30}, lower, upper), map[int]int{1: 1}, false},
		{"one address twice", []byte{5, 5}, nil, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := Filled{overtakenCounts: c.overtakenCounts}
			for _, last := range c.received {
				f.concurrentAddrs = append(f.concurrentAddrs, netip.AddrFrom4([4]byte{10, 96, 0, last}))
			}
			if got, overlap := f.splitsHighThenLow(); got != c.want || overlap != (c.want && c.overtakenCounts != nil) {
				t.Errorf("splitsHighThenLow() = %t, %t; want divided = %t", got, overlap, c.want)
			}
		})
	}
}
