package check

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/recap"
)

// Checks rely on the values that the server assigns, and on dry runs leaving no trace. Where that fails, their later assertions
// would fail requirements that are not broken. So the check ends there.

// endAt fails the requirement that v violates, and ends the check. It does nothing if the implementation need not meet that requirement.
// A search is not ended, because it goes on after known bugs, and shrinks the others to their first wrong write.
func (cp *ControlPlane) endAt(v Violation) {
	ginkgo.GinkgoHelper()
	if v.requirement() == "" || !current.declared.BuiltIn() || current.declared.Search != "" {
		return
	}
	m := cp.invariants
	m.mu.Lock()
	m.violations = slices.DeleteFunc(m.violations, func(w Violation) bool { return w.Breaks[0] == v.Breaks[0] })
	m.mu.Unlock()
	if !v.isSelected() {
		Abort("the check depends on %s, which is broken: %s: expected %s, observed %s", v.requirement(), v.Subject, v.Expected, v.Observed)
	}
	f := cp.findingForViolation(v)
	recordFailureAndContinue(f)
	note(func(l *ledger) { l.stoppedEarly, current.finished = true, true })
	ginkgo.Fail(f.Message)
}

var assignedFields = []string{"spec.clusterIP", "spec.ports.nodePort", "spec.healthCheckNodePort"}

// endIfUnassigned ends an API check if one of its Services lacks a cluster IP or node port that the server must assign.
// For traffic checks, see noteWrongWrite.
func (cp *ControlPlane) endIfUnassigned() {
	ginkgo.GinkgoHelper()
	for _, v := range cp.Violations() {
		unassigned := v.Kind == bug.Missing && slices.Contains(assignedFields, recap.FieldName(v.Field))
		if unassigned && !cp.declared.Traffic && spec.Default().Get(v.Breaks[0]).Level == spec.Must {
			cp.endAt(v)
		}
	}
}

// dryRun is a dry run on a Service, and what was known of the Service before.
type dryRun struct {
	cp     *ControlPlane
	method string
	name   types.NamespacedName
	before trackedService
}

// beginDryRun returns nil unless the request is a dry run on a Service.
func (cp *ControlPlane) beginDryRun(method, path string, options []RequestOption) *dryRun {
	if len(options) == 0 || !strings.Contains(targetOf("", options), "dryRun="+metav1.DryRunAll) {
		return nil
	}
	target := serviceRequestPathPattern.FindStringSubmatch(path)
	if target == nil {
		return nil
	}
	name := types.NamespacedName{Namespace: target[1], Name: target[2]}
	return &dryRun{cp: cp, method: method, name: name, before: cp.invariants.stateOf(name)}
}

func (m *invariants) stateOf(name types.NamespacedName) trackedService {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.services[name]; t != nil {
		return *t
	}
	return trackedService{}
}

// endIfStored reads the Service back after the accepted dry run, and ends the check if the server has stored it. A stored write gets a
// new resourceVersion, so a response without one needs no read. The checks of dry runs themselves always read.
func (d *dryRun) endIfStored(ctx context.Context, a Response) {
	ginkgo.GinkgoHelper()
	old, shown := d.before.stored, a.Service
	switch {
	case a.Code == http.StatusCreated && shown != nil && shown.ResourceVersion != "":
		d.name.Name = shown.Name
		if now := d.read(ctx); now.Service != nil && now.Service.UID == shown.UID {
			d.fail(now, Violation{Breaks: []spec.ID{spec.APIDryRunCreate, spec.AllocDryRunCreateKeepsNothing}, Expected: "404 NotFound"})
		}
	case old == nil || providerMayHandle(old) || d.before.begunWriteCount != d.before.endedWriteCount: // its state is not known
	case d.method == http.MethodDelete:
		d.endIfChanged(ctx, spec.APIDryRunDelete, spec.AllocDryRunDeleteKeepsAddress)
	case shown != nil && (shown.ResourceVersion != old.ResourceVersion || !exists(shown)):
		d.endIfChanged(ctx, spec.APIDryRunUpdate, spec.AllocDryRunUpdateKeepsNothing)
	}
}

func (d *dryRun) endIfChanged(ctx context.Context, breaks ...spec.ID) {
	ginkgo.GinkgoHelper()
	switch now := d.read(ctx); {
	case d.cp.invariants.stateOf(d.name).begunWriteCount != d.before.begunWriteCount+1: // the check has sent another write meanwhile
	case now.Code == http.StatusNotFound:
		d.fail(now, Violation{Breaks: breaks, Expected: "it still exists"})
	case now.Service != nil:
		for _, change := range writes.Rewritten(d.before.stored, now.Service, breaks...) {
			d.fail(now, violationOf(now.Service, change))
		}
	}
}

func (d *dryRun) read(ctx context.Context) Response {
	ginkgo.GinkgoHelper()
	return d.cp.Do(ctx, http.MethodGet, "/api/v1/namespaces/"+d.name.Namespace+"/services/"+d.name.Name, "", nil)
}

// fail ends the check with the violation v, which the response of a read shows.
func (d *dryRun) fail(read Response, v Violation) {
	ginkgo.GinkgoHelper()
	v.Breaks = append(v.Breaks, spec.APIDryRunSilent) // whatever is stored causes a watch event
	v.Subject = cmp.Or(v.Subject, "Service "+d.name.Name) + " after a dry run"
	v.Observed = cmp.Or(v.Observed, read.observation().Text)
	v.locate(d.cp.log.History(), read.recorded())
	d.cp.endAt(v)
}
