package traffic

import (
	"math/rand/v2"
	"net/netip"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Ports chooses source ports round-robin, so that a client reuses a port as late as possible. The kernel's random choice could match an old
// conntrack entry, or a connection that the backend still considers open. Checks reuse clients, so they must share one Ports. The zero value
// is ready to use, and safe for concurrent use.
//
// Concurrent checks can use up a client's ports within one check. A proxy may then take a new request for an old flow, and send it to
// that flow's endpoint. So Ports also skips the ports that the client has used for the same destination, until it has used them all.
type Ports struct {
	mu              sync.Mutex
	lastPortOffsets map[candidate.Client]int // each client's last port, as an offset from firstEphemeralPort
	used            map[route]*offsetSet
}

// The range to choose from: Linux's default ephemeral port range.
const (
	firstEphemeralPort = 32768
	ephemeralPortCount = 28232
)

// route is all that identifies a flow, except its source port.
type route struct {
	from     candidate.Client
	protocol corev1.Protocol
	to       netip.AddrPort
}

// offsetSet is a sparse bit set of port offsets. Most routes use a few neighboring ports.
type offsetSet struct {
	words map[uint16]uint64
	count int
}

// add reports whether the offset is new.
func (s *offsetSet) add(offset int) bool {
	word, bit := uint16(offset/64), uint64(1)<<(offset%64)
	if s.words[word]&bit != 0 {
		return false
	}
	s.words[word] |= bit
	s.count++
	return true
}

// next returns the port for a new flow. A client's first port is random.
func (p *Ports) next(r route) uint16 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastPortOffsets == nil {
		p.lastPortOffsets, p.used = map[candidate.Client]int{}, map[route]*offsetSet{}
	}
	offset, known := p.lastPortOffsets[r.from]
	if !known {
		offset = rand.IntN(ephemeralPortCount)
	}
	used := p.used[r]
	if used == nil || used.count == ephemeralPortCount {
		used = &offsetSet{words: map[uint16]uint64{}}
		p.used[r] = used
	}
	for {
		if offset = (offset + 1) % ephemeralPortCount; used.add(offset) {
			p.lastPortOffsets[r.from] = offset
			return uint16(firstEphemeralPort + offset)
		}
	}
}
