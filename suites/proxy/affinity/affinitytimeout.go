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
	// clockSlack is what the clock that times connections and that of the implementation may differ by.
	clockSlack = 100 * time.Millisecond
	// expirySlack is how much longer than the sticky time a client must have been idle to count as forgotten.
	expirySlack = 500 * time.Millisecond
	// scouts is how many clients find out that the Service is served. The others have never connected before they are judged, so that it does
	// not matter what restarts the sticky time.
	scouts = 8
)

// visitors are clients that have not connected yet, and what each met when it last did.
type visitors struct {
	net *check.Network
	// paths have a client and a destination. Each has a session of its own.
	paths    []check.Case
	services []string
	met      []candidate.Outcome // by each client
}

// sessionsPerPod is how many Services each of three client pods uses where there is no crowd of external clients.
const sessionsPerPod = (candidate.ClientAddresses - scouts) / 3

// venue has the pods that all visitors of a check share.
type venue struct {
	net  *check.Network
	pods []candidate.Pod
	// Without a crowd of external clients, the early ones wait for each node to serve a Service, and the late ones are the visitors.
	early, late []candidate.Client
}

func newVenue(ctx context.Context, net *check.Network) *venue {
	ginkgo.GinkgoHelper()
	at := &venue{net: net, pods: net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))}
	if !net.Has(spec.RoutedClient) {
		at.late = kit.ClientPods(ctx, net)
		for i := range kit.NodeCount(net) {
			at.early = append(at.early, net.ClientPod(ctx, net.Node(i)))
		}
	}
	return at
}

// newVisitors exposes a Service with session affinity, and returns many external clients of one of its node ports. If
// there are not that many, the sessions are those of three pods with several such Services.
func (at *venue) newVisitors(ctx context.Context, name string, options ...check.ServiceOption) *visitors {
	ginkgo.GinkgoHelper()
	net, pods := at.net, at.pods
	v := &visitors{net: net}
	expose := func(name string, more ...check.ServiceOption) *corev1.Service {
		svc := net.Expose(ctx, kit.Exposed(name, slices.Concat(options, more, []check.ServiceOption{kit.Sticky(), kit.WithoutSelector()})...))
		net.CreateSlice(ctx, net.Slice(svc, pods...))
		v.services = append(v.services, name)
		return svc
	}
	var first []check.Case
	if net.Has(spec.RoutedClient) {
		all := kit.FromEach(kit.ManyClients(net.Node(0)), kit.OnNode(net, 0, expose(name, kit.OnNodePorts())), corev1.ProtocolTCP)
		first, v.paths = all[:scouts], all[scouts:]
	} else {
		for range sessionsPerPod {
			to := check.ServiceAddress(expose(net.Name(name)), kit.ExposedPort)
			first, v.paths = append(first, kit.FromEach(at.early, to, corev1.ProtocolTCP)...), append(v.paths, kit.FromEach(at.late, to, corev1.ProtocolTCP)...)
		}
	}
	if c := kit.Exposed(name, options...).Spec.SessionAffinityConfig; c != nil && *c.ClientIP.TimeoutSeconds == 1 { // on a busy machine, it expires between two requests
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

// setTimeout updates timeoutSeconds.
func (v *visitors) setTimeout(ctx context.Context, timeout time.Duration) {
	ginkgo.GinkgoHelper()
	for _, name := range v.services {
		v.net.Change(ctx, name, fmt.Sprintf(`{"spec":{"sessionAffinityConfig":{"clientIP":{"timeoutSeconds":%.0f}}}}`, timeout.Seconds()))
	}
}

// connect lets every client connect once, and returns what it met the last time and what it met now. They come in
// random order, because round robin would otherwise give each client the same pod again.
func (v *visitors) connect(ctx context.Context) (before, now []candidate.Outcome) {
	ginkgo.GinkgoHelper()
	order := v.net.Rand().Perm(len(v.paths))
	probes := make([]candidate.Probe, len(v.paths))
	for k, i := range order {
		probes[k] = candidate.Probe{From: v.paths[i].From, To: v.paths[i].To, Protocol: corev1.ProtocolTCP, Timeout: check.LossTimeout}
	}
	before, v.met = v.met, make([]candidate.Outcome, len(v.paths))
	for k, os := range v.net.Send(ctx, probes...) {
		v.met[order[k]] = os[0]
	}
	for i, c := range v.paths {
		Expect(v.met[i].Result).To(Equal(candidate.Answered), "connection from the client (%s, address %d) to %s", c.From, c.From.Address, c.To)
	}
	return before, v.met
}

// longest is the most time that a proxy may have counted between two connections.
func longest(before, after candidate.Outcome) time.Duration {
	return after.Start.Add(after.Duration).Sub(before.Start) + clockSlack + sessions.Tolerance
}

// shortest is the least time that has passed between them.
func shortest(before, after candidate.Outcome) time.Duration {
	return after.Start.Sub(before.Start.Add(before.Duration))
}

// keep demands that clients that connect again after being idle for a time, within the sticky time, still have their pod. Only those
// count whose connections were within it for certain; the check is unknown where there are none.
func (v *visitors) keep(ctx context.Context, idle, sticky time.Duration) {
	ginkgo.GinkgoHelper()
	if !v.keepIfInTime(ctx, idle, sticky) {
		check.TooSlow("no client reconnected within %s, although the check waited only %s", sticky, idle)
	}
}

// idleClients is what keep and lose do.
const idleClients = "%d clients connected, were idle for %s, and connected again; the session affinity timeout is %s"

// keepIfInTime is keep that reports whether there were any.
func (v *visitors) keepIfInTime(ctx context.Context, idle, sticky time.Duration) bool {
	ginkgo.GinkgoHelper()
	v.connect(ctx)
	v.net.Pass(ctx, idle)
	before, now := v.connect(ctx)
	decided, moved := 0, 0
	for i := range now {
		if longest(before[i], now[i]) < sticky {
			decided++
			if before[i].Pod != now[i].Pod {
				moved++
			}
		}
	}
	if decided == 0 {
		return false
	}
	check.Record("within the affinity timeout", "%d of %d clients moved to another pod after being idle for %s (timeout %s)", moved, decided, idle, sticky)
	Expect(moved, check.As("clients that moved to another backend").After(idleClients, decided, idle, sticky).Expected("none").Observed("%d of %d", moved, decided).Kind(bug.AffinityLost)).To(BeZero(), "clients, out of %d, that moved to another pod after being idle for %s with an affinity timeout of %s", decided, idle, sticky)
	return true
}

// lose demands that clients that were idle for longer than the sticky time choose again. Not all of them choose the pod
// that they had.
func (v *visitors) lose(ctx context.Context, idle, sticky time.Duration) {
	ginkgo.GinkgoHelper()
	if v.met == nil {
		v.connect(ctx)
	}
	v.net.Pass(ctx, idle)
	before, now := v.connect(ctx)
	decided, moved := 0, 0
	for i := range now {
		if shortest(before[i], now[i]) > sticky+expirySlack {
			decided++
			if before[i].Pod != now[i].Pod {
				moved++
			}
		}
	}
	if together(before) && together(now) { // they chose once, not each by itself
		check.Abort("all %d clients shared one pod both before and after; they are not balanced independently, so the session affinity timeout cannot be tested", len(now))
	}
	// A client that chooses again has another pod with probability 1-1/n.
	if needed := check.TrialsUntil(1 - 1./stickyPods); decided < needed {
		check.Abort("only %d clients were idle for longer than %s, but the check needs %d", decided, sticky, needed)
	}
	check.Record("after the affinity timeout", "%d of %d clients moved to another pod after being idle for %s (timeout %s)", moved, decided, idle, sticky)
	Expect(moved, check.As("clients that moved to another backend").After(idleClients, decided, idle, sticky).Observed("%d of %d", moved, decided).Kind(bug.AffinityKept)).NotTo(BeZero(), "clients, out of %d, that moved to another pod after being idle for %s with an affinity timeout of %s", decided, idle, sticky)
}

// together reports whether all clients have one pod.
func together(met []candidate.Outcome) bool {
	return !slices.ContainsFunc(met, func(o candidate.Outcome) bool { return o.Pod != met[0].Pod })
}

// onAnyMachine calls try with a sticky time that suits most machines. If that was too short for clients to come back in
// time, try returns false, and onAnyMachine calls it with a longer one. Where the longer one is too short too the check
// is unknown.
func onAnyMachine(try func(sticky time.Duration) bool) {
	ginkgo.GinkgoHelper()
	const usual, patient = 4 * time.Second, 20 * time.Second
	if !try(usual) && !try(patient) {
		check.TooSlow("the machine is too slow: clients did not reconnect within the session affinity timeout of %s", patient)
	}
}

func stickyName(sticky time.Duration) string { return fmt.Sprintf("app-%d", int(sticky/time.Second)) }

var _ = ginkgo.Describe("the sticky time", func() {
	check.It(spec.ProxyAffinityTimeout, "keeps an idle client's session affinity until timeoutSeconds and expires it afterwards", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			// To come back too late takes no haste: the shorter time shows on any machine who forgets later than he should.
			forgotten := false
			at := newVenue(ctx, net)
			onAnyMachine(func(sticky time.Duration) bool {
				v := at.newVisitors(ctx, stickyName(sticky), kit.StickyTime(int32(sticky/time.Second)))
				inTime := v.keepIfInTime(ctx, sticky*3/4-sessions.Tolerance, sticky)
				if !forgotten {
					v.lose(ctx, sticky+time.Second, sticky)
					forgotten = true
				}
				return inTime
			})
		})

	check.It(spec.ProxyAffinityTimeout, "resets the session affinity timeout on each connection, or does not, as declared", check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			at := newVenue(ctx, net)
			onAnyMachine(func(sticky time.Duration) bool {
				const steps = 4
				step := sticky * 3 / 8
				v := at.newVisitors(ctx, stickyName(sticky), kit.StickyTime(int32(sticky/time.Second)))
				_, first := v.connect(ctx)
				unbroken := make([]bool, len(first)) // connected often enough so far
				for i := range unbroken {
					unbroken[i] = true
				}
				last := first
				for range steps {
					net.Pass(ctx, step)
					before, now := v.connect(ctx)
					for i := range now {
						unbroken[i] = unbroken[i] && longest(before[i], now[i]) < sticky
					}
					last = now
				}
				decided, moved := 0, 0
				for i := range last {
					if unbroken[i] && shortest(first[i], last[i]) > sticky+expirySlack {
						decided++
						if first[i].Pod != last[i].Pod {
							moved++
						}
					}
				}
				declared := net.Declared(spec.AffinityTimer)
				if decided == 0 || declared == "fixed" && decided < check.TrialsUntil(1-1./stickyPods) {
					return false
				}
				check.Record("clients that kept connecting for longer than the affinity timeout", "%d of %d moved to another pod", moved, decided)
				what := fmt.Sprintf("clients that moved to another pod, out of %d that connected every %s for %s with an affinity timeout of %s", decided, step, steps*step, sticky)
				subject := check.As("clients that moved to another backend (the implementation declares that the timeout is %s)", declared).
					After("%d clients connected every %s for %s; the session affinity timeout is %s", decided, step, steps*step, sticky).Observed("%d of %d", moved, decided)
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
			fixed := net.Declared(spec.AffinityTimeout) == "fixed" // even then, a session outlasts a short pause
			at := newVenue(ctx, net)
			long := at.newVisitors(ctx, "long", kit.StickyTime(int32(day/time.Second)))
			if fixed {
				check.InPart("declared away: the implementation ignores timeoutSeconds", spec.ProxyAffinityTimeout)
			} else {
				at.newVisitors(ctx, "short", kit.StickyTime(1)).lose(ctx, 2*time.Second, time.Second)
			}
			if fixed || !net.Has(spec.VirtualClock) {
				long.keep(ctx, time.Second, day)
				return
			}
			long.keep(ctx, day-time.Minute, day)
			long.lose(ctx, day+time.Minute, day)
		})

	check.It(spec.ProxyAffinityTimeout, "applies an update of sessionAffinityConfig.clientIP.timeoutSeconds", check.Long(),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			const short, long, between = time.Second, time.Hour, 2 * time.Second
			at := newVenue(ctx, net)
			shortened, lengthened := at.newVisitors(ctx, "shortened", kit.StickyTime(3600)), at.newVisitors(ctx, "lengthened", kit.StickyTime(1))
			shortened.setTimeout(ctx, short)
			lengthened.setTimeout(ctx, long)
			kit.Settled(ctx, net, at.pods[1], kit.Hosts(net)...)
			lengthened.keep(ctx, between, long)
			shortened.lose(ctx, between, short)
		})

	check.It(spec.ProxyAffinityTimeoutDefault, "keeps session affinity through 200 idle seconds with the default timeout", check.Long(), check.Timeout(6*time.Minute),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			newVenue(ctx, net).newVisitors(ctx, "app").keep(ctx, 200*time.Second, 3*time.Hour)
		})

	check.It(spec.ProxyAffinityTimeoutDefault, "expires session affinity after three idle hours by default", check.KeepsTimeline(), check.Needs(spec.VirtualClock),
		func(ctx context.Context, net *check.Network) {
			kit.SettableTimeout(net)
			v := newVenue(ctx, net).newVisitors(ctx, "app")
			v.keep(ctx, 3*time.Hour-time.Minute, 3*time.Hour)
			v.lose(ctx, 3*time.Hour+time.Minute, 3*time.Hour)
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
