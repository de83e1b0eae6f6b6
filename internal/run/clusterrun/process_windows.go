package clusterrun

import (
	"os"
	"os/exec"
)

// ownGroup does nothing on Windows, where the console's Ctrl-C is the only way to interrupt the child.
func ownGroup(*exec.Cmd) {}

// interrupt does nothing, because the console has already sent Ctrl-C to the child.
func interrupt(*os.Process) error { return os.ErrProcessDone }
