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
	affinityBackendCount = 3
	// clockSkewTolerance is how much the check's clock and the implementation's clock may differ.
	clockSkewTolerance = 100 * time.Millisecond
	// expiryMargin is a grace period. A client that is idle for longer than the affinity timeout plus this margin must have lost its session.
	expiryMargin = 500 * time.Millisecond
	// warmUpClientCount is the number of clients that are used only to wait until the Service is served. The remaining clients
	// do not connect before the measurement begins, so waiting does not start or refresh their affinity timeouts.
	warmUpClientCount = 8
)

// affinityClients are the clients of a timeout test, with the outcome of each client's last connection.
type affinityClients struct {
	net  *check.Network
	pods []candidate.Pod
	// clientTargets are pairs of a client and a destination. Each pair has its own affinity session.
	clientTargets []check.Case
	serviceNames  []string
	lastOutcomes  []candidate.Outcome // the outcome of the last connection of each pair
}

// servicesPerClientPod lets three client pods stand in for the many source IPs of an external client. Each pair of a pod and a Service
// is one affinity session, so each pod connects to this many Services to reach the same total.
const servicesPerClientPod = (candidate.ClientAddresses - warmUpClientCount) / 3

// affinityTimeoutFixture holds the pods that all affinityClients of a check share.
type affinityTimeoutFixture struct {
	net  *check.Network
	pods []candidate.Pod
	// These client pods are used if the environment has no external client with many source IPs. warmUpClients only wait until a
	// Service is reachable, so that measuredClients have no affinity session before the measurement begins.
	warmUpClients, measuredClients []candidate.Client
}

func newAffinityTimeoutFixture(ctx context.Context, net *check.Network) *affinityTimeoutFixture {
	ginkgo.GinkgoHelper()
	fixture := &affinityTimeoutFixture{net: net, pods: net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))}
	if !net.Has(spec.RoutedClient) {
		fixture.measuredClients = kit.ClientPods(ctx, net)
		for i := range kit.NodeCount(net) {
			fixture.warmUpClients = append(fixture.warmUpClients, net.ClientPod(ctx, net.Node(i)))
		}
	}
	return fixture
}

// createServicesAndClients creates a Service with session affinity, and returns external clients with many source IPs for its node port. If the
// environment has no such clients, createServicesAndClients gets the same number of sessions from three client pods and several Services.
func (fixture *affinityTimeoutFixture) createServicesAndClients(ctx context.Context, name string, options ...check.ServiceOption) *affinityClients {
	ginkgo.GinkgoHelper()
	net, pods := fixture.net, fixture.pods
	clients := &affinityClients{net: net, pods: pods}
	expose := func(name string, more ...check.ServiceOption) *corev1.Service {
		svc := net.Expose(ctx, kit.Exposed(name, slices.Concat(options, more, []check.ServiceOption{kit.Sticky(), kit.WithoutSelector()})...))
		net.CreateSlice(ctx, net.Slice(svc, pods...))
		clients.serviceNames = append(clients.serviceNames, name)
		return svc
	}
	var first []check.Case
	if net.Has(spec.RoutedClient) {
		all := kit.FromEach(kit.ManyClients(net.Node(0)), kit.OnNode(net, 0, expose(name, kit.OnNodePorts())), corev1.ProtocolTCP)
		first, clients.clientTargets = all[:warmUpClientCount], all[warmUpClientCount:]
	} else {
		for range servicesPerClientPod {
			to := check.ServiceAddress(expose(net.Name(name)), kit.ExposedPort)
			first, clients.clientTargets = append(first, kit.FromEach(fixture.warmUpClients, to, corev1.ProtocolTCP)...), append(clients.clientTargets, kit.FromEach(fixture.measuredClients, to, corev1.ProtocolTCP)...)
		}
	}
	// With a timeout of 1s, a session may expire between two requests. So accept a response from any pod; kit.Settle would require the same pod.
	if c := kit.Exposed(name, options...).Spec.SessionAffinityConfig; c != nil && *c.ClientIP.TimeoutSeconds == 1 {
		for i := range first {
			first[i].Want = check.AnsweredBy(pods...)
		}
		net.Expect(ctx, "the Service is created", first...)
		kit.Settled(ctx, net, kit.Hosts(net)...)
		return clients
	}
	kit.Settle(ctx, net, "the Service is created", first, pods...)
	return clients
}

func (clients *affinityClients) setAffinityTimeout(ctx context.Context, timeout time.Duration) {
	ginkgo.GinkgoHelper()
	for _, name := range clients.serviceNames {
		clients.net.Change(ctx, name, fmt.Sprintf(`{"spec":{"sessionAffinityConfig":{"clientIP":{"timeoutSeconds":%.0f}}}}`, timeout.Seconds()))
	}
}

// connectAll has every client connect once, and returns the previous and the new outcomes. The clients connect in random
// order, because round robin would otherwise give each client the same pod again.
func (clients *affinityClients) connectAll(ctx context.Context) (before, now []candidate.Outcome) {
	ginkgo.GinkgoHelper()
	order := clients.net.Rand().Perm(len(clients.clientTargets))
	cases := make([]check.Case, len(order))
	for k, i := range order {
		cases[k] = clients.clientTargets[i]
		cases[k].Want, cases[k].Shots = check.AnsweredBy(clients.pods...), 1
	}
	before, clients.lastOutcomes = clients.lastOutcomes, make([]candidate.Outcome, len(clients.clientTargets))
	for k, os := range check.NeedSent(clients.net.ExpectNow(ctx, "each client connects once", cases...)) {
		if len(os) == 0 {
			check.Abort("%s cannot reach %s, so its session cannot be timed", cases[k].From, cases[k].To)
		}
		clients.lastOutcomes[order[k]] = os[0]
	}
	return before, clients.lastOutcomes
}

// maxTimeBetween is the longest time that a proxy may have measured between two connections, allowing for clock skew and whole-second timers.
func maxTimeBetween(before, after candidate.Outcome) time.Duration {
	return after.Start.Add(after.Duration).Sub(before.Start) + clockSkewTolerance + sessions.Tolerance
}

// minTimeBetween is the shortest time that can have passed between two connections.
func minTimeBetween(before, after candidate.Outcome) time.Duration {
	return after.Start.Sub(before.Start.Add(before.Duration))
}

// expectAffinityKept lets the clients idle for less than the affinity timeout, and asserts that they then reach the same pod as before.
// It ignores clients that may have reconnected after the timeout. If no client is left, the check ends as inconclusive.
func (clients *affinityClients) expectAffinityKept(ctx context.Context, idle, timeout time.Duration) {
	ginkgo.GinkgoHelper()
	if !clients.expectAffinityKeptIfInTime(ctx, idle, timeout) {
		check.TooSlow("no client reconnected within %s, although the check waited only %s", timeout, idle)
	}
}

const idleClientsMessageFormat = "%d clients connected, were idle for %s, and connected again; the session affinity timeout is %s"

// expectAffinityKeptIfInTime asserts that clients keep their pod after idling. It returns false if none reconnected within the timeout.
func (clients *affinityClients) expectAffinityKeptIfInTime(ctx context.Context, idle, timeout time.Duration) bool {
	ginkgo.GinkgoHelper()
	clients.connectAll(ctx)
	clients.net.Pass(ctx, idle)
	before, now := clients.connectAll(ctx)
	counted, moved := 0, 0
	for i := range now {
		if maxTimeBetween(before[i], now[i]) < timeout {
			counted++
			if before[i].Pod != now[i].Pod {
				moved++
			}
		}
	}
	if counted == 0 {
		return false
	}
	check.Record("within the affinity timeout", "%d of %d clients moved to another pod after being idle for %s (timeout %s)", moved, counted, idle, timeout)
	Expect(moved, check.As("clients that moved to another backend").After(idleClientsMessageFormat, counted, idle, timeout).Expected("none").Observed("%d of %d", moved, counted).Kind(bug.AffinityLost)).To(BeZero(), "clients, out of %d, that moved to another pod after being idle for %s with an affinity timeout of %s", counted, idle, timeout)
	return true
}

// expectAffinityExpired lets the clients idle for longer than the affinity timeout, and asserts that at least one then reaches another pod.
func (clients *affinityClients) expectAffinityExpired(ctx context.Context, idle, timeout time.Duration) {
	ginkgo.GinkgoHelper()
	if clients.lastOutcomes == nil {
		clients.connectAll(ctx)
	}
	clients.net.Pass(ctx, idle)
	before, now := clients.connectAll(ctx)
	counted, moved := 0, 0
	for i := range now {
		if minTimeBetween(before[i], now[i]) > timeout+expiryMargin {
			counted++
			if before[i].Pod != now[i].Pod {
				moved++
			}
		}
	}
	if allReachedSamePod(before) && allReachedSamePod(now) { // all clients seem to share one session
		check.Abort("all %d clients shared one pod both before and after; they are not balanced independently, so the session affinity timeout cannot be tested", len(now))
	}
	// A client whose session has expired moves to another pod with probability 1-1/n for n pods. Require enough clients that one almost surely moves.
	if needed := check.TrialsUntil(1 - 1./affinityBackendCount); counted < needed {
		check.Abort("only %d clients were idle for longer than %s, but the check needs %d", counted, timeout, needed)
	}
	check.Record("after the affinity timeout", "%d of %d clients moved to another pod after being idle for %s (timeout %s)", moved, counted, idle, timeout)
	Expect(moved, check.As("clients that moved to another backend").After(idleClientsMessageFormat, counted, idle, timeout).Observed("%d of %d", moved, counted).Kind(bug.AffinityKept)).NotTo(BeZero(), "clients, out of %d, that moved to another pod after being idle for %s with an affinity timeout of %s", counted, idle, timeout)
}

func allReachedSamePod(lastOutcomes []candidate.Outcome) bool {
	return !slices.ContainsFunc(lastOutcomes, func(o candidate.Outcome) bool { return o.Pod != lastOutcomes[0].Pod })
}

// tryShortThenLongTimeout runs the callback with a short affinity timeout. It retries with a longer timeout if the callback returns false because
// the clients could not reconnect in time. If the second call returns false too, the check ends as inconclusive.
func tryShortThenLongTimeout(try func(timeout time.Duration) bool) {
	ginkgo.GinkgoHelper()
	const usual, slow = 4 * time.Second, 20 * time.Second
	if !try(usual) && !try(slow) {
		check.TooSlow("the machine is too slow: clients did not reconnect within the session affinity timeout of %s", slow)
	}
}

func serviceNameForTimeout(timeout time.Duration) string {
	return fmt.Sprintf("app-%d", int(timeout/time.Second))
}

var _ = ginkgo.Describe("the sticky time", func() {
	check.It(spec.ProxyAffinityTimeout, "keeps an idle client's session affinity until timeoutSeconds and expires it afterwards", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			// Test expiry only with the first, short timeout. A slow machine only makes the clients idle for longer, so that test needs no retry.
			expiryTested := false
			fixture := newAffinityTimeoutFixture(ctx, net)
			tryShortThenLongTimeout(func(timeout time.Duration) bool {
				clients := fixture.createServicesAndClients(ctx, serviceNameForTimeout(timeout), kit.StickyTime(int32(timeout/time.Second)))
				inTime := clients.expectAffinityKeptIfInTime(ctx, timeout*3/4-sessions.Tolerance, timeout)
				if !expiryTested {
					clients.expectAffinityExpired(ctx, timeout+time.Second, timeout)
					expiryTested = true
				}
				return inTime
			})
		})

	check.It(spec.ProxyAffinityTimerDeclared, "resets the session affinity timeout on each connection, or does not, as declared", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			declared := kit.NeedDeclared(net, spec.AffinityTimer)
			fixture := newAffinityTimeoutFixture(ctx, net)
			tryShortThenLongTimeout(func(timeout time.Duration) bool {
				const steps = 4
				step := timeout * 3 / 8
				clients := fixture.createServicesAndClients(ctx, serviceNameForTimeout(timeout), kit.StickyTime(int32(timeout/time.Second)))
				_, first := clients.connectAll(ctx)
				unbroken := make([]bool, len(first)) // whether the client has always reconnected within the timeout
				for i := range unbroken {
					unbroken[i] = true
				}
				last := first
				for range steps {
					net.Pass(ctx, step)
					before, now := clients.connectAll(ctx)
					for i := range now {
						unbroken[i] = unbroken[i] && maxTimeBetween(before[i], now[i]) < timeout
					}
					last = now
				}
				counted, moved := 0, 0
				for i := range last {
					if unbroken[i] && minTimeBetween(first[i], last[i]) > timeout+expiryMargin {
						counted++
						if first[i].Pod != last[i].Pod {
							moved++
						}
					}
				}
				if counted == 0 || declared == "fixed" && counted < check.TrialsUntil(1-1./affinityBackendCount) {
					return false
				}
				check.Record("clients that kept connecting for longer than the affinity timeout", "%d of %d moved to another pod", moved, counted)
				what := fmt.Sprintf("clients that moved to another pod, out of %d that connected every %s for %s with an affinity timeout of %s", counted, step, steps*step, timeout)
				subject := check.As("clients that moved to another backend (the implementation declares that the timeout is %s)", declared).
					After("%d clients connected every %s for %s; the session affinity timeout is %s", counted, step, steps*step, timeout).Observed("%d of %d", moved, counted)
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
			fixed := net.Declared(spec.AffinityTimeout) == "fixed" // such a proxy ignores timeoutSeconds, but must still keep affinity for 1s
			fixture := newAffinityTimeoutFixture(ctx, net)
			long := fixture.createServicesAndClients(ctx, "long", kit.StickyTime(int32(day/time.Second)))
			if fixed {
				check.InPart("declared away: the implementation ignores timeoutSeconds", spec.ProxyAffinityTimeout)
			} else {
				fixture.createServicesAndClients(ctx, "short", kit.StickyTime(1)).expectAffinityExpired(ctx, 2*time.Second, time.Second)
			}
			if fixed || !net.Has(spec.VirtualClock) {
				long.expectAffinityKept(ctx, time.Second, day)
				return
			}
			long.expectAffinityKept(ctx, day-time.Minute, day)
			long.expectAffinityExpired(ctx, day+time.Minute, day)
		})

	check.It(spec.ProxyAffinityTimeout, "applies an update of sessionAffinityConfig.clientIP.timeoutSeconds", check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			const short, long, between = time.Second, time.Hour, 2 * time.Second
			fixture := newAffinityTimeoutFixture(ctx, net)
			shortened, lengthened := fixture.createServicesAndClients(ctx, "shortened", kit.StickyTime(3600)), fixture.createServicesAndClients(ctx, "lengthened", kit.StickyTime(1))
			shortened.setAffinityTimeout(ctx, short)
			lengthened.setAffinityTimeout(ctx, long)
			kit.Settled(ctx, net, kit.Hosts(net)...)
			lengthened.expectAffinityKept(ctx, between, long)
			shortened.expectAffinityExpired(ctx, between, short)
		})

	check.It(spec.ProxyAffinityTimeoutDefault, "keeps session affinity through 200 idle seconds with the default timeout", check.Long(), check.Timeout(6*time.Minute),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			newAffinityTimeoutFixture(ctx, net).createServicesAndClients(ctx, "app").expectAffinityKept(ctx, 200*time.Second, 3*time.Hour)
		})

	check.It(spec.ProxyAffinityTimeoutDefault, "expires session affinity after three idle hours by default", check.KeepsTimeline(), check.Needs(spec.VirtualClock),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			clients := newAffinityTimeoutFixture(ctx, net).createServicesAndClients(ctx, "app")
			clients.expectAffinityKept(ctx, 3*time.Hour-time.Minute, 3*time.Hour)
			clients.expectAffinityExpired(ctx, 3*time.Hour+time.Minute, 3*time.Hour)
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
