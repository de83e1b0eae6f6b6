package check

import (
	"fmt"
	"maps"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// A proxy or controller acts on what the API server has stored. Once that differs from what a traffic check wrote, the check's expectations
// no longer apply, so it can fail none of their requirements. It may still pass: admission control can change a field that does not matter to it.

// noteWrongWrite records a difference between what a traffic check wrote to a Service and what the API server stored.
func noteWrongWrite(service, format string, args ...any) {
	note(func(l *ledger) {
		if !current.declared.Traffic || l.writesVerified || slices.Contains(l.wronglyStored, service) {
			return
		}
		l.wronglyStored = append(l.wronglyStored, service)
		if l.wrongWrite != "" {
			return
		}
		l.wrongWrite = "the API server did not do what the check asked: " + fmt.Sprintf(format, args...)
		current.result.Evidence = append(current.result.Evidence, result.Evidence{Name: "wrong write", Value: l.wrongWrite})
	})
}

// noteWrongProxyInput compares the other inputs of a proxy, about which package writes reports no violation. The parameter old is nil if it is unknown.
func (x *serviceRequest) noteWrongProxyInput(old, now *corev1.Service, created bool) {
	if !x.cp.declared.Traffic {
		return
	}
	for _, d := range x.seenDuplicates() {
		for _, name := range d.services {
			noteWrongWrite(name, "%s is allocated to both %s and %s", d.value, d.first, d.second)
		}
	}
	if old == nil && !created {
		return
	}
	w, err := x.request().Resolve(old)
	if err != nil {
		return
	}
	// A server may drop all ports of an ExternalName Service.
	if got, want := len(now.Spec.Ports), len(w.Requested.Spec.Ports); got < want && !x.isStatusSubresource && (got > 0 || now.Spec.Type != corev1.ServiceTypeExternalName) {
		noteWrongWrite(now.Name, "Service %s has %d of %d ports", now.Name, got, want)
		noteLostValue()
	}
	if class := now.Spec.LoadBalancerClass; class != nil && writes.Provisioned(&w.Requested.Spec) && !harness.Admission().Restricts(environment.DefaultClass) {
		noteWrongWrite(now.Name, "Service %s has the loadBalancerClass %s, which nobody set", now.Name, *class)
	}
	if old == nil || providerMayHandle(old) || providerMayHandle(now) { // a provider writes metadata and status at any time
		return
	}
	for _, key := range metadataKeys(old) {
		if !x.isStatusSubresource && !slices.Contains(metadataKeys(w.Requested), key) && slices.Contains(metadataKeys(now), key) {
			noteWrongWrite(now.Name, "Service %s still has the %s", now.Name, key)
		}
	}
	var want []string
	if x.isStatusSubresource {
		want = ingressIPs(w.Requested)
	} else if now.Spec.Type == corev1.ServiceTypeLoadBalancer {
		want = ingressIPs(old)
	}
	if got := ingressIPs(now); !slices.Equal(want, got) {
		noteWrongWrite(now.Name, "status.loadBalancer.ingress of Service %s: expected %v, observed %v", now.Name, want, got)
	}
}

// noteIgnoredFinalizer is called when a DELETE has removed a Service at once. A provider may have removed its own finalizer before.
func (x *serviceRequest) noteIgnoredFinalizer() {
	if svc := x.serviceBeforeRequest.stored; svc != nil && slices.ContainsFunc(svc.Finalizers, func(name string) bool { return name != testobjects.BalancerCleanup }) {
		noteWrongWrite(svc.Name, "Service %s is gone, although it had the finalizers %v", svc.Name, svc.Finalizers)
	}
}

func providerMayHandle(svc *corev1.Service) bool {
	return svc.Spec.Type == corev1.ServiceTypeLoadBalancer && ptr.Deref(svc.Spec.LoadBalancerClass, "") != NoLoadBalancerClass
}

func metadataKeys(svc *corev1.Service) (keys []string) {
	for kind, names := range map[string][]string{"label ": slices.Collect(maps.Keys(svc.Labels)), "annotation ": slices.Collect(maps.Keys(svc.Annotations)), "finalizer ": svc.Finalizers} {
		for _, name := range names {
			keys = append(keys, kind+name)
		}
	}
	slices.Sort(keys)
	return keys
}

// ingressIPs returns the load balancer IPs of a Service that a proxy serves.
func ingressIPs(svc *corev1.Service) (ips []string) {
	for _, in := range svc.Status.LoadBalancer.Ingress {
		if in.IP != "" && ptr.Deref(in.IPMode, corev1.LoadBalancerIPModeVIP) == corev1.LoadBalancerIPModeVIP {
			ips = append(ips, in.IP)
		}
	}
	return ips
}

// WithoutWrongWrites is for a check that tests unrelated Services side by side. It returns the failures whose Services the API server has stored as
// they were written, or ends the check as inconclusive if there are none. Those failures stand, whatever becomes of the writes that diagnose them.
func WithoutWrongWrites[T any](failures []T, servicesOf func(T) []string) []T {
	ginkgo.GinkgoHelper()
	var wrong string
	note(func(l *ledger) {
		failures = slices.DeleteFunc(slices.Clone(failures), func(f T) bool {
			return slices.ContainsFunc(servicesOf(f), func(name string) bool { return slices.Contains(l.wronglyStored, name) })
		})
		wrong, l.wrongWrite, l.writesVerified = l.wrongWrite, "", true
	})
	if len(failures) == 0 {
		Abort("%s", wrong)
	}
	return failures
}

func noteLostValue() { note(func(l *ledger) { l.lostValue = true }) }

// endIfValueLost ends the check as inconclusive if the API server has dropped a port or field that the check set. The check may read it back, and
// even a pass would not be about the Service that it meant.
func endIfValueLost() {
	ginkgo.GinkgoHelper()
	var lost bool
	var wrong string
	note(func(l *ledger) { lost, wrong = l.lostValue, l.wrongWrite })
	if lost && wrong != "" {
		Abort("%s", wrong)
	}
}

// followsWrongWrite reports whether a failure of the requirements says nothing, because the data plane got something else than the check wrote.
func (l *ledger) followsWrongWrite(ids ...spec.ID) bool {
	return l.wrongWrite != "" && slices.ContainsFunc(ids, inDataPlane)
}

// endAfterWrongWrite ends the check as inconclusive if one of the findings follows a wrong write.
func endAfterWrongWrite(findings ...Finding) {
	ginkgo.GinkgoHelper()
	var wrong string
	note(func(l *ledger) {
		if slices.ContainsFunc(findings, func(f Finding) bool { return l.followsWrongWrite(f.Requirement) }) {
			wrong = l.wrongWrite
		}
	})
	if wrong != "" {
		Abort("%s", wrong)
	}
}

func inDataPlane(id spec.ID) bool { return spec.Default().Get(id).Area == spec.Proxy }
