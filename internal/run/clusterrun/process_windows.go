package clusterrun

import (
	"os"
	"os/exec"
)

// setProcessGroup does nothing on Windows, where the console's Ctrl-C is the only way to interrupt the child.
func setProcessGroup(*exec.Cmd) {}

// interrupt does nothing, because the console has already sent Ctrl-C to the child.
func interrupt(*os.Process) error { return os.ErrProcessDone }
