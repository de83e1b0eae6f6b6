//go:build unix

package runner

import "syscall"

// leaveGroup moves this worker into a new process group. Otherwise a signal to the parent's group, from a terminal or a program such
// as timeout, would interrupt the worker twice: directly and through its parent. A second interrupt makes Ginkgo skip the cleanup.
func leaveGroup() error { return syscall.Setpgid(0, 0) }
