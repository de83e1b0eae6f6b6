package writes

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/servicefield"
)

// Cluster is what the model needs to know about the API server.
type Cluster struct {
	// Families lists the IP families of the Service CIDRs, the default family first. It is empty if they are unknown.
	Families []corev1.IPFamily
	// PolicyOfExternalIPs is set if externalTrafficPolicy is known to apply to external IPs, as it does since Kubernetes 1.29.
	PolicyOfExternalIPs bool
}

const (
	reasonAsRequested = "as requested"
	reasonAsBefore    = "as before"
	reasonByDefault   = "the default"
	reasonNotNeeded   = "because it does not apply to this Service"
)

// comparison compares a stored Service with the model. A rule that depends on another field uses that field's stored value,
// so that one wrong field causes only one difference.
type comparison struct {
	Cluster
	Write
	old, sent, got *corev1.ServiceSpec // old is empty for a create
	differences    []Difference
}

// Compare returns the fields in which the Service stored by an accepted write differs from what the model expects.
func (k Cluster) Compare(w Write, stored *corev1.Service) []Difference {
	old := cmp.Or(w.Old, &corev1.Service{})
	c := comparison{Cluster: k, Write: w, old: &old.Spec, sent: &w.Requested.Spec, got: &stored.Spec}
	c.expectSentOrDefault("spec.type", c.old.Type, c.sent.Type, c.got.Type, corev1.ServiceTypeClusterIP, spec.APITypeDefault)
	if len(c.differences) > 0 {
		return c.differences
	}
	c.comparePlainFields()
	c.compareDeclaredFields(old, stored)
	c.compareAffinity()
	c.compareTrafficPolicies()
	c.compareLoadBalancerFields()
	c.compareAddresses()
	c.comparePorts()
	c.compareMetadata("metadata.labels", old.Labels, w.Requested.Labels, stored.Labels)
	c.compareMetadata("metadata.annotations", old.Annotations, w.Requested.Annotations, stored.Annotations)
	return c.differences
}

// expectAsSent expects the stored value of a field to equal the value in the request.
func (c *comparison) expectAsSent(field string, old, sent, got any, breaks ...spec.ID) {
	if sameValue(sent, got) {
		return
	}
	why, breaks := reasonAsRequested, append(breaks, spec.APISpecPreserved)
	if c.Old != nil {
		breaks = append(breaks, c.Verb...)
		if sameValue(old, sent) {
			why = reasonAsBefore
		}
	}
	c.expect(field, sent, got, why, breaks...)
}

func (c *comparison) expectSentOrDefault(field string, old, sent, got, standard any, breaks ...spec.ID) {
	if isUnset(sent) {
		c.expect(field, standard, got, reasonByDefault, breaks...)
	} else {
		c.expectAsSent(field, old, sent, got)
	}
}

// expectCleared expects an empty value in a field that does not apply to the stored Service, unless the request sets a new value, which is invalid. A leftover
// value breaks the requirement cleared if the field was set before the write, and otherwise neverSet.
func (c *comparison) expectCleared(field string, old, sent, got any, cleared, neverSet spec.ID) {
	switch {
	case !isUnset(sent) && !sameValue(old, sent):
	case isUnset(old):
		c.expect(field, nil, got, reasonNotNeeded, neverSet)
	case spec.Default().Get(cleared).Level == spec.Must:
		c.expect(field, nil, got, reasonNotNeeded, c.withTypeChange(cleared)...)
	default:
		c.expect(field, nil, got, reasonNotNeeded, cleared)
	}
}

// withTypeChange appends spec.APITypeChange to the given requirements if the write changes the type of the Service.
func (c *comparison) withTypeChange(breaks ...spec.ID) []spec.ID {
	if c.Old != nil && c.old.Type != c.got.Type {
		return append(breaks, spec.APITypeChange)
	}
	return breaks
}

func (c *comparison) comparePlainFields() {
	old, sent, got := c.old, c.sent, c.got
	// The documentation says only that an ExternalName Service ignores selector, and other types ignore externalName, so a server may drop the ignored field.
	if hasClusterIP(got) {
		c.expectAsSent("spec.selector", old.Selector, sent.Selector, got.Selector)
	} else {
		c.expectAsSent("spec.externalName", old.ExternalName, sent.ExternalName, got.ExternalName)
	}
	if !c.providerMaySet(old.ExternalIPs, sent.ExternalIPs) {
		c.expectAsSent("spec.externalIPs", old.ExternalIPs, sent.ExternalIPs, got.ExternalIPs)
	}
}

var plainFields = servicefield.PlainFields()

// compareDeclaredFields compares the fields that the table of fields declares as plain.
func (c *comparison) compareDeclaredFields(old, stored *corev1.Service) {
	for _, f := range plainFields {
		valueIn := func(svc *corev1.Service) *string {
			if values := f.Get(svc); len(values) > 0 {
				return &values[0]
			}
			return nil
		}
		sent, breaks := valueIn(c.Requested), f.Plain.Valid.Requirement
		if sent == nil {
			breaks = f.Plain.Unset
		}
		c.expectAsSent(f.Path, valueIn(old), sent, valueIn(stored), breaks)
	}
}

// providerMaySet reports whether a field is left to the cluster's load balancer provider, whose webhook or controller may fill it in.
func (c *comparison) providerMaySet(old, sent any) bool {
	return isUnset(old) && isUnset(sent) && (Provisioned(c.old) || Provisioned(c.sent))
}

func (c *comparison) compareAffinity() {
	c.expectSentOrDefault("spec.sessionAffinity", c.old.SessionAffinity, c.sent.SessionAffinity, c.got.SessionAffinity, corev1.ServiceAffinityNone, spec.APISessionAffinityDefault)
	if c.got.SessionAffinity != corev1.ServiceAffinityClientIP {
		c.expectCleared("spec.sessionAffinityConfig", c.old.SessionAffinityConfig, c.sent.SessionAffinityConfig, c.got.SessionAffinityConfig,
			spec.APISessionAffinityConfigCleared, spec.APISessionAffinityConfigNone)
		return
	}
	const field = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"
	if affinityTimeout(c.sent) == nil {
		c.expect(field, new(int32(3*60*60)), affinityTimeout(c.got), reasonByDefault, spec.APISessionAffinityTimeoutDefault)
	} else {
		c.expectAsSent(field, affinityTimeout(c.old), affinityTimeout(c.sent), affinityTimeout(c.got), spec.APISessionAffinityConfig)
	}
}

func affinityTimeout(s *corev1.ServiceSpec) *int32 {
	if s.SessionAffinityConfig == nil || s.SessionAffinityConfig.ClientIP == nil {
		return nil
	}
	return s.SessionAffinityConfig.ClientIP.TimeoutSeconds
}

func (c *comparison) compareTrafficPolicies() {
	const external = "spec.externalTrafficPolicy"
	switch old, sent, got := c.old.ExternalTrafficPolicy, c.sent.ExternalTrafficPolicy, c.got.ExternalTrafficPolicy; {
	case hasNodePorts(c.got):
		c.expectSentOrDefault(external, old, sent, got, corev1.ServiceExternalTrafficPolicyCluster, c.externalPolicyDefaultRequirements()...)
	case len(c.got.ExternalIPs) == 0 || !hasClusterIP(c.got):
		c.expectCleared(external, old, sent, got, spec.APIExternalTrafficPolicyCleared, spec.APIExternalTrafficPolicyExternal)
	case c.PolicyOfExternalIPs:
		c.expectSentOrDefault(external, old, sent, got, corev1.ServiceExternalTrafficPolicyCluster, spec.APIExternalTrafficPolicyDefault)
	}
	// kube-apiserver stores the internal policy of an ExternalName Service, and hides it in most responses
	// (defaultOnReadInternalTrafficPolicy in pkg/registry/core/service/storage/storage.go). So an earlier value may come back.
	hidden := c.Old != nil && !hasClusterIP(c.old) && c.sent.InternalTrafficPolicy == nil && c.got.InternalTrafficPolicy != nil
	if hasClusterIP(c.got) && !hidden {
		c.expectSentOrDefault("spec.internalTrafficPolicy", c.old.InternalTrafficPolicy, c.sent.InternalTrafficPolicy, c.got.InternalTrafficPolicy,
			new(corev1.ServiceInternalTrafficPolicyCluster), spec.APIInternalTrafficPolicyDefault)
	}
}

func (c *comparison) externalPolicyDefaultRequirements() []spec.ID {
	if c.got.Type == corev1.ServiceTypeNodePort {
		return []spec.ID{spec.APIExternalTrafficPolicyDefaultNodePort, spec.APIExternalTrafficPolicyDefault}
	}
	return []spec.ID{spec.APIExternalTrafficPolicyDefault}
}

func (c *comparison) compareLoadBalancerFields() {
	const allocate, class = "spec.allocateLoadBalancerNodePorts", "spec.loadBalancerClass"
	old, sent, got := c.old, c.sent, c.got
	if got.Type != corev1.ServiceTypeLoadBalancer {
		c.expectCleared(allocate, old.AllocateLoadBalancerNodePorts, sent.AllocateLoadBalancerNodePorts, got.AllocateLoadBalancerNodePorts,
			spec.APILoadBalancerNodePortsCleared, spec.APILoadBalancerNodePortsType)
		c.expectCleared(class, old.LoadBalancerClass, sent.LoadBalancerClass, got.LoadBalancerClass, spec.APILoadBalancerClassCleared, spec.APILoadBalancerClassType)
		return
	}
	c.expectSentOrDefault(allocate, old.AllocateLoadBalancerNodePorts, sent.AllocateLoadBalancerNodePorts, got.AllocateLoadBalancerNodePorts, new(true), spec.APILoadBalancerNodePortsDefault)
	c.expectAsSent("spec.loadBalancerSourceRanges", old.LoadBalancerSourceRanges, sent.LoadBalancerSourceRanges, got.LoadBalancerSourceRanges)
	if !Provisioned(sent) {
		c.expectAsSent(class, old.LoadBalancerClass, sent.LoadBalancerClass, got.LoadBalancerClass, spec.APILoadBalancerClassMeaning)
	}
	if !c.providerMaySet(old.LoadBalancerIP, sent.LoadBalancerIP) {
		c.expectAsSent("spec.loadBalancerIP", old.LoadBalancerIP, sent.LoadBalancerIP, got.LoadBalancerIP, spec.APILoadBalancerIP)
	}
}

// compareMetadata expects the stored Service to have the labels or annotations of the request. Admission control and controllers may add other keys.
func (c *comparison) compareMetadata(field string, old, sent, got map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(sent)) {
		if got[key] != sent[key] && (old[key] != sent[key] || got[key] == "") {
			c.expect(field, sent, got, reasonAsRequested, spec.APIMetadataPreserved)
			return
		}
	}
}
