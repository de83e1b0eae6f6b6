package traffic

import (
	"math/rand/v2"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Ports chooses source ports round-robin, so that a client reuses a port as late as possible. The kernel's random choice could match an old
// conntrack entry, or a connection that the backend still considers open. Checks reuse clients, so they must share one Ports. The zero value
// is ready to use, and safe for concurrent use.
type Ports struct {
	mu              sync.Mutex
	lastPortOffsets map[candidate.Client]int // each client's last port, as an offset from firstEphemeralPort
}

// The range to choose from: Linux's default ephemeral port range.
const (
	firstEphemeralPort = 32768
	ephemeralPortCount = 28232
)

// next returns the client's next port. The client's first port is random.
func (p *Ports) next(from candidate.Client) uint16 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastPortOffsets == nil {
		p.lastPortOffsets = map[candidate.Client]int{}
	}
	last, used := p.lastPortOffsets[from]
	if !used {
		last = rand.IntN(ephemeralPortCount)
	}
	p.lastPortOffsets[from] = (last + 1) % ephemeralPortCount
	return uint16(firstEphemeralPort + p.lastPortOffsets[from])
}
