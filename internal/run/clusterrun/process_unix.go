//go:build unix

package clusterrun

import (
	"os"
	"os/exec"

	"github.com/service-conformance/conformance/internal/util/processgroup"
)

// ownGroup makes cmd start in its own process group, out of reach of Ctrl-C at the terminal.
func ownGroup(cmd *exec.Cmd) { processgroup.Own(cmd) }

// interrupt asks a process to end, as Ctrl-C does.
func interrupt(p *os.Process) error { return p.Signal(os.Interrupt) }
