package check

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/transport"
)

// Another starts a second API server on the same storage (capability several-api-servers), with the given Kubernetes
// feature gates. The returned ControlPlane has the same ranges and namespace. The server stops when the check ends.
func (cp *ControlPlane) Another(ctx context.Context, gates map[string]bool) *ControlPlane {
	ginkgo.GinkgoHelper()
	var access candidate.Access
	own, err := candidate.OwnServer(cp.lease)
	if err == nil {
		access, err = own.AnotherServer(ctx, gates)
	}
	if candidate.IsUnavailable(err) {
		cannot(err)
	}
	Must(err)
	ginkgo.DeferCleanup(transport.Disconnect, access)
	what := harness.Active.Candidate.Describe()
	other, err := newControlPlane(&secondServerLease{cp.lease, access}, current.declared, "another", &what)
	Must(err)
	other.spaces = []string{cp.Namespace()}
	other.journal, other.serial, other.server = cp.journal, cp.serial, "second API server"
	other.invariants = cp.invariants
	return other
}

type secondServerLease struct {
	candidate.ControlPlane
	access candidate.Access
}

func (l *secondServerLease) Access() candidate.Access { return l.access }
