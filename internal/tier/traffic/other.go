//go:build !linux

package traffic

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

var errNeedsLinux = errors.New("test traffic requires Linux, for network namespaces, SCTP and ICMP socket errors")

// Server is a stub for the test backend, which needs Linux.
type Server struct{}

// Serve always fails, because it needs Linux.
func Serve(candidate.PodName, []candidate.PodPort, Namespace) (*Server, error) {
	return nil, errNeedsLinux
}

// Ports returns nil.
func (s *Server) Ports() []candidate.PodPort { return nil }

// Close does nothing.
func (s *Server) Close() {}

// Prober is a stub for the test client, which needs Linux.
type Prober struct{ Ports *Ports }

// Send reports every attempt as Broken, because it needs Linux.
func (p *Prober) Send(_ context.Context, _ Namespace, probe candidate.Probe, _ netip.Addr) []candidate.Outcome {
	outcomes := make([]candidate.Outcome, max(1, probe.Count))
	for i := range outcomes {
		outcomes[i] = candidate.Outcome{Result: candidate.Broken, Start: time.Now(), Error: errNeedsLinux.Error()}
	}
	return outcomes
}

// Close does nothing.
func (p *Prober) Close() {}
