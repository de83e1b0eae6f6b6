package writeplan

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/util/shrink"
)

// writeSequence is a sequence of writes to a few Services that compete for cluster IPs and node ports.
type writeSequence struct {
	steps []plan.Step
	// drawNextStep, if set, picks the steps of the first run. It also returns a function to call if the step was sent.
	drawNextStep func(services [plan.HistoryServices]*corev1.Service) (plan.Step, func())
	// checksOwnershipOnlyAtEnd postpones the test of who holds each IP and port until after the last step, which shortens the failure report.
	checksOwnershipOnlyAtEnd bool
}

// maxDrawsPerStep ends a history of which the implementation supports almost no step.
const maxDrawsPerStep = 100

// run sends the steps until one shows a new bug. It keeps only the steps that it has sent, so that a rerun sends the same requests.
//
// Rivals would send most requests of a drawn history if they asked for every value after every step. A value that is wrongly free usually stays
// so. So they ask only for the values of the step's Service, and only if the step could have touched them, and for all values at the end.
func (h *writeSequence) run(ctx context.Context, t *experimentRun) {
	state, planned, draw := &writeSequenceState{experimentRun: t}, h.steps, h.drawNextStep
	defer state.refreshCreatedServices()
	h.steps, h.drawNextStep = nil, nil
	for i, step := range planned {
		if state.goesOn() && state.send(ctx, step) {
			if h.steps = append(h.steps, step); !state.isStateUnknown && (!h.checksOwnershipOnlyAtEnd || i == len(planned)-1) {
				state.checkValues(ctx, step.Service, true)
			}
		}
	}
	for i := 0; draw != nil && len(h.steps) < historyStepCount && i < maxDrawsPerStep*historyStepCount && state.goesOn(); i++ {
		step, sent := draw(state.services)
		if !state.send(ctx, step) {
			continue
		}
		sent()
		h.steps = append(h.steps, step)
		if last := len(h.steps) == historyStepCount; !state.isStateUnknown && (last || state.mayHaveTouchedValues(step)) {
			state.checkValues(ctx, step.Service, last)
		}
	}
}

// goesOn reports whether the next step can be sent. That is so after a wrong value that has been reported before, such as a known wrong default.
func (s *writeSequenceState) goesOn() bool {
	return !s.isStateUnknown && !slices.ContainsFunc(s.cp.Invariants().Violations(), func(v invariant.Violation) bool {
		return v.Field == "" || v.Kind == "" || !s.reportedKeys[s.keyOf(v)]
	})
}

// mayHaveTouchedValues reports whether the last step allocated, released or requested a value, or else whether it is among a quarter of the steps.
func (s *writeSequenceState) mayHaveTouchedValues(step plan.Step) bool {
	return !slices.Equal(writes.Held(s.before), writes.Held(s.services[step.Service])) || len(s.requestedValues) > 0 || step.Turn%4 == 0
}

// checkValues has rivals request the values that the Service of the last step holds or has released and, if all is set, those of the other Services.
func (s *writeSequenceState) checkValues(ctx context.Context, service int, all bool) {
	s.unlessWithheld(ctx, func() { s.checkHeldAndReleasedValues(ctx, s.before, s.services[service]) })
	s.requestedValues = nil
	for i, other := range s.services {
		if all && i != service {
			s.unlessWithheld(ctx, func() { s.checkHeldAndReleasedValues(ctx, other, other) })
		}
	}
	check.Asserted()
}

// unlessWithheld calls requests. If one of them could harm other workloads, it deletes the Services that they have created, and returns false.
func (s *writeSequenceState) unlessWithheld(ctx context.Context, requests func()) bool {
	earlier := len(s.createdServices)
	if s.search.UnlessWithheld(requests) {
		return true
	}
	s.withheldCount++
	s.deleteCreatedSince(ctx, min(earlier, len(s.createdServices)))
	return false
}

func (h *writeSequence) isComposed() bool { return true }

func (h *writeSequence) simplerVariants() (variants []experiment) {
	if !h.checksOwnershipOnlyAtEnd {
		variants = append(variants, &writeSequence{steps: h.steps, checksOwnershipOnlyAtEnd: true})
	}
	for service := range plan.HistoryServices {
		rest := slices.DeleteFunc(slices.Clone(h.steps), func(s plan.Step) bool { return s.Service == service })
		if service != h.steps[len(h.steps)-1].Service && len(rest) < len(h.steps) {
			variants = append(variants, &writeSequence{steps: rest, checksOwnershipOnlyAtEnd: h.checksOwnershipOnlyAtEnd})
		}
	}
	for _, steps := range slices.Concat(shrink.Shorter(h.steps), shrink.Simpler(h.steps, plan.Step.Simpler)) {
		variants = append(variants, &writeSequence{steps: steps, checksOwnershipOnlyAtEnd: h.checksOwnershipOnlyAtEnd})
	}
	return variants
}

// writeSequenceState tracks the Services of a sequence of writes, and the cluster IPs and node ports that they have released.
type writeSequenceState struct {
	*experimentRun
	services       [plan.HistoryServices]*corev1.Service
	before         *corev1.Service // the Service of the last step, before that step
	releasedValues []writes.Value
	isStateUnknown bool // set once the state of a Service is unknown
}

// refreshCreatedServices replaces the created Services with their latest state, because the cleanup must know their finalizers.
func (s *writeSequenceState) refreshCreatedServices() {
	for _, svc := range s.services {
		s.createdServices = slices.DeleteFunc(s.createdServices, func(created *corev1.Service) bool { return svc != nil && created.Name == svc.Name })
		if svc != nil {
			s.createdServices = append(s.createdServices, svc)
		}
	}
}

func (s *writeSequenceState) valuesOfOtherServices(service int) (values []writes.Value) {
	for i, svc := range s.services {
		if i != service {
			values = append(values, writes.Held(svc)...)
		}
	}
	return values
}

// send sends a step and checks its result. It returns false if the step does not apply to the current state of its Service,
// or is withheld.
func (s *writeSequenceState) send(ctx context.Context, step plan.Step) bool {
	before := s.services[step.Service]
	if (before == nil) != (step.Kind != nil) {
		return false
	}
	if before != nil {
		step.Kind = plan.KindOf(before)
	}
	s.begin(ctx, step.Case)
	s.env.Stored, s.requestedValues = before, nil
	var after *corev1.Service
	var sent bool
	if !s.unlessWithheld(ctx, func() { after, sent = s.write(ctx, step) }) && before != nil {
		s.cp.Unlisted(func() { // an earlier request of the step may have changed the Service
			now := s.cp.Get(ctx, before.Name).Service
			s.isStateUnknown = now == nil || now.ResourceVersion != before.ResourceVersion
		})
	}
	if !sent || s.isStateUnknown {
		return sent
	}
	s.services[step.Service] = after
	s.releasedValues = slices.DeleteFunc(append(s.releasedValues, writes.Held(before)...), func(v writes.Value) bool { return slices.Contains(writes.Held(after), v) })
	if after == nil {
		s.createdServices = slices.DeleteFunc(s.createdServices, func(svc *corev1.Service) bool { return svc.Name == before.Name })
	} else if before != nil && after.ResourceVersion != before.ResourceVersion {
		s.awaitCache(ctx, after)
	}
	s.before = before
	return true
}

// write sends the request of a step, and returns the step's Service as stored afterward.
func (s *writeSequenceState) write(ctx context.Context, step plan.Step) (after *corev1.Service, sent bool) {
	others := s.valuesOfOtherServices(step.Service)
	if s.env.Stored == nil {
		if !s.supports(step.Case) || firstCommonValue(writes.Held(step.Kind.Manifest(s.env)), others) != nil {
			return nil, false
		}
		s.isStateUnknown = !s.createServiceUnderTest(ctx)
		return s.env.Stored, true
	}
	s.manifest = step.Kind.Manifest(s.env)
	if !step.Change.AppliesTo(s.manifest) || !slices.Contains(step.Change.Verbs(), step.Verb) || !s.supports(step.Case) || !s.chooseRequestedValues(step, others) {
		return nil, false
	}
	s.recordAddressUIDs(ctx)
	known := s.experimentRun.write(ctx, s.cases[0])
	if known {
		after, known = s.verifyExistence(ctx)
	}
	s.requestedValues = slices.DeleteFunc(s.requestedValues, func(v writes.Value) bool { return slices.Contains(others, v) })
	s.isStateUnknown = !known
	return after, true
}

// chooseRequestedValues chooses the IPs and ports that an update requests, and reports whether the documentation defines the update's result.
func (s *writeSequenceState) chooseRequestedValues(step plan.Step, others []writes.Value) bool {
	c, stored := &s.cases[0], s.env.Stored
	if c.Change.Invalid || c.Change == plan.Deletion || c.Verb == plan.Create {
		return true
	}
	taken := slices.IndexFunc(others, func(v writes.Value) bool { return v.Port != 0 })
	if c.Obstacle == plan.PortInUse && taken < 0 {
		return false
	}
	s.preferValues(map[plan.Source][]writes.Value{plan.ReleasedValues: s.releasedValues, plan.HeldValues: others}[step.Source], others, taken)
	w := s.validWrite(*c)
	if w == nil || c.Obstacle == plan.PortInUse && w.Requested.Spec.ClusterIP == corev1.ClusterIPNone {
		return false
	}
	s.contestedValue = firstCommonValue(writes.HeldOnlyBy(w.Requested, stored), others)
	if s.contestedValue == nil {
		return true
	}
	// Skip two conflicts whose result is uncertain. If the write removes the finalizer, the server may delete the Service without allocating.
	// If the write needs two new cluster IPs and one is in use, kube-apiserver leaks the second IP; separate checks test that.
	twoAddresses := s.contestedValue.IP.IsValid() && stored.Spec.Type == corev1.ServiceTypeExternalName && w.Requested.Spec.IPFamilyPolicy != nil
	valid := c.Obstacle == plan.None && !c.Change.Includes(plan.RemoveFinalizer) && !twoAddresses
	c.Obstacle = plan.ValueInUse
	return valid
}

// preferValues makes the step request the last of the preferred IPs and ports, if any, instead of fresh ones. This applies to one cluster IP of each
// family, and to the first new node port. If the step asks for a node port that is in use (plan.Taken), it gets the port of others[taken].
func (s *writeSequenceState) preferValues(preferred, others []writes.Value, taken int) {
	freshIP, freshPort, firstPurpose := s.env.IP, s.env.Port, ""
	s.env.IP = func(purpose string, family corev1.IPFamily) string {
		for _, v := range slices.Backward(preferred) {
			if writes.FamilyOf(v.IP.String()) == family {
				return v.IP.String()
			}
		}
		return freshIP(purpose, family)
	}
	s.env.Port = func(purpose string) int32 {
		if purpose == plan.Taken {
			return others[taken].Port
		}
		for _, v := range slices.Backward(preferred) {
			if v.Port != 0 && strings.HasPrefix(purpose, plan.New) && (firstPurpose == "" || firstPurpose == purpose) {
				firstPurpose = purpose
				return v.Port
			}
		}
		return freshPort(purpose)
	}
}

func firstCommonValue(values, others []writes.Value) *writes.Value {
	if i := slices.IndexFunc(values, func(v writes.Value) bool { return slices.Contains(others, v) }); i >= 0 {
		return &values[i]
	}
	return nil
}
