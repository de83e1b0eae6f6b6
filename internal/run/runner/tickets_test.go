package runner

import (
	"sync"
	"sync/atomic"
	"testing"
)

func TestEachCheckIsTakenOnce(t *testing.T) {
	tickets, err := newTicketPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer tickets.Close()
	taken := make([]atomic.Int32, 20_000) // more tickets than fit in a pipe
	var takers sync.WaitGroup
	for range 3 {
		takers.Go(func() {
			take := newTicketTaker(tickets)
			for i := range taken {
				if take() {
					taken[i].Add(1)
				}
			}
		})
	}
	takers.Wait()
	for i := range taken {
		if n := taken[i].Load(); n != 1 {
			t.Fatalf("check %d was taken %d times", i, n)
		}
	}
}
