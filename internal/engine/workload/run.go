// Package workload has several clients create, update and delete Services concurrently, and records their operations.
// Package history checks whether the recorded history is linearizable. Start at Record and Run.Validate.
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
	// addedCIDR is the CIDR of a ServiceCIDR that one client repeatedly creates and deletes.
	addedCIDR = "10.96.33.0/29"
	// clientCount is how many clients send requests at the same time, and maxOperations how many requests they send together at most.
	clientCount, maxOperations = 6, 1800
	// maxDuration ends the workload early on a slow server.
	maxDuration = 10 * time.Second
	// searchTimeLimit bounds the linearizability search for one address, node port or Service.
	searchTimeLimit = 20 * time.Second
)

// Record runs a workload and returns its history. The clients are spread over the servers.
func Record(ctx context.Context, workload func(*check.ControlPlane) *Workload, servers ...*check.ControlPlane) *Run {
	ginkgo.GinkgoHelper()
	s := newRun(ctx, workload, servers...)
	s.execute(ctx, func() {})
	return s
}

// RecordWithRestart is like Record, but kills and restarts the first server halfway through.
func RecordWithRestart(ctx context.Context, workload func(*check.ControlPlane) *Workload, servers ...*check.ControlPlane) *Run {
	ginkgo.GinkgoHelper()
	s := newRun(ctx, workload, servers...)
	s.execute(ctx, func() { s.restart(ctx) })
	return s
}

// Run holds the recorded history of a workload. Only the client that created a Service changes it, but all clients read it. The requests
// are designed so that a rejected one never holds an IP or node port, even briefly. So every conflict must be with an accepted request.
type Run struct {
	*Workload
	servers         []*check.ControlPlane
	startTime       time.Time
	latestTimestamp atomic.Int64 // the last result of Run.now
	duration        time.Duration
	sentCount       int

	startedRequestCount atomic.Int64
	unansweredCount     atomic.Int64 // requests without a response
	rangeFullCount      atomic.Int64 // requests rejected because the range was full
	lowerBandCount      atomic.Int64 // dynamic allocations from the lower band
	mu                  sync.Mutex
	history             history.History
	serviceNames        []string   // the names of all Services created so far
	outages             []timeSpan // when the first server was down
	// minAgeForUpdate is how old a Service must be before an update gives it an address. The delay avoids a bug that the requirement
	// AllocUpgradeSecondaryUnique covers: kube-apiserver may take the address away from a Service that was created in the same second.
	minAgeForUpdate    time.Duration
	watchesIPAddresses bool             // whether the server has IPAddress objects
	ipAddressEvents    []ipAddressEvent // the watch events of the IPAddress objects
	eventsChanged      chan struct{}    // signals that ipAddressEvents may have grown
}

// timeSpan is the time span of an outage or a request. Its end is history.Never until the span ends.
type timeSpan struct{ from, to time.Duration }

func newRun(ctx context.Context, what func(*check.ControlPlane) *Workload, servers ...*check.ControlPlane) *Run {
	ginkgo.GinkgoHelper()
	cp := servers[0]
	for _, f := range []string{spec.FeatureDryRun, spec.FeatureExternalName} { // cp.Claims also records that the check uses a feature; call it up front, so that the report does not depend on the seed
		cp.Claims(f)
	}
	s := &Run{Workload: what(cp), servers: servers}
	if s.togglesCIDR && cp.Has(spec.ManageServiceCIDRs) {
		cp.Claims(spec.FeatureServiceCIDR)
	}
	s.history.Initially = s.initialHistoryState(ctx, cp)
	// Dynamic allocation may look for free addresses in a cache, which lags by at most this time. The reference implementation lags less.
	s.history.Lag = 5 * time.Millisecond
	if !cp.Has(spec.VirtualClock) {
		s.history.Lag, s.minAgeForUpdate = ranges.ReuseLag, 2*time.Second
	}
	s.startTime = time.Now()
	s.watchIPAddresses(ctx)
	return s
}

// isRequestable reports whether the given address or node port is one that clients request. Addresses of the added ServiceCIDR do not count.
func (s *Run) isRequestable(value string) bool {
	return slices.ContainsFunc(s.pools, func(p *valuePool) bool { return slices.Contains(p.requestable, value) })
}

// now returns the time since the run began. It is strictly increasing, whichever CPU reads the clock.
func (s *Run) now() time.Duration {
	for {
		latest := s.latestTimestamp.Load()
		now := max(int64(time.Since(s.startTime)), latest+1)
		if s.latestTimestamp.CompareAndSwap(latest, now) {
			return time.Duration(now)
		}
	}
}

// execute runs the clients, and calls halfwayAction halfway through. Then it deletes all Services and requests every IP or node port, to find leaks.
func (s *Run) execute(ctx context.Context, halfwayAction func()) {
	ginkgo.GinkgoHelper()
	clients := make([]*client, clientCount)
	for i := range clients {
		clients[i] = &client{Run: s, id: i, serverIndex: i % len(s.servers), random: rand.New(rand.NewPCG(s.servers[0].Rand().Uint64(), 0))}
	}
	begun := s.now()
	half := make(chan struct{})
	turn := sync.OnceFunc(func() { close(half) })
	check.Concurrently(clientCount+1, func(i int) {
		if i == clientCount {
			select {
			case <-half:
				halfwayAction()
			case <-ctx.Done():
			}
			return
		}
		defer turn() // unblock the goroutine that waits for the halfway point, even if a client fails
		for ctx.Err() == nil && s.now()-begun-s.downTime() < maxDuration {
			n := s.startedRequestCount.Add(1)
			if n >= maxOperations/2 || s.now()-begun > maxDuration/2 {
				turn()
			}
			if n > maxOperations {
				return
			}
			clients[i].sendRandomRequest(ctx)
		}
	})
	s.duration, s.sentCount = s.now()-begun, len(s.history.Operations)
	check.Concurrently(clientCount, func(i int) { clients[i].cleanUp(ctx) })
	clients[0].removeCIDR(ctx)
	for _, p := range s.pools {
		alone := s.states[slices.IndexFunc(s.states, func(f *serviceState) bool { return f.requestable == p })]
		for i, register := range p.requestable {
			if s.history.Initially[register] == history.Free {
				last := clients[i%len(clients)]
				last.create(ctx, alone, register)
				last.cleanUp(ctx)
			}
		}
	}
}

func (s *Run) restart(ctx context.Context) {
	ginkgo.GinkgoHelper()
	s.mu.Lock()
	s.outages = append(s.outages, timeSpan{s.now(), history.Never})
	s.mu.Unlock()
	s.servers[0].Restart(ctx)
	s.mu.Lock()
	s.outages[len(s.outages)-1].to = s.now()
	s.mu.Unlock()
}

// wasDown reports whether the first server was down at any time between from and to.
func (s *Run) wasDown(from, to time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.outages, func(w timeSpan) bool { return w.from <= to && from <= w.to })
}

func (s *Run) downTime() (sum time.Duration) {
	now := s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.outages {
		sum += min(w.to, now) - w.from
	}
	return sum
}

func (s *Run) addOperation(o *history.Operation, effects ...history.Effect) {
	o.Effects = effects
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history.Operations = append(s.history.Operations, *o)
}

// recordPossibleLeak records that a request without a response may have leaked the given addresses or node ports.
func (s *Run) recordPossibleLeak(from time.Duration, registers ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range registers {
		s.history.Clouds = append(s.history.Clouds, history.Cloud{Register: r, From: from})
	}
}

// serviceKey returns the key under which the history tracks a Service. Package history calls each tracked Service, IP or node port a "register".
func serviceKey(name string) string { return serviceKeyPrefix + name }

const serviceKeyPrefix = "Service "

// holderSeparator joins the Services that hold one value at the same time, or the values that one Service holds.
const holderSeparator = " and "

// impossibleEffect returns an effect that makes the history non-linearizable. Use it for a response that is wrong in any order of the requests.
func impossibleEffect(register string) history.Effect {
	return history.See(register, "an impossible state")
}

// historyValueFor returns the value that the history records for a Service that holds these addresses or node ports.
func (s *Run) historyValueFor(heldValues []string) string {
	if len(heldValues) == 0 {
		return s.noValuesDescription
	}
	return strings.Join(heldValues, holderSeparator)
}

func (s *Run) historyValueOf(svc *corev1.Service) string {
	return s.historyValueFor(s.valuesHeldBy(svc))
}

func (s *Run) describeResponse(a check.Response) string {
	switch {
	case a.Status != nil && a.Status.Status == metav1.StatusFailure:
		return fmt.Sprintf("%d %s: %s", a.Code, a.Status.Reason, a.Status.Message)
	case a.Service != nil:
		return fmt.Sprintf("%d, %s", a.Code, s.historyValueOf(a.Service))
	}
	return fmt.Sprint(a.Code)
}

// path returns the API path of a Service, or of the collection if name is empty.
func (s *Run) path(name string) string { return strings.TrimSuffix(s.servers[0].Path(name), "/") }
