//go:build linux

package traffic

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// portReleaseTimeout is how long a port may stay in use after its socket is closed. The lab starts processes while it sends traffic, and each
// child process holds a copy of every socket between fork and exec.
const portReleaseTimeout = 2 * time.Second

func isPortInUse(err error) bool {
	return errors.Is(err, unix.EADDRINUSE) || errors.Is(err, networkError{unix.EADDRNOTAVAIL})
}

// retryWhilePortInUse calls openSocket until the socket's port is free, for at most portReleaseTimeout. A failed attempt sends no packet.
func retryWhilePortInUse[T any](ctx context.Context, openSocket func() (T, error)) (T, error) {
	deadline := time.Now().Add(portReleaseTimeout)
	for {
		last := time.Now().After(deadline) || ctx.Err() != nil
		if opened, err := openSocket(); last || !isPortInUse(err) {
			return opened, err
		}
		sleep(ctx, 5*time.Millisecond)
	}
}
