package runner

import (
	"encoding/binary"
	"io"
	"os"
)

// Processes that go through the same checks in the same order divide them by tickets. All read from one pipe that
// holds the numbers 0, 1, 2 and so on, and whoever reads a number runs that check. No process waits for another.

const (
	ticketSize = 4
	// ticketBatch is the most bytes that POSIX promises to write to a pipe in one piece, so that no ticket is torn.
	ticketBatch = 512
)

// issueTickets returns the pipe. Closing it in every process ends the supply.
func issueTickets() (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	go func() {
		defer w.Close()
		batch := make([]byte, 0, ticketBatch)
		for n := uint32(0); ; n++ {
			batch = binary.BigEndian.AppendUint32(batch, n)
			if len(batch) < ticketBatch {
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

// takeByTicket returns a check.Setup.Take that accepts a check if this process has read its number from tickets.
func takeByTicket(tickets io.Reader) func() bool {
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
