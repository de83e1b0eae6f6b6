package invariant

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/gomegatext"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// duplicateTracker finds cluster IPs and node ports that the API server has allocated twice to the Services of one check.
// A duplicate does not fail a check that passes, but it is reported if the check is inconclusive, or if its traffic fails.
type duplicateTracker struct {
	holders    map[writes.Value]valueHolder
	duplicates []duplicate
}

// valueHolder is the Service that a value was allocated to, and the version of the Service that showed this.
type valueHolder struct {
	*trackedService
	resourceVersion string
}

type duplicate struct {
	value         writes.Value
	first, second string
	services      []string
}

// isUnchanged reports whether the Service is known to exist in the same version, with no write under way.
func (h valueHolder) isUnchanged() bool {
	return h.trackedService != nil && exists(h.stored) && h.stored.ResourceVersion == h.resourceVersion && h.begunWriteCount == h.endedWriteCount
}

// exists reports whether a response shows a Service that is still stored. Removing the last finalizer deletes a terminating
// Service, although the response still has its cluster IPs and node ports.
func exists(svc *corev1.Service) bool {
	return svc != nil && (svc.DeletionTimestamp == nil || len(svc.Finalizers) > 0)
}

// noteAllocations records the values that a Service holds after a successful write.
func (m *Monitor) noteAllocations(t *trackedService) {
	m.mu.Lock()
	defer m.mu.Unlock()
	svc := t.stored
	if !exists(svc) {
		return
	}
	for _, v := range writes.Held(svc) {
		other := m.holders[v]
		switch {
		case other.trackedService != t && other.isUnchanged() && m.services[nameOf(other.stored)] == other.trackedService:
			m.duplicates = append(m.duplicates, duplicate{v, other.stored.Name, svc.Name, []string{other.stored.Name, svc.Name}})
		case v.Port != 0 && v.Port == svc.Spec.HealthCheckNodePort && slices.ContainsFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort == v.Port }):
			m.duplicates = append(m.duplicates, duplicate{v, "a port of " + svc.Name, "its health check", []string{svc.Name}})
		}
		m.holders[v] = valueHolder{t, svc.ResourceVersion}
	}
}

// noteUntrackedRequest forgets all holders before a request that may delete Services without naming them, such as the deletion of a namespace.
func (m *Monitor) noteUntrackedRequest(q *http.Request) {
	if q.Method == http.MethodDelete && !strings.Contains(q.URL.Path, "/endpointslices") {
		m.mu.Lock()
		defer m.mu.Unlock()
		clear(m.holders)
	}
}

func (m *Monitor) seenDuplicates() []duplicate {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.duplicates
}

func (d duplicate) finding() state.Finding {
	id := spec.AllocNodePortConcurrentDynamic
	if d.value.IP.IsValid() {
		id = spec.AllocUnique
	}
	c := verdict.Case{
		Step: "the Services are written", Subject: d.value.String(), Expected: verdict.Observation{Text: "allocated once"},
		Observed: verdict.Observation{Text: fmt.Sprintf("allocated to both %s and %s", d.first, d.second)}, Facts: bug.Facts{Observed: bug.Duplicate, Invariant: true},
	}
	return state.Finding{Requirement: id, Message: gomegatext.Describe(c.Subject, c.Expected.Text, c.Observed.Text),
		Observations: []verdict.Case{c}, Confirmed: true}
}

// Duplicates returns a finding for the first duplicate cluster IP and for the first duplicate node port.
func (m *Monitor) Duplicates() (findings []state.Finding) {
	for _, d := range m.seenDuplicates() {
		findings = append(findings, d.finding())
	}
	if len(findings) > 0 && m.workspace.Disturbance(contract.Use{Namespaces: m.workspace.Usage(false).Namespaces}) != "" {
		return nil // another client may have deleted the first Service, which would free its address
	}
	return state.FirstPerRequirement(findings)
}
