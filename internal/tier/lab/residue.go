package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/util/wait"
)

var _ contract.Accountable = (*Lab)(nil)

// CloseAndAccount implements contract.Accountable. It looks for leftover processes, files and cgroups. Network namespaces need no
// check, because they vanish with their last process.
func (l *Lab) CloseAndAccount(ctx context.Context, _ string) (environment.Residue, error) {
	l.mu.Lock()
	dir := l.Dir
	l.mu.Unlock()
	err := l.Close(ctx)
	r := environment.Residue{Looked: []string{"cgroups", "files", "processes"}}
	for _, path := range network.Cgroups() {
		r.Left = append(r.Left, "cgroup "+path)
	}
	if dir == nil { // nothing was started
		return r, err
	}
	waitForExit(ctx, dir)
	for _, p := range dir.Processes() {
		if i := p.Identity(); i.Alive() {
			r.Left = append(r.Left, fmt.Sprintf("process %d (%s)", i.PID, p.Name))
		}
	}
	marked, markedErr := process.Marked(dir.Path)
	for _, i := range marked {
		r.Left = append(r.Left, fmt.Sprintf("process %d, started by a custom command", i.PID))
	}
	if _, err := os.Lstat(dir.Path); !errors.Is(err, fs.ErrNotExist) {
		r.Left = append(r.Left, "folder "+dir.Path)
	}
	return r, errors.Join(err, markedErr)
}

// exitTimeout limits the wait for the lab's processes to exit. If their parent was killed, they exit by themselves shortly afterward.
const exitTimeout = 30 * time.Second

func waitForExit(ctx context.Context, dir *process.RunDir) {
	ctx, cancel := context.WithTimeout(ctx, exitTimeout)
	defer cancel()
	for slices.ContainsFunc(dir.Processes(), func(p *process.Process) bool { return p.Identity().Alive() }) {
		if wait.Sleep(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
}
