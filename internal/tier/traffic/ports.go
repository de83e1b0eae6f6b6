package traffic

import (
	"math/rand/v2"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Ports chooses source ports for probes that specify none. It goes round-robin, so a client reuses a port as late as possible. The kernel
// would choose at random, and could hit a flow that conntrack still maps to a backend, or a connection whose close the backend has not seen.
// Clients are reused by later checks, so one Ports must serve all those checks. The zero value is ready to use, and safe for concurrent use.
type Ports struct {
	mu              sync.Mutex
	lastPortOffsets map[candidate.Client]int // each client's last port, as an offset from firstPort
}

// The range to choose from: Linux's default ephemeral port range.
const (
	firstPort = 32768
	portCount = 28232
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
		last = rand.IntN(portCount)
	}
	p.lastPortOffsets[from] = (last + 1) % portCount
	return uint16(firstPort + p.lastPortOffsets[from])
}
