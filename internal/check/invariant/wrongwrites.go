package invariant

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// noteWrongProxyInput compares the other inputs of a proxy, about which package writes reports no violation. The parameter old is nil if it is unknown.
func (x *serviceRequest) noteWrongProxyInput(old, now *corev1.Service, created bool) {
	if !x.declared.Traffic {
		return
	}
	for _, d := range x.seenDuplicates() {
		for _, name := range d.services {
			state.NoteWrongWrite(name, "%s is allocated to both %s and %s", d.value, d.first, d.second)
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
	if got, want := len(now.Spec.Ports), len(w.Requested.Spec.Ports); got < want && !x.isStatusSubresource &&
		(got > 0 || now.Spec.Type != corev1.ServiceTypeExternalName) {
		state.NoteWrongWrite(now.Name, "Service %s has %d of %d ports", now.Name, got, want)
		state.NoteLostValue()
	}
	if class := now.Spec.LoadBalancerClass; class != nil && writes.Provisioned(&w.Requested.Spec) && !harness.Admission().Restricts(environment.DefaultClass) {
		state.NoteWrongWrite(now.Name, "Service %s has the loadBalancerClass %s, which nobody set", now.Name, *class)
	}
	if old == nil || providerMayHandle(old) || providerMayHandle(now) { // a provider writes metadata and status at any time
		return
	}
	for _, key := range metadataKeys(old) {
		if !x.isStatusSubresource && !slices.Contains(metadataKeys(w.Requested), key) && slices.Contains(metadataKeys(now), key) {
			state.NoteWrongWrite(now.Name, "Service %s still has the %s", now.Name, key)
		}
	}
	var want []string
	if x.isStatusSubresource {
		want = ingressIPs(w.Requested)
	} else if now.Spec.Type == corev1.ServiceTypeLoadBalancer {
		want = ingressIPs(old)
	}
	if got := ingressIPs(now); !slices.Equal(want, got) {
		state.NoteWrongWrite(now.Name, "status.loadBalancer.ingress of Service %s: expected %v, observed %v", now.Name, want, got)
	}
}

// noteIgnoredFinalizer is called when a DELETE has removed a Service at once. A provider may have removed its own finalizer before.
func (x *serviceRequest) noteIgnoredFinalizer() {
	if svc := x.serviceBeforeRequest.stored; svc != nil &&
		slices.ContainsFunc(svc.Finalizers, func(name string) bool { return name != testobjects.BalancerCleanup }) {
		state.NoteWrongWrite(svc.Name, "Service %s is gone, although it had the finalizers %v", svc.Name, svc.Finalizers)
	}
}

func providerMayHandle(svc *corev1.Service) bool {
	return svc.Spec.Type == corev1.ServiceTypeLoadBalancer && ptr.Deref(svc.Spec.LoadBalancerClass, "") != testobjects.NoLoadBalancerClass
}

func metadataKeys(svc *corev1.Service) (keys []string) {
	labels, annotations := slices.Collect(maps.Keys(svc.Labels)), slices.Collect(maps.Keys(svc.Annotations))
	for kind, names := range map[string][]string{"label ": labels, "annotation ": annotations, "finalizer ": svc.Finalizers} {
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
