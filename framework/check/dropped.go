package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"syscall"

	"github.com/onsi/ginkgo/v2"
	"golang.org/x/net/http2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/check/harness"
)

// failIfAlwaysDropped fails the check's first requirement if the server drops a write on every retry, but responds to a different, harmless write
// in between. To drop a request is to close its connection or stream, as when a handler panics. The parameter err is the error of the first try.
func (cp *ControlPlane) failIfAlwaysDropped(ctx context.Context, err error, request string, resend func() error) {
	ginkgo.GinkgoHelper()
	dropped := func(err error) bool {
		// A closed connection may mean that the request crashed the server, so do not resend it on a cluster with real workloads.
		closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
		return current != nil && ctx.Err() == nil && (errors.As(err, new(http2.StreamError)) || closed && !harness.InUse(new(harness.Active.Candidate.Describe())))
	}
	// The control write is an invalid ExternalName Service, so the server allocates and stores nothing.
	control := Service("control", OfType(corev1.ServiceTypeExternalName))
	// If the network drops requests at random, the chance that it drops the write but delivers the control is at most 1/4 per pair.
	pairs := TrialsUntil(3.0 / 4)
	defer cp.log.Aside()()
	for range pairs {
		if !dropped(err) {
			return
		}
		if a, err := cp.roundTrip(ctx, http.MethodPost, cp.servicePath(control), "application/json", encode(control), nil); err != nil || a.Code != http.StatusUnprocessableEntity {
			return
		}
		err = resend()
	}
	if dropped(err) {
		observed := fmt.Sprintf("the server dropped it %d times in a row, and answered another write after each", pairs)
		As("a write to Services").Expected("a response").Observed("%s", observed).AssertAbout(current.declared.Requirements[0], request+": "+observed)
		Abort("the server drops %s, which the check depends on", request) // the cause is that bug and not the environment, so a baseline can cover it
	}
}
