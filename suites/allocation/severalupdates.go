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

// releasingUpdate is an update that releases a cluster IP or node port.
type releasingUpdate struct {
	what string
	free func(ctx context.Context, cp *check.ControlPlane) string
	// guess returns a value that is probably free, given the value of the last round. Unlike free, it sends no request.
	guess func(cp *check.ControlPlane, last string) string
	last  string
	owner func(cp *check.ControlPlane, value string) []check.ServiceOption
	next  func(cp *check.ControlPlane, value string) []check.ServiceOption
	patch string // the spec fields to patch, as JSON without braces
	// held means that a finalizer holds the deleted Service, and that the update removes the finalizer instead of applying patch.
	held bool
}

const (
	// updaters is how many clients update a Service at the same time.
	updaters = 4
	// updateRounds is the number of rounds. A bug that shows in one of ten rounds is then missed in one of 500 runs.
	updateRounds = 60
	// briefRounds replaces updateRounds if the race is a known deviation.
	briefRounds = 4
	// roundsBudget is the time after which no new round starts. It keeps the checks short on a server with high latency.
	roundsBudget = 20 * time.Second
)

// roundsTimeout leaves time for all rounds, which take several seconds each while other checks keep a small cluster busy.
var roundsTimeout = check.Timeout(5 * time.Minute)

// These are the updates that the checks send concurrently.
var (
	releaseByExternalName = releasingUpdate{
		what: "the cluster IP", patch: `"type":"ExternalName","externalName":"example.org"`, free: freeAddress, owner: onAddress, next: onAddress,
		guess: func(cp *check.ControlPlane, _ string) string { return cp.RandomClusterIP(cp.PrimaryFamily()).String() },
	}
	releaseBySingleStack = releasingUpdate{
		what: "the secondary cluster IP", patch: `"ipFamilyPolicy":"SingleStack"`,
		free: func(ctx context.Context, cp *check.ControlPlane) string {
			return cp.FreeClusterIPs(ctx, cp.OtherFamily(), 1)[0].String()
		},
		guess: func(cp *check.ControlPlane, _ string) string {
			return cp.RandomClusterIP(cp.OtherFamily()).String()
		},
		owner: func(cp *check.ControlPlane, value string) []check.ServiceOption {
			return []check.ServiceOption{check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack), check.With(func(s *corev1.Service) {
				s.Spec.IPFamilies = []corev1.IPFamily{cp.PrimaryFamily(), cp.OtherFamily()}
			}), check.WithClusterIPs(cp.RandomClusterIP(cp.PrimaryFamily()).String(), value)}
		},
		next: func(cp *check.ControlPlane, value string) []check.ServiceOption {
			return []check.ServiceOption{check.WithClusterIP(value), check.WithFamilies(cp.OtherFamily())}
		},
	}
	releaseByClusterIPType = releasingUpdate{
		what: "the node port", patch: `"type":"ClusterIP","externalTrafficPolicy":null`,
		free: func(ctx context.Context, cp *check.ControlPlane) string {
			return fmt.Sprint(cp.FreeNodePorts(ctx, 1)[0])
		},
		guess: func(_ *check.ControlPlane, last string) string { return last },
		owner: onPort, next: onPort,
	}
)

func onAddress(_ *check.ControlPlane, value string) []check.ServiceOption {
	return []check.ServiceOption{check.WithClusterIP(value)}
}

func onPort(_ *check.ControlPlane, value string) []check.ServiceOption {
	var port int
	_, err := fmt.Sscan(value, &port)
	check.Must(err)
	return []check.ServiceOption{onNodePort(port)}
}

var _ = ginkgo.Describe("several updates at the same time", func() {
	check.It(spec.AllocUpdateFreesOwn, "releases "+releaseByExternalName.what+" only once on concurrent changes to type ExternalName", check.Claiming(spec.FeatureExternalName), roundsTimeout, releaseByExternalName.expectReleasedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases "+releaseBySingleStack.what+" only once on concurrent changes to SingleStack", check.DualStack(), roundsTimeout, releaseBySingleStack.expectReleasedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases "+releaseByClusterIPType.what+" only once on concurrent changes to type ClusterIP", check.Claiming(spec.FeatureNodePort), roundsTimeout, releaseByClusterIPType.expectReleasedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases the cluster IP only once on concurrent removals of the last finalizer", roundsTimeout, releaseByExternalName.byFinalizer().expectReleasedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases the node port only once on concurrent removals of the last finalizer", check.Claiming(spec.FeatureNodePort), roundsTimeout, releaseByClusterIPType.byFinalizer().expectReleasedOnce)
})

// byFinalizer returns a variant that releases the same value by removing the last finalizer.
func (r releasingUpdate) byFinalizer() releasingUpdate {
	r.held = true
	return r
}

const singleUpdaterRounds = 16

// round has clients update a Service concurrently, while another client keeps requesting the value that the update releases. If that
// client gets the value, a third Service requests it too. round returns the response to the third, and a description of the steps.
func (r *releasingUpdate) round(ctx context.Context, cp *check.ControlPlane, clients int) (third *check.Response, description string) {
	var names []string
	create := func(prefix string, options []check.ServiceOption) check.Response {
		a := cp.Create(ctx, check.Service(cp.Name(prefix), options...))
		if a.Accepted() {
			names = append(names, a.Service.Name)
		}
		return a
	}
	take := func(value string) bool {
		r.last = value
		options := r.owner(cp, value)
		if r.held {
			options = append(options, check.With(func(s *corev1.Service) { s.Finalizers = []string{holdFinalizer} }))
		}
		return create("owner", options).Accepted()
	}
	// Concurrent updates may release the value twice, so they use a lower-band value, which no other Service gets dynamically.
	if guessed := clients == 1 && r.last != "" && take(r.guess(cp, r.last)); !guessed && !take(r.free(ctx, cp)) {
		return nil, "" // another client has it by now
	}
	owner, value := names[0], r.last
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
			last = done.Load() == int64(clients) // try once more after the last update
			create("next", r.next(cp, value))
		}
	})
	if len(names) > 1 {
		third = new(create("third", r.next(cp, value)))
		description = fmt.Sprintf("released %s (%s) of %s; it was then allocated to %s, which still uses it, so a request for it by a third Service must be rejected", r.what, value, owner, names[1])
	}
	if r.held { // the owner is gone
		names = names[1:]
	}
	for _, name := range slices.Backward(names) {
		Expect(cp.Delete(ctx, name)).To(check.BeAccepted())
	}
	return third, description
}

// expectReleasedOnce asserts that the next owner of the released value keeps it. kube-apiserver releases a value again when it
// retries an update after a conflict. Rounds with one updater distinguish that known race from a server that always releases twice.
func (r releasingUpdate) expectReleasedOnce(ctx context.Context, cp *check.ControlPlane) {
	singleRounds, duplicates := 0, 0
	runSingleRound := func() {
		singleRounds++
		if third, description := r.round(ctx, cp, 1); third != nil && third.Accepted() {
			duplicates++
			if duplicates > singleUpdaterRounds/2 {
				Expect(*third, check.Kind(bug.AlwaysReleasedTwice)).To(check.BeRefusedNodePort(), "in most rounds, a single update %s", description)
			}
		}
	}
	for singleRounds-duplicates < singleUpdaterRounds/2 { // the remaining rounds cannot make a majority, so they run only if the race does not show
		runSingleRound()
	}
	conclusive, tried, updates := 0, 0, "updates"
	if r.held { // kube-apiserver has a separate race for finalizers
		updates = "removals of the last finalizer"
	}
	// More rounds would only show again a race that the server is known to have.
	brief := check.KnownBug(spec.AllocUpdateFreesOwn, bug.Facts{Request: "create", Observed: bug.Accepted}) && !check.SlowAsked()
	for began := time.Now(); tried < updateRounds && (conclusive == 0 || time.Since(began) < roundsBudget && (!brief || conclusive < briefRounds)); tried++ {
		if third, description := r.round(ctx, cp, updaters); third != nil {
			conclusive++
			Expect(*third).To(check.BeRefusedNodePort(), "%d concurrent %s %s", updaters, updates, description)
		}
	}
	for singleRounds < singleUpdaterRounds && duplicates == 0 && !brief {
		runSingleRound()
	}
	Expect(duplicates, check.Kind(bug.Duplicate)).To(BeZero(), "rounds in which an update, possibly beside a controller's, released %s twice", r.what)
	check.Record("rounds", "in %d of %d, another Service was allocated %s", conclusive, tried, r.what)
	if conclusive == 0 {
		check.Abort("no competing client was allocated %s in any of %d rounds", r.what, tried)
	}
}
