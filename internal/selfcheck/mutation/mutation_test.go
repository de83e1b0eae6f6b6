package mutation

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func parse(t *testing.T, text string) (o object) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &o); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestEnumeration(t *testing.T) {
	var lists []string
	for _, m := range all {
		if Named(m.Name) != m || !strings.HasPrefix(m.Name, string(m.Kind)+" ") || !slices.Contains(Kinds(), m.Kind) {
			t.Errorf("%q of kind %q has an ambiguous name or an unknown kind", m.Name, m.Kind)
		}
		if m.Kind == Cut && m.N == 1 {
			lists = append(lists, m.Field.Path)
		}
	}
	want := strings.Fields(`spec.ports spec.clusterIPs spec.externalIPs spec.loadBalancerSourceRanges spec.ipFamilies status.loadBalancer.ingress
		endpoints.addresses endpoints.hints.forZones endpoints.hints.forNodes endpoints ports spec.podCIDRs spec.taints status.addresses`)
	if !slices.Equal(lists, want) {
		t.Errorf("the lists that are cut are %q, want %q", lists, want)
	}
	if name := "cut Service spec.clusterIPs after 2"; Named(name) != nil {
		t.Errorf("%s is enumerated, but can alter no valid object", name)
	}
}

func TestEveryMutationAltersASample(t *testing.T) {
	for _, m := range all {
		if m.Kind == Ignore { // see TestSamplesReachEveryPossibleCondition
			continue
		}
		altered := false
		for c := range Cases(t.Context(), m) {
			altered = c.Original != c.Mutated
			break
		}
		if altered != (m.Object != node) {
			t.Errorf("%s alters a sample: %t; samples.go must set every field of Services and EndpointSlices", m.Name, altered)
		}
	}
}

func TestApply(t *testing.T) {
	// Each step is a version of one object, and what the proxy sees of it if that differs.
	type step struct{ sent, seen string }
	for name, steps := range map[string][]step{
		"freeze Service spec.externalIPs": {
			{`spec: {type: ClusterIP}`, ``},
			{`spec: {type: NodePort, externalIPs: [192.0.2.1]}`, `spec: {type: NodePort}`},
		},
		"freeze Service spec.ports.nodePort": {
			{`spec: {ports: [{name: a, nodePort: 1}]}`, ``},
			{`spec: {ports: [{name: b, nodePort: 2}, {name: a, nodePort: 1}]}`, ``},
			{`spec: {ports: [{name: b, nodePort: 3}, {name: a}]}`, `spec: {ports: [{name: b, nodePort: 2}, {name: a, nodePort: 1}]}`},
		},
		"freeze Service spec.ports.name": {
			{`spec: {ports: [{name: a, port: 1}]}`, ``},
			{`spec: {ports: [{name: b, port: 2}]}`, `spec: {ports: [{name: a, port: 2}]}`},
		},
		"freeze Service spec.sessionAffinity": {
			{`spec: {sessionAffinity: ClientIP, sessionAffinityConfig: {clientIP: {timeoutSeconds: 5}}}`, ``},
			{`spec: {sessionAffinity: None}`, `spec: {sessionAffinity: ClientIP, sessionAffinityConfig: {clientIP: {timeoutSeconds: 10800}}}`},
		},
		"freeze EndpointSlice endpoints.conditions.ready": {
			{`endpoints: [{addresses: [a]}, {addresses: [a], conditions: {ready: false}}]`, ``},
			{`endpoints: [{addresses: [a], conditions: {ready: true}}]`, ``},
			{`endpoints: [{addresses: [a], conditions: {ready: false}}]`, `endpoints: [{addresses: [a], conditions: {ready: true}}]`},
		},
		"freeze EndpointSlice metadata.labels[service.kubernetes.io/headless]": {
			{`metadata: {labels: {service.kubernetes.io/headless: ""}}`, ``},
			{`metadata: {}`, `metadata: {labels: {service.kubernetes.io/headless: ""}}`},
		},
		"hide Service spec.loadBalancerSourceRanges when spec.ipFamilies": {
			{`spec: {ipFamilies: [IPv4], loadBalancerSourceRanges: [r]}`, ``},
			{`spec: {ipFamilies: [IPv6], loadBalancerSourceRanges: [r]}`, `spec: {ipFamilies: [IPv6]}`},
		},
		"cut Service spec.externalIPs after 2": {
			{`spec: {externalIPs: [a, b]}`, ``},
			{`spec: {externalIPs: [a, b, c]}`, `spec: {externalIPs: [a, b]}`},
		},
		"cut Service spec.ports after 1": {
			{`spec: {ports: [{port: 1}, {port: 2}]}`, `spec: {ports: [{port: 1}]}`},
		},
		"cut EndpointSlice endpoints.hints.forZones after 1": {
			{`endpoints: [{}, {hints: {forZones: [{name: a}, {name: b}]}}]`, `endpoints: [{}, {hints: {forZones: [{name: a}]}}]`},
		},
		"hide Service spec.ipFamilies when spec.type": {
			{`spec: {type: NodePort, ipFamilies: [IPv6, IPv4]}`, `spec: {type: NodePort}`},
		},
		"hide Service spec.ports.nodePort when spec.ports.protocol": {
			{`spec: {ports: [{protocol: TCP, nodePort: 1}, {protocol: UDP, nodePort: 2}]}`, `spec: {ports: [{protocol: TCP, nodePort: 1}, {protocol: UDP}]}`},
		},
		"hide Service spec.externalTrafficPolicy when spec.ports.protocol": {
			{`spec: {externalTrafficPolicy: Local, ports: [{protocol: TCP}]}`, ``},
			{`spec: {externalTrafficPolicy: Local, ports: [{protocol: TCP}, {protocol: UDP}]}`, `spec: {externalTrafficPolicy: Cluster, ports: [{protocol: TCP}, {protocol: UDP}]}`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := history{}
			for i, s := range steps {
				got, want := parse(t, s.sent), parse(t, cmp.Or(s.seen, s.sent))
				if altered := Named(name).apply(got, h); altered != (s.seen != "") || !reflect.DeepEqual(got, want) {
					t.Errorf("step %d: got %v (altered: %t), want %v", i+1, got, altered, want)
				}
			}
		})
	}
}
