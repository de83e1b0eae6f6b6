package standing

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

// A persistent lab with nodes is a daemon: this program, re-executed in its own namespaces. It runs all components
// until it gets a signal. Up starts the daemon, and passes it a listener in the host's network namespace, through which the
// host reaches the API server.

// daemonConfig is the configuration that the daemon reads from its standard input.
type daemonConfig struct {
	Version, BinDir, CacheDir string
	Proxy                     dataplane.ProxyOptions
	Servers                   programs.ServerOptions
	ServiceCIDRs              []netip.Prefix
	DualStack                 bool
	NodePorts                 string
	Nodes                     int
	// URL is the API server's URL in the host's network namespace.
	URL string
}

// daemonReply is the message that the daemon writes to its standard output once everything is running or startup has failed.
type daemonReply struct {
	Running *Running
	Access  candidate.Access
	Error   string
}

// daemonConfirmation is the message with which the function Up tells the daemon to keep running. Without that message, the daemon stops
// when its parent exits.
const daemonConfirmation = "stay"

// daemonListenerFD is the file descriptor under which the daemon inherits the TCP listener through which the host reaches the API server.
const daemonListenerFD = 3

// startDaemon starts the daemon and writes the lab's state file.
func startDaemon(ctx context.Context, labState stateFiles, o UpOptions) (*Running, error) {
	for _, p := range o.Request.ServiceCIDRs {
		if r := network.Overlapping(p); r.IsValid() {
			return nil, fmt.Errorf("the Service CIDR %s overlaps with %s, which the lab uses for nodes or pods: choose another", p, r)
		}
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	defer listener.Close() // the daemon has a duplicate of the descriptor
	file, err := listener.File()
	if err != nil {
		return nil, err
	}
	defer file.Close()

	cmd := isolation.Command(os.Args[1:], isolation.StayMark)
	cmd.SysProcAttr.Pdeathsig, cmd.SysProcAttr.Setsid = 0, true
	cmd.ExtraFiles, cmd.Stderr = []*os.File{file}, os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the lab in namespaces: %w", err)
	}
	confirmed := false
	defer func() {
		if !confirmed {
			in.Close() // on end of input, the daemon cleans up and exits
			waitOrKill(cmd.Process, cmd.Wait)
		}
	}()
	encoder := json.NewEncoder(in)
	job := daemonConfig{
		Version: o.Version, BinDir: o.BinDir, CacheDir: o.CacheDir, Proxy: o.Proxy, Servers: o.Servers,
		ServiceCIDRs: o.Request.ServiceCIDRs, DualStack: o.Request.DualStack, NodePorts: o.Request.NodePorts, Nodes: o.Nodes,
		URL: "https://" + listener.Addr().String(),
	}
	if err := encoder.Encode(job); err != nil {
		return nil, fmt.Errorf("start the lab in namespaces: %w", err)
	}
	reply, err := readDaemonReply(ctx, out)
	if err != nil {
		return nil, err
	}
	run := reply.Running
	run.Name = labState.name
	if o.Kubeconfig != "" {
		run.Kubeconfig = o.Kubeconfig
	}
	err = errors.Join(labState.write(run), writeKubeconfig(run, reply.Access))
	if err == nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		err = encoder.Encode(daemonConfirmation)
	}
	if err != nil {
		return nil, errors.Join(err, labState.stopAndRemoveLab(run))
	}
	confirmed = true
	go func() { _ = cmd.Wait() }() // reaps the daemon if it exits before this process
	return run, nil
}

func readDaemonReply(ctx context.Context, from io.Reader) (*daemonReply, error) {
	type decoded struct {
		reply daemonReply
		err   error
	}
	result := make(chan decoded, 1)
	go func() {
		var h decoded
		h.err = json.NewDecoder(from).Decode(&h.reply)
		result <- h
	}()
	select {
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case h := <-result:
		switch {
		case h.err != nil:
			return nil, fmt.Errorf("the lab exited during startup: %w", h.err)
		case h.reply.Error != "":
			return nil, errors.New(h.reply.Error)
		}
		return &h.reply, nil
	}
}

// waitOrKill waits for a process to clean up and exit, and kills it after 30 seconds. A later process.Sweep removes any leftovers.
func waitOrKill(p *os.Process, wait func() error) {
	late := time.AfterFunc(30*time.Second, func() { _ = p.Kill() })
	defer late.Stop()
	_ = wait() // the exit is expected, so its status does not matter
}

// Stay is the daemon's main function. It starts the lab, runs it until a signal arrives, and returns the exit code.
func Stay(prepareErr error) (code int) {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // otherwise a write to a closed pipe would kill the daemon before its cleanup
	_ = os.Setenv(isolation.Variable, "1")                  // replaces StayMark, so that a child process does not act as a daemon too
	decoder, encoder := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var job daemonConfig
	if err := errors.Join(prepareErr, decoder.Decode(&job)); err != nil {
		_ = encoder.Encode(daemonReply{Error: err.Error()})
		return 1
	}
	go func() {
		var word string
		if decoder.Decode(&word) != nil || word != daemonConfirmation {
			cancel()
		}
	}()
	reply, l, err := startLabInDaemon(ctx, &job)
	if err != nil {
		reply = &daemonReply{Error: err.Error()}
	}
	if l != nil {
		defer l.Close(context.Background())
	}
	if encoder.Encode(reply) != nil || err != nil {
		return 1
	}
	<-ctx.Done()
	return 0
}

// workloadControllers lists the controllers that a persistent lab adds, so that Deployments get pods and deletions cascade.
const workloadControllers = "deployment-controller,replicaset-controller,statefulset-controller,garbage-collector-controller,namespace-controller"

// startLabInDaemon starts the lab, forwards connections from the host to its API server, and starts running the pods that users create. The caller must close a
// non-nil lab, even after an error.
func startLabInDaemon(ctx context.Context, job *daemonConfig) (*daemonReply, *lab.Lab, error) {
	own, err := describeProcessNetworkNamespace()
	if err != nil {
		return nil, nil, err
	}
	l, err := lab.New(ctx, lab.Options{Version: job.Version, BinDir: job.BinDir, CacheDir: job.CacheDir, Proxy: job.Proxy, Servers: job.Servers, DataPlane: true})
	if err != nil {
		return nil, nil, err
	}
	r, err := apiservers.ParseRanges(candidate.Request{ServiceCIDRs: job.ServiceCIDRs, DualStack: job.DualStack, NodePorts: job.NodePorts}, l.Version)
	if err != nil {
		return nil, l, err
	}
	c := dataplane.Cluster{Ranges: r, Controllers: dataplane.EndpointControllers + "," + workloadControllers}
	for i := range job.Nodes {
		c.Zones = append(c.Zones, dataplane.SharedZones[i%len(dataplane.SharedZones)])
	}
	if l.World, err = l.StartWorld(ctx, c); err != nil {
		return nil, l, err
	}
	w := l.World
	if err := errors.Join(w.MakeClientsNamespace(ctx), w.GiveDNS(ctx), dataplane.StartKubelets(w), dataplane.StartPodAgent(ctx, w), startControlServer(l), w.Alive()); err != nil {
		return nil, l, err
	}
	listener, err := net.FileListener(os.NewFile(daemonListenerFD, "listener"))
	if err != nil {
		return nil, l, err
	}
	access := w.Server.Client.Access
	go forwardConnections(listener.(*net.TCPListener), strings.TrimPrefix(access.URL, "https://"))

	run := &Running{
		Version: l.Binaries.Version, URL: job.URL, NodePorts: r.NodePorts.String(), Dir: l.Dir.Path, Kubeconfig: l.Dir.File("kubeconfig"),
		Network: own, Servers: []process.Identity{process.Self()}, ServiceCIDRs: r.List(), Path: w.Path, NodesKubeconfig: w.Kubeconfig,
		Proxy: cmp.Or(l.Proxy.Command, l.Describe().Components["proxy"]),
	}
	for _, p := range []*process.Process{l.Etcd.Process, w.Server.Process, w.Controllers.Process(), w.Balancers} {
		if p != nil {
			run.Servers = append(run.Servers, p.Identity())
		}
	}
	for _, n := range w.Shared {
		run.Nodes = append(run.Nodes, n.Described())
	}
	access.URL = job.URL
	return &daemonReply{Running: run, Access: access}, l, redirectStderr(l.Dir.File("lab.log"))
}

// describeProcessNetworkNamespace describes this process's network namespace, so that other processes can enter it while this process runs. Call it
// before any thread enters another namespace.
func describeProcessNetworkNamespace() (*dataplane.Place, error) {
	fd, err := unix.Open("/proc/self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0) // never closed, because other processes open it through /proc
	if err != nil {
		return nil, fmt.Errorf("open the network namespace: %w", err)
	}
	inode, err := dataplane.NamespaceInode(fd)
	return &dataplane.Place{Name: "the lab", Descriptor: fd, Inode: inode}, err
}

// redirectStderr redirects standard error to a file, because the daemon outlives its parent.
func redirectStderr(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Dup3(int(f.Fd()), int(os.Stderr.Fd()), 0)
}
