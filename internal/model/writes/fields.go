package writes

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// Cluster is what the model needs to know about the API server.
type Cluster struct {
	// Families are those of the Service CIDRs, the default one first. They are empty if unknown.
	Families []corev1.IPFamily
	// PolicyOfExternalIPs is set if externalTrafficPolicy is known to apply to external IPs, as it does since Kubernetes 1.29.
	PolicyOfExternalIPs bool
}

// The reasons for an expected value.
const (
	asRequested = "as requested"
	asBefore    = "as before"
	byDefault   = "the default"
	notNeeded   = "because it does not apply to this Service"
)

// comparison compares a stored Service with the model. A rule that depends on another field reads its stored value, so that one
// wrong field is one difference.
type comparison struct {
	Cluster
	Write
	old, sent, got *corev1.ServiceSpec // old is empty for a create
	differences    []Difference
}

// Compare returns what is wrong with the Service that an accepted write has stored.
func (k Cluster) Compare(w Write, stored *corev1.Service) []Difference {
	old := cmp.Or(w.Old, &corev1.Service{})
	c := comparison{Cluster: k, Write: w, old: &old.Spec, sent: &w.Requested.Spec, got: &stored.Spec}
	c.defaulted("spec.type", c.old.Type, c.sent.Type, c.got.Type, corev1.ServiceTypeClusterIP, spec.APITypeDefault)
	if len(c.differences) > 0 {
		return c.differences
	}
	c.plainFields()
	c.affinity()
	c.policies()
	c.loadBalancer()
	c.addresses()
	c.ports()
	c.metadata("metadata.labels", old.Labels, w.Requested.Labels, stored.Labels)
	c.metadata("metadata.annotations", old.Annotations, w.Requested.Annotations, stored.Annotations)
	return c.differences
}

// given expects the value that the request has set, removed or left alone.
func (c *comparison) given(field string, old, sent, got any, breaks ...spec.ID) {
	if same(sent, got) {
		return
	}
	why, breaks := asRequested, append(breaks, spec.APISpecPreserved)
	if c.Old != nil {
		breaks = append(breaks, c.Verb...)
		if same(old, sent) {
			why = asBefore
		}
	}
	c.expect(field, sent, got, why, breaks...)
}

func (c *comparison) defaulted(field string, old, sent, got, standard any, breaks ...spec.ID) {
	if unset(sent) {
		c.expect(field, standard, got, byDefault, breaks...)
	} else {
		c.given(field, old, sent, got)
	}
}

// wiped expects no value in a field that does not apply. A request that sets a new one is invalid, which is not for this model to say.
func (c *comparison) wiped(field string, old, sent, got any, cleared, neverSet spec.ID) {
	switch {
	case !unset(sent) && !same(old, sent):
	case unset(old):
		c.expect(field, nil, got, notNeeded, neverSet)
	case spec.Default().Get(cleared).Level == spec.Must:
		c.expect(field, nil, got, notNeeded, c.orTypeChange(cleared)...)
	default:
		c.expect(field, nil, got, notNeeded, cleared)
	}
}

// orTypeChange adds the requirement that covers everything that a change of type allocates, keeps or clears.
func (c *comparison) orTypeChange(breaks ...spec.ID) []spec.ID {
	if c.Old != nil && c.old.Type != c.got.Type {
		return append(breaks, spec.APITypeChange)
	}
	return breaks
}

func (c *comparison) plainFields() {
	old, sent, got := c.old, c.sent, c.got
	// The documents say only that these are ignored on the other types, so a server may drop them there.
	if hasClusterIP(got) {
		c.given("spec.selector", old.Selector, sent.Selector, got.Selector)
	} else {
		c.given("spec.externalName", old.ExternalName, sent.ExternalName, got.ExternalName)
	}
	if !c.providerMaySet(old.ExternalIPs, sent.ExternalIPs) {
		c.given("spec.externalIPs", old.ExternalIPs, sent.ExternalIPs, got.ExternalIPs)
	}
	c.given("spec.publishNotReadyAddresses", old.PublishNotReadyAddresses, sent.PublishNotReadyAddresses, got.PublishNotReadyAddresses, spec.APIPublishNotReadyAddresses)
	distribution := spec.APITrafficDistributionPreferClose
	if sent.TrafficDistribution == nil {
		distribution = spec.APITrafficDistributionOptional
	}
	c.given("spec.trafficDistribution", old.TrafficDistribution, sent.TrafficDistribution, got.TrafficDistribution, distribution)
}

// providerMaySet reports whether a field is left to the cluster's load balancer provider, whose webhook or controller may fill it in.
func (c *comparison) providerMaySet(old, sent any) bool {
	return unset(old) && unset(sent) && (Provisioned(c.old) || Provisioned(c.sent))
}

func (c *comparison) affinity() {
	c.defaulted("spec.sessionAffinity", c.old.SessionAffinity, c.sent.SessionAffinity, c.got.SessionAffinity, corev1.ServiceAffinityNone, spec.APISessionAffinityDefault)
	if c.got.SessionAffinity != corev1.ServiceAffinityClientIP {
		c.wiped("spec.sessionAffinityConfig", c.old.SessionAffinityConfig, c.sent.SessionAffinityConfig, c.got.SessionAffinityConfig,
			spec.APISessionAffinityConfigCleared, spec.APISessionAffinityConfigNone)
		return
	}
	const field = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"
	if timeout(c.sent) == nil {
		c.expect(field, new(int32(3*60*60)), timeout(c.got), byDefault, spec.APISessionAffinityTimeoutDefault)
	} else {
		c.given(field, timeout(c.old), timeout(c.sent), timeout(c.got), spec.APISessionAffinityConfig)
	}
}

func timeout(s *corev1.ServiceSpec) *int32 {
	if s.SessionAffinityConfig == nil || s.SessionAffinityConfig.ClientIP == nil {
		return nil
	}
	return s.SessionAffinityConfig.ClientIP.TimeoutSeconds
}

func (c *comparison) policies() {
	const external = "spec.externalTrafficPolicy"
	switch old, sent, got := c.old.ExternalTrafficPolicy, c.sent.ExternalTrafficPolicy, c.got.ExternalTrafficPolicy; {
	case hasNodePorts(c.got):
		c.defaulted(external, old, sent, got, corev1.ServiceExternalTrafficPolicyCluster, c.defaultExternalPolicy()...)
	case len(c.got.ExternalIPs) == 0 || !hasClusterIP(c.got):
		c.wiped(external, old, sent, got, spec.APIExternalTrafficPolicyCleared, spec.APIExternalTrafficPolicyExternal)
	case c.PolicyOfExternalIPs:
		c.defaulted(external, old, sent, got, corev1.ServiceExternalTrafficPolicyCluster, spec.APIExternalTrafficPolicyDefault)
	}
	// kube-apiserver stores the internal policy of an ExternalName Service, and hides it in most responses
	// (defaultOnReadInternalTrafficPolicy in pkg/registry/core/service/storage/storage.go). So an earlier value may come back.
	hidden := c.Old != nil && !hasClusterIP(c.old) && c.sent.InternalTrafficPolicy == nil && c.got.InternalTrafficPolicy != nil
	if hasClusterIP(c.got) && !hidden {
		c.defaulted("spec.internalTrafficPolicy", c.old.InternalTrafficPolicy, c.sent.InternalTrafficPolicy, c.got.InternalTrafficPolicy,
			new(corev1.ServiceInternalTrafficPolicyCluster), spec.APIInternalTrafficPolicyDefault)
	}
}

func (c *comparison) defaultExternalPolicy() []spec.ID {
	if c.got.Type == corev1.ServiceTypeNodePort {
		return []spec.ID{spec.APIExternalTrafficPolicyDefaultNodePort, spec.APIExternalTrafficPolicyDefault}
	}
	return []spec.ID{spec.APIExternalTrafficPolicyDefault}
}

func (c *comparison) loadBalancer() {
	const allocate, class = "spec.allocateLoadBalancerNodePorts", "spec.loadBalancerClass"
	old, sent, got := c.old, c.sent, c.got
	if got.Type != corev1.ServiceTypeLoadBalancer {
		c.wiped(allocate, old.AllocateLoadBalancerNodePorts, sent.AllocateLoadBalancerNodePorts, got.AllocateLoadBalancerNodePorts,
			spec.APILoadBalancerNodePortsCleared, spec.APILoadBalancerNodePortsType)
		c.wiped(class, old.LoadBalancerClass, sent.LoadBalancerClass, got.LoadBalancerClass, spec.APILoadBalancerClassCleared, spec.APILoadBalancerClassType)
		return
	}
	c.defaulted(allocate, old.AllocateLoadBalancerNodePorts, sent.AllocateLoadBalancerNodePorts, got.AllocateLoadBalancerNodePorts, new(true), spec.APILoadBalancerNodePortsDefault)
	c.given("spec.loadBalancerSourceRanges", old.LoadBalancerSourceRanges, sent.LoadBalancerSourceRanges, got.LoadBalancerSourceRanges)
	if !Provisioned(sent) {
		c.given(class, old.LoadBalancerClass, sent.LoadBalancerClass, got.LoadBalancerClass, spec.APILoadBalancerClassMeaning)
	}
	if !c.providerMaySet(old.LoadBalancerIP, sent.LoadBalancerIP) {
		c.given("spec.loadBalancerIP", old.LoadBalancerIP, sent.LoadBalancerIP, got.LoadBalancerIP, spec.APILoadBalancerIP)
	}
}

// metadata expects the keys that the request has set. Admission control and controllers may have keys of their own.
func (c *comparison) metadata(field string, old, sent, got map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(sent)) {
		if got[key] != sent[key] && (old[key] != sent[key] || got[key] == "") {
			c.expect(field, sent, got, asRequested, spec.APIMetadataPreserved)
			return
		}
	}
}
