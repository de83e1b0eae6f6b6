package standing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/service-conformance/conformance/internal/contract/remote"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
)

// Enter re-executes this program with the same arguments in the network of the named lab, and returns the exit code. The child dies
// with this process or with the lab, and signals are forwarded to it. dir is UpOptions.StateDir, and name is UpOptions.Name.
func Enter(dir, name string, signals <-chan os.Signal) (code int, err error) {
	r, err := findAttachableLab(dir, name)
	if err != nil {
		return 0, err
	}
	namespaces, err := r.Network.Namespaces(r.Servers[0].PID)
	if err != nil {
		return 0, err
	}
	defer func() {
		for _, f := range namespaces {
			f.Close()
		}
	}()
	env := append(os.Environ(), isolation.AttachedVariable+"="+r.Dir, process.LabVariable+"="+r.Dir)
	var child *os.Process
	if err := process.OnSpawner(func() (err error) { // the child is killed when the thread that started it exits
		child, err = startInNamespaces(namespaces, "/proc/self/exe", os.Args, env)
		return err
	}); err != nil {
		return 0, fmt.Errorf("enter the lab %q: %w", r.Name, err)
	}
	isolation.Started.Store(child)
	defer isolation.Started.Store(nil)
	ended := make(chan struct{})
	defer close(ended)
	go isolation.PassSignals(signals, child, ended)
	state, err := child.Wait()
	if err != nil {
		return 0, err
	}
	if status := state.Sys().(syscall.WaitStatus); status.Signaled() {
		if !r.isAlive() {
			return 0, fmt.Errorf("the lab %q stopped during the run", r.Name)
		}
		return 0, fmt.Errorf("the process in the lab %q was terminated by signal: %s", r.Name, status.Signal())
	}
	return state.ExitCode(), nil
}

// Attach connects to the persistent lab in which Enter started this process, and returns a client that runs checks against that lab.
func Attach(ctx context.Context) (*Attached, error) {
	dir := os.Getenv(isolation.AttachedVariable)
	body, err := postToControlSocket(context.WithoutCancel(ctx), dir, sessionsPath, nil) // the session lasts until Close
	if err != nil {
		return nil, err
	}
	events := json.NewDecoder(body)
	var first sessionEvent
	err = events.Decode(&first)
	if err == nil && first.Error != "" {
		err = errors.New(first.Error)
	}
	a := &Attached{dir: dir, session: body}
	if err == nil {
		a.Client, err = remote.Dial(first.URL)
	}
	if err != nil {
		body.Close()
		return nil, fmt.Errorf("attach to the lab: %w", err)
	}
	go a.readEvents(events)
	return a, nil
}

// Close implements candidate.Candidate. It ends the session and leaves the lab running.
func (a *Attached) Close(context.Context) error { return a.session.Close() }

// RestartProxy restarts the proxy on a node of the named lab with the same configuration, and waits until it is ready. The proxy's
// rules stay in place meanwhile. dir is UpOptions.StateDir, and name is UpOptions.Name.
func RestartProxy(ctx context.Context, dir, name, node string) error {
	r, err := Status(dir, name)
	switch {
	case err != nil:
		return err
	case r == nil:
		return NotUp(dir, name)
	case len(r.Nodes) == 0:
		return fmt.Errorf("the lab %q has no nodes: %s", r.Name, r.WithoutNodes)
	}
	var names []string
	for _, n := range r.Nodes {
		if n.Name == node {
			return runControlCommand(ctx, r.Dir, restartProxyPath, url.Values{"node": {node}})
		}
		names = append(names, n.Name)
	}
	return fmt.Errorf("the lab %q has no node %q; its nodes are %s", r.Name, node, strings.Join(names, ", "))
}

// runControlCommand sends a command to a lab and waits until it finishes. A non-empty response is an error message.
func runControlCommand(ctx context.Context, dir, path string, parameters url.Values) error {
	body, err := postToControlSocket(ctx, dir, path, parameters)
	if err != nil {
		return err
	}
	defer body.Close()
	message, err := io.ReadAll(body)
	if err == nil && len(message) > 0 {
		err = errors.New(string(message))
	}
	return err
}

func postToControlSocket(ctx context.Context, dir, path string, parameters url.Values) (io.ReadCloser, error) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", filepath.Join(dir, controlSocketFile))
	}}}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://lab"+path+"?"+parameters.Encode(), nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			return nil, cause
		}
		return nil, fmt.Errorf("the lab is not responding: %w", errors.Unwrap(err))
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("the lab returned %s: it was started by another version of conformance; run `conformance lab down`, then start it again", response.Status)
	}
	return response.Body, nil
}
