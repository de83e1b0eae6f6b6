// Package controlplane runs etcd and kube-apiserver processes, and leases the API servers to checks.
package controlplane

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/certificates"
)

// APIServer is a kube-apiserver process with its own Service CIDRs and node port range. Its methods are safe for concurrent use.
type APIServer struct {
	Version  programs.Version
	Binaries *programs.Binaries
	dir      *process.RunDir
	Etcd     *Etcd
	Ranges   apiservers.Ranges
	Detached bool
	// Reach is the address at which nodes reach the server. Without nodes it is the zero value, and the server listens only on loopback.
	Reach netip.Addr

	serverDir    string // the subdirectory of dir that holds this server's files
	etcdPrefix   string
	featureGates map[string]bool
	Port         int
	token        string
	ca           *certificates.Authority
	Client       *apiservers.Client

	mu         sync.Mutex
	Process    *process.Process
	restarting bool // the process is down on purpose
}

// advertiseAddress returns a documentation address (RFC 5737, RFC 3849) for the endpoints of the "kubernetes" Service. kube-apiserver rejects
// a loopback address, and cannot pick an address itself on a machine without a default route.
func advertiseAddress(primary netip.Prefix) string {
	if primary.Addr().Is6() {
		return "2001:db8::1"
	}
	return "192.0.2.1"
}

// StartAPIServer starts kube-apiserver and waits until it is ready and can allocate cluster IPs. If onWritable is not nil, it is called
// as soon as the server accepts writes, which is about a second earlier. StartAPIServer also waits for onWritable to return.
func StartAPIServer(
	ctx context.Context, v programs.Version, b *programs.Binaries, d *process.RunDir, ca *certificates.Authority, e *Etcd, r apiservers.Ranges, reach netip.Addr, detached bool, onWritable func(*APIServer) error,
) (*APIServer, error) {
	home, err := os.MkdirTemp(d.Path, "apiserver-")
	if err != nil {
		return nil, err
	}
	s := &APIServer{
		Version: v, Binaries: b, dir: d, Etcd: e, Ranges: r, Reach: reach, Detached: detached,
		serverDir: home, etcdPrefix: "/" + filepath.Base(home), token: rand.Text(), ca: ca,
	}
	return s, s.start(ctx, onWritable)
}

// startPeerServer starts a further kube-apiserver that shares the etcd data of s, but has the given feature gates.
func (s *APIServer) startPeerServer(ctx context.Context, gates map[string]bool) (*APIServer, error) {
	home, err := os.MkdirTemp(s.dir.Path, "apiserver-")
	if err != nil {
		return nil, err
	}
	a := &APIServer{
		Version: s.Version, Binaries: s.Binaries, dir: s.dir, Etcd: s.Etcd, Ranges: s.Ranges, Reach: s.Reach, Detached: s.Detached,
		serverDir: home, etcdPrefix: s.etcdPrefix, featureGates: gates, token: rand.Text(), ca: s.ca,
	}
	if err := a.start(ctx, nil); errors.Is(err, process.ErrGate) {
		os.RemoveAll(home) // if this fails, the files are removed later with the lab's directory
		return nil, apiservers.GatesRejected(s.Binaries.Version, gates)
	} else if err != nil {
		return nil, err
	}
	return a, nil
}

// start writes the server's credentials and starts it on a free port.
func (s *APIServer) start(ctx context.Context, onWritable func(*APIServer) error) error {
	if err := s.writeCredentials(); err != nil {
		return err
	}
	for range attempts {
		ports, err := freePorts(1)
		if err != nil {
			return err
		}
		s.Port = ports[0]
		s.Client, err = apiservers.NewClient(candidate.Access{URL: "https://" + Loopback(s.Port), CA: s.ca.PEM, Token: s.token})
		if err != nil {
			return err
		}
		if err = s.startProcess(ctx); err == nil {
			err = s.waitUntilUsable(ctx, onWritable)
		}
		if err == nil {
			return nil
		}
		s.Client.Close()
		if !errors.Is(err, process.ErrPortTaken) {
			return fmt.Errorf("start kube-apiserver %s for %s: %w", s.Binaries.Version, s.Ranges, err)
		}
	}
	return fmt.Errorf("start kube-apiserver %s for %s: %w", s.Binaries.Version, s.Ranges, process.ErrPortTaken)
}

// APIServerNames are the DNS names in an API server's serving certificate.
var APIServerNames = []string{"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local"}

func (s *APIServer) writeCredentials() error {
	addresses := []netip.Addr{netip.MustParseAddr("127.0.0.1"), s.Ranges.KubernetesService()}
	if s.Reach.IsValid() {
		addresses = append(addresses, s.Reach)
	}
	cert, key, err := s.ca.Serving(APIServerNames, addresses...)
	if err != nil {
		return err
	}
	signing, public, err := certificates.NewSigningKey()
	if err != nil {
		return err
	}
	for name, content := range map[string][]byte{
		"tls.crt": cert, "tls.key": key, "sa.key": signing, "sa.pub": public,
		"tokens.csv": []byte(s.token + ",admin,admin,system:masters\n"),
	} {
		if err := os.WriteFile(filepath.Join(s.serverDir, name), content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// Args returns the server's command-line flags.
func (s *APIServer) Args() []string {
	file := func(name string) string { return filepath.Join(s.serverDir, name) }
	bind, advertise := "127.0.0.1", advertiseAddress(s.Ranges.Primary)
	if s.Reach.IsValid() {
		bind, advertise = "0.0.0.0", s.Reach.String() // safe, because only the lab's nodes can reach this network namespace
		if s.Reach.Is6() {
			bind = "::" // also accepts IPv4 connections
		}
	}
	flags := fullAPIFlags()
	if !s.Reach.IsValid() && !s.Detached && !s.Binaries.Servers.Replaced() { // only API checks use this server
		flags = apiservers.ServicesOnly(s.Version.Minor)
	}
	flags = append(flags,
		"--etcd-servers="+s.Etcd.endpoint,
		"--etcd-prefix="+s.etcdPrefix,
		"--service-cluster-ip-range="+s.Ranges.String(),
		"--service-node-port-range="+s.Ranges.NodePorts.String(),
		"--bind-address="+bind,
		fmt.Sprintf("--secure-port=%d", s.Port),
		"--advertise-address="+advertise,
		"--cert-dir="+s.serverDir,
		"--tls-cert-file="+file("tls.crt"),
		"--tls-private-key-file="+file("tls.key"),
		"--token-auth-file="+file("tokens.csv"),
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file="+file("sa.pub"),
		"--service-account-signing-key-file="+file("sa.key"),
		// The test run is the only client, so fair queuing would only slow it down.
		"--enable-priority-and-fairness=false",
		"--max-requests-inflight=3000",
		"--max-mutating-requests-inflight=1000",
		"--profiling=false",
		"--v=1",
	)
	if s.Reach.IsValid() { // make the API server reach kubelets by IP, because node names do not resolve
		flags = append(flags, "--kubelet-preferred-address-types=InternalIP")
	}
	userFlags := s.Binaries.Servers.APIServerFlags
	return slices.Concat(flags, apiservers.GateFlags(s.Version.Minor, s.featureGates, userFlags), userFlags)
}

// waitUntilUsable waits until the server is usable, and runs onWritable concurrently. It kills the server if the wait or the callback fails.
func (s *APIServer) waitUntilUsable(ctx context.Context, onWritable func(*APIServer) error) error {
	served := make(chan error, 1)
	go func() {
		if onWritable == nil {
			served <- nil
			return
		}
		served <- onWritable(s)
	}()
	err := errors.Join(s.pollUntil(ctx, s.checkUsable), <-served)
	if err != nil {
		s.killProcess()
	}
	return err
}

// startProcess starts the process on s.Port and waits until it accepts writes.
func (s *APIServer) startProcess(ctx context.Context) error {
	path, args := s.Binaries.APIServer()
	p, err := process.Start(process.Command{
		Name: string(programs.APIServer), Path: path, Args: append(args, s.Args()...), Log: s.serverDir + ".log", Detached: s.Detached, Foreign: s.Binaries.Servers.Replaced(),
		Environment: s.dir.Mark(),
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.Process = p
	s.mu.Unlock()
	if err = s.dir.Add(p); err == nil {
		err = s.pollUntil(ctx, s.Client.Writable)
	}
	if err != nil {
		p.Kill()
		s.dir.Forget(p)
	}
	return err
}

// pollUntil polls condition until it returns nil. It fails if the process exits or StartTimeout passes.
func (s *APIServer) pollUntil(ctx context.Context, condition func(context.Context) error) error {
	s.mu.Lock()
	p := s.Process
	s.mu.Unlock()
	ctx, cancel := context.WithTimeoutCause(ctx, StartTimeout, fmt.Errorf("not ready after %s", StartTimeout))
	defer cancel()
	// Cancel any request in flight when the process exits.
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		select {
		case <-p.Done:
			stop()
		case <-ctx.Done():
		}
	}()
	var last error
	for {
		if last = condition(ctx); last == nil {
			return nil
		}
		select {
		case <-p.Done:
			return p.StartError()
		case <-ctx.Done():
			if !p.Alive() {
				return p.StartError()
			}
			return fmt.Errorf("wait for kube-apiserver: %w (last response: %w; its log ends with: %s)", context.Cause(ctx), last, p.LogTail(3))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (s *APIServer) checkUsable(ctx context.Context) error {
	return s.Client.Usable(ctx, s.Version.ServiceCIDRAPI())
}

// Reset implements apiservers.Server.
func (s *APIServer) Reset(ctx context.Context) error {
	return s.Client.Reset(ctx, s.Version.ServiceCIDRAPI())
}

// Alive returns nil if the server and its etcd are running. Otherwise the error describes the exit.
func (s *APIServer) Alive() error {
	s.mu.Lock()
	p, restarting := s.Process, s.restarting
	s.mu.Unlock()
	if !s.Etcd.Process.Alive() {
		return s.Etcd.Process.DiedError()
	}
	if !p.Alive() && !restarting {
		return p.DiedError()
	}
	return nil
}

// Restart kills the server and starts it again on the same port and storage.
func (s *APIServer) Restart(ctx context.Context) error {
	s.setRestarting(true)
	defer s.setRestarting(false)
	s.killProcess()
	s.Client.Close()
	err := s.startProcess(ctx)
	if err == nil {
		err = s.waitUntilUsable(ctx, nil)
	}
	if err != nil {
		return fmt.Errorf("restart kube-apiserver: %w", err)
	}
	return nil
}

func (s *APIServer) setRestarting(b bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.restarting = b
}

func (s *APIServer) killProcess() {
	s.mu.Lock()
	p := s.Process
	s.mu.Unlock()
	p.Kill()
	s.dir.Forget(p)
}

// Stop kills the server and removes its files, except for the log.
func (s *APIServer) Stop() {
	s.killProcess()
	s.Client.Close()
	os.RemoveAll(s.serverDir) // if this fails, the files are removed later with the lab's directory
}
