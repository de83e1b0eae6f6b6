package allocation

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// returned is something that an update gives back.
type returned struct {
	what string
	free func(ctx context.Context, cp *check.ControlPlane) string
	// guess returns a value that is probably free, given that of the last round. Unlike free, it sends no request.
	guess func(cp *check.ControlPlane, last string) string
	last  string
	owner func(cp *check.ControlPlane, which string) []check.ServiceOption
	next  func(cp *check.ControlPlane, which string) []check.ServiceOption
	patch string // of the spec, as JSON without braces
	// held says that the Service is being deleted, and that the update removes its last finalizer instead.
	held bool
}

const (
	// updaters is how many clients update a Service at the same time.
	updaters = 4
	// updateRounds is how often they do. A server whose updates lose the race in one of ten rounds stays hidden in one of 500 runs.
	updateRounds = 60
	// briefRounds replaces that if the race is a known deviation.
	briefRounds = 4
	// roundsTime is after how long no further round begins, for a server that is far away.
	roundsTime = 20 * time.Second
)

// allRounds leaves time for the rounds, which take several seconds each while other checks keep a small cluster busy.
var allRounds = check.Timeout(5 * time.Minute)

// What updates give back.
var (
	addressOfAlias = returned{
		what: "the cluster IP", patch: `"type":"ExternalName","externalName":"example.org"`, free: freeAddress, owner: onAddress, next: onAddress,
		guess: func(cp *check.ControlPlane, _ string) string { return cp.RandomClusterIP(cp.PrimaryFamily()).String() },
	}
	addressOfSecondFamily = returned{
		what: "the secondary cluster IP", patch: `"ipFamilyPolicy":"SingleStack"`,
		free: func(ctx context.Context, cp *check.ControlPlane) string {
			return cp.FreeClusterIPs(ctx, cp.OtherFamily(), 1)[0].String()
		},
		guess: func(cp *check.ControlPlane, _ string) string {
			return cp.RandomClusterIP(cp.OtherFamily()).String()
		},
		owner: func(cp *check.ControlPlane, which string) []check.ServiceOption {
			return []check.ServiceOption{check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack), check.With(func(s *corev1.Service) {
				s.Spec.IPFamilies = []corev1.IPFamily{cp.PrimaryFamily(), cp.OtherFamily()}
			}), check.WithClusterIPs(cp.RandomClusterIP(cp.PrimaryFamily()).String(), which)}
		},
		next: func(cp *check.ControlPlane, which string) []check.ServiceOption {
			return []check.ServiceOption{check.WithClusterIP(which), check.WithFamilies(cp.OtherFamily())}
		},
	}
	portOfOtherType = returned{
		what: "the node port", patch: `"type":"ClusterIP","externalTrafficPolicy":null`,
		free: func(ctx context.Context, cp *check.ControlPlane) string {
			return fmt.Sprint(cp.FreeNodePorts(ctx, 1)[0])
		},
		guess: func(_ *check.ControlPlane, last string) string { return last },
		owner: onPort, next: onPort,
	}
)

func onAddress(_ *check.ControlPlane, which string) []check.ServiceOption {
	return []check.ServiceOption{check.WithClusterIP(which)}
}

func onPort(_ *check.ControlPlane, which string) []check.ServiceOption {
	var port int
	_, err := fmt.Sscan(which, &port)
	check.Must(err)
	return []check.ServiceOption{onNodePort(port)}
}

var _ = ginkgo.Describe("several updates at the same time", func() {
	check.It(spec.AllocUpdateFreesOwn, "releases "+addressOfAlias.what+" only once on concurrent changes to type ExternalName", check.Claiming(spec.FeatureExternalName), allRounds, addressOfAlias.isFreedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases "+addressOfSecondFamily.what+" only once on concurrent changes to SingleStack", check.DualStack(), allRounds, addressOfSecondFamily.isFreedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases "+portOfOtherType.what+" only once on concurrent changes to type ClusterIP", check.Claiming(spec.FeatureNodePort), allRounds, portOfOtherType.isFreedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases the cluster IP only once on concurrent removals of the last finalizer", allRounds, addressOfAlias.byFinalizer().isFreedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases the node port only once on concurrent removals of the last finalizer", check.Claiming(spec.FeatureNodePort), allRounds, portOfOtherType.byFinalizer().isFreedOnce)
})

// byFinalizer returns the same value, given back by the removal of a finalizer.
func (r returned) byFinalizer() returned {
	r.held = true
	return r
}

// loneRounds is how many rounds have a single updater.
const loneRounds = 16

// round has clients update a Service at the same time, while another one waits for the value that the Service gives back. If it
// gets the value, a third Service requests it too. round returns the response to that, and what led to it.
func (r *returned) round(ctx context.Context, cp *check.ControlPlane, clients int) (third *check.Response, story string) {
	var names []string
	create := func(prefix string, options []check.ServiceOption) check.Response {
		a := cp.Create(ctx, check.Service(cp.Name(prefix), options...))
		if a.Accepted() {
			names = append(names, a.Service.Name)
		}
		return a
	}
	take := func(which string) bool {
		r.last = which
		options := r.owner(cp, which)
		if r.held {
			options = append(options, check.With(func(s *corev1.Service) { s.Finalizers = []string{holdFinalizer} }))
		}
		return create("owner", options).Accepted()
	}
	// Concurrent updates may release the value twice, so they get one of the lower band, which no other Service is allocated.
	if guessed := clients == 1 && r.last != "" && take(r.guess(cp, r.last)); !guessed && !take(r.free(ctx, cp)) {
		return nil, "" // another client has it by now
	}
	owner, which := names[0], r.last
	if r.held {
		Expect(cp.Delete(ctx, owner)).To(check.BeAccepted())
	}
	var done atomic.Int64
	check.Concurrently(clients+1, func(i int) {
		if i < clients {
			defer done.Add(1)
			patch := fmt.Sprintf(`{"metadata":{"labels":{"updated-by":"%d"}},"spec":{%s}}`, i, r.patch)
			if r.held {
				patch = `{"metadata":{"finalizers":null}}`
			}
			cp.MergePatch(ctx, owner, patch)
			return
		}
		for last := false; !last && len(names) == 1; {
			last = done.Load() == int64(clients) // then once more
			create("next", r.next(cp, which))
		}
	})
	if len(names) > 1 {
		third = new(create("third", r.next(cp, which)))
		story = fmt.Sprintf("released %s (%s) of %s; it was then allocated to %s, which still uses it, so a request for it by a third Service must be rejected", r.what, which, owner, names[1])
	}
	if r.held { // the owner is gone
		names = names[1:]
	}
	for _, name := range slices.Backward(names) {
		Expect(cp.Delete(ctx, name)).To(check.BeAccepted())
	}
	return third, story
}

// isFreedOnce asserts that whoever gets the released value keeps it. kube-apiserver releases a value again when it retries an
// update, which takes another writer. So the rounds with one updater tell a server that always does so from that known race.
func (r returned) isFreedOnce(ctx context.Context, cp *check.ControlPlane) {
	lone, duplicates := 0, 0
	loneRound := func() {
		lone++
		if third, story := r.round(ctx, cp, 1); third != nil && third.Accepted() {
			if duplicates++; duplicates > loneRounds/2 {
				Expect(*third, check.Kind(bug.AlwaysReleasedTwice)).To(check.BeRefusedNodePort(), "in most rounds, a single update %s", story)
			}
		}
	}
	for lone-duplicates < loneRounds/2 { // the rest cannot make a majority, so they matter only if the race does not show
		loneRound()
	}
	decided, tried, updates := 0, 0, "updates"
	if r.held { // kube-apiserver has another race there
		updates = "removals of the last finalizer"
	}
	// More rounds would only show again a race that the server is known to have.
	brief := check.KnownBug(spec.AllocUpdateFreesOwn, bug.Facts{Request: "create", Observed: bug.Accepted}) && !check.SlowAsked()
	for began := time.Now(); tried < updateRounds && (decided == 0 || time.Since(began) < roundsTime && (!brief || decided < briefRounds)); tried++ {
		if third, story := r.round(ctx, cp, updaters); third != nil {
			decided++
			Expect(*third).To(check.BeRefusedNodePort(), "%d concurrent %s %s", updaters, updates, story)
		}
	}
	for lone < loneRounds && duplicates == 0 && !brief {
		loneRound()
	}
	Expect(duplicates, check.Kind(bug.Duplicate)).To(BeZero(), "rounds in which an update, possibly beside a controller's, released %s twice", r.what)
	check.Record("rounds", "in %d of %d, another Service was allocated %s", decided, tried, r.what)
	if decided == 0 {
		check.Abort("no competing client was allocated %s in any of %d rounds", r.what, tried)
	}
}
