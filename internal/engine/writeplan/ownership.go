package writeplan

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// releaseLag is how long the API server may still refuse a cluster IP or node port after its release.
const releaseLag = 2 * time.Second

func (t *experimentRun) checkHeldAndReleasedValues(ctx context.Context, before, after *corev1.Service) {
	for _, v := range writes.Held(after) {
		t.expectHeld(ctx, v, after)
	}
	var released []writes.Value
	for _, v := range append(writes.Held(before), t.requestedValues...) {
		if !slices.Contains(writes.Held(after), v) && !slices.Contains(released, v) {
			released = append(released, v)
		}
	}
	granted := t.requestValuesTogether(ctx, released)
	for _, v := range released {
		if !slices.Contains(granted, v) {
			t.expectFree(ctx, v, before, after)
		}
	}
}

// requestValuesTogether has one new Service request several released values, which saves API calls, and returns the values granted. A rejection
// is not a violation, because it does not show which value is taken. If t.isThorough is set, it sends nothing: each value is requested separately.
func (t *experimentRun) requestValuesTogether(ctx context.Context, values []writes.Value) (granted []writes.Value) {
	if t.isThorough {
		return nil
	}
	values = slices.DeleteFunc(slices.Clone(values), func(v writes.Value) bool { return !t.supports(plan.WaysToRequest(v, t.cp.PrimaryFamily())[0]) })
	manifest := plan.RequestingAll(values, t.env)
	if len(writes.Held(manifest)) < 2 || len(manifest.Spec.ClusterIPs) == 2 && !t.supports(plan.Case{Kind: plan.DualStack, Change: plan.AddLabel}) {
		return nil
	}
	t.competingRequestCount++
	defer t.deleteCreatedSince(ctx, len(t.createdServices))
	manifest.Name = t.cp.Name("rival")
	t.cp.Unlisted(func() { granted = writes.Held(t.create(ctx, manifest, plan.Create).Service) })
	if slices.ContainsFunc(granted, func(v writes.Value) bool { return v.IP.IsValid() && slices.Contains(values, v) }) {
		check.ShownFree()
	}
	return granted
}

type competingRequest struct {
	requestCase plan.Case
	resemblance plan.Resemblance
}

// competingRequestsFor returns the ways for another Service to request v: all of them if the case sets EveryRival, or else the one that its Turn selects.
func (t *experimentRun) competingRequestsFor(v writes.Value) (all []competingRequest) {
	c := t.cases[0]
	for _, requestCase := range plan.WaysToRequest(v, t.cp.PrimaryFamily()) {
		for resemblance := range plan.Resemblance(plan.Resemblances) {
			if (requestCase.Verb == plan.Create || (c.EveryRival || c.AnyRival && c.Turn%8 == 0) && resemblance != plan.Clone) && t.supports(requestCase) {
				all = append(all, competingRequest{requestCase, resemblance})
			}
		}
	}
	if c.EveryRival || len(all) == 0 {
		return all
	}
	if c.AnyRival {
		c.Turn /= 8
	}
	return all[c.Turn%len(all):][:1]
}

// sendCompetingRequest makes a new Service request v, a value that the owner Service holds or has released, and then deletes the new Service.
func (t *experimentRun) sendCompetingRequest(ctx context.Context, v writes.Value, r competingRequest, owner *corev1.Service) check.Response {
	t.competingRequestCount++
	earlier := len(t.createdServices)
	a := t.sendAllocatingCase(ctx, r.requestCase, t.envRequesting(ctx, v), func(s *corev1.Service) {
		switch {
		case r.resemblance == plan.Clone:
			s.GenerateName, s.UID, s.Spec.Selector = owner.Name+"-", owner.UID, owner.Spec.Selector
		case r.resemblance == plan.Namesake:
			if t.otherNamespace == "" {
				t.otherNamespace = t.cp.NewNamespace(ctx)
			}
			s.Name, s.Namespace = owner.Name, t.otherNamespace
		default:
			s.Name = t.cp.Name(owner.Name + "-rival")
		}
	})
	t.deleteCreatedSince(ctx, earlier)
	return a
}

func (t *experimentRun) expectHeld(ctx context.Context, v writes.Value, owner *corev1.Service) {
	if t.search != nil && v.IP.IsValid() { // these requests allocate nothing that the repair loop could release, and their delays would take half of a search's time
		ctx = invariant.WithoutDelay(ctx)
	}
	for _, r := range t.competingRequestsFor(v) {
		if a := t.sendCompetingRequest(ctx, v, r, owner); slices.Contains(writes.Held(a.Service), v) {
			subject := fmt.Sprintf("a request for %s, which Service %s holds", v, owner.Name)
			if r.resemblance == plan.Namesake {
				subject += ", by a Service of the same name in another namespace"
			}
			t.cp.Violated(a, invariant.Violation{Breaks: t.requirementsForDuplicate(v, owner, a.Service), Subject: subject, Expected: "the request to be rejected"})
			return // stop here: deleting the competing Service has released the value, so further requests prove nothing
		}
	}
}

func (t *experimentRun) expectFree(ctx context.Context, v writes.Value, before, after *corev1.Service) {
	plain := competingRequest{requestCase: plan.WaysToRequest(v, t.cp.PrimaryFamily())[0]}
	if !t.supports(plain.requestCase) {
		return
	}
	var a check.Response
	free := func() bool {
		a = t.sendCompetingRequest(ctx, v, plain, before)
		return a.Accepted() || valuesInUse(ctx, t.cp)[v]
	}
	ok := false
	t.cp.Unlisted(func() { // hide these retries from the report, where they would crowd out the write that leaked the value
		ok = free()
		if !ok && t.isThorough && !t.cp.Simulated() {
			ok = wait.PollUntilContextTimeout(ctx, releaseLag/10, check.Bounded(releaseLag), false, func(context.Context) (bool, error) {
				return free(), nil
			}) == nil
		}
	})
	if ok = ok || free(); !ok {
		t.leakedValue = &v
	}
	subject := fmt.Sprintf("a request for %s, which no Service holds", v)
	switch {
	case ok && v.IP.IsValid():
		check.ShownFree()
	case ok:
	case t.addressUIDs[v] != "" && t.cp.TakenAgain(ctx, v.IP.String(), t.addressUIDs[v]):
		t.cp.Violated(a, invariant.Violation{Breaks: ids(spec.AllocFreedStaysFree), Kind: bug.Leaked, Subject: subject, Expected: "the request to be accepted"})
	default:
		if v == (writes.Value{Port: t.sharedPort}) {
			t.abandonSharedPort()
		}
		t.recordRejection(a, invariant.Violation{Breaks: t.requirementsForLeak(v, before, after), Subject: subject, Within: releaseLag})
	}
}
