package proxy

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var affinityFaults = []faultEdit{
	// Faults that apply session affinity to the wrong traffic.
	{fault.New("affinity-always", "Session affinity applies even when it is not enabled, and always for an hour.",
		spec.ProxyAffinityNone, spec.ProxyClusterIPSpreads, spec.ProxyAffinityTimeout, spec.ProxyInternalClusterAllEndpoints), func(b *book) {
		affinityEnabled.In(b).Replace(func(*destination) bool { return true })
		affinityTimeout.In(b).Replace(func(*corev1.ServiceSpec) time.Duration { return time.Hour })
	}},
	{fault.New("no-affinity", "Session affinity is ignored.",
		spec.ProxyAffinityClientIP, spec.ProxyIptablesAffinityOrRandom, spec.ProxyAffinityTimeoutDefault, spec.ProxyDualStackAffinity),
		func(b *book) { affinityEnabled.In(b).Off() }},
	{fault.New("affinity-of-tcp-only", "Session affinity does not apply to UDP.",
		spec.ProxyAffinityClientIP), disableAffinityIf(func(d *destination) bool { return d.port.port.Protocol == corev1.ProtocolUDP })},
	{fault.New("affinity-not-with-named-target", "Session affinity does not apply if targetPort is a name.",
		spec.ProxyAffinityClientIP), disableAffinityIf(func(d *destination) bool { return d.port.port.TargetPort.StrVal != "" })},
	{fault.New("affinity-not-with-unready-published", "Session affinity does not apply with publishNotReadyAddresses.",
		spec.ProxyAffinityClientIP), disableAffinityIf(func(d *destination) bool { return d.port.service.Spec.PublishNotReadyAddresses })},
	{fault.New("affinity-of-udp-never-expires", "Session affinity never expires for UDP.", spec.ProxyAffinityTimeout), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			if e := c.affinitySessions[sessionKey.In(c.book).Do(c.dest.port, c.Source.Addr())]; e != nil && c.Protocol == corev1.ProtocolUDP {
				e.lastUsed = c.now
			}
			return true
		})
	}},
	{fault.New("affinity-not-on-node-ports", "Session affinity does not apply to node ports.",
		spec.ProxyAffinityClientIP), disableAffinityIf(func(d *destination) bool { return d.kind == NodePort })},
	{fault.New("affinity-not-under-local", "Session affinity does not apply with a Local traffic policy.",
		spec.ProxyAffinityClientIP), disableAffinityIf(func(d *destination) bool { return hasLocalPolicy(&d.port.service.Spec, d.kind) })},
	{fault.New("affinity-not-for-unconnected-udp", "Session affinity does not apply to UDP sockets that are not connected.",
		spec.ProxyAffinityClientIP), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			if c.Unconnected {
				delete(c.affinitySessions, sessionKey.In(c.book).Do(c.dest.port, c.Source.Addr()))
			}
			return true
		})
	}},

	// Faults in the key that identifies a session.
	{fault.New("affinity-of-all-clients-together", "Session affinity pins all clients of a Service to the same Pod.",
		spec.ProxyAffinityClientsIndependent, spec.ProxyAffinityClientIP, spec.ProxyAffinityTimeout), changeSessionKey(func(_ *servicePort, k *affinityKey) { k.client = netip.Addr{} })},
	{fault.New("affinity-of-ipv6-subnet", "IPv6 clients of one /64 share a session, so a busy client keeps that of an idle one alive.",
		spec.ProxyAffinityTimeout), changeSessionKey(func(_ *servicePort, k *affinityKey) {
		if k.client.Is6() {
			k.client = netip.PrefixFrom(k.client, 64).Masked().Addr()
		}
	})},
	{fault.New("affinity-for-whole-service", "Session affinity spans all ports of a Service, although it is declared to be per port.",
		spec.ProxyAffinityScopeDeclared), shareAffinityAcrossPorts},
	{fault.New("affinity-lost-on-change", "Any change to the Service resets session affinity for all clients.",
		spec.ProxyAffinityClientIP), changeSessionKey(func(sp *servicePort, k *affinityKey) { k.service += sp.service.ResourceVersion })},
	{fault.New("affinity-lost-with-new-endpoints", "Adding an endpoint resets session affinity for all clients.",
		spec.ProxyAffinityBackendAdded),
		changeSessionKey(func(sp *servicePort, k *affinityKey) { k.port += string(rune('0' + len(sp.v4))) })},

	// Faults that appear when the Service or its endpoints change.
	{fault.New("affinity-not-with-one-endpoint", "No session begins while a Service has one endpoint, so clients move when it gets a second.",
		spec.ProxyAffinityBackendAdded), disableAffinityIf(func(d *destination) bool { return len(d.port.v4) == 1 })},
	{fault.New("affinity-lost-with-terminating-endpoint", "All clients lose their session when any endpoint starts or finishes terminating.",
		spec.ProxyAffinityBackendAdded), changeSessionKey(func(sp *servicePort, k *affinityKey) {
		k.port += strconv.FormatBool(slices.ContainsFunc(sp.v4, func(e *Endpoint) bool { return e.Terminating }))
	})},
	{fault.New("affinity-overrides-local-policy", "A client stays pinned to a remote endpoint after a traffic policy becomes Local.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints), keepStaleSessionIf(func(s *corev1.ServiceSpec, e *Endpoint) bool {
		return e.Ready && (hasLocalPolicy(s, ClusterIP) || hasLocalPolicy(s, NodePort))
	})},
	{fault.New("affinity-to-terminating-endpoint", "A client stays pinned to a terminating endpoint that still serves, although another is ready.",
		spec.ProxyAffinityBackendLost), keepStaleSessionIf(func(_ *corev1.ServiceSpec, e *Endpoint) bool { return e.Terminating && e.Serving })},
	{fault.New("affinity-from-second-connection", "A session begins only with the second connection of a client.", spec.ProxyAffinityClientIP), func(b *book) {
		clientFilterRules.Append(b, func(c *connection) bool {
			k := sessionKey.In(b).Do(c.dest.port, c.Source.Addr())
			if first := (affinityKey{k.service, k.port + "/first", k.client}); c.affinitySessions[k] != nil && c.affinitySessions[first] == nil {
				c.affinitySessions[first] = c.affinitySessions[k]
				delete(c.affinitySessions, k)
			}
			return true
		})
	}},

	// Faults in how long a session lasts.
	{fault.New("affinity-timeout-of-16-bits", "timeoutSeconds is stored in 16 bits, so 65536 turns session affinity off.",
		spec.ProxyAffinityTimeout), changeAffinityTimeout(func(right time.Duration) time.Duration { return cmp.Or(right%(1<<16*time.Second), -1) })},
	{fault.New("affinity-to-lost-endpoint", "A client stays pinned to a removed or unready endpoint.",
		spec.ProxyAffinityBackendLost, spec.ProxyInternalLocalNodeEndpoints), findSessionEndpoint.Wrapped(func(right sessionEndpointRule) sessionEndpointRule {
		return func(sp *servicePort, eligible []*Endpoint, was netip.AddrPort) *Endpoint {
			if e := right(sp, eligible, was); e != nil {
				return e
			}
			all := sp.endpoints(was.Addr().Is6())
			if i := indexOfEndpoint(all, was); i >= 0 {
				return all[i]
			}
			return &Endpoint{Address: was}
		}
	})},
	{fault.New("affinity-not-refreshed", "New connections do not reset the session affinity timer, although they are declared to.",
		spec.ProxyAffinityTimerDeclared), func(b *book) { renewSession.In(b).Off() }},
	{fault.New("affinity-never-expires", "Session affinity never expires.",
		spec.ProxyAffinityTimeout), changeAffinityTimeout(func(time.Duration) time.Duration { return 1000 * time.Hour })},
	{fault.New("affinity-timeout-in-minutes", "timeoutSeconds is interpreted as minutes.",
		spec.ProxyAffinityTimeout, spec.ProxyAffinityTimeoutDefault), changeAffinityTimeout(func(right time.Duration) time.Duration { return right * 60 })},
	{fault.New("affinity-timeout-in-milliseconds", "timeoutSeconds is interpreted as milliseconds.",
		spec.ProxyAffinityTimeout), changeAffinityTimeout(func(right time.Duration) time.Duration { return right / 1000 })},
	{fault.New("affinity-default-three-minutes", "Session affinity lasts three minutes by default, not three hours.",
		spec.ProxyAffinityTimeoutDefault), changeAffinityTimeout(func(right time.Duration) time.Duration {
		if right == 3*time.Hour {
			return 3 * time.Minute
		}
		return right
	})},
	{fault.New("affinity-timeout-capped", "Session affinity is capped at one hour.",
		spec.ProxyAffinityTimeoutDefault, spec.ProxyAffinityTimeout), changeAffinityTimeout(func(right time.Duration) time.Duration { return min(right, time.Hour) })},
}

func disableAffinityIf(matches func(*destination) bool) func(*book) {
	return affinityEnabled.Wrapped(func(right func(*destination) bool) func(*destination) bool {
		return func(d *destination) bool { return right(d) && !matches(d) }
	})
}

// keepStaleSessionIf returns an edit that keeps clients on matching endpoints that are no longer eligible.
func keepStaleSessionIf(kept func(*corev1.ServiceSpec, *Endpoint) bool) func(*book) {
	return findSessionEndpoint.Wrapped(func(right sessionEndpointRule) sessionEndpointRule {
		return func(sp *servicePort, eligible []*Endpoint, was netip.AddrPort) *Endpoint {
			others := filterEndpoints(sp.endpoints(was.Addr().Is6()), func(e *Endpoint) bool { return kept(&sp.service.Spec, e) })
			return right(sp, slices.Concat(eligible, others), was)
		}
	})
}

func changeSessionKey(change func(sp *servicePort, k *affinityKey)) func(*book) {
	return sessionKey.Wrapped(func(right affinityKeyRule) affinityKeyRule {
		return func(sp *servicePort, client netip.Addr) affinityKey {
			k := right(sp, client)
			change(sp, &k)
			return k
		}
	})
}

func changeAffinityTimeout(change func(right time.Duration) time.Duration) func(*book) {
	return affinityTimeout.Wrapped(func(right func(*corev1.ServiceSpec) time.Duration) func(*corev1.ServiceSpec) time.Duration {
		return func(s *corev1.ServiceSpec) time.Duration { return change(right(s)) }
	})
}
