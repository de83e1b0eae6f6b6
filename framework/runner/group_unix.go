//go:build unix

package runner

import "syscall"

// leaveGroup takes this worker out of the process group that its parent shares with a terminal, or with a program such as timeout.
// Otherwise a signal to the group would interrupt it in addition to its parent, and a second interrupt makes Ginkgo skip the cleanup.
func leaveGroup() error { return syscall.Setpgid(0, 0) }
