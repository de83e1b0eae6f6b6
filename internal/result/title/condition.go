package title

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Trait is a property of a Service, its endpoints or its history, as "name=value". Most are those of bug.Settings.
type Trait string

const (
	// proxied is the trait of a Service that has a cluster IP.
	proxied Trait = "proxied=true"
	// familyUnset is the trait of a manifest that leaves its IP family to the cluster.
	familyUnset Trait = "ipFamily=unset"
)

func traitsOf(settings bug.Settings) (traits []Trait) {
	for _, pair := range bug.Set(settings).List() {
		traits = append(traits, Trait(pair))
	}
	return traits
}

// addressTraits returns the traits of a Service that has these kinds of address. A node's or a pod's address has none.
func addressTraits(to bug.Set) (traits []Trait) {
	for _, kind := range to.List() {
		if _, ok := wordingOf(Trait("to=" + kind)); ok {
			traits = append(traits, Trait("to="+kind))
		}
	}
	return traits
}

func (t Trait) isAddress() bool { return strings.HasPrefix(string(t), "to=") }

// isState reports whether t is a state that any Service can get into, and so cannot be read from a manifest.
func (t Trait) isState() bool { w, _ := wordingOf(t); return w.When != "" }

// isRecorded reports whether the facts of a case would have t.
func (t Trait) isRecorded() bool { w, _ := wordingOf(t); return !w.Unrecorded }

// Condition selects the Services that have at least one trait of each list.
type Condition [][]Trait

// About returns the condition for the Services that a requirement applies to.
func About(id spec.ID) Condition { return subjectOf(id).Services.ofRequirement(id) }

// ofRequirement adds to c that a proxy handles the Service, if id is a rule for proxies and c does not ask for another kind.
func (c Condition) ofRequirement(id spec.ID) Condition {
	q, all := spec.Default().Get(id), slices.Concat(c...)
	if q == nil || q.Part() != spec.DataPlanePart || slices.Contains(all, "type=ExternalName") || slices.Contains(all, "clusterIP=None") {
		return c
	}
	return append(slices.Clip(c), []Trait{proxied})
}

// Matches reports whether a Service with these traits meets the condition.
func (c Condition) Matches(traits []Trait) bool {
	return !slices.ContainsFunc(c, func(anyOf []Trait) bool {
		return !slices.ContainsFunc(anyOf, func(t Trait) bool { return slices.Contains(traits, t) })
	})
}

// Field names the field of a Service that the condition is mainly about. It returns "" if the condition depends on no field.
func (c Condition) Field() string {
	var fields []string
	for _, t := range slices.Concat(c[:min(1, len(c))]...) {
		if w, _ := wordingOf(t); w.Field != "" && !slices.Contains(fields, w.Field) {
			fields = append(fields, w.Field)
		}
	}
	if len(fields) > maxSuspects {
		return "several fields"
	}
	return strings.Join(fields, " or ")
}

// TraitsOf returns the traits of a Service. Its manifest may lack what the cluster fills in, such as the IP family. It then gets every
// trait that it may have there.
func TraitsOf(svc *corev1.Service) []Trait {
	s, traits := &svc.Spec, traitsOf(bug.SettingsOf(svc))
	hasClusterIP := s.Type != corev1.ServiceTypeExternalName && s.ClusterIP != corev1.ClusterIPNone && !slices.Contains(s.ClusterIPs, corev1.ClusterIPNone)
	balanced := s.Type == corev1.ServiceTypeLoadBalancer
	nodePorts := s.Type == corev1.ServiceTypeNodePort || balanced && (s.AllocateLoadBalancerNodePorts == nil || *s.AllocateLoadBalancerNodePorts)
	for _, p := range s.Ports {
		traits, nodePorts = append(traits, Trait("protocol="+p.Protocol)), nodePorts || balanced && p.NodePort != 0
	}
	if s.TrafficDistribution != nil {
		traits = append(traits, Trait("trafficDistribution="+*s.TrafficDistribution))
	}
	dual := s.IPFamilyPolicy != nil && *s.IPFamilyPolicy != corev1.IPFamilyPolicySingleStack && len(s.ClusterIPs) == 0
	topology := svc.Annotations[corev1.AnnotationTopologyMode] + svc.Annotations[corev1.DeprecatedAnnotationTopologyAwareHints]
	_, headlessLabel := svc.Labels[corev1.IsHeadlessService]
	_, proxyLabel := svc.Labels["service.kubernetes.io/service-proxy-name"]
	for t, has := range map[Trait]bool{
		proxied:                        hasClusterIP,
		"clusterIP=None":               slices.Contains(s.ClusterIPs, corev1.ClusterIPNone),
		"to=nodePort":                  nodePorts,
		"to=loadBalancerIP":            balanced,
		"to=externalIP":                len(s.ExternalIPs) > 0,
		"to=healthCheckNodePort":       balanced && s.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal,
		"dualStack=true":               dual,
		"ipFamily=IPv6":                dual || slices.Contains(s.IPFamilies, corev1.IPv6Protocol),
		familyUnset:                    len(s.IPFamilies) == 0,
		"ipMode=Proxy":                 balanced && len(svc.Status.LoadBalancer.Ingress) == 0,
		"hints=set":                    s.TrafficDistribution != nil || topology != "",
		"topologyMode=set":             topology != "",
		"loadBalancerSourceRanges=set": svc.Annotations[corev1.AnnotationLoadBalancerSourceRangesKey] != "",
		"loadBalancerClass=set":        s.LoadBalancerClass != nil,
		"selector=unset":               len(s.Selector) == 0 && s.Type != corev1.ServiceTypeExternalName,
		"label=headless":               headlessLabel,
		"label=service-proxy-name":     proxyLabel,
	} {
		if has {
			traits = append(traits, t)
		}
	}
	return traits
}
