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
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// releasingUpdate is an update that releases a cluster IP or node port.
type releasingUpdate struct {
	valueName     string // names the released value in titles and messages
	findFreeValue func(ctx context.Context, cp *check.ControlPlane) string
	// guessFreeValue returns a value that is probably free, given the previous round's value. Unlike findFreeValue, it sends no request.
	guessFreeValue    func(cp *check.ControlPlane, last string) string
	lastRoundValue    string
	ownerOptions      func(cp *check.ControlPlane, value string) []check.ServiceOption // configures the Service that releases the IP or port
	competitorOptions func(cp *check.ControlPlane, value string) []check.ServiceOption // configures the Services that then request the IP or port
	specFieldsJSON    string                                                           // the spec fields to patch, as JSON without braces
	// removesFinalizer means that the Service is deleted first, and that the update removes its last finalizer instead of patching the spec.
	removesFinalizer bool
}

const (
	concurrentUpdaterCount = 4
	// updateRoundsIfBugKnown replaces updateRounds if the server is already known to release an IP or port twice under concurrent updates.
	updateRoundsIfBugKnown = 4
	// roundsTimeBudget is the time after which no new round starts. It keeps the checks short on a server with high latency.
	roundsTimeBudget = 20 * time.Second
)

// updateRounds is the maximum number of rounds of concurrent updates. It finds a race that shows in a tenth of the rounds.
var updateRounds = check.TrialsUntil(0.1)

// roundsTimeoutOption is a check timeout that is long enough for all rounds of concurrent updates. On a small, busy cluster, a round takes seconds.
var roundsTimeoutOption = check.Timeout(5 * time.Minute)

// These are the updates that the checks send concurrently.
var (
	updateReleasingClusterIP = releasingUpdate{
		valueName: "the cluster IP", specFieldsJSON: `"type":"ExternalName","externalName":"example.org"`, findFreeValue: freeClusterIP, ownerOptions: optionsRequestingClusterIP, competitorOptions: optionsRequestingClusterIP,
		guessFreeValue: func(cp *check.ControlPlane, _ string) string { return cp.RandomClusterIP(cp.PrimaryFamily()).String() },
	}
	updateReleasingSecondaryIP = releasingUpdate{
		valueName: "the secondary cluster IP", specFieldsJSON: `"ipFamilyPolicy":"SingleStack"`,
		findFreeValue: func(ctx context.Context, cp *check.ControlPlane) string {
			return cp.FreeClusterIPs(ctx, cp.OtherFamily(), 1)[0].String()
		},
		guessFreeValue: func(cp *check.ControlPlane, _ string) string {
			return cp.RandomClusterIP(cp.OtherFamily()).String()
		},
		ownerOptions: func(cp *check.ControlPlane, value string) []check.ServiceOption {
			return []check.ServiceOption{check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack), check.With(func(s *corev1.Service) {
				s.Spec.IPFamilies = []corev1.IPFamily{cp.PrimaryFamily(), cp.OtherFamily()}
			}), check.WithClusterIPs(cp.RandomClusterIP(cp.PrimaryFamily()).String(), value)}
		},
		competitorOptions: func(cp *check.ControlPlane, value string) []check.ServiceOption {
			return []check.ServiceOption{check.WithClusterIP(value), check.WithFamilies(cp.OtherFamily())}
		},
	}
	updateReleasingNodePort = releasingUpdate{
		valueName: "the node port", specFieldsJSON: `"type":"ClusterIP","externalTrafficPolicy":null`,
		findFreeValue: func(ctx context.Context, cp *check.ControlPlane) string {
			return fmt.Sprint(cp.FreeNodePorts(ctx, 1)[0])
		},
		guessFreeValue: func(_ *check.ControlPlane, last string) string { return last },
		ownerOptions:   optionsRequestingNodePort, competitorOptions: optionsRequestingNodePort,
	}
)

func optionsRequestingClusterIP(_ *check.ControlPlane, value string) []check.ServiceOption {
	return []check.ServiceOption{check.WithClusterIP(value)}
}

func optionsRequestingNodePort(_ *check.ControlPlane, value string) []check.ServiceOption {
	var port int
	_, err := fmt.Sscan(value, &port)
	check.Must(err)
	return []check.ServiceOption{requestingNodePort(port)}
}

var _ = ginkgo.Describe("several updates at the same time", func() {
	check.It(spec.AllocUpdateFreesOwn, "releases "+updateReleasingClusterIP.valueName+" only once on concurrent changes to type ExternalName", check.Claiming(spec.FeatureExternalName), roundsTimeoutOption, updateReleasingClusterIP.expectReleasedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases "+updateReleasingSecondaryIP.valueName+" only once on concurrent changes to SingleStack", check.DualStack(), roundsTimeoutOption, updateReleasingSecondaryIP.expectReleasedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases "+updateReleasingNodePort.valueName+" only once on concurrent changes to type ClusterIP", check.Claiming(spec.FeatureNodePort), roundsTimeoutOption, updateReleasingNodePort.expectReleasedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases the cluster IP only once on concurrent removals of the last finalizer", roundsTimeoutOption, updateReleasingClusterIP.withFinalizerRemoval().expectReleasedOnce)
	check.It(spec.AllocUpdateFreesOwn, "releases the node port only once on concurrent removals of the last finalizer", check.Claiming(spec.FeatureNodePort), roundsTimeoutOption, updateReleasingNodePort.withFinalizerRemoval().expectReleasedOnce)
})

// withFinalizerRemoval returns a copy of r that releases the same value by removing the last finalizer of a deleted Service.
func (r releasingUpdate) withFinalizerRemoval() releasingUpdate {
	r.removesFinalizer = true
	return r
}

const singleUpdaterRounds = 16

// runRound sends the update from several clients at once, while a second Service keeps requesting the released IP or port. Once the second Service
// has it, a third Service requests it too. runRound returns the response to that third request (nil if not sent), and a description of the steps.
func (r *releasingUpdate) runRound(ctx context.Context, cp *check.ControlPlane, clients int) (third *check.Response, description string) {
	var names []string
	create := func(prefix string, options []check.ServiceOption) check.Response {
		a := cp.Create(ctx, check.Service(cp.Name(prefix), options...))
		if a.Accepted() {
			names = append(names, a.Service.Name)
		}
		return a
	}
	take := func(value string) bool {
		r.lastRoundValue = value
		options := r.ownerOptions(cp, value)
		if r.removesFinalizer {
			options = append(options, check.With(func(s *corev1.Service) { s.Finalizers = []string{holdFinalizer} }))
		}
		return create("owner", options).Accepted()
	}
	// With a single updater, save a request by guessing a free IP or port. Concurrent updates may make the server release the IP or port twice, which must not
	// affect other Services. So those rounds use findFreeValue, which picks from the lower band, where dynamic allocation is unlikely.
	created := (clients == 1 && r.lastRoundValue != "" && take(r.guessFreeValue(cp, r.lastRoundValue))) || take(r.findFreeValue(ctx, cp))
	if !created {
		return nil, "" // another client has taken the value in the meantime
	}
	owner, value := names[0], r.lastRoundValue
	if r.removesFinalizer {
		Expect(cp.Delete(ctx, owner)).To(check.BeAccepted())
	}
	var done atomic.Int64
	check.Concurrently(clients+1, func(i int) {
		if i < clients {
			defer done.Add(1)
			patch := fmt.Sprintf(`{"metadata":{"labels":{"updated-by":"%d"}},"spec":{%s}}`, i, r.specFieldsJSON)
			if r.removesFinalizer {
				patch = `{"metadata":{"finalizers":null}}`
			}
			cp.MergePatch(ctx, owner, patch)
			return
		}
		for last := false; !last && len(names) == 1; {
			last = done.Load() == int64(clients) // try once more after the last update
			create("next", r.competitorOptions(cp, value))
		}
	})
	if len(names) > 1 {
		third = new(create("third", r.competitorOptions(cp, value)))
		description = fmt.Sprintf("released %s (%s) of %s; it was then allocated to %s, which still uses it, so a request for it by a third Service must be rejected", r.valueName, value, owner, names[1])
	}
	if r.removesFinalizer { // removing the finalizer has already deleted the first Service
		names = names[1:]
	}
	for _, name := range slices.Backward(names) {
		Expect(cp.Delete(ctx, name)).To(check.BeAccepted())
	}
	return third, description
}

// expectReleasedOnce asserts that an IP or port is not released a second time after another Service has taken it. kube-apiserver has this bug
// when it retries an update after a conflict. Rounds with a single updater tell that race apart from a server that always releases twice.
func (r releasingUpdate) expectReleasedOnce(ctx context.Context, cp *check.ControlPlane) {
	singleRounds, duplicates := 0, 0
	var duplicate check.Response
	runSingleRound := func() {
		singleRounds++
		third, description := r.runRound(ctx, cp, 1)
		if third != nil && third.Accepted() {
			duplicate, duplicates = *third, duplicates+1
			if duplicates > singleUpdaterRounds/2 {
				Expect(*third, check.Kind(bug.AlwaysReleasedTwice)).To(check.BeRefusedNodePort(), "in most rounds, a single update %s", description)
			}
		}
	}
	for singleRounds-duplicates < singleUpdaterRounds/2 { // once half of the rounds have had no duplicate, duplicates cannot reach a majority
		runSingleRound()
	}
	conclusive, tried, updates := 0, 0, "updates"
	if r.removesFinalizer { // name this case in the failure message, because it is a separate race in kube-apiserver
		updates = "removals of the last finalizer"
	}
	// If the server is already known to release values twice, run only a few rounds, unless the user asked for slow checks.
	brief := state.KnownBug(spec.AllocUpdateFreesOwn, bug.Facts{Request: "create", Observed: bug.Accepted}) && !check.SlowAsked()
	for began := time.Now(); tried < updateRounds && (conclusive == 0 || time.Since(began) < roundsTimeBudget && (!brief || conclusive < updateRoundsIfBugKnown)); tried++ {
		third, description := r.runRound(ctx, cp, concurrentUpdaterCount)
		if third != nil {
			conclusive++
			Expect(*third).To(check.BeRefusedNodePort(), "%d concurrent %s %s", concurrentUpdaterCount, updates, description)
		}
	}
	for singleRounds < singleUpdaterRounds && duplicates == 0 && !brief {
		runSingleRound()
	}
	if duplicates > 0 { // the same wrong result as above, because chance decides which kind of round shows the race
		Expect(duplicate).To(check.BeRefusedNodePort(), "an update, possibly beside a controller's, released %s twice; a third Service requests it", r.valueName)
	}
	check.Record("rounds", "in %d of %d, another Service was allocated %s", conclusive, tried, r.valueName)
	if conclusive == 0 {
		check.Abort("no competing client was allocated %s in any of %d rounds", r.valueName, tried)
	}
}
