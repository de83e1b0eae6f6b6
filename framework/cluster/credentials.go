package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/kubeconfig"
)

// newClient returns a client that outlasts the refresh of its credentials.
func newClient(config *rest.Config) (apiclient.Interface, error) {
	client, err := kubeconfig.HTTPClient(config)
	if err != nil {
		return nil, err
	}
	return apiclient.NewFor(config, client)
}

// credentialWatch ends when the credentials are lost.
type credentialWatch struct {
	lost chan struct{}
	err  atomic.Pointer[error]
}

// WatchCredentials returns a function that blocks until the API server no longer accepts the credentials and says so, or
// returns nil when its context ends. The credentials are tried before each lease, which waits for the caller to stop the
// run if they are lost: otherwise every remaining check would be unknown in turn. Call it before any check runs.
func (c *Cluster) WatchCredentials() func(context.Context) error {
	c.credentials = &credentialWatch{lost: make(chan struct{})}
	return func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-c.credentials.lost:
			return *c.credentials.err.Load()
		}
	}
}

// authenticated returns an error if the credentials are being watched and are lost.
func (c *Cluster) authenticated(ctx context.Context) error {
	w := c.credentials
	if w == nil {
		return nil
	}
	if w.err.Load() == nil {
		var err error
		// An authenticator behind the API server may fail for a moment.
		_ = wait.ExponentialBackoffWithContext(ctx, wait.Backoff{Duration: 500 * time.Millisecond, Factor: 2, Steps: 3}, func(ctx context.Context) (bool, error) {
			ctx, cancel := context.WithTimeout(ctx, reachTimeout)
			defer cancel()
			_, err = versionOf(ctx, c.client)
			return !unauthenticated(err), nil
		})
		if !unauthenticated(err) || ctx.Err() != nil {
			return nil //nolint:nilerr // the caller reports its own cancellation
		}
		err = fmt.Errorf("the credentials have expired or were revoked (%s): %w; renew them, run `conformance cleanup`, and start again", source(c.options.Kubeconfig), err)
		if w.err.CompareAndSwap(nil, &err) {
			close(w.lost)
		}
	}
	select {
	case <-ctx.Done():
	case <-time.After(reachTimeout):
	}
	return *w.err.Load()
}

// unauthenticated reports whether the server refused the credentials, or their exec plugin failed.
func unauthenticated(err error) bool {
	return apierrors.IsUnauthorized(err) || err != nil && strings.Contains(err.Error(), "getting credentials: ")
}
