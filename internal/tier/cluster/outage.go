package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// OutageLimit is how long a run pauses for an API server that is down, or for drained nodes that it cannot do without.
const OutageLimit = 5 * time.Minute

// maxOutages is how many API server outages stop a run on a cluster with other users, because the run's requests may be causing them.
// The limit is high enough for a run to identify two different requests that each crash the server.
const maxOutages = 5

const serverProbeInterval = time.Second

// serverWatch pauses a run while the API server is down, and ends the run if the server does not come back.
type serverWatch struct {
	probeGroup singleflight.Group
	serverLost chan struct{}
	// outageTimes is the set of times at which outages were noticed.
	outageTimes sync.Map
	err         atomic.Pointer[error]
	// runCtx is canceled when the run ends.
	runCtx context.Context
}

// WatchCredentials returns a function that blocks until the API server rejects the credentials or has been down for
// OutageLimit, and then returns an error. It returns nil when its context ends. Once WatchCredentials is called, new checks wait while
// the server is down, and outages, node drains and deleted namespaces are detected. Call it before any check runs.
func (c *Cluster) WatchCredentials() func(context.Context) error {
	stopped, stop := context.WithCancel(context.Background())
	c.server = &serverWatch{serverLost: make(chan struct{}), runCtx: stopped}
	return func(ctx context.Context) error {
		defer stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-c.server.serverLost:
				return *c.server.err.Load()
			case <-time.After(serverProbeInterval):
				c.server.probeGroup.DoChan("", c.probeServer)
			}
		}
	}
}

// Outages returns how often the API server has gone down since WatchCredentials.
func (c *Cluster) Outages() (n int) {
	if c.server != nil {
		for range c.server.outageTimes.Range {
			n++
		}
	}
	return n
}

// describeOutageAfter describes an outage that began within contract.OutageDelay after t, or returns "" if there was none.
func (w *serverWatch) describeOutageAfter(t time.Time) string {
	for began := range w.outageTimes.Range {
		if delay := began.(time.Time).Sub(t); delay > -serverProbeInterval && delay < contract.OutageDelay {
			return "the API server went down"
		}
	}
	return ""
}

// awaitServer returns once the API server is up. If the server is lost for good, it returns the error only after a delay,
// so that the run stops first. Otherwise the remaining checks would start, and each would be inconclusive.
func (c *Cluster) awaitServer(ctx context.Context) error {
	w := c.server
	if w == nil {
		return nil
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-w.probeGroup.DoChan("", c.probeServer):
	}
	if w.err.Load() == nil {
		return nil
	}
	_ = wait.Sleep(ctx, reachTimeout)
	return *w.err.Load()
}

// throughOutages retries the request for as long as it fails because the API server is down.
func (c *Cluster) throughOutages(ctx context.Context, request func() error) error {
	for {
		began := time.Now()
		if err := request(); err == nil || c.awaitServer(ctx) != nil || c.outages.since(began) == "" {
			return err
		}
	}
}

func (c *Cluster) probeServer() (any, error) {
	w := c.server
	if w.err.Load() == nil {
		if err := c.waitOutOutage(w.runCtx); err != nil && w.runCtx.Err() == nil && w.err.CompareAndSwap(nil, &err) {
			close(w.serverLost)
		}
	}
	return nil, nil
}

// waitOutOutage returns when the API server responds, and records an outage if the first request failed.
func (c *Cluster) waitOutOutage(ctx context.Context) error {
	// Tolerate authentication errors for this long, because an authenticator behind the API server may fail briefly.
	const authenticatorLag = 1500 * time.Millisecond
	began, path := time.Now(), "/version"
	for down := false; ; {
		requestCtx, cancel := context.WithTimeout(ctx, reachTimeout)
		err := c.client.CoreV1().RESTClient().Get().AbsPath(path).MaxRetries(0).Do(requestCtx).Error()
		cancel()
		status := apierrors.APIStatus(nil)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case isAuthenticationError(err) && !down && time.Since(began) > authenticatorLag:
			return fmt.Errorf("the credentials have expired or were revoked (%s): %w; renew them, and repeat the command with --resume", source(c.options.Kubeconfig), err)
		case isAuthenticationError(err) && !down:
		case err == nil, errors.As(err, &status) && !insist.GaveUp(err) && (!down || apierrors.IsNotFound(err) || time.Since(began) > time.Minute):
			if down {
				c.recordDisturbance(&c.outages, "the API server was down for %s", time.Since(began).Round(100*time.Millisecond))
			}
			if what := c.Describe(); down && what.Careful && !what.Disposable && c.Outages() >= maxOutages {
				return fmt.Errorf("the API server went down %d times, perhaps because of this run, which stops to protect the cluster; "+
					"the report has the last requests before each outage, and --resume continues", maxOutages)
			}
			return nil
		case time.Since(began) > OutageLimit:
			return fmt.Errorf("it has been down for %s: %w; when it is back, repeat the command with --resume", OutageLimit, err)
		case !down:
			c.server.outageTimes.Store(began, true)
			down, path = true, "/readyz" // poll /readyz from now on: a starting server answers /version before it can authorize or allocate
			c.recordDisturbance(&c.outages, "the API server does not answer; pausing for up to %s", OutageLimit)
		}
		_ = wait.Sleep(ctx, serverProbeInterval/4)
	}
}

// isAuthenticationError reports whether the server refused the credentials, or the kubeconfig's credential plugin failed.
func isAuthenticationError(err error) bool {
	return apierrors.IsUnauthorized(err) || err != nil && strings.Contains(err.Error(), "getting credentials: ")
}
