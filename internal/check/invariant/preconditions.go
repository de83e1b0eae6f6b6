package invariant

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
)

// Checks rely on the values that the server assigns, and on dry runs leaving no trace. Where that fails, their later assertions
// would fail requirements that are not broken. So the check ends there.

// endAt fails the requirement that v violates, and ends the check. It does nothing if the implementation need not meet that requirement.
// A search is not ended, because it goes on after known bugs, and shrinks the others to their first wrong write.
func (m *Monitor) endAt(v Violation) {
	ginkgo.GinkgoHelper()
	if v.requirement() == "" || !m.declared.BuiltIn() || m.declared.Search != "" {
		return
	}
	m.mu.Lock()
	m.violations = slices.DeleteFunc(m.violations, func(w Violation) bool { return w.Breaks[0] == v.Breaks[0] })
	m.mu.Unlock()
	if !v.isSelected() {
		state.Abort("the check depends on %s, which is broken: %s: expected %s, observed %s", v.requirement(), v.Subject, v.Expected, v.Observed)
	}
	state.StopAt(findingForViolation(v))
}

var assignedFields = []string{"spec.clusterIP", "spec.ports.nodePort", "spec.healthCheckNodePort"}

// EndIfUnassigned ends an API check if one of its Services lacks a cluster IP or node port that the server must assign.
// For traffic checks, see state.NoteWrongWrite.
func (m *Monitor) EndIfUnassigned() {
	ginkgo.GinkgoHelper()
	for _, v := range m.Violations() {
		unassigned := v.Kind == bug.Missing && slices.Contains(assignedFields, recap.FieldName(v.Field))
		if unassigned && !m.declared.Traffic && spec.Default().Get(v.Breaks[0]).Level == spec.Must {
			m.endAt(v)
		}
	}
}

// DryRun is a dry run on a Service, and what was known of the Service before.
type DryRun struct {
	*Monitor
	// get reads a path of the API server.
	get    func(path string) Reading
	method string
	name   types.NamespacedName
	before trackedService
}

// Reading is the response to a GET of a Service.
type Reading struct {
	Code    int
	Service *corev1.Service
	Text    string // describes the response
	Request *history.Request
}

// BeginDryRun is called before a dry run is sent. It returns nil unless that is about a Service.
func (m *Monitor) BeginDryRun(method, path string, get func(path string) Reading) *DryRun {
	target := serviceRequestPathPattern.FindStringSubmatch(path)
	if target == nil {
		return nil
	}
	name := types.NamespacedName{Namespace: target[1], Name: target[2]}
	return &DryRun{Monitor: m, get: get, method: method, name: name, before: m.stateOf(name)}
}

func (m *Monitor) stateOf(name types.NamespacedName) trackedService {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.services[name]; t != nil {
		return *t
	}
	return trackedService{}
}

// EndIfStored reads the Service back after the accepted dry run, and ends the check if the server has stored it. A stored write gets a
// new resourceVersion, so a response without one needs no read. The checks of dry runs themselves always read.
func (d *DryRun) EndIfStored(code int, shown *corev1.Service) {
	ginkgo.GinkgoHelper()
	old := d.before.stored
	switch {
	case code == http.StatusCreated && shown != nil && shown.ResourceVersion != "":
		d.name.Name = shown.Name
		if now := d.read(); now.Service != nil && now.Service.UID == shown.UID {
			d.fail(now, Violation{Breaks: []spec.ID{spec.APIDryRunCreate, spec.AllocDryRunCreateKeepsNothing}, Expected: "404 NotFound"})
		}
	case old == nil || providerMayHandle(old) || d.before.begunWriteCount != d.before.endedWriteCount: // its state is not known
	case d.method == http.MethodDelete:
		d.endIfChanged(spec.APIDryRunDelete, spec.AllocDryRunDeleteKeepsAddress)
	case shown != nil && (shown.ResourceVersion != old.ResourceVersion || !exists(shown)):
		d.endIfChanged(spec.APIDryRunUpdate, spec.AllocDryRunUpdateKeepsNothing)
	}
}

func (d *DryRun) endIfChanged(breaks ...spec.ID) {
	ginkgo.GinkgoHelper()
	now := d.read()
	// The Service of the Reading lacks the labels of --object-label, so compare what the monitor itself has seen.
	switch after := d.stateOf(d.name); {
	case after.begunWriteCount != d.before.begunWriteCount+1: // the check has sent another write meanwhile
	case now.Code == http.StatusNotFound:
		d.fail(now, Violation{Breaks: breaks, Expected: "it still exists"})
	case now.Service != nil && after.stored != nil:
		for _, change := range writes.Rewritten(d.before.stored, after.stored, breaks...) {
			d.fail(now, violationOf(now.Service, change))
		}
	}
}

func (d *DryRun) read() Reading {
	ginkgo.GinkgoHelper()
	return d.get("/api/v1/namespaces/" + d.name.Namespace + "/services/" + d.name.Name)
}

// fail ends the check with the violation v, which the response of a read shows.
func (d *DryRun) fail(read Reading, v Violation) {
	ginkgo.GinkgoHelper()
	v.Breaks = append(v.Breaks, spec.APIDryRunSilent) // whatever is stored causes a watch event
	v.Subject = cmp.Or(v.Subject, "Service "+d.name.Name) + " after a dry run"
	v.Observed = cmp.Or(v.Observed, read.Text)
	v.locate(d.log.History(), read.Request)
	d.endAt(v)
}
