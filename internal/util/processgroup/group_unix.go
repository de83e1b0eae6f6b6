//go:build unix

// Package processgroup starts commands in their own process groups, so that a command and its children can be stopped together.
package processgroup

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// Own makes cmd start in a new process group, so that it does not receive the terminal's Ctrl-C.
func Own(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// End sends SIGTERM to the process group of leader. It returns os.ErrProcessDone if the group is empty.
func End(leader *os.Process) error { return signalGroup(leader, syscall.SIGTERM) }

// Kill sends SIGKILL to the process group of leader, even if leader has exited. It returns os.ErrProcessDone if the group is empty.
func Kill(leader *os.Process) error { return signalGroup(leader, syscall.SIGKILL) }

func signalGroup(leader *os.Process, s syscall.Signal) error {
	err := syscall.Kill(-leader.Pid, s)
	if errors.Is(err, syscall.ESRCH) {
		return os.ErrProcessDone
	}
	return err
}
