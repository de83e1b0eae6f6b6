// Package workload has several clients create, update and delete Services at the same time, and records the history of their operations.
// Package history decides whether that is linearizable.
package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
	"github.com/service-conformance/conformance/internal/model/history"
)

const (
	// addedCIDR is that of a ServiceCIDR object that comes and goes.
	addedCIDR = "10.96.33.0/29"
	// clientCount is how many clients send requests at the same time, and maxOperations how many requests they send together at most.
	clientCount, maxOperations = 6, 1800
	// maxDuration bounds how long they do so where requests take their time.
	maxDuration = 10 * time.Second
	// searchLimit bounds how long it takes to decide about one address, node port or Service.
	searchLimit = 20 * time.Second
)

// Record runs a workload, whose clients take turns among the servers.
func Record(ctx context.Context, workload func(*check.ControlPlane) *Workload, servers ...*check.ControlPlane) *Run {
	ginkgo.GinkgoHelper()
	s := newRun(ctx, workload, servers...)
	s.execute(ctx, func() {})
	return s
}

// RecordWithRestart is Record that kills and restarts the first server halfway.
func RecordWithRestart(ctx context.Context, workload func(*check.ControlPlane) *Workload, servers ...*check.ControlPlane) *Run {
	ginkgo.GinkgoHelper()
	s := newRun(ctx, workload, servers...)
	s.execute(ctx, func() { s.restart(ctx) })
	return s
}

// Run records what several clients do at the same time. Each Service is changed by the client that created it, and read by all. So a request that is refused has
// held nothing for a moment, and a conflict is with somebody whose request was accepted.
type Run struct {
	*Workload
	servers []*check.ControlPlane
	began   time.Time
	latest  atomic.Int64 // the latest moment that was read
	took    time.Duration
	sent    int

	requests atomic.Int64 // that clients have begun
	died     atomic.Int64 // those without a response
	full     atomic.Int64 // those of which the response says that nothing is free
	lower    atomic.Int64 // those that were given something of the lower band by choice of the server
	mu       sync.Mutex
	history  history.History
	names    []string // of Services that have been created
	down     []window // when the first server was not there
	// settled is how old a Service is that is given an address. kube-apiserver may take the address away from one that was created in the same second: that is another
	// requirement, AllocUpgradeSecondaryUnique.
	settled time.Duration
	watched bool          // whether the candidate has IPAddress objects
	objects []object      // what became of them
	another chan struct{} // has something when there may be more of them
}

// window is a time between two moments: of a server that is not there, or of a request. It has not ended while its end is Never.
type window struct{ from, to time.Duration }

// newRun makes the run of clients that use the servers in turn.
func newRun(ctx context.Context, what func(*check.ControlPlane) *Workload, servers ...*check.ControlPlane) *Run {
	ginkgo.GinkgoHelper()
	cp := servers[0]
	for _, f := range []string{spec.FeatureDryRun, spec.FeatureExternalName} { // so that the report lists them whatever the seed
		cp.Claims(f)
	}
	s := &Run{Workload: what(cp), servers: servers}
	if s.further && cp.Has(spec.ManageServiceCIDRs) {
		cp.Claims(spec.FeatureServiceCIDR)
	}
	s.history.Initially = s.initially(ctx, cp)
	// Dynamic allocation may look for free addresses in a copy of what is stored, which follows within this time. That of the reference is faster.
	s.history.Lag = 5 * time.Millisecond
	if !cp.Has(spec.VirtualClock) {
		s.history.Lag, s.settled = ranges.ReuseLag, 2*time.Second
	}
	s.began = time.Now()
	s.watchObjects(ctx)
	return s
}

// named reports whether clients name a register.
func (s *Run) named(register string) bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool { return slices.Contains(p.named, register) })
}

// now is a moment since the run began. What happens after it has a later moment, whichever processor reads its clock.
func (s *Run) now() time.Duration {
	for {
		latest := s.latest.Load()
		now := max(int64(time.Since(s.began)), latest+1)
		if s.latest.CompareAndSwap(latest, now) {
			return time.Duration(now)
		}
	}
}

// execute lets the clients send their requests, and do what happens when half of them have been sent. Afterwards it deletes what there is, and names all that can be named.
func (s *Run) execute(ctx context.Context, meanwhile func()) {
	ginkgo.GinkgoHelper()
	clients := make([]*client, clientCount)
	for i := range clients {
		clients[i] = &client{Run: s, id: i, server: i % len(s.servers), random: rand.New(rand.NewPCG(s.servers[0].Rand().Uint64(), 0))}
	}
	begun := s.now()
	half := make(chan struct{})
	turn := sync.OnceFunc(func() { close(half) })
	check.Concurrently(clientCount+1, func(i int) {
		if i == clientCount {
			select {
			case <-half:
				meanwhile()
			case <-ctx.Done():
			}
			return
		}
		defer turn() // if a client fails, nobody waits for it
		for ctx.Err() == nil && s.now()-begun-s.downTime() < maxDuration {
			n := s.requests.Add(1)
			if n >= maxOperations/2 || s.now()-begun > maxDuration/2 {
				turn()
			}
			if n > maxOperations {
				return
			}
			clients[i].step(ctx)
		}
	})
	s.took, s.sent = s.now()-begun, len(s.history.Operations)
	check.Concurrently(clientCount, func(i int) { clients[i].cleanUp(ctx) })
	clients[0].removeCIDR(ctx)
	for _, p := range s.pools {
		alone := s.states[slices.IndexFunc(s.states, func(f *state) bool { return f.named == p })]
		for i, register := range p.named {
			if s.history.Initially[register] == history.Free {
				last := clients[i%len(clients)]
				last.create(ctx, alone, register)
				last.cleanUp(ctx)
			}
		}
	}
}

// restart kills the first server and starts it again.
func (s *Run) restart(ctx context.Context) {
	ginkgo.GinkgoHelper()
	s.mu.Lock()
	s.down = append(s.down, window{s.now(), history.Never})
	s.mu.Unlock()
	s.servers[0].Restart(ctx)
	s.mu.Lock()
	s.down[len(s.down)-1].to = s.now()
	s.mu.Unlock()
}

// wasDown reports whether the first server was not there at a moment of an operation.
func (s *Run) wasDown(from, to time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.down, func(w window) bool { return w.from <= to && from <= w.to })
}

// downTime is how long the first server was not there.
func (s *Run) downTime() (sum time.Duration) {
	now := s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.down {
		sum += min(w.to, now) - w.from
	}
	return sum
}

// add puts an operation into the history.
func (s *Run) add(o *history.Operation, effects ...history.Effect) {
	o.Effects = effects
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history.Operations = append(s.history.Operations, *o)
}

// mayLeak notes registers that may be held by a request that was lost.
func (s *Run) mayLeak(from time.Duration, registers ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range registers {
		s.history.Clouds = append(s.history.Clouds, history.Cloud{Register: r, From: from})
	}
}

// service is the register of a Service.
func service(name string) string { return servicePrefix + name }

const servicePrefix = "Service "

// together stands between those that hold something at the same time, and between what one holds.
const together = " and "

// impossible is an effect that no order explains: the response says something that is never so.
func impossible(register string) history.Effect { return history.See(register, "an impossible state") }

// stateOf is the value of the register of a Service that holds something.
func (s *Run) stateOf(holds []string) string {
	if len(holds) == 0 {
		return s.without
	}
	return strings.Join(holds, together)
}

// stored is the state of a Service that was read.
func (s *Run) stored(svc *corev1.Service) string { return s.stateOf(s.holds(svc)) }

// describeResponse is what a reader sees of a response.
func (s *Run) describeResponse(a check.Response) string {
	switch {
	case a.Status != nil && a.Status.Status == metav1.StatusFailure:
		return fmt.Sprintf("%d %s: %s", a.Code, a.Status.Reason, a.Status.Message)
	case a.Service != nil:
		return fmt.Sprintf("%d, %s", a.Code, s.stored(a.Service))
	}
	return fmt.Sprint(a.Code)
}

// path is where a Service, or all of them, are found.
func (s *Run) path(name string) string { return strings.TrimSuffix(s.servers[0].Path(name), "/") }
