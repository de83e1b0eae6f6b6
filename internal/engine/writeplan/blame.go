package writeplan

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result/recap"
)

func ids(list ...spec.ID) []spec.ID { return list }

type expectedRejection struct {
	description       string
	id                spec.ID
	requirementByVerb map[plan.Verb]spec.ID
}

var rejectionByObstacle = map[plan.Obstacle]expectedRejection{
	plan.InvalidField: {description: "an invalid label and sessionAffinity", id: spec.APIPatchValidation, requirementByVerb: map[plan.Verb]spec.ID{plan.Update: spec.APILabelSyntax, plan.Replace: spec.APILabelSyntax}},
	plan.PortInUse:    {description: "a node port that another Service holds", id: spec.APINodePortInUse},
	plan.StaleVersion: {description: "a stale resourceVersion", id: spec.APIStalePatch, requirementByVerb: map[plan.Verb]spec.ID{plan.Update: spec.APIStaleUpdate, plan.Delete: spec.APIDeletePreconditions}},
	plan.WrongUID:     {description: "another UID", id: spec.APIUidImmutable},
	plan.OtherManager: {description: "a field that another manager owns", id: spec.APIApplyConflict},
}

func (o expectedRejection) brokenRequirements(v plan.Verb) []spec.ID {
	return ids(cmp.Or(o.requirementByVerb[v], o.id))
}

func requirementsForWrongAcceptance(c plan.Case) []spec.ID {
	if c.Obstacle == plan.DryRun {
		return append(slices.Clip(c.Change.Needs), spec.APIDryRunValidation)
	}
	return c.Change.Needs
}

// citesField reports whether the causes of a rejection include a field or one of its subfields.
func citesField(a check.Response, field string) bool {
	return slices.ContainsFunc(a.Fields(), func(f string) bool {
		return strings.HasPrefix(strings.ToLower(recap.FieldName(f)), strings.ToLower(recap.FieldName(field)))
	})
}

func isAllocationError(a check.Response) bool {
	return a.Code == http.StatusInternalServerError || citesField(a, "spec.ports.nodePort") || citesField(a, "spec.clusterIP") || citesField(a, "spec.healthCheckNodePort")
}

// requirementsForMissedDefault returns the requirements that are broken if the server rejected a field that it should have defaulted or wiped, or nil.
func (t *experimentRun) requirementsForMissedDefault(w writes.Write, a check.Response) []spec.ID {
	for _, d := range t.cp.Invariants().Model().Compare(w, w.Requested) {
		if citesField(a, d.Field) {
			return d.Breaks
		}
	}
	return nil
}

func (t *experimentRun) requirementsForRejectedCreate(a check.Response) []spec.ID {
	c := t.cases[0]
	option := slices.IndexFunc(plan.Options, func(o *plan.Change) bool { return c.Options && citesField(a, o.Field) })
	switch {
	case citesField(a, "spec.externalIPs"):
		return ids(spec.APIExternalIPsValues)
	case t.manifest.Spec.SessionAffinity != "" && slices.Contains(a.Fields(), "spec.sessionAffinity"): // the option is its timeout
		return ids(spec.APISessionAffinityValues)
	case option >= 0:
		return plan.Options[option].Needs
	case c.Static && citesField(a, "spec.clusterIP"):
		return ids(spec.AllocStaticWholeLowerBand, spec.AllocStaticExact, spec.APIClusterIPChosen)
	case c.Static && isAllocationError(a):
		return ids(spec.AllocNodePortStaticAnyBand, spec.APINodePortChosen)
	case c.Verb == plan.Apply && a.Code != http.StatusUnprocessableEntity && !isAllocationError(a):
		return ids(spec.APIApplyCreates)
	}
	if rule := t.requirementsForMissedDefault(writes.Write{Requested: t.manifest}, a); rule != nil && !isAllocationError(a) {
		return rule
	}
	return c.Kind.Needs
}

func (t *experimentRun) requirementsForRejection(c plan.Case, request plan.Request, old *corev1.Service, a check.Response) []spec.ID {
	w, err := request.Resolve(old)
	if err != nil { // Resolve fails only for a delete request
		return requirementsForWrongExistence(c)
	}
	if w.Requested.Spec.ClusterIP == "" && old.Spec.ClusterIP != "" && w.Requested.Spec.Type != corev1.ServiceTypeExternalName && citesField(a, "spec.clusterIP") {
		return ids(spec.APIClusterIPKept, spec.AllocWellKnownStays)
	}
	if rule := t.requirementsForMissedDefault(w, a); rule != nil {
		return rule
	}
	switch {
	case citesField(a, "spec.externalIPs"): // the rejection is about the external IPs, not about the rule that this change tests
		return ids(spec.APIExternalIPsValues)
	case len(a.Fields()) == 0 && !isAllocationError(a): // the server did not understand the verb or patch type
		return w.Verb
	case spec.Default().Get(c.Change.Needs[0]).Level != spec.Must:
		return c.Change.Needs
	}
	return slices.Concat(c.Change.Needs, w.Verb)
}

func requirementsForWrongExistence(c plan.Case) []spec.ID {
	switch {
	case c.Obstacle == plan.DryRun && c.Change == plan.Deletion:
		return ids(spec.APIDryRunDelete, spec.AllocDryRunDeleteKeepsAddress)
	case c.Obstacle == plan.DryRun:
		return ids(spec.APIDryRunUpdate)
	case c.Kind.Terminating:
		return ids(spec.APIFinalizerHolds, spec.AllocFinalizerKeeps)
	case c.Verb == plan.DeleteCollection:
		return ids(spec.APIDeleteCollection, spec.AllocDeleteCollectionReleases)
	}
	return ids(spec.APIDeleteRemoves)
}

// requirementsForConflict returns the requirements that are broken if the competing Service gets the IP or port v although another Service holds it.
func requirementsForConflict(v writes.Value, competitor *corev1.Service) []spec.ID {
	switch {
	case v.IP.IsValid():
		return ids(spec.AllocUnique, spec.AllocDuplicateRefused, spec.APIClusterIPInUse)
	case v.Port == competitor.Spec.HealthCheckNodePort:
		return ids(spec.APIHealthCheckNodePortInUse)
	}
	return ids(spec.APINodePortInUse, spec.APINodePortOwner)
}

// requirementsForDuplicate returns the result of requirementsForConflict, followed by the requirements of the likely cause of the
// duplicate. The order matters: a failure's first requirement selects its section of the report, and a duplicate belongs under "conflicts".
func (t *experimentRun) requirementsForDuplicate(v writes.Value, owner, competitor *corev1.Service) []spec.ID {
	breaks := requirementsForConflict(v, competitor)
	if v.Port != 0 && v.Port == owner.Spec.HealthCheckNodePort {
		breaks = append(breaks, spec.APIHealthCheckNodePortAssigned)
	}
	switch c := t.cases[0]; {
	case t.restarted && v.IP.IsValid():
		return append(breaks, spec.AllocRecordSurvivesRestart)
	case t.restarted:
		return append(breaks, spec.AllocNodePortRecordSurvivesRestart)
	case v.IP.IsValid() && c.GainsAddress() && c.Kind == plan.ExternalName:
		return append(breaks, spec.AllocUpdateToClusterIP, spec.APITypeChangeHoldsClusterIP)
	case v.IP.IsValid() && c.GainsAddress():
		return append(breaks, spec.AllocUpgradeSecondaryUnique)
	case !c.Persists():
		return append(breaks, requirementsForUnstoredWrite(c, v)...)
	case c.Kind.Terminating:
		return append(breaks, spec.AllocFinalizerKeeps)
	}
	return breaks
}

// requirementsForUnstoredWrite returns the requirements that are broken if a write that is not stored, such as a dry run, allocates or releases v.
func requirementsForUnstoredWrite(c plan.Case, v writes.Value) []spec.ID {
	switch dryRun, create := c.Obstacle == plan.DryRun, c.Verb == plan.Create; {
	case dryRun && c.Change == plan.Deletion:
		return ids(spec.AllocDryRunDeleteKeepsAddress)
	case dryRun && !c.Change.Invalid && create:
		return ids(spec.AllocDryRunCreateKeepsNothing)
	case dryRun && !c.Change.Invalid:
		return ids(spec.AllocDryRunUpdateKeepsNothing)
	case v.IP.IsValid() && create:
		return ids(spec.AllocRefusedCreateLeaksNothing)
	case v.IP.IsValid():
		return ids(spec.AllocRefusedUpdateLeaksNothing, spec.APIUpdateRefusedWhole)
	}
	return ids(spec.APINodePortRefusedWhole, spec.AllocNodePortRefusedUpdateLeaksNothing, spec.APIUpdateRefusedWhole)
}

// requirementsForLeak returns the requirements that are broken if an IP or port is refused although no Service holds it. A failure's first
// requirement selects its section of the report, so a requirement of the section "conflicts" comes before the requirement of the changed field.
func (t *experimentRun) requirementsForLeak(v writes.Value, before, after *corev1.Service) []spec.ID {
	c := t.cases[0]
	if !c.Persists() {
		return requirementsForUnstoredWrite(c, v)
	}
	breaks := requirementsForRelease(c, v, before, after)
	switch {
	case c.Verb == plan.DeleteCollection:
		return append(breaks, requirementsForWrongExistence(c)...)
	case after == nil && c.Change.Composed() && slices.Contains(writes.Held(before), v):
		// Only several changes together leak the value, or shrinking would have left a single change. So blame the removal of the finalizer first.
		return append(ids(spec.AllocFinalizerKeeps), breaks...)
	case c.Change.Includes(plan.RemoveFinalizer) && after == nil:
		return append(breaks, spec.AllocFinalizerKeeps, spec.APINodePortOwner)
	case after != nil && after.Spec.Type != before.Spec.Type:
		return append(breaks, spec.APITypeChange)
	}
	return breaks
}

// requirementsForRelease returns the requirements that oblige a persisted write to release a value.
func requirementsForRelease(c plan.Case, v writes.Value, before, after *corev1.Service) []spec.ID {
	address := v.IP.IsValid()
	healthCheck := !address && v.Port == before.Spec.HealthCheckNodePort
	switch {
	case after == nil && address:
		return ids(spec.AllocDeleteReleases)
	case after == nil && healthCheck:
		return ids(spec.APIHealthCheckNodePortReleased)
	case after == nil:
		return ids(spec.AllocNodePortDeleteReleases)
	case address && after.Spec.Type == corev1.ServiceTypeExternalName:
		return ids(spec.AllocExternalNameReleases, spec.APIClusterIPCleared)
	case address:
		return ids(spec.AllocDowngradeReleasesSecondary, spec.APIDualStackDowngrade)
	case healthCheck:
		return ids(spec.AllocNodePortUpdateReleases, spec.APIHealthCheckNodePortCleared)
	case c.Change.Includes(plan.RemoveNodePorts):
		return ids(spec.AllocNodePortUpdateReleases, spec.APILoadBalancerNodePortsRemoved, spec.APINodePortCleared)
	case before.Spec.Type == after.Spec.Type && len(writes.HeldOnlyBy(after, before)) > 0:
		return ids(spec.AllocNodePortUpdateReleases, spec.APINodePortChanged)
	}
	return ids(spec.AllocNodePortUpdateReleases, spec.APINodePortCleared)
}
