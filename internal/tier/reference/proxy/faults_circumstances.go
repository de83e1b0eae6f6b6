package proxy

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// cornerCaseFaults break session affinity or a traffic policy in one narrow situation only.
var cornerCaseFaults = []faultEdit{
	{fault.New("affinity-of-cluster-ip-type-never-expires", "Session affinity never expires on a Service of type ClusterIP.", spec.ProxyAffinityTimeout),
		overrideAffinityTimeoutIf(defaultAffinityTimeout, func(s *corev1.ServiceSpec, _ time.Duration) bool { return s.Type == corev1.ServiceTypeClusterIP })},
	{fault.New("affinity-timeout-of-two-minutes-ignored", "A timeoutSeconds of 120 is ignored on a Service of type ClusterIP.", spec.ProxyAffinityTimeout),
		overrideAffinityTimeoutIf(defaultAffinityTimeout, func(s *corev1.ServiceSpec, set time.Duration) bool {
			return set == 2*time.Minute && s.Type == corev1.ServiceTypeClusterIP
		})},
	{fault.New("affinity-of-three-minutes-ends-early", "Session affinity ends after two minutes if timeoutSeconds is 180.", spec.ProxyAffinityTimeout),
		overrideAffinityTimeoutIf(2*time.Minute, func(_ *corev1.ServiceSpec, set time.Duration) bool { return set == 3*time.Minute })},
	{fault.New("affinity-with-app-protocol-ends-early", "Session affinity ends after a second if a port has an appProtocol.", spec.ProxyAffinityTimeout),
		overrideAffinityTimeoutIf(time.Second, func(s *corev1.ServiceSpec, _ time.Duration) bool { return s.Ports[0].AppProtocol != nil })},
	{fault.New("affinity-of-ipv6-lost-with-new-service", "IPv6 clients lose their session affinity when any Service is created or deleted.", spec.ProxyAffinityClientIP), func(b *book) {
		syncSteps.Append(b, func(n *Node, earlier, current *Objects) {
			if earlier != nil && len(earlier.services) != len(current.services) {
				maps.DeleteFunc(n.affinitySessions, func(k affinityKey, _ *affinityEntry) bool { return k.client.Is6() })
			}
		})
	}},
	{fault.New("affinity-drops-first-datagram", "The datagram that starts a session is dropped.", spec.ProxyAffinityFirstPacket), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			eligible, _ := c.eligibleEndpoints()
			if c.Protocol != corev1.ProtocolUDP || len(eligible) == 0 || !affinityEnabled.In(b).Do(c.dest) || c.affinitySessions[sessionKey.In(b).Do(c.dest.port, c.Source.Addr())] != nil {
				return true
			}
			c.startSession(c.chooseEndpoint(eligible))
			return false
		})
	}},
	{fault.New("affinity-not-with-five-endpoints", "Session affinity does not apply to a Service with exactly five endpoints.", spec.ProxyAffinityClientIP),
		disableAffinityIf(func(d *destination) bool { return len(d.port.v4) == 5 })},
	{fault.New("external-local-ignored-on-third-port", "externalTrafficPolicy Local is ignored on the third port of a Service.",
		spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops), ignoreLocalPolicyIf(isExternalPolicyLocal, func(c *connection) bool {
		return len(c.serviceSpec().Ports) > 2 && c.serviceSpec().Ports[2].Name == c.dest.port.port.Name
	})},
	{fault.New("internal-local-ignored-with-labels", "internalTrafficPolicy Local is ignored on a Service with annotations and labels.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalLocalDrops), ignoreLocalPolicyIf(isInternalPolicyLocal, func(c *connection) bool {
		return len(c.dest.port.service.Annotations) > 0 && len(c.dest.port.service.Labels) > 0
	})},
	{fault.New("internal-local-ignored-with-minute-timeout", "internalTrafficPolicy Local is ignored on a Service with a timeoutSeconds of 60.",
		spec.ProxyInternalLocalDrops), ignoreLocalPolicyIf(isInternalPolicyLocal, func(c *connection) bool {
		config := c.serviceSpec().SessionAffinityConfig
		return config != nil && config.ClientIP != nil && ptr.Deref(config.ClientIP.TimeoutSeconds, 0) == 60
	})},
	{fault.New("internal-local-with-distribution-unserved", "A Service with internalTrafficPolicy Local and trafficDistribution PreferClose answers nobody on its cluster IP.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyTrafficDistributionLocalFirst), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			return c.dest.kind != ClusterIP || !c.usesLocalPolicy() || ptr.Deref(c.serviceSpec().TrafficDistribution, "") != "PreferClose"
		})
	}},
	{fault.New("affinity-not-with-generate-name", "Session affinity does not apply to a Service with a generateName.", spec.ProxyAffinityClientIP),
		disableAffinityIf(func(d *destination) bool { return d.port.service.GenerateName != "" })},
	{fault.New("internal-local-ignored-on-crowded-node", "internalTrafficPolicy Local is ignored on a node with four endpoints.", spec.ProxyInternalLocalNodeEndpoints),
		ignoreLocalPolicyIf(isInternalPolicyLocal, hasAtLeastFourLocalEndpoints)},
	{fault.New("external-local-ignored-on-crowded-node", "externalTrafficPolicy Local is ignored on a node with four endpoints.", spec.ProxyExternalLocalNodeEndpoints),
		ignoreLocalPolicyIf(isExternalPolicyLocal, hasAtLeastFourLocalEndpoints)},
	{fault.New("external-local-misses-named-host-port", "With externalTrafficPolicy Local, a hostNetwork Pod behind a named targetPort gets no external traffic.",
		spec.ProxyExternalLocalNodeEndpoints), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			return c.dest.kind == ClusterIP || !c.usesLocalPolicy() || c.dest.port.port.TargetPort.StrVal == "" ||
				!slices.ContainsFunc(c.dest.port.endpoints(c.To.Addr().Is6()), func(e *Endpoint) bool { return c.hasAddress(e.Address.Addr()) })
		})
	}},
}

func hasAtLeastFourLocalEndpoints(c *connection) bool {
	return len(c.localEndpoints(c.dest.port.v4)) >= 4
}

func ignoreLocalPolicyIf(policy rulebook.Handle[book, connectionPredicate], when connectionPredicate) func(*book) {
	return policy.Wrapped(func(right connectionPredicate) connectionPredicate {
		return func(c *connection) bool { return right(c) && !when(c) }
	})
}

func overrideAffinityTimeoutIf(timeout time.Duration, when func(s *corev1.ServiceSpec, set time.Duration) bool) func(*book) {
	return affinityTimeout.Wrapped(func(right func(*corev1.ServiceSpec) time.Duration) func(*corev1.ServiceSpec) time.Duration {
		return func(s *corev1.ServiceSpec) time.Duration {
			if when(s, right(s)) {
				return timeout
			}
			return right(s)
		}
	})
}
