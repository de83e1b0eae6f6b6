// Package agent is the program in the test pods of a real cluster. It runs backends, which respond with the
// pod's identity, and a prober. A run controls an agent over HTTP, through the API server's pod proxy. Start at Run and Client. One
// request carries a whole batch of probes, so that no probe needs its own process in the pod.
//
// The control server serves these endpoints:
//
//   - GET PathReadyz: 200 or 503, for the pod's readiness probe; GET PathLivez: 200. They need no token.
//   - POST PathReady {"ready":true}: sets the status of PathReadyz.
//   - POST PathKill: closes the backends. Their ports then refuse connections, and established connections are reset.
//   - POST PathListen, a list of candidate.PodPort: closes the backends likewise, and listens on these ports instead.
//   - POST PathProbe?lease=ID, a list of candidate.Probe: sends them from this pod, concurrently, and returns a list of outcomes for each probe.
//     A connection that a probe keeps open by name belongs to the lease, which identifies one check's use of the agent.
//   - POST PathResolve {"domain":"cluster.local","questions":[…]}: asks the first name server of the pod, and returns a list of
//     candidate.Resolution. The default domain comes from the pod's search list. A question with "from" is resolved through the search list.
//     One with "direct" goes to the address in the field of that name, beside "domain".
//   - POST PathEnviron: returns the environment of the agent, a list of "NAME=value", sorted.
//   - POST PathServe?lease=ID {"pod":{…},"gateway":"node","ports":[…]}: starts a backend that identifies itself as this pod, and returns its addresses and
//     ports. Only an agent outside the cluster supports this. POST PathKillHosted?lease=ID {"namespace":"…","name":"…"} closes it.
//   - POST PathEnd?lease=ID: closes the connections and hosted backends of a lease.
//   - POST PathConnect: returns 101, so that a proxy in between passes the rest of the connection on unread. Further commands follow on it.
//   - POST PathExit: ends the agent.
//
// A command with ?request=SENDER.NUMBER runs at most once. If it is sent again, with PathAgain before its path, it gets the reply
// to the first request, or 410 if that is no longer known.
//
// Every POST must carry the run's token in TokenHeader. A rejected request gets a status code and {"error":"why"}. The code is 400 for
// a malformed request, 401 for a token that is missing or wrong, 404, or 405. It is 413 for a request that is too
// large, and 500 if the command fails in this pod.
package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/traffic"
)

// Timeouts of the control server. There is no write timeout, because a request lasts as long as its probes.
const (
	requestTimeout  = 30 * time.Second // for reading a request
	idleTimeout     = 5 * time.Minute
	shutdownTimeout = 5 * time.Second
)

// Threads is the GOMAXPROCS of an agent's process. The agent mostly waits for packets, and with more threads it would spend much of its CPU time
// waking them.
const Threads = 1

// agent is a running agent. Its methods are safe for concurrent use.
type agent struct {
	tokenDigest              string
	clientAddressesByGateway map[string][]netip.Addr
	pod                      candidate.PodName
	resolvConf               func() (resolvConf, error) // returns the pod's DNS configuration
	ready                    atomic.Bool
	exit                     func() // closes exitRequested; safe to call more than once
	exitRequested            chan struct{}
	replyCache               replyCache

	mu             sync.Mutex
	backend        *traffic.Server                                  // nil if the pod is only a client
	probers        map[string]*traffic.Prober                       // keyed by lease ID
	hostedBackends map[string]map[candidate.PodName]*traffic.Server // keyed by lease ID
	sourcePorts    traffic.Ports
}

// Run runs an agent until it receives PathExit or the context ends. The backends start before the control server. An
// error means that a port could not be opened or served. Signals are left to the caller, because a terminating pod gets
// SIGTERM and must keep serving until it is killed.
func Run(ctx context.Context, config Config) error {
	a, err := startAgent(config)
	if err != nil {
		return err
	}
	defer a.close()
	listener, err := net.Listen("tcp", ":"+strconv.Itoa(config.Control)) //nolint:gosec // a run reaches the agent at any address of its pod
	if err != nil {
		return fmt.Errorf("open the control port: %w", err)
	}
	return a.serve(ctx, listener)
}

// Serve is like Run, but serves the control API on the given listener instead of the port Config.Control.
func Serve(ctx context.Context, config Config, listener net.Listener) error {
	a, err := startAgent(config)
	if err != nil {
		return err
	}
	defer a.close()
	return a.serve(ctx, listener)
}

func startAgent(config Config) (*agent, error) {
	a := &agent{tokenDigest: config.TokenDigest, pod: config.Pod, clientAddressesByGateway: config.Outside, resolvConf: readPodResolvConf, exitRequested: make(chan struct{}), probers: map[string]*traffic.Prober{}, hostedBackends: map[string]map[candidate.PodName]*traffic.Server{}}
	a.exit = sync.OnceFunc(func() { close(a.exitRequested) })
	a.ready.Store(!config.Unready)
	if len(config.Ports) == 0 {
		return a, nil
	}
	if err := a.restartBackends(config.Ports); err != nil {
		return nil, err
	}
	return a, nil
}

// restartBackends replaces the backends, and so resets their connections.
func (a *agent) restartBackends(ports []candidate.PodPort) (err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.backend != nil {
		a.backend.Close()
	}
	a.backend, err = traffic.Serve(a.pod, ports, nil)
	return err
}

// serve runs the control server until PathExit is requested or the context ends, and closes the listener.
func (a *agent) serve(ctx context.Context, listener net.Listener) error {
	requests, cancelRequests := context.WithCancel(ctx)
	defer cancelRequests()
	server := &http.Server{
		Handler: a, ReadHeaderTimeout: requestTimeout, IdleTimeout: idleTimeout,
		BaseContext: func(net.Listener) context.Context { return requests },
	}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return fmt.Errorf("serve the control port: %w", err)
	case <-a.exitRequested:
	case <-ctx.Done():
	}
	cancelRequests() // running probes end with the result Broken, and the clients still get their HTTP responses
	shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if err := server.Shutdown(shutdownCtx); errors.Is(err, context.DeadlineExceeded) {
		server.Close()
	}
	return nil
}

func (a *agent) close() {
	a.closeBackends()
	a.mu.Lock()
	defer a.mu.Unlock()
	for lease := range a.hostedBackends {
		a.closeHostedBackends(lease)
	}
	for lease, p := range a.probers {
		p.Close()
		delete(a.probers, lease)
	}
}

// closeBackends closes the backends. It may be called more than once.
func (a *agent) closeBackends() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.backend != nil {
		a.backend.Close()
	}
}

func (a *agent) prober(lease string) *traffic.Prober {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.probers[lease]
	if p == nil {
		p = &traffic.Prober{Ports: &a.sourcePorts}
		a.probers[lease] = p
	}
	return p
}

// endLease closes the connections and backends that were opened under the given lease ID, which identifies one check's use of the agent.
func (a *agent) endLease(lease string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closeHostedBackends(lease)
	if p := a.probers[lease]; p != nil {
		p.Close()
		delete(a.probers, lease)
	}
}

// send sends probes concurrently from this pod. The kernel chooses the source address, except for external clients.
func (a *agent) send(ctx context.Context, lease string, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	sources := make([]netip.Addr, len(probes))
	for i, probe := range probes {
		if probe.From.Gateway == "" {
			continue
		}
		var err error
		if sources[i], err = a.externalClientAddress(probe.From, probe.To.Addr()); err != nil {
			return nil, err
		}
	}
	p := a.prober(lease)
	outcomes := make([][]candidate.Outcome, len(probes))
	var sent sync.WaitGroup
	for i, probe := range probes {
		sent.Go(func() { outcomes[i] = p.Send(ctx, nil, probe, sources[i]) })
	}
	sent.Wait()
	return outcomes, nil
}

// externalClientAddress returns the address of an external client, in the IP family of the destination.
func (a *agent) externalClientAddress(from candidate.Client, to netip.Addr) (netip.Addr, error) {
	left := from.Address
	for _, address := range a.clientAddressesByGateway[from.Gateway] {
		if address.Is4() != to.Unmap().Is4() {
			continue
		}
		if left == 0 {
			return address, nil
		}
		left--
	}
	return netip.Addr{}, statusErrorf(http.StatusBadRequest, "this agent has no client %d of the family of %s with the gateway %q", from.Address, to, from.Gateway)
}

// defaultDomain is the cluster domain that nearly every cluster uses.
const defaultDomain = "cluster.local"

// resolve sends all questions concurrently to the pod's name server. An empty domain defaults to the cluster domain in the pod's resolv.conf.
func (a *agent) resolve(ctx context.Context, domain, direct string, questions []candidate.Question) ([]candidate.Resolution, error) {
	pod, err := a.resolvConf()
	if err != nil {
		return nil, err
	}
	domain = cmp.Or(strings.Trim(domain, "."), strings.Trim(pod.domain, "."), defaultDomain)
	results := make([]candidate.Resolution, len(questions))
	errs := make([]error, len(questions))
	var asked sync.WaitGroup
	for i, q := range questions {
		server := pod.server
		if q.Direct {
			server = cmp.Or(direct, server)
		}
		asked.Go(func() {
			results[i], errs[i] = traffic.Search(q, pod.searchList, domain, func(q candidate.Question) (candidate.Resolution, error) {
				return traffic.Ask(ctx, server, domain+".", q)
			})
			results[i].Domain = domain
		})
	}
	asked.Wait()
	return results, errors.Join(errs...)
}
