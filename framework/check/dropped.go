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
)

// failIfAlwaysDropped fails the check's first requirement if the server drops a write on every retry, as when its handler panics, yet
// answers a control write in between. err is the error of the first try. In any other case it returns, and the check is inconclusive.
func (cp *ControlPlane) failIfAlwaysDropped(ctx context.Context, err error, request string, resend func() error) {
	ginkgo.GinkgoHelper()
	dropped := func(err error) bool {
		// A closed connection may mean a crash. On a cluster in use, a repeat must not take down the next API server.
		closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
		return current != nil && ctx.Err() == nil && (errors.As(err, new(http2.StreamError)) || closed && !inUse(new(setup.Candidate.Describe())))
	}
	// The control needs no address and is invalid, so nothing is stored.
	control := Service("control", OfType(corev1.ServiceTypeExternalName))
	// A network that drops requests at random drops the write and passes the control with a probability of at most 1/4.
	pairs := TrialsUntil(3.0 / 4)
	defer cp.journal.aside()()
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
	}
}
