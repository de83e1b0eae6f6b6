// Package processgroup starts commands in their own process groups, and stops them. On Windows it stops only the command itself.
package processgroup

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/windows"
)

// Own makes cmd start in a new process group, so that it does not receive the console's Ctrl-C.
func Own(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// End kills the process, because Windows has no equivalent of SIGTERM.
func End(leader *os.Process) error { return leader.Kill() }

// Kill kills the process.
func Kill(leader *os.Process) error { return leader.Kill() }
