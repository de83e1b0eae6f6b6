//go:build unix

package clusterrun

import (
	"os"
	"os/exec"

	"github.com/service-conformance/conformance/internal/util/processgroup"
)

// setProcessGroup makes cmd start in a new process group, so that it does not receive the terminal's Ctrl-C.
func setProcessGroup(cmd *exec.Cmd) { processgroup.Own(cmd) }

// interrupt asks a process to end, as Ctrl-C does.
func interrupt(p *os.Process) error { return p.Signal(os.Interrupt) }
