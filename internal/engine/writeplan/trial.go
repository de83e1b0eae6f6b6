package writeplan

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// experimentRun is one run of a sequence of writes on new Services, with the violations that the run found.
type experimentRun struct {
	*runner
	experiment experiment
	// cases are the writes to one Service, called the owner. Afterward, other Services request its values to test which are still allocated.
	cases []plan.Case
	// isThorough makes the run wait for a released value to become free, and tell a cluster IP that was never released from one that was allocated again.
	isThorough bool
	restarted  bool // whether the API server has restarted since the owner was created

	env             *plan.Env
	manifest        *corev1.Service
	createdServices []*corev1.Service // the Services to delete after the run
	// requestedValues are the IPs and ports that must be free afterward although a write asked for them, for example because the write was rejected.
	requestedValues []writes.Value
	// contestedValue is the value of another Service that a case with plan.ValueInUse requests.
	contestedValue *writes.Value
	// leakedValue is a value that the server refused although no Service held it.
	leakedValue *writes.Value
	// addressUIDs maps each cluster IP to the UID that its IPAddress object had before the write.
	addressUIDs map[writes.Value]types.UID

	// These hold the run's violations, split by whether the check has already reported them.
	newViolations, repeatedViolations []invariant.Violation
	// keysNeedingRepeat holds the keys of the violations that are reported only if they occur again in a rerun.
	keysNeedingRepeat map[string]bool
	// hasExplainedViolation is set if a violation was dropped because a run with simpler writes had the same symptom.
	hasExplainedViolation bool
}

// begin prepares for writes to one Service, with a new supply of free cluster IPs and node ports for them to request.
func (t *experimentRun) begin(ctx context.Context, cases ...plan.Case) {
	t.cases, t.isThorough, t.env = cases, t.isThorough || cases[0].Static, t.freeValueSource.env(ctx, cases[0].Static)
}

func (r *runner) runExperiment(ctx context.Context, e experiment, isThorough bool) *experimentRun {
	t := &experimentRun{runner: r, experiment: e, isThorough: isThorough, keysNeedingRepeat: map[string]bool{}}
	t.newViolations = r.cp.Invariants().Trial(func() {
		e.run(ctx, t)
		t.cleanUp(ctx)
	})
	t.dropReportedViolations()
	return t
}

func (t *experimentRun) recordValidRequestRejected(a check.Response, subject string, breaks ...spec.ID) {
	t.recordRejection(a, invariant.Violation{Breaks: breaks, Subject: subject})
}

// recordRejection completes and records the violation of a rejected request, which counts only if it repeats.
func (t *experimentRun) recordRejection(a check.Response, v invariant.Violation) {
	v.Field, v.Expected = cmp.Or(a.Fields()...), "the request to be accepted"
	t.keysNeedingRepeat[v.Key()] = true
	t.cp.Violated(a, v)
}

func (t *experimentRun) runCases(ctx context.Context) {
	if !t.createServiceUnderTest(ctx) {
		return
	}
	t.recordAddressUIDs(ctx)
	for _, c := range t.cases {
		// A patch or an apply is merged with the stored Service, so it may be unable to express several changes at once; fall back to an update.
		// If shrinking has removed one of the changes, the rest may be invalid with every verb.
		if c.Change.Composed() && t.validWrite(c) == nil {
			c.Verb = plan.Update
			if t.validWrite(c) == nil {
				return
			}
		}
		if !t.write(ctx, c) {
			return
		}
	}
	if after, ok := t.verifyExistence(ctx); ok {
		t.checkHeldAndReleasedValues(ctx, t.env.Stored, after)
		check.Asserted()
	}
}

func (t *experimentRun) recordAddressUIDs(ctx context.Context) {
	t.addressUIDs = map[writes.Value]types.UID{}
	if t.isThorough {
		for _, v := range writes.Held(t.env.Stored) {
			t.addressUIDs[v] = t.cp.AddressObject(ctx, v.IP.String())
		}
	}
}

// validWrite returns the write that c requests, ignoring c.Obstacle (such as a dry run). It returns nil if a server may reject even that write.
func (t *experimentRun) validWrite(c plan.Case) *writes.Write {
	c.Obstacle = plan.None
	request, err := c.Request(t.manifest, t.env)
	if err != nil {
		return nil
	}
	if w, err := request.Resolve(t.env.Stored); err == nil && w.Valid() {
		return &w
	}
	return nil
}

// awaitCache waits until the API server's watch cache has this version of svc. kube-apiserver first tries an update on the
// cached object, and allocates IPs and node ports a second time if that object was stale.
func (t *experimentRun) awaitCache(ctx context.Context, svc *corev1.Service) {
	t.cp.Do(ctx, http.MethodGet, t.cp.Path(svc.Name), "", nil, check.Query("resourceVersion", svc.ResourceVersion))
}

func (t *experimentRun) createServiceUnderTest(ctx context.Context) bool {
	c := t.cases[0]
	t.manifest = c.Kind.Manifest(t.env)
	t.manifest.Name = t.cp.Name("owner")
	for _, option := range plan.Options {
		if c.Options && option.AppliesTo(t.manifest) && t.supports(plan.Case{Kind: c.Kind, Change: option}) {
			t.manifest = option.Of(t.manifest, t.env)
		}
	}
	if c.Static {
		plan.RequestValues(t.manifest, t.env)
	}
	a := t.create(ctx, t.manifest, c.Verb)
	t.env.Stored = a.Service
	if a.Service == nil {
		if slices.Contains(writes.Held(t.manifest), writes.Value{Port: t.sharedPort}) {
			t.abandonSharedPort()
		}
		t.recordValidRequestRejected(a, "the creation of "+c.Kind.Name, t.requirementsForRejectedCreate(a)...)
		return false
	}
	if c.Kind.Terminating {
		t.cp.Delete(ctx, t.manifest.Name)
		a = t.cp.Get(ctx, t.manifest.Name)
		if a.Service == nil {
			t.cp.Violated(a, invariant.Violation{Breaks: ids(spec.APIFinalizerHolds, spec.AllocFinalizerKeeps),
				Subject: "a deleted Service with a finalizer", Expected: "it still exists"})
			return false
		}
		t.env.Stored = a.Service
		t.awaitCache(ctx, a.Service)
	}
	return !slices.ContainsFunc(t.cases, func(c plan.Case) bool { return c.Obstacle == plan.PortInUse }) || t.occupyPort(ctx)
}

func (t *experimentRun) occupyPort(ctx context.Context) bool {
	holder := plan.NodePort.Manifest(t.env)
	holder.Name, holder.Spec.Ports[0].NodePort = t.cp.Name("other"), t.env.Port(plan.Taken)
	a := t.create(ctx, holder, plan.Create)
	if !a.Accepted() {
		t.recordValidRequestRejected(a, "a request for a free node port", spec.APINodePortChosen)
	}
	return a.Accepted()
}

// write sends one case, and reports whether the Service is still in a known state.
func (t *experimentRun) write(ctx context.Context, c plan.Case) bool {
	manifest, old := t.manifest, t.env.Stored
	if c.Verb == plan.Create {
		e := t.freeValueSource.env(ctx, false)
		spare := e.Port
		e.Port = func(purpose string) int32 { return spare("another " + purpose) } // use other ports than the owner's, or the create would be rejected for a port conflict
		manifest, old = c.Kind.Manifest(e), nil
		manifest.Name = t.cp.Name("invalid")
	}
	request, err := c.Request(manifest, t.env)
	check.Must(err)
	a := t.send(ctx, "", request)
	if !c.Persists() {
		t.requestedValues = append(t.requestedValues, t.valuesRequestedBy(c, manifest)...)
	} else if c.Change.Includes(plan.RemoveFinalizer) { // the response may show newly allocated values, which must be free once the Service is gone
		t.requestedValues = append(t.requestedValues, writes.Held(a.Service)...)
	}
	obstacle, mustReject := rejectionByObstacle[c.Obstacle]
	switch {
	case a.Service != nil && t.avoidedConflict(c, a.Service):
		return t.recreateServiceUnderTest(ctx)
	case c.Obstacle == plan.ValueInUse && a.Service != nil:
		t.cp.Violated(a, invariant.Violation{
			Breaks: requirementsForConflict(*t.contestedValue, a.Service), Subject: "an update that requests " + t.contestedValue.String() + ", which another Service holds",
			Expected: "the request to be rejected",
		})
		return false
	case c.Change.Invalid && a.Accepted():
		t.cp.Violated(a, invariant.Violation{Breaks: requirementsForWrongAcceptance(c), Field: c.Change.Field,
			Subject: "a request for a Service with " + c.Change.Name, Expected: "the request to be rejected"})
		return c.Obstacle == plan.DryRun || t.recreateServiceUnderTest(ctx)
	case c.Change.Invalid && a.Code >= http.StatusInternalServerError && !mayGetInternalError(c):
		v := invariant.Violation{Breaks: requirementsForWrongAcceptance(c), Field: c.Change.Field, Kind: bug.Status(a.Code),
			Subject: "a request for a Service with " + c.Change.Name, Expected: "the request to be rejected with a 4xx status"}
		t.keysNeedingRepeat[v.Key()] = true
		t.cp.Violated(a, v)
	case mustReject && a.Accepted():
		t.cp.Violated(a, invariant.Violation{Breaks: obstacle.brokenRequirements(c.Verb), Subject: "a request with " + obstacle.description,
			Expected: "the request to be rejected"})
		return t.recreateServiceUnderTest(ctx)
	case c.Change.Invalid, mustReject, a.Accepted(), c.Obstacle == plan.StatusOnly, c.Obstacle == plan.ValueInUse:
	case c.Obstacle == plan.DryRun && isAllocationError(a): // tolerate this: kube-apiserver only simulates allocation in a dry run, and separate checks test that
	default:
		if slices.Contains(writes.Held(c.Change.Of(manifest, t.env)), writes.Value{Port: t.sharedPort}) {
			t.abandonSharedPort()
		}
		t.recordValidRequestRejected(a, "a request to "+c.Change.Name+", by "+string(c.Verb), t.requirementsForRejection(c, request, old, a)...)
		return !c.Persists()
	}
	return true
}

// avoidedConflict reports whether a server accepted a request for an IP or port in use, but did not allocate it twice. Such a server has
// ignored a field of the request, and package check already reports that.
func (t *experimentRun) avoidedConflict(c plan.Case, stored *corev1.Service) bool {
	if c.Obstacle == plan.ValueInUse {
		return !slices.Contains(writes.Held(stored), *t.contestedValue)
	}
	if c.Obstacle == plan.PortInUse {
		return !slices.Contains(writes.Held(stored), writes.Value{Port: t.env.Port(plan.Taken)})
	}
	return c.Change.Invalid && c.Change.Needs[0] == spec.APIHealthCheckNodePortInUse &&
		!slices.ContainsFunc(stored.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort == stored.Spec.HealthCheckNodePort })
}

// mayGetInternalError reports whether even kube-apiserver responds to this invalid write with 500. It does so for ports that it cannot merge, and for
// some node ports (updateNodePorts and allocHealthCheckNodePort in storage/alloc.go). Separate SHOULDs cover the status code for node ports.
func mayGetInternalError(c plan.Case) bool {
	return strings.HasSuffix(strings.ToLower(c.Change.Field), "nodeport") || (c.Verb == plan.Apply || c.Verb == plan.StrategicPatch) && strings.HasPrefix(c.Change.Field, "spec.ports")
}

// recreateServiceUnderTest replaces the Service under test after a wrongly accepted write has changed it, so that one bug does not hide the remaining cases.
func (t *experimentRun) recreateServiceUnderTest(ctx context.Context) bool {
	if len(t.cases) == 1 {
		return false
	}
	t.cleanUp(ctx)
	t.env, t.requestedValues = t.freeValueSource.env(ctx, false), nil
	return t.createServiceUnderTest(ctx)
}

func (t *experimentRun) valuesRequestedBy(c plan.Case, manifest *corev1.Service) (values []writes.Value) {
	e := *t.env
	e.IP = func(purpose string, family corev1.IPFamily) string {
		values = append(values, writes.Value{IP: netip.MustParseAddr(t.env.IP(purpose, family))})
		return t.env.IP(purpose, family)
	}
	e.Port = func(purpose string) int32 {
		values = append(values, writes.Value{Port: t.env.Port(purpose)})
		return t.env.Port(purpose)
	}
	c.Change.Of(manifest, &e)
	return values
}

// verifyExistence returns the Service under test after the writes, or nil if it is gone. ok is false if the Service is wrongly present or wrongly gone.
func (t *experimentRun) verifyExistence(ctx context.Context) (_ *corev1.Service, ok bool) {
	c, a := t.cases[0], t.cp.Get(ctx, t.manifest.Name)
	if c.Verb == plan.StatusPatch && a.Service != nil { // no document promises that a status patch removes a finalizer, so try a normal patch
		c.Verb, t.env.Stored = plan.MergePatch, a.Service
		t.write(ctx, c)
		a = t.cp.Get(ctx, t.manifest.Name)
	}
	deleted := c.Persists() && (c.Change.Includes(plan.RemoveFinalizer) && c.Kind.Terminating || c.Change == plan.Deletion && len(t.manifest.Finalizers) == 0)
	if deleted != (a.Service == nil) {
		expected := map[bool]string{true: "it is gone", false: "it still exists"}[deleted]
		t.cp.Violated(a, invariant.Violation{Breaks: requirementsForWrongExistence(c), Subject: "Service " + t.manifest.Name, Expected: expected})
		return nil, false
	}
	return a.Service, true
}

func (t *experimentRun) create(ctx context.Context, manifest *corev1.Service, next plan.Verb) check.Response {
	request, err := plan.Creation(manifest, next)
	check.Must(err)
	return t.send(ctx, manifest.Namespace, request)
}

func (t *experimentRun) servicesPath(namespace string) string {
	return "/api/v1/namespaces/" + cmp.Or(namespace, t.cp.Namespace()) + "/services"
}

func (t *experimentRun) send(ctx context.Context, namespace string, r plan.Request) check.Response {
	a := t.cp.Do(ctx, r.Method, t.servicesPath(namespace)+r.Path, r.ContentType, r.Body, func(q url.Values) { maps.Copy(q, r.Query) })
	if a.Code == http.StatusCreated && a.Service != nil && !r.Query.Has("dryRun") {
		t.createdServices = append(t.createdServices, a.Service)
	}
	return a
}

func (t *experimentRun) cleanUp(ctx context.Context) { t.deleteCreatedSince(ctx, 0) }

func (t *experimentRun) deleteCreatedSince(ctx context.Context, n int) {
	for _, svc := range t.createdServices[n:] {
		path := t.servicesPath(svc.Namespace) + "/" + svc.Name
		if a := t.cp.Do(ctx, http.MethodDelete, path, "", nil); a.Accepted() && len(svc.Finalizers) > 0 {
			t.cp.Do(ctx, http.MethodPatch, path, string(types.MergePatchType), []byte(`{"metadata":{"finalizers":null}}`))
		}
	}
	t.createdServices = t.createdServices[:n]
}

// sendAllocatingCase creates a Service from a manifest edited by the callback, updates it unless the verb is Create, and returns the last response.
func (t *experimentRun) sendAllocatingCase(ctx context.Context, requestCase plan.Case, e *plan.Env, complete func(*corev1.Service)) check.Response {
	manifest := requestCase.Kind.Manifest(e)
	complete(manifest)
	if requestCase.Verb != plan.Create {
		a := t.create(ctx, manifest, requestCase.Verb)
		if a.Service == nil {
			return a
		}
		e.Stored = a.Service
	}
	request, err := requestCase.Request(manifest, e)
	check.Must(err)
	return t.send(ctx, manifest.Namespace, request)
}
