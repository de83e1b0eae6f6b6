package standing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/internal/contract/remote"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// controlServer serves the control socket of a persistent lab, through which other processes attach a run or restart a proxy.
// The socket is in the lab's directory, which only the same user can enter.
type controlServer struct {
	lab     *lab.Lab
	cluster *dataplane.World

	mu           sync.Mutex
	exitMessages map[string]string // how each process exited, keyed by its log file name
	sessions     map[chan sessionEvent]struct{}
}

// startControlServer starts serving the lab's control socket, until the process exits.
func startControlServer(l *lab.Lab) error {
	c := &controlServer{lab: l, cluster: l.World, exitMessages: map[string]string{}, sessions: map[chan sessionEvent]struct{}{}}
	listener, err := net.Listen("unix", l.Dir.File(controlSocketFile))
	if err != nil {
		return fmt.Errorf("create the lab's control socket: %w", err)
	}
	l.OnEnd(c.reportUnexpectedExit)
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+sessionsPath, c.serveSession)
	mux.HandleFunc("POST "+restartProxyPath, c.handleRestartProxy)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	return nil
}

// reportUnexpectedExit reports an unexpected exit to the lab's log, to exitedProcessesFile for status queries, and to the attached runs.
func (c *controlServer) reportUnexpectedExit(l lab.Log) {
	text := fmt.Sprintf("%s: %v", l.File, l.Died)
	fmt.Fprintln(os.Stderr, text)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.exitMessages[l.File] = text
	c.writeExitedProcessesFile()
	for s := range c.sessions {
		select {
		case s <- sessionEvent{Ended: l.File, How: l.Died.Error()}:
		default: // drop the event: a client that has stopped reading is about to disconnect
		}
	}
}

// writeExitedProcessesFile records the exited processes in exitedProcessesFile. The caller holds c.mu.
func (c *controlServer) writeExitedProcessesFile() {
	path := c.lab.Dir.File(exitedProcessesFile)
	if len(c.exitMessages) == 0 {
		_ = os.Remove(path) // the file may not exist
		return
	}
	lines := slices.Sorted(maps.Values(c.exitMessages))
	if err := wholefile.Write(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		fmt.Fprintln(os.Stderr, "record exited components:", err)
	}
}

// sessionEventBufferSize is how many unread events a session holds before further ones are dropped.
const sessionEventBufferSize = 100

// serveSession lets one test run control the lab over HTTP (see package remote), and streams events to the run until it disconnects.
func (c *controlServer) serveSession(w http.ResponseWriter, r *http.Request) {
	encoder := json.NewEncoder(w)
	if err := c.cluster.Alive(); err != nil {
		hint := "run `conformance lab down`, then start the lab again"
		if c.cluster.Server.Alive() == nil && c.cluster.Controllers.Alive() == nil {
			hint = "restart it with: conformance lab restart-proxy NODE"
		}
		_ = encoder.Encode(sessionEvent{Error: fmt.Sprintf("%v; %s", err, hint)})
		return
	}
	server, err := remote.Serve(c.lab, nil, func(json.RawMessage) {})
	if err != nil {
		_ = encoder.Encode(sessionEvent{Error: err.Error()})
		return
	}
	events := make(chan sessionEvent, sessionEventBufferSize)
	c.mu.Lock()
	c.sessions[events] = struct{}{}
	c.mu.Unlock()
	events <- sessionEvent{URL: server.URL()}
	for over := false; !over; {
		select {
		case e := <-events:
			over = errors.Join(encoder.Encode(e), http.NewResponseController(w).Flush()) != nil
		case <-r.Context().Done():
			over = true
		}
	}
	c.endSession(server, events)
}

// endSession releases the API servers and other resources that a finished or killed test run still holds. If no other run is attached, it also deletes the
// Kubernetes namespaces that the runs created.
func (c *controlServer) endSession(server *remote.Server, events chan sessionEvent) {
	for _, lease := range server.End() {
		if plain, ok := lease.(*controlplane.ControlPlane); ok {
			plain.Changed = true // the run did not clean up, so do not reuse this server
		}
		lease.Release()
	}
	c.mu.Lock()
	delete(c.sessions, events)
	last := len(c.sessions) == 0
	c.mu.Unlock()
	if !last {
		return // other runs are still attached, and still use their namespaces
	}
	if err := c.removeNamespaces(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "clean up after a run:", err)
	}
}

// removeNamespaces deletes all namespaces that runs created. It also clears Service finalizers, which would block the deletion.
func (c *controlServer) removeNamespaces(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, insist.Timeout)
	defer cancel()
	core := c.cluster.Api.CoreV1()
	left, err := core.Namespaces().List(ctx, metav1.ListOptions{LabelSelector: testobjects.RunLabel})
	if err != nil {
		return err
	}
	var errs []error
	for _, ns := range left.Items {
		if ns.DeletionTimestamp == nil {
			errs = append(errs, insist.Delete(ctx, core.Namespaces(), ns.Name, metav1.DeleteOptions{}))
		}
		services, err := core.Services(ns.Name).List(ctx, metav1.ListOptions{})
		if err != nil {
			errs = append(errs, err)
			continue
		}
		for _, s := range services.Items {
			if len(s.Finalizers) > 0 {
				errs = append(errs, insist.Patch(ctx, core.Services(ns.Name), s.Name, types.MergePatchType, `{"metadata":{"finalizers":null}}`))
			}
		}
	}
	return errors.Join(errs...)
}

// handleRestartProxy restarts the proxy of a node. The response body is empty on success, and the error otherwise.
func (c *controlServer) handleRestartProxy(w http.ResponseWriter, r *http.Request) {
	if err := c.restartNodeProxy(r.Context(), r.URL.Query().Get("node")); err != nil {
		_, _ = fmt.Fprint(w, err)
	}
}

func (c *controlServer) restartNodeProxy(ctx context.Context, name string) error {
	i := slices.IndexFunc(c.cluster.Shared, func(n *dataplane.Node) bool { return n.Name == name })
	if i < 0 {
		return fmt.Errorf("node %q not found", name)
	}
	n := c.cluster.Shared[i]
	n.StopProxy()
	c.mu.Lock()
	delete(c.exitMessages, filepath.Base(n.File(".log")))
	c.writeExitedProcessesFile()
	c.mu.Unlock()
	if err := n.StartProxy(dataplane.SharedProxy()); err != nil {
		return err
	}
	if err := n.WaitUntilItServes(ctx); err != nil || c.lab.Proxy.Command != "" {
		return err
	}
	return n.WaitFirstSync(ctx)
}
