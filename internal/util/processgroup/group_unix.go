//go:build unix

// Package processgroup starts commands in their own process groups, so that a command and its children can be stopped together.
package processgroup

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// Own puts cmd, when it is started, into a process group of its own. No Ctrl-C at the terminal reaches it there.
func Own(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// End sends SIGTERM to the group that leader leads. It returns os.ErrProcessDone if the group is empty.
func End(leader *os.Process) error { return signal(leader, syscall.SIGTERM) }

// Kill sends SIGKILL to the group that leader leads or led. It returns os.ErrProcessDone if the group is empty.
func Kill(leader *os.Process) error { return signal(leader, syscall.SIGKILL) }

func signal(leader *os.Process, s syscall.Signal) error {
	err := syscall.Kill(-leader.Pid, s)
	if errors.Is(err, syscall.ESRCH) {
		return os.ErrProcessDone
	}
	return err
}
