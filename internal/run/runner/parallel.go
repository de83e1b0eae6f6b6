package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"

	"github.com/onsi/ginkgo/v2/formatter"
	"github.com/onsi/ginkgo/v2/ginkgo/command"
	ginkgorun "github.com/onsi/ginkgo/v2/ginkgo/run"

	"github.com/service-conformance/conformance/internal/contract/remote"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// runParallel lets Ginkgo's own runner start this binary as its workers. The candidate stays here. The workers reach it
// over loopback and send their results the same way.
func runParallel(ctx context.Context, o Options) error {
	var commands sync.RWMutex // each command of --on-failure holds it for reading
	defer commands.Lock()     // none may outlive this process, or start later
	onFailure := func(asking context.Context, c remote.FailedCheck) string {
		commands.RLock()
		defer commands.RUnlock()
		running, kill := context.WithCancel(ctx)
		defer kill()
		defer context.AfterFunc(asking, kill)()
		return o.runOnFailure(running, c.Check, c.Namespace, c.Access)
	}
	server, err := remote.Serve(o.Candidate, settings{Selection: o.Selection, RunID: o.RunID, Version: o.Version, Outlives: o.Outlives,
		Batch: o.batch, Round: o.round, AskFailed: o.Failed != nil, failed: o.Failed, lessons: o.lessons, onFailure: onFailure},
		func(raw json.RawMessage) { decodeEvent(raw, o.Sink) })
	if err != nil {
		return fmt.Errorf("start the server for parallel workers: %w", err)
	}
	defer func() {
		// The run continues after a crash, and needs what the stopped workers still held.
		if left := server.End(); o.Supervisor != nil && o.Supervisor.Crashed() != nil {
			for _, lease := range left {
				lease.Release()
			}
		}
	}()
	stop := context.AfterFunc(ctx, server.Interrupt)
	defer stop()

	dir, err := scratch.New("workers")
	if err != nil {
		return err
	}
	defer dir.Remove()
	worker, err := linkSelf(dir.Path)
	if err != nil {
		return err
	}
	if err := os.Setenv(workerVariable, server.URL()); err != nil {
		return err
	}
	defer os.Unsetenv(workerVariable)
	return ginkgoRun(ctx, []string{"--procs=" + strconv.Itoa(o.Parallel), "--seed=" + strconv.FormatInt(o.Seed, 10), "--timeout=24h", worker})
}

// linkSelf gives this binary a name that Ginkgo takes for a compiled suite.
func linkSelf(dir string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	name := "conformance.test"
	if runtime.GOOS == "windows" {
		name += ".exe"
	}
	link := filepath.Join(dir, name)
	if err := os.Symlink(self, link); err != nil {
		return "", fmt.Errorf("create a link to the worker binary: %w; use --parallel 1 to run without workers", err)
	}
	return link, nil
}

// abortIfStopped ends Ginkgo's command when it starts to complain that the workers of a stopped run have exited without
// reporting. It would go on to print their exit status directly to os.Stderr (runParallel in ginkgo/internal/run.go).
type abortIfStopped func() error

func (stopped abortIfStopped) Write(b []byte) (int, error) {
	if stopped() != nil {
		command.Abort(command.AbortDetails{})
	}
	return len(b), nil
}

// ginkgoRun runs `ginkgo run` with the arguments, silently. That a check failed is not an error here.
func ginkgoRun(ctx context.Context, args []string) (err error) {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer null.Close()
	formatter.ColorableStdErr = abortIfStopped(ctx.Err)
	defer func() { formatter.ColorableStdErr = io.Discard }()
	stdout := os.Stdout
	os.Stdout = null
	defer func() { os.Stdout = stdout }()
	defer func() { // the command ends by panicking with its exit details
		switch details := recover().(type) {
		case nil:
		case command.AbortDetails:
			if details.Error != nil && !strings.Contains(details.Error.Error(), "Test Suite Failed") {
				err = fmt.Errorf("parallel run: %w", details.Error)
			}
		default:
			panic(details)
		}
	}()
	run := ginkgorun.BuildRunCommand()
	run.Run(args, nil)
	return nil
}
