package standing

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate/remote"
	"github.com/service-conformance/conformance/internal/tier/lab"
)

// controlSocketFile is the Unix socket, in a persistent lab's directory, on which the lab accepts commands.
const controlSocketFile = "control"

// The HTTP paths that the lab serves on its control socket.
const (
	sessionsPath     = "/sessions"
	restartProxyPath = "/restart-proxy"
)

// minAttachNodes is how many nodes a lab needs for traffic checks; see candidate.DataPlane.
const minAttachNodes = 3

// sessionEvent is one JSON line that the lab streams to an attached run until the run disconnects. The first event has URL or Error set.
type sessionEvent struct {
	// URL is where the lab serves its candidate API; see package remote.
	URL   string `json:"url,omitempty"`
	Error string `json:"error,omitempty"`
	// Ended is the name of the log file of a process that exited unexpectedly. The field How describes that exit.
	Ended string `json:"ended,omitempty"`
	How   string `json:"how,omitempty"`
}

// Attached is a persistent lab used as the candidate of a run. Even if the run is killed, the lab removes what the run left behind.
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

// OnEnd works like lab.Lab.OnEnd.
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
	case len(r.Nodes) < minAttachNodes:
		return nil, fmt.Errorf("the lab %q has %d nodes, but traffic checks need %d: recreate it with conformance lab up --nodes %d", r.Name, len(r.Nodes), minAttachNodes, minAttachNodes)
	}
	return r, nil
}
