package runner

import (
	"encoding/binary"
	"io"
	"os"
)

// Parallel processes go through the same checks in the same order, and divide them with numbered tickets. All read from one pipe
// that holds the numbers 0, 1, 2 and so on. The process that reads the number n runs check n. No process waits for another.

const (
	ticketSize = 4
	// atomicPipeWriteSize is the largest pipe write that POSIX guarantees to be atomic. Atomic writes ensure that no reader gets part of a ticket.
	atomicPipeWriteSize = 512
)

// newTicketPipe returns the read end of a pipe that a goroutine fills with consecutive numbers until every process has closed that end.
func newTicketPipe() (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	go func() {
		defer w.Close()
		batch := make([]byte, 0, atomicPipeWriteSize)
		for n := uint32(0); ; n++ {
			batch = binary.BigEndian.AppendUint32(batch, n)
			if len(batch) < atomicPipeWriteSize {
				continue
			}
			if _, err := w.Write(batch); err != nil {
				return
			}
			batch = batch[:0]
		}
	}()
	return r, nil
}

// newTicketTaker returns a function for check.Setup.Take, which is called once per check. Call n returns true if this process has read ticket n.
func newTicketTaker(tickets io.Reader) func() bool {
	position, held := int64(-1), int64(-1)
	return func() bool {
		position++
		if position > held {
			var ticket [ticketSize]byte
			if _, err := io.ReadFull(tickets, ticket[:]); err != nil {
				return false // the parent has exited
			}
			held = int64(binary.BigEndian.Uint32(ticket[:]))
		}
		return position == held
	}
}
