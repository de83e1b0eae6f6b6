// Package standing manages persistent labs, which outlive the process that starts them. Start at Up, Down, Shell and Attach.
package standing

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/certificates"
	"github.com/service-conformance/conformance/internal/util/scratch"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// UpOptions configure the lab that Up starts.
type UpOptions struct {
	// Options are the lab's options. DataPlane is ignored: the lab has a data plane if Nodes is not zero.
	lab.Options
	// Nodes is the number of nodes, each with a proxy. Zero starts only the control plane.
	Nodes int
	// Request sets the Service CIDRs and the node port range. Its Exclusive field is ignored.
	Request candidate.Request
	// Kubeconfig is the path of the kubeconfig to write, which must not exist. Empty means a file in the lab's directory.
	Kubeconfig string
	// Name distinguishes labs that run at the same time; see CheckName. Empty means DefaultName.
	Name string
	// StateDir is the directory of the state files that describe running labs. Empty means <user cache>/conformance/labs.
	StateDir string
}

// DefaultName is the lab's name if the user gives none.
const DefaultName = "default"

// labNamePattern matches a DNS label that is short enough to show in tables.
var labNamePattern = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,38}[a-z0-9])?$`)

// CheckName returns an error if name is not a valid lab name. The empty name is valid, and means DefaultName.
func CheckName(name string) error {
	if name != "" && !labNamePattern.MatchString(name) {
		return fmt.Errorf("a lab name must be at most 40 lowercase letters, digits and hyphens; got %q", name)
	}
	return nil
}

// MaxNodes is how many nodes Up starts at most.
const MaxNodes = 20

// Running describes a lab that Up has started. It is saved in the lab's state file.
type Running struct {
	// Name is the lab's name; see UpOptions.
	Name string `json:"name"`
	// Version is the Kubernetes version, for example "v1.37.1".
	Version      string   `json:"version"`
	URL          string   `json:"url"`
	Kubeconfig   string   `json:"kubeconfig"`
	ServiceCIDRs []string `json:"serviceCIDRs"`
	NodePorts    string   `json:"nodePorts"`
	// Dir holds the data and the logs of the servers.
	Dir string `json:"dir"`
	// Servers are the lab's processes. In a lab with nodes, the first is the daemon that holds the namespaces, and the others die with it.
	Servers []process.Identity `json:"servers"`
	// Nodes are the lab's nodes. If the control plane runs alone, WithoutNodes gives the reason.
	Nodes        []candidate.Node `json:"nodes,omitempty"`
	WithoutNodes string           `json:"withoutNodes,omitempty"`
	// Proxy describes the service proxy on the nodes.
	Proxy string `json:"proxy,omitempty"`
	// Path and NodesKubeconfig are the PATH and the kubeconfig for shells inside the lab.
	Path            string `json:"path,omitempty"`
	NodesKubeconfig string `json:"nodesKubeconfig,omitempty"`
	// Network is the network namespace of the servers. A run enters it to attach to the lab.
	Network *dataplane.Place `json:"network,omitempty"`
}

// isAlive reports whether all servers are running. In a lab with nodes it looks only at the daemon, because checks may restart the other processes.
func (r *Running) isAlive() bool {
	if r.Network != nil && len(r.Servers) > 0 {
		return r.Servers[0].Alive()
	}
	for _, p := range r.Servers {
		if !p.Alive() {
			return false
		}
	}
	return len(r.Servers) > 0
}

// exitedProcessesFile is the file in a persistent lab's directory that lists the processes that exited unexpectedly.
const exitedProcessesFile = "died"

// Died returns one line for each process that exited unexpectedly and was not restarted, with the end of its log. It returns "" if none did.
func (r *Running) Died() string {
	text, _ := os.ReadFile(filepath.Join(r.Dir, exitedProcessesFile)) // the file exists only if a process has died
	return strings.TrimSpace(string(text))
}

// AlreadyUpError means that a lab with this name is already running.
type AlreadyUpError struct{ Running *Running }

func (e *AlreadyUpError) Error() string {
	if died := e.Running.Died(); died != "" {
		return fmt.Sprintf("the lab %q is only partly running: stop it with `conformance lab down` first (%s)", e.Running.Name, died)
	}
	return fmt.Sprintf("the lab %q is already running (Kubernetes %s, %s, kubeconfig %s): use it, stop it with `conformance lab down`, or choose another --name",
		e.Running.Name, e.Running.Version, strings.Join(e.Running.ServiceCIDRs, ","), e.Running.Kubeconfig)
}

// stateFiles locates the state file and the lock file of a named lab.
type stateFiles struct{ dir, name string }

const stateSuffix = ".json"

// stateFilesOf locates the state of a lab. dir is UpOptions.StateDir, and name is UpOptions.Name.
func stateFilesOf(dir, name string) (stateFiles, error) {
	if err := CheckName(name); err != nil {
		return stateFiles{}, err
	}
	name = cmp.Or(name, DefaultName)
	if dir != "" {
		return stateFiles{dir, name}, nil
	}
	d, err := os.UserCacheDir()
	if err != nil {
		return stateFiles{}, fmt.Errorf("find the cache directory (set HOME or XDG_CACHE_HOME): %w", err)
	}
	return stateFiles{filepath.Join(d, "conformance", "labs"), name}, nil
}

func (s stateFiles) statePath() string { return filepath.Join(s.dir, s.name+stateSuffix) }
func (s stateFiles) lockPath() string  { return filepath.Join(s.dir, s.name+".lock") }

// Up starts a lab that outlives this process, and returns once it is ready and its kubeconfig is written. If this
// machine cannot run nodes, only the control plane starts; see Running.WithoutNodes. The error is an *AlreadyUpError if
// a lab with this name is running. If Up fails or ctx ends, nothing is left behind.
func Up(ctx context.Context, o UpOptions) (_ *Running, err error) {
	labState, err := stateFilesOf(o.StateDir, o.Name)
	if err != nil {
		return nil, err
	}
	l, err := scratch.LockFile(ctx, labState.lockPath(), nil)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err == nil {
			l.Unlock()
		} else {
			l.Remove()
		}
	}()
	if old, err := labState.read(); err != nil {
		return nil, err
	} else if old != nil && old.isAlive() {
		return nil, &AlreadyUpError{old}
	} else if old != nil { // the old lab was killed, or the machine was restarted
		if err := labState.stopAndRemoveLab(old); err != nil {
			return nil, err
		}
	}
	if o.Kubeconfig != "" {
		if o.Kubeconfig, err = filepath.Abs(o.Kubeconfig); err != nil {
			return nil, err
		}
		if _, err := os.Lstat(o.Kubeconfig); !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("kubeconfig %s already exists; choose another path", o.Kubeconfig)
		}
	}

	var withoutNodes error
	o.Proxy.Mode = cmp.Or(o.Proxy.Mode, environment.DefaultProxyMode)
	switch {
	case o.Nodes < 0 || o.Nodes > MaxNodes:
		return nil, fmt.Errorf("the number of nodes must be between 0 and %d; got %d", MaxNodes, o.Nodes)
	case o.Nodes == 0:
		withoutNodes = errors.New("none were requested")
	case o.Proxy.NeedsGuest():
		return nil, errors.New("this kernel has no IPVS, and a background lab cannot use user-mode-linux: choose another proxy or proxy mode")
	default:
		withoutNodes = dataplane.NodesWork(o.Proxy)
	}
	o.DataPlane = withoutNodes == nil
	v, b, err := lab.ProgramsOf(ctx, o.Options)
	if err != nil {
		return nil, err
	}
	r, err := apiservers.ParseRanges(o.Request, v)
	if err != nil {
		return nil, err
	}
	if err := process.SweepIn(os.TempDir()); err != nil {
		return nil, fmt.Errorf("clean up after an earlier run: %w", err)
	}
	if withoutNodes == nil {
		return startDaemon(ctx, labState, o)
	}
	return startDetachedControlPlane(ctx, labState, o.Kubeconfig, v, b, r, withoutNodes)
}

// startDetachedControlPlane starts a control plane without nodes, and writes its state file.
func startDetachedControlPlane(ctx context.Context, labState stateFiles, kubeconfig string, v programs.Version, b *programs.Binaries, r apiservers.Ranges, withoutNodes error) (_ *Running, err error) {
	ca, err := certificates.NewAuthority("conformance-lab")
	if err != nil {
		return nil, err
	}
	d, err := process.NewRunDir(os.TempDir())
	if err != nil {
		return nil, err
	}
	// This process owns the servers until the state file is written. If it is killed before that, the next run's SweepIn kills them.
	var started []*process.Process
	defer func() {
		if err != nil {
			for _, p := range started {
				p.Kill()
			}
			_ = d.Remove()
			os.Remove(labState.statePath())
		}
	}()
	e, err := controlplane.StartEtcd(ctx, b, d, true)
	if err != nil {
		return nil, err
	}
	started = append(started, e.Process)
	s, err := controlplane.StartAPIServer(ctx, v, b, d, ca, e, r, netip.Addr{}, true, nil)
	if err != nil {
		return nil, err
	}
	s.Client.Close()
	started = append(started, s.Process)

	run := &Running{
		Name: labState.name, Version: b.Version, URL: s.Client.Access.URL, NodePorts: r.NodePorts.String(), Dir: d.Path,
		Kubeconfig: kubeconfig, Servers: d.Record.Processes, WithoutNodes: withoutNodes.Error(), ServiceCIDRs: r.List(),
	}
	if run.Kubeconfig == "" {
		run.Kubeconfig = d.File("kubeconfig")
	}
	// Write the state file before the kubeconfig, so that the lab is ready as soon as the kubeconfig appears.
	if err := labState.write(run); err != nil {
		return nil, err
	}
	if err := d.Detach(); err != nil {
		return nil, err
	}
	return run, writeKubeconfig(run, s.Client.Access)
}

func writeKubeconfig(run *Running, a candidate.Access) error {
	content, err := controlplane.Kubeconfig(a)
	if err != nil {
		return err
	}
	if err := wholefile.Write(run.Kubeconfig, content, 0o600); err != nil {
		return fmt.Errorf("write the kubeconfig: %w", err)
	}
	return nil
}

func (s stateFiles) write(run *Running) error {
	content, err := json.MarshalIndent(run, "", "  ")
	if err != nil {
		return err
	}
	return wholefile.Write(s.statePath(), append(content, '\n'), 0o600)
}

// Down stops the named lab and removes all its files. It returns the lab that it stopped, or nil if there was none. dir is
// UpOptions.StateDir, and name is UpOptions.Name.
func Down(ctx context.Context, dir, name string) (*Running, error) {
	labState, err := stateFilesOf(dir, name)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(labState.dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	l, err := scratch.LockFile(ctx, labState.lockPath(), nil)
	if err != nil {
		return nil, err
	}
	defer l.Remove()
	r, err := labState.read()
	if r == nil || err != nil {
		return nil, err
	}
	return r, labState.stopAndRemoveLab(r)
}

// Status returns the named lab, or nil if it is not running. dir is UpOptions.StateDir, and name is UpOptions.Name.
func Status(dir, name string) (*Running, error) {
	labState, err := stateFilesOf(dir, name)
	if err != nil {
		return nil, err
	}
	r, err := labState.read()
	if r == nil || err != nil || !r.isAlive() {
		return nil, err
	}
	return r, nil
}

// List returns the running labs, sorted by name. dir is UpOptions.StateDir.
func List(dir string) (up []*Running, err error) {
	labState, err := stateFilesOf(dir, "")
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(labState.dir) // the entries are sorted by name
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		name, is := strings.CutSuffix(e.Name(), stateSuffix)
		if !is || !labNamePattern.MatchString(name) {
			continue
		}
		r, statusErr := Status(labState.dir, name)
		err = errors.Join(err, statusErr)
		if r != nil {
			up = append(up, r)
		}
	}
	return up, err
}

// NotUp returns the error for a lab that is not running. The message lists the running labs. The arguments are the same as for Status.
func NotUp(dir, name string) error {
	name = cmp.Or(name, DefaultName)
	var others []string
	up, _ := List(dir) // ignore errors: an unreadable state file is reported when the user selects that lab
	for _, r := range up {
		others = append(others, r.Name)
	}
	if len(others) == 0 {
		return errors.New("no lab is running; start one with `conformance lab up`")
	}
	return fmt.Errorf("the lab %q is not running; use --name with one of: %s", name, strings.Join(others, ", "))
}

// stopAndRemoveLab stops the servers and removes their files. It removes the state file last, so that a failed attempt can be retried.
func (s stateFiles) stopAndRemoveLab(r *Running) error {
	inRunDir := strings.HasPrefix(filepath.Base(r.Dir), process.RunDirPrefix)
	if inRunDir { // kill attached runs first, or they would report the servers' exits as crashes
		if err := process.EndMarked(r.Dir); err != nil {
			return err
		}
	}
	for _, server := range slices.Backward(r.Servers) { // kill the API server before etcd
		if err := server.Kill(); err != nil {
			return err
		}
	}
	if inRunDir {
		if err := errors.Join(process.EndMarked(r.Dir), killRecordedProcesses(r.Dir)); err != nil {
			return err
		}
	}
	if kubeconfigPointsToLab(r) {
		if err := os.Remove(r.Kubeconfig); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if inRunDir {
		if err := os.RemoveAll(r.Dir); err != nil {
			return err
		}
	}
	return os.Remove(s.statePath())
}

// killRecordedProcesses kills the processes that the run directory lists, and waits until they are gone.
func killRecordedProcesses(runDir string) error {
	b, err := os.ReadFile(filepath.Join(runDir, process.RecordFile))
	if err != nil {
		return nil //nolint:nilerr // a sweep was faster
	}
	var r process.Record
	if err := json.Unmarshal(b, &r); err != nil {
		return nil //nolint:nilerr // it goes with the folder, and nothing that it could name outlives the servers
	}
	var errs []error
	for _, p := range r.Processes {
		errs = append(errs, p.Kill())
	}
	return errors.Join(errs...)
}

func kubeconfigPointsToLab(r *Running) bool {
	b, err := os.ReadFile(r.Kubeconfig)
	return err == nil && strings.Contains(string(b), r.URL)
}

// read returns the content of the lab's state file, or nil if there is no such file.
func (s stateFiles) read() (*Running, error) {
	b, err := os.ReadFile(s.statePath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var r Running
	if err := json.Unmarshal(b, &r); err != nil {
		return nil, fmt.Errorf("the state file of the lab %q (%s) is damaged: stop its kube-apiserver and etcd manually and remove the file: %w", s.name, s.statePath(), err)
	}
	return &r, nil
}
