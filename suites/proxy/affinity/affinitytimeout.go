package affinity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/sessions"
	"github.com/service-conformance/conformance/internal/result/bug"
)

const (
	// stickyPods is how many pods a client may choose from.
	stickyPods = 3
	// clockSlack is how much the check's clock and the implementation's clock may differ.
	clockSlack = 100 * time.Millisecond
	// expirySlack is how much longer than the timeout a client must be idle before its session has to have expired.
	expirySlack = 500 * time.Millisecond
	// warmUpClients is how many clients are used to wait until the Service is served. The other clients first connect
	// when the test starts, so it does not matter what resets the timeout.
	warmUpClients = 8
)

// sessionClients are the clients of a timeout test, with the outcome of each one's last connection.
type sessionClients struct {
	net *check.Network
	// paths are pairs of a client and a destination. Each pair has its own affinity session.
	paths    []check.Case
	services []string
	outcomes []candidate.Outcome // the last outcome of each path
}

// sessionsPerPod is how many Services each of three client pods uses if the environment lacks multiple external clients.
const sessionsPerPod = (candidate.ClientAddresses - warmUpClients) / 3

// timeoutFixture holds the pods that all sessionClients of a check share.
type timeoutFixture struct {
	net  *check.Network
	pods []candidate.Pod
	// Without multiple external clients, the early pods wait until each node serves a Service, and the late pods hold the sessions.
	early, late []candidate.Client
}

func newTimeoutFixture(ctx context.Context, net *check.Network) *timeoutFixture {
	ginkgo.GinkgoHelper()
	fixture := &timeoutFixture{net: net, pods: net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))}
	if !net.Has(spec.RoutedClient) {
		fixture.late = kit.ClientPods(ctx, net)
		for i := range kit.NodeCount(net) {
			fixture.early = append(fixture.early, net.ClientPod(ctx, net.Node(i)))
		}
	}
	return fixture
}

// newClients creates a Service with session affinity, and returns many external clients of one of its node ports. If
// the environment lacks those, it creates several such Services and uses three client pods.
func (fixture *timeoutFixture) newClients(ctx context.Context, name string, options ...check.ServiceOption) *sessionClients {
	ginkgo.GinkgoHelper()
	net, pods := fixture.net, fixture.pods
	v := &sessionClients{net: net}
	expose := func(name string, more ...check.ServiceOption) *corev1.Service {
		svc := net.Expose(ctx, kit.Exposed(name, slices.Concat(options, more, []check.ServiceOption{kit.Sticky(), kit.WithoutSelector()})...))
		net.CreateSlice(ctx, net.Slice(svc, pods...))
		v.services = append(v.services, name)
		return svc
	}
	var first []check.Case
	if net.Has(spec.RoutedClient) {
		all := kit.FromEach(kit.ManyClients(net.Node(0)), kit.OnNode(net, 0, expose(name, kit.OnNodePorts())), corev1.ProtocolTCP)
		first, v.paths = all[:warmUpClients], all[warmUpClients:]
	} else {
		for range sessionsPerPod {
			to := check.ServiceAddress(expose(net.Name(name)), kit.ExposedPort)
			first, v.paths = append(first, kit.FromEach(fixture.early, to, corev1.ProtocolTCP)...), append(v.paths, kit.FromEach(fixture.late, to, corev1.ProtocolTCP)...)
		}
	}
	if c := kit.Exposed(name, options...).Spec.SessionAffinityConfig; c != nil && *c.ClientIP.TimeoutSeconds == 1 { // on a busy machine, the session expires between two requests
		for i := range first {
			first[i].Want = check.AnsweredBy(pods...)
		}
		net.Expect(ctx, "the Service is created", first...)
		kit.Settled(ctx, net, pods[0], kit.Hosts(net)...)
		return v
	}
	kit.Settle(ctx, net, "the Service is created", first, pods...)
	return v
}

func (v *sessionClients) setTimeout(ctx context.Context, timeout time.Duration) {
	ginkgo.GinkgoHelper()
	for _, name := range v.services {
		v.net.Change(ctx, name, fmt.Sprintf(`{"spec":{"sessionAffinityConfig":{"clientIP":{"timeoutSeconds":%.0f}}}}`, timeout.Seconds()))
	}
}

// connect has every client connect once, and returns the previous and the new outcomes. The clients connect in random
// order, because round robin would otherwise give each client the same pod again.
func (v *sessionClients) connect(ctx context.Context) (before, now []candidate.Outcome) {
	ginkgo.GinkgoHelper()
	order := v.net.Rand().Perm(len(v.paths))
	probes := make([]candidate.Probe, len(v.paths))
	for k, i := range order {
		probes[k] = candidate.Probe{From: v.paths[i].From, To: v.paths[i].To, Protocol: corev1.ProtocolTCP, Timeout: check.LossTimeout}
	}
	before, v.outcomes = v.outcomes, make([]candidate.Outcome, len(v.paths))
	for k, os := range v.net.Send(ctx, probes...) {
		v.outcomes[order[k]] = os[0]
	}
	for i, c := range v.paths {
		Expect(v.outcomes[i].Result).To(Equal(candidate.Answered), "connection from the client (%s, address %d) to %s", c.From, c.From.Address, c.To)
	}
	return before, v.outcomes
}

// maxElapsed is the longest time that a proxy may have measured between two connections.
func maxElapsed(before, after candidate.Outcome) time.Duration {
	return after.Start.Add(after.Duration).Sub(before.Start) + clockSlack + sessions.Tolerance
}

// minElapsed is the shortest time that can have passed between two connections.
func minElapsed(before, after candidate.Outcome) time.Duration {
	return after.Start.Sub(before.Start.Add(before.Duration))
}

// expectKept asserts that clients keep their pod when they reconnect after idle, which is less than the timeout sticky.
// Only clients that certainly reconnected in time count. If there are none, the check ends as unknown.
func (v *sessionClients) expectKept(ctx context.Context, idle, sticky time.Duration) {
	ginkgo.GinkgoHelper()
	if !v.expectKeptIfInTime(ctx, idle, sticky) {
		check.TooSlow("no client reconnected within %s, although the check waited only %s", sticky, idle)
	}
}

// idleClientsFormat describes the steps of expectKept and expectExpired in a failure.
const idleClientsFormat = "%d clients connected, were idle for %s, and connected again; the session affinity timeout is %s"

// expectKeptIfInTime is expectKept, but returns false if no client reconnected in time.
func (v *sessionClients) expectKeptIfInTime(ctx context.Context, idle, sticky time.Duration) bool {
	ginkgo.GinkgoHelper()
	v.connect(ctx)
	v.net.Pass(ctx, idle)
	before, now := v.connect(ctx)
	counted, moved := 0, 0
	for i := range now {
		if maxElapsed(before[i], now[i]) < sticky {
			counted++
			if before[i].Pod != now[i].Pod {
				moved++
			}
		}
	}
	if counted == 0 {
		return false
	}
	check.Record("within the affinity timeout", "%d of %d clients moved to another pod after being idle for %s (timeout %s)", moved, counted, idle, sticky)
	Expect(moved, check.As("clients that moved to another backend").After(idleClientsFormat, counted, idle, sticky).Expected("none").Observed("%d of %d", moved, counted).Kind(bug.AffinityLost)).To(BeZero(), "clients, out of %d, that moved to another pod after being idle for %s with an affinity timeout of %s", counted, idle, sticky)
	return true
}

// expectExpired asserts that sessions expire when clients are idle for longer than the timeout sticky: at least one
// client must get another pod.
func (v *sessionClients) expectExpired(ctx context.Context, idle, sticky time.Duration) {
	ginkgo.GinkgoHelper()
	if v.outcomes == nil {
		v.connect(ctx)
	}
	v.net.Pass(ctx, idle)
	before, now := v.connect(ctx)
	counted, moved := 0, 0
	for i := range now {
		if minElapsed(before[i], now[i]) > sticky+expirySlack {
			counted++
			if before[i].Pod != now[i].Pod {
				moved++
			}
		}
	}
	if allOnOnePod(before) && allOnOnePod(now) { // all clients seem to share one session
		check.Abort("all %d clients shared one pod both before and after; they are not balanced independently, so the session affinity timeout cannot be tested", len(now))
	}
	// A client that chooses again has another pod with probability 1-1/n.
	if needed := check.TrialsUntil(1 - 1./stickyPods); counted < needed {
		check.Abort("only %d clients were idle for longer than %s, but the check needs %d", counted, sticky, needed)
	}
	check.Record("after the affinity timeout", "%d of %d clients moved to another pod after being idle for %s (timeout %s)", moved, counted, idle, sticky)
	Expect(moved, check.As("clients that moved to another backend").After(idleClientsFormat, counted, idle, sticky).Observed("%d of %d", moved, counted).Kind(bug.AffinityKept)).NotTo(BeZero(), "clients, out of %d, that moved to another pod after being idle for %s with an affinity timeout of %s", counted, idle, sticky)
}

func allOnOnePod(outcomes []candidate.Outcome) bool {
	return !slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Pod != outcomes[0].Pod })
}

// withAdaptiveTimeout calls try with an affinity timeout that suits most machines. If the clients could not reconnect
// in time, try returns false and is called again with a longer timeout. If that is too short as well, the check ends as unknown.
func withAdaptiveTimeout(try func(sticky time.Duration) bool) {
	ginkgo.GinkgoHelper()
	const usual, slow = 4 * time.Second, 20 * time.Second
	if !try(usual) && !try(slow) {
		check.TooSlow("the machine is too slow: clients did not reconnect within the session affinity timeout of %s", slow)
	}
}

func stickyName(sticky time.Duration) string { return fmt.Sprintf("app-%d", int(sticky/time.Second)) }

var _ = ginkgo.Describe("the sticky time", func() {
	check.It(spec.ProxyAffinityTimeout, "keeps an idle client's session affinity until timeoutSeconds and expires it afterwards", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			// A slow machine does not disturb the test of expiry, so that runs only once, with the shorter timeout.
			expiryTested := false
			fixture := newTimeoutFixture(ctx, net)
			withAdaptiveTimeout(func(sticky time.Duration) bool {
				v := fixture.newClients(ctx, stickyName(sticky), kit.StickyTime(int32(sticky/time.Second)))
				inTime := v.expectKeptIfInTime(ctx, sticky*3/4-sessions.Tolerance, sticky)
				if !expiryTested {
					v.expectExpired(ctx, sticky+time.Second, sticky)
					expiryTested = true
				}
				return inTime
			})
		})

	check.It(spec.ProxyAffinityTimeout, "resets the session affinity timeout on each connection, or does not, as declared", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			fixture := newTimeoutFixture(ctx, net)
			withAdaptiveTimeout(func(sticky time.Duration) bool {
				const steps = 4
				step := sticky * 3 / 8
				v := fixture.newClients(ctx, stickyName(sticky), kit.StickyTime(int32(sticky/time.Second)))
				_, first := v.connect(ctx)
				unbroken := make([]bool, len(first)) // whether the client has always reconnected within the timeout
				for i := range unbroken {
					unbroken[i] = true
				}
				last := first
				for range steps {
					net.Pass(ctx, step)
					before, now := v.connect(ctx)
					for i := range now {
						unbroken[i] = unbroken[i] && maxElapsed(before[i], now[i]) < sticky
					}
					last = now
				}
				counted, moved := 0, 0
				for i := range last {
					if unbroken[i] && minElapsed(first[i], last[i]) > sticky+expirySlack {
						counted++
						if first[i].Pod != last[i].Pod {
							moved++
						}
					}
				}
				declared := net.Declared(spec.AffinityTimer)
				if counted == 0 || declared == "fixed" && counted < check.TrialsUntil(1-1./stickyPods) {
					return false
				}
				check.Record("clients that kept connecting for longer than the affinity timeout", "%d of %d moved to another pod", moved, counted)
				what := fmt.Sprintf("clients that moved to another pod, out of %d that connected every %s for %s with an affinity timeout of %s", counted, step, steps*step, sticky)
				subject := check.As("clients that moved to another backend (the implementation declares that the timeout is %s)", declared).
					After("%d clients connected every %s for %s; the session affinity timeout is %s", counted, step, steps*step, sticky).Observed("%d of %d", moved, counted)
				switch declared {
				case "refreshed":
					Expect(moved, subject).To(BeZero(), "%s; the implementation declares that each connection resets the timeout", what)
				case "fixed":
					Expect(moved, subject).NotTo(BeZero(), "%s; the implementation declares that connections do not reset the timeout", what)
				}
				return true
			})
		})

	check.It(spec.ProxyAffinityTimeout, "expires session affinity with a timeoutSeconds of 1 and keeps it with one of 86400", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			const day = 24 * time.Hour
			fixed := net.Declared(spec.AffinityTimeout) == "fixed" // even a fixed timeout outlasts a short pause
			fixture := newTimeoutFixture(ctx, net)
			long := fixture.newClients(ctx, "long", kit.StickyTime(int32(day/time.Second)))
			if fixed {
				check.InPart("declared away: the implementation ignores timeoutSeconds", spec.ProxyAffinityTimeout)
			} else {
				fixture.newClients(ctx, "short", kit.StickyTime(1)).expectExpired(ctx, 2*time.Second, time.Second)
			}
			if fixed || !net.Has(spec.VirtualClock) {
				long.expectKept(ctx, time.Second, day)
				return
			}
			long.expectKept(ctx, day-time.Minute, day)
			long.expectExpired(ctx, day+time.Minute, day)
		})

	check.It(spec.ProxyAffinityTimeout, "applies an update of sessionAffinityConfig.clientIP.timeoutSeconds", check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			const short, long, between = time.Second, time.Hour, 2 * time.Second
			fixture := newTimeoutFixture(ctx, net)
			shortened, lengthened := fixture.newClients(ctx, "shortened", kit.StickyTime(3600)), fixture.newClients(ctx, "lengthened", kit.StickyTime(1))
			shortened.setTimeout(ctx, short)
			lengthened.setTimeout(ctx, long)
			kit.Settled(ctx, net, fixture.pods[1], kit.Hosts(net)...)
			lengthened.expectKept(ctx, between, long)
			shortened.expectExpired(ctx, between, short)
		})

	check.It(spec.ProxyAffinityTimeoutDefault, "keeps session affinity through 200 idle seconds with the default timeout", check.Long(), check.Timeout(6*time.Minute),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			newTimeoutFixture(ctx, net).newClients(ctx, "app").expectKept(ctx, 200*time.Second, 3*time.Hour)
		})

	check.It(spec.ProxyAffinityTimeoutDefault, "expires session affinity after three idle hours by default", check.KeepsTimeline(), check.Needs(spec.VirtualClock),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			v := newTimeoutFixture(ctx, net).newClients(ctx, "app")
			v.expectKept(ctx, 3*time.Hour-time.Minute, 3*time.Hour)
			v.expectExpired(ctx, 3*time.Hour+time.Minute, 3*time.Hour)
		})

	check.It(spec.ProxyAffinityTimeoutDefault, "defaults the session affinity timeoutSeconds to 10800 and keeps a client on one pod",
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app", kit.Sticky()))
			config := svc.Spec.SessionAffinityConfig
			Expect(config != nil && config.ClientIP != nil && config.ClientIP.TimeoutSeconds != nil).To(BeTrue(), "the Service has sessionAffinityConfig.clientIP.timeoutSeconds")
			Expect(*config.ClientIP.TimeoutSeconds).To(BeEquivalentTo(3*time.Hour/time.Second), "the default of sessionAffinityConfig.clientIP.timeoutSeconds")
			net.Expect(ctx, "the Service is created", kit.ClusterIPCalls(svc, check.AlwaysBySame(pods...), clients[0])...)
		})
})
