package isolation

import (
	"os"

	"golang.org/x/sys/unix"
)

// dieWithParent makes the kernel kill this process when its parent exits, if the parent started it with standing.Enter.
func dieWithParent() error {
	if !Entered() {
		return nil
	}
	return unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0)
}

// Entered reports whether standing.Enter started this process in the network of a persistent lab.
func Entered() bool { return os.Getenv(AttachedVariable) != "" }
