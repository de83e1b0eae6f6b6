//go:build !linux

package isolation

import (
	"errors"
	"os"
	"runtime"
)

// Isolated returns false, because network namespaces need Linux.
func Isolated() bool { return false }

// Works always returns an error, because a lab's nodes need Linux network namespaces.
func Works() error {
	return errors.New(runtime.GOOS + " has no network namespaces; the data plane of the lab needs Linux")
}

// Isolate fails: there are no network namespaces on this system.
func Isolate(<-chan os.Signal) (code int, err error) {
	return 0, errors.New(runtime.GOOS + " has no network namespaces; the data plane of the lab needs Linux")
}

func killIsolatedChild() {}

// Prepare does nothing.
func Prepare(func(prepared error) (code int)) error { return nil }

// Entered returns false, because entering a lab needs Linux.
func Entered() bool { return false }

func SCTPWorks() bool     { return false }
func KernelHasIPVS() bool { return false }
func InGuest() bool       { return false }

// NeedsGuest returns false, because a lab has no nodes on this system.
func NeedsGuest(bool) bool { return false }

// RunInGuest fails: user-mode-linux needs Linux.
func RunInGuest(<-chan os.Signal) (code int, err error) {
	return 0, errors.New("user-mode-linux needs Linux")
}

// GuestMain does nothing.
func GuestMain() {}
