package check

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/gomegatext"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// findDuplicateAllocations looks for a repeated cluster IP or node port among the last Services that an inconclusive check created.
// A duplicate is a violation even if the check ended before comparing the Services, and even if the check passes when retried.
func (cp *ControlPlane) findDuplicateAllocations() (findings []Finding) {
	holders := map[string]string{}
	for _, svc := range cp.journal.lastCreatedServices() {
		held := map[string]spec.ID{}
		for _, ip := range svc.Spec.ClusterIPs {
			if ip != corev1.ClusterIPNone {
				held["cluster IP "+ip] = spec.AllocUnique
			}
		}
		for _, p := range svc.Spec.Ports {
			if p.NodePort != 0 {
				held[fmt.Sprint("node port ", p.NodePort)] = spec.AllocNodePortConcurrentDynamic
			}
		}
		for what, id := range held {
			other, taken := holders[what]
			holders[what] = svc.Name
			if !taken || slices.ContainsFunc(findings, func(f Finding) bool { return f.Requirement == id }) {
				continue
			}
			c := verdict.Case{
				Step: "created Services, and deleted none", Subject: what, Expected: verdict.Observation{Text: "allocated to one Service"},
				Observed: verdict.Observation{Text: fmt.Sprintf("allocated to both %s and %s", other, svc.Name)}, Facts: bug.Facts{Observed: bug.Duplicate},
			}
			findings = append(findings, Finding{Requirement: id, Message: gomegatext.Describe(what, c.Expected.Text, c.Observed.Text), Observations: []verdict.Case{c}, confirmed: true})
		}
	}
	if len(findings) > 0 && cp.disturbance(candidate.Use{Namespaces: cp.leaseUsage(false).Namespaces}) != "" {
		return nil // another client may have deleted the first Service, which would free its address
	}
	return findings
}

// lastCreatedServices returns the Services that were created since the check last changed or deleted anything.
func (j *journal) lastCreatedServices() (services []*corev1.Service) {
	j.mu.Lock()
	defer j.mu.Unlock()
	next := j.serial
	for _, e := range slices.Backward(j.entries) {
		if j.trimmed && e.serial != next || e.writes() && e.method != http.MethodPost {
			break
		}
		next = e.serial - 1
		path, _, _ := strings.Cut(e.target, "?")
		if svc := (&corev1.Service{}); e.writes() && e.code == http.StatusCreated && strings.HasSuffix(path, "/services") && json.Unmarshal(protobufToJSON(e.response), svc) == nil {
			services = append(services, svc)
		}
	}
	slices.Reverse(services)
	return services
}
