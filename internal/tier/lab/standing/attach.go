package standing

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"

	"github.com/service-conformance/conformance/internal/contract/remote"
	"github.com/service-conformance/conformance/internal/tier/lab"
)

// controlSocketFile is the Unix socket, in a persistent lab's directory, on which the lab accepts commands.
const controlSocketFile = "control"

// The HTTP paths that the lab serves on its control socket.
const (
	sessionsPath     = "/sessions"
	restartProxyPath = "/restart-proxy"
)

// minNodesForTrafficChecks is how many nodes a lab needs for traffic checks; see candidate.DataPlane.
const minNodesForTrafficChecks = 3

// sessionEvent is one JSON line that the lab streams to an attached run until the run disconnects. The first event has URL or Error set.
type sessionEvent struct {
	// URL is the address at which the lab serves the candidate.Candidate interface over HTTP; see package remote.
	URL   string `json:"url,omitempty"`
	Error string `json:"error,omitempty"`
	// Ended is the name of the log file of a process that exited unexpectedly. The field How describes that exit.
	Ended string `json:"ended,omitempty"`
	How   string `json:"how,omitempty"`
}

// Attached lets a test run use a persistent lab as the implementation under test. The lab cleans up after the run, even if the run is killed.
type Attached struct {
	*remote.Client
	dir     string // the lab's run directory
	session io.Closer

	mu                sync.Mutex
	onUnexpectedExit  func(lab.Log)
	exitedProcessLogs []lab.Log
}

func (a *Attached) readEvents(events *json.Decoder) {
	for {
		var e sessionEvent
		if events.Decode(&e) != nil {
			return // the session is over
		}
		if e.Ended == "" {
			continue
		}
		l := lab.Log{File: e.Ended, Died: errors.New(e.How)}
		a.mu.Lock()
		a.exitedProcessLogs = append(a.exitedProcessLogs, l)
		onEnd := a.onUnexpectedExit
		a.mu.Unlock()
		if onEnd != nil {
			onEnd(l)
		}
	}
}

// OnEnd registers f to be called whenever a process of the lab exits unexpectedly.
func (a *Attached) OnEnd(f func(lab.Log)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.onUnexpectedExit = f
}

// KeepLogs copies the logs of processes that exited unexpectedly since the run attached. The lab itself keeps all other logs.
func (a *Attached) KeepLogs(folder string) ([]lab.Log, error) {
	a.mu.Lock()
	ended := a.exitedProcessLogs
	a.mu.Unlock()
	var errs []error
	for _, l := range ended {
		errs = append(errs, lab.CopyFile(filepath.Join(a.dir, l.File), filepath.Join(folder, l.File)))
	}
	return ended, errors.Join(errs...)
}

// findAttachableLab returns the named lab, or an error if a run cannot attach to it.
func findAttachableLab(dir, name string) (*Running, error) {
	r, err := Status(dir, name)
	switch {
	case err != nil:
		return nil, err
	case r == nil:
		return nil, NotUp(dir, name)
	case len(r.Nodes) == 0:
		return nil, fmt.Errorf("the lab %q has no nodes (%s): test its API server with --tier cluster --kubeconfig %s", r.Name, r.WithoutNodes, r.Kubeconfig)
	case len(r.Nodes) < minNodesForTrafficChecks:
		return nil, fmt.Errorf("the lab %q has %d nodes, but traffic checks need %d: recreate it with conformance lab up --nodes %d", r.Name, len(r.Nodes), minNodesForTrafficChecks, minNodesForTrafficChecks)
	}
	return r, nil
}
