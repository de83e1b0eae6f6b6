//go:build !linux

package standing

import (
	"context"
	"errors"
	"os"

	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
)

// Stay is never called, because labs have no daemon on this system.
func Stay(error) (code int) { return 1 }

// startDaemon is never called on this system, because NodesWork fails first.
func startDaemon(context.Context, stateFiles, UpOptions) (*Running, error) {
	return nil, errors.ErrUnsupported
}

// Shell fails: there are no namespaces to open a shell in.
func Shell(ShellOptions) (code int, err error) {
	return 0, dataplane.NodesWork(dataplane.ProxyOptions{})
}

// Enter fails: there are no namespaces to enter.
func Enter(string, string, <-chan os.Signal) (code int, err error) {
	return 0, dataplane.NodesWork(dataplane.ProxyOptions{})
}

// Attach fails as Enter does.
func Attach(context.Context) (*Attached, error) {
	return nil, dataplane.NodesWork(dataplane.ProxyOptions{})
}

// Close implements candidate.Candidate.
func (a *Attached) Close(context.Context) error { return a.session.Close() }

// RestartProxy fails: there are no nodes.
func RestartProxy(context.Context, string, string, string) error {
	return dataplane.NodesWork(dataplane.ProxyOptions{})
}
