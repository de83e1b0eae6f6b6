package writes

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

func (c *comparison) compareAddresses() {
	old, sent, got := c.old, c.sent, c.got
	if !hasClusterIP(got) {
		c.expectCleared("spec.clusterIP", old.ClusterIP, sent.ClusterIP, got.ClusterIP, spec.APIClusterIPCleared, spec.APITypeExternalName)
		c.expectCleared("spec.clusterIPs", old.ClusterIPs, sent.ClusterIPs, got.ClusterIPs, spec.APIClusterIPCleared, spec.APITypeExternalName)
		c.expectCleared("spec.ipFamilies", old.IPFamilies, sent.IPFamilies, got.IPFamilies, spec.APIIPFamiliesCleared, spec.APITypeExternalName)
		c.expectCleared("spec.ipFamilyPolicy", old.IPFamilyPolicy, sent.IPFamilyPolicy, got.IPFamilyPolicy, spec.APIIPFamiliesCleared, spec.APITypeExternalName)
		return
	}
	before := len(c.differences)
	for _, rule := range []func(){c.compareClusterIP, c.compareFamilyPolicy, c.compareFamilyCount, c.comparePrimaryFamily, c.compareClusterIPs} {
		if len(c.differences) == before { // each rule assumes that the earlier fields are right
			rule()
		}
	}
}

func (c *comparison) compareClusterIP() {
	const field = "spec.clusterIP"
	switch old, sent, got := c.old.ClusterIP, c.sent.ClusterIP, c.got.ClusterIP; {
	case old != "" && hasClusterIP(c.old) && c.old.Type != c.got.Type:
		c.expect(field, old, got, reasonAsBefore, spec.APITypeChangeKeepsClusterIP, spec.APITypeChange, spec.AllocWellKnownStays)
	case old != "" && hasClusterIP(c.old):
		c.expect(field, old, got, reasonAsBefore, spec.APIClusterIPImmutable, spec.AllocWellKnownStays, spec.APIClusterIPKept)
	case sent == corev1.ClusterIPNone:
		c.expect(field, sent, got, reasonAsRequested, c.withExternalNameUpdateRequirements(spec.APIClusterIPNone)...)
	case FamilyOf(sent) != "":
		c.expect(field, canonicalIP(sent), canonicalIP(got), reasonAsRequested, c.withExternalNameUpdateRequirements(spec.APIClusterIPChosen, spec.AllocStaticExact)...)
	case sent == "" && FamilyOf(got) == "":
		c.expect(field, "an allocated address", got, "", c.withExternalNameUpdateRequirements(spec.APIClusterIPAssigned, spec.AllocDynamicAssigned)...)
	}
}

func (c *comparison) withExternalNameUpdateRequirements(onCreate ...spec.ID) []spec.ID {
	if c.Old == nil {
		return onCreate
	}
	return append([]spec.ID{spec.APIClusterIPFromExternalName, spec.AllocUpdateToClusterIP, spec.APITypeChange}, onCreate...)
}

func (c *comparison) isHeadless() bool { return c.got.ClusterIP == corev1.ClusterIPNone }

// allowsAnyFamily reports whether the Service is headless and has no selector, which lets it have IP families that the cluster lacks.
func (c *comparison) allowsAnyFamily() bool { return c.isHeadless() && len(c.sent.Selector) == 0 }

func (c *comparison) compareFamilyPolicy() {
	const field = "spec.ipFamilyPolicy"
	switch old, sent, got := c.old.IPFamilyPolicy, c.sent.IPFamilyPolicy, c.got.IPFamilyPolicy; {
	case sent != nil:
		c.expectAsSent(field, old, sent, got)
	case old != nil:
		c.expect(field, old, got, reasonAsBefore, spec.APIIPFamilyPolicyKept)
	case c.allowsAnyFamily():
		c.expect(field, new(corev1.IPFamilyPolicyRequireDualStack), got, reasonByDefault, spec.APIHeadlessSelectorlessFamilies)
	default:
		c.expect(field, new(corev1.IPFamilyPolicySingleStack), got, reasonByDefault, spec.APIIPFamilyPolicyDefault)
	}
}

func (c *comparison) compareFamilyCount() {
	policy, had := *c.got.IPFamilyPolicy, len(c.old.IPFamilies)
	expect := func(n int, breaks ...spec.ID) {
		if len(c.got.IPFamilies) != n {
			if c.isHeadless() {
				breaks = append(breaks, spec.APIHeadlessFamilies)
			}
			c.expect("spec.ipFamilies", []string{1: "one family", 2: "both families"}[n], c.got.IPFamilies, "with ipFamilyPolicy "+string(policy), breaks...)
		}
	}
	switch {
	case policy == corev1.IPFamilyPolicySingleStack && had == 2:
		expect(1, spec.APIDualStackDowngrade)
	case policy == corev1.IPFamilyPolicySingleStack:
		expect(1, spec.APIIPFamiliesDefault, spec.APISingleStack)
	case had == 1 && sameValue(c.old.IPFamilyPolicy, &policy):
		// A dual-stack policy with one family means that the Service predates the cluster's second family. Only a write to the IP family fields may add it.
		if c.old.Type == c.got.Type && c.sent.IPFamilyPolicy != nil && sameValue(c.old.IPFamilies, c.sent.IPFamilies) && len(c.sent.ClusterIPs) < 2 {
			c.expect("spec.ipFamilies", c.old.IPFamilies, c.got.IPFamilies, reasonAsBefore, spec.APIDualStackEnabledExisting)
		}
	case c.allowsAnyFamily():
		expect(2, spec.APIHeadlessSelectorlessFamilies)
	case len(c.Families) < 2: // expect nothing: the cluster may have a second Service CIDR that this run does not know about
	case had == 1:
		expect(2, spec.APIDualStackUpgrade, spec.APIDualStackCompletesFamilies)
	case had == 2:
		expect(2, spec.APIDualStackPolicyChange)
	case policy == corev1.IPFamilyPolicyPreferDualStack:
		expect(2, spec.APIPreferDualStack, spec.APIDualStackCompletesFamilies)
	default:
		expect(2, spec.APIRequireDualStack, spec.APIDualStackCompletesFamilies)
	}
}

func (c *comparison) comparePrimaryFamily() {
	const field = "spec.ipFamilies[0]"
	switch got := elementOrZero(c.got.IPFamilies, 0); {
	case len(c.old.IPFamilies) > 0 && !c.isHeadless():
		c.expect(field, c.old.IPFamilies[0], got, reasonAsBefore, spec.APIIPFamiliesPrimaryImmutable)
	case len(c.sent.IPFamilies) > 0:
		c.expect(field, c.sent.IPFamilies[0], got, reasonAsRequested, spec.APIIPFamiliesChosen)
	case len(c.old.IPFamilies) > 0: // expect nothing: kube-apiserver resets the families of a headless Service, and a separate check tests that
	case FamilyOf(c.sent.ClusterIP) != "":
		c.expect(field, FamilyOf(c.sent.ClusterIP), got, "that of the cluster IP", spec.APIClusterIPsMatchFamilies)
	case len(c.Families) > 0:
		c.expect(field, c.Families[0], got, reasonByDefault, spec.APIIPFamiliesDefault)
	}
}

func (c *comparison) compareClusterIPs() {
	const field = "spec.clusterIPs"
	got := c.got.ClusterIPs
	var families []corev1.IPFamily
	for _, ip := range got {
		families = append(families, FamilyOf(ip))
	}
	switch {
	case elementOrZero(got, 0) != c.got.ClusterIP, c.isHeadless():
		c.expect(field, []string{c.got.ClusterIP}, got, "like spec.clusterIP", spec.APIClusterIPsAssigned, spec.APIClusterIPsFromClusterIP)
	case FamilyOf(c.got.ClusterIP) == "": // expect nothing: the IP has a format that only earlier Kubernetes versions accept
	case !slices.Equal(families, c.got.IPFamilies):
		c.expect(field, fmt.Sprint("addresses of ", formatValue(c.got.IPFamilies)), got, "like spec.ipFamilies", spec.APIClusterIPsMatchFamilies)
	case len(got) < 2:
	case len(c.old.ClusterIPs) == 2:
		c.expect(field, c.old.ClusterIPs, got, reasonAsBefore, c.withTypeChange(spec.APIClusterIPsSecondaryImmutable, spec.APIDualStackPolicyChange)...)
	default:
		c.expect(field+"[1]", canonicalIP(cmp.Or(elementOrZero(c.sent.ClusterIPs, 1), got[1])), canonicalIP(got[1]), reasonAsRequested, spec.APIClusterIPsChosen, spec.APIDualStackUpgrade)
	}
}

func elementOrZero[T any](list []T, i int) (element T) {
	if i >= 0 && i < len(list) {
		return list[i]
	}
	return element
}

func canonicalIP(ip string) string {
	if addr, err := netip.ParseAddr(ip); err == nil {
		return addr.String()
	}
	return ip
}
