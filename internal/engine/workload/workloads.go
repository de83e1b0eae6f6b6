package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Workload defines the states that the clients' Services go through, and which allocated values the history tracks.
type Workload struct {
	states []*serviceState
	pools  []*valuePool
	// valuesHeldBy returns the addresses or node ports of a Service. noValuesDescription describes a Service that has none.
	valuesHeldBy        func(*corev1.Service) []string
	noValuesDescription string
	// maxServices limits the number of Services per client. It is high enough for the clients together to exhaust the range.
	maxServices int
	// togglesCIDR is whether a client repeatedly creates and deletes an added ServiceCIDR.
	togglesCIDR bool
}

// valuePool is the set of cluster IPs or node ports that one allocator manages.
type valuePool struct {
	contains func(register string) bool
	// requestable lists the values that clients request. They also request addedCIDRValues, which are valid only while the added ServiceCIDR exists.
	requestable, addedCIDRValues []string
	// upperBand holds the values of the upper band. It is nil if the band is too large to be exhausted.
	upperBand []string
}

// serviceState is one configuration of a Service, such as single-stack or ExternalName.
type serviceState struct {
	pools       []*valuePool    // a Service in this state holds one value from each of these pools
	requestable *valuePool      // the pool from which a Service that holds no values yet may request one
	nextStates  []*serviceState // the states that the Service can change to
	// weight is the relative share of creates that use this state.
	weight int
	// specJSON returns the spec fields that move a Service with heldValues into this state. They request requestedValue, unless it is empty.
	specJSON func(heldValues []string, requestedValue string) string
}

// requestablePool returns the pool from which a Service that currently has heldValues may request a value as it enters state f, or nil.
func (f *serviceState) requestablePool(heldValues []string) *valuePool {
	if len(heldValues) == 0 {
		return f.requestable
	}
	for _, p := range f.pools {
		if !slices.ContainsFunc(heldValues, p.contains) || p == f.requestable && slices.Contains(f.nextStates, f) { // the Service gains or replaces a value
			return p
		}
	}
	return nil
}

// poolsGained returns the pools from which a Service that currently has heldValues gets a new value as it enters state f.
func (f *serviceState) poolsGained(heldValues []string) (gains []*valuePool) {
	for _, p := range f.pools {
		if !slices.ContainsFunc(heldValues, p.contains) {
			gains = append(gains, p)
		}
	}
	return gains
}

// pick returns a random value of the pool to request, or "" for dynamic allocation.
func (p *valuePool) pick(random *rand.Rand) string {
	switch n := random.IntN(20); {
	case p == nil || n < 11:
		return ""
	case n < 12 && len(p.addedCIDRValues) > 0:
		return p.addedCIDRValues[random.IntN(len(p.addedCIDRValues))]
	}
	return p.requestable[random.IntN(len(p.requestable))]
}

func addressesOf(first, last netip.Addr) (all []string) {
	for ip := first; ip.Compare(last) <= 0; ip = ip.Next() {
		all = append(all, ip.String())
	}
	return all
}

// exhaustiblePool returns the pool of a Service CIDR that is small enough to track every address.
func exhaustiblePool(cidr netip.Prefix, added ...netip.Prefix) *valuePool {
	bands := check.BandsOf(cidr)
	ranges := append([]netip.Prefix{cidr}, added...)
	p := &valuePool{requestable: addressesOf(bands.First, bands.Last), upperBand: []string{}}
	p.contains = func(register string) bool {
		ip, err := netip.ParseAddr(register)
		return err == nil && slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(ip) })
	}
	for _, text := range p.requestable {
		if bands.InDynamic(netip.MustParseAddr(text)) {
			p.upperBand = append(p.upperBand, text)
		}
	}
	for _, r := range added {
		first := r.Addr().Next()
		p.addedCIDRValues = append(p.addedCIDRValues, addressesOf(first, first.Next().Next().Next().Next().Next())...)
	}
	return p
}

// largePool returns the pool of a Service CIDR that is never exhausted. Clients request a few addresses of its lower band.
func largePool(cidr netip.Prefix) *valuePool {
	const few = 12
	p := &valuePool{contains: func(register string) bool {
		ip, err := netip.ParseAddr(register)
		return err == nil && cidr.Contains(ip)
	}}
	ip := check.BandsOf(cidr).First.Next() // skip the address of the Service "kubernetes"
	for range few {
		p.requestable = append(p.requestable, ip.String())
		ip = ip.Next()
	}
	return p
}

func addressesHeld(svc *corev1.Service) []string {
	switch {
	case svc.Spec.Type == corev1.ServiceTypeExternalName || svc.Spec.ClusterIP == corev1.ClusterIPNone:
		return nil
	case len(svc.Spec.ClusterIPs) > 0:
		return slices.Clone(svc.Spec.ClusterIPs)
	case svc.Spec.ClusterIP == "":
		return []string{"no cluster IP"}
	}
	return []string{svc.Spec.ClusterIP}
}

// clusterIPSpec returns the spec fields of a ClusterIP Service that requests ip, unless that is empty.
func clusterIPSpec(ip, more string) string {
	named := ""
	if ip != "" {
		named = fmt.Sprintf(`"clusterIP":%q,`, ip)
	}
	return fmt.Sprintf(`%s%s"type":"ClusterIP","externalName":null,"ports":[{"port":80}]`, named, more)
}

func externalNameState() *serviceState {
	return &serviceState{weight: 1, specJSON: func([]string, string) string { return `"type":"ExternalName","externalName":"example.org"` }}
}

// ClusterIPs returns a workload whose Services change between the types ClusterIP and ExternalName.
func ClusterIPs(cp *check.ControlPlane) *Workload {
	added := netip.MustParsePrefix(addedCIDR)
	addresses := exhaustiblePool(cp.CIDR(), added)
	address := &serviceState{
		weight: 11, pools: []*valuePool{addresses}, requestable: addresses,
		specJSON: func(_ []string, requestedValue string) string { return clusterIPSpec(requestedValue, "") },
	}
	p := &Workload{states: []*serviceState{address}, pools: []*valuePool{addresses}, valuesHeldBy: addressesHeld, noValuesDescription: "type ExternalName", maxServices: 12, togglesCIDR: true}
	if cp.Claims(spec.FeatureExternalName) {
		alias := externalNameState()
		alias.nextStates, address.nextStates = []*serviceState{address}, []*serviceState{alias}
		p.states = append(p.states, alias)
	}
	return p
}

// DualStack returns a workload whose Services change between single-stack and dual-stack. The primary Service CIDR is small.
// A requested address is always the first to be allocated, so a rejected request never briefly holds an address that other clients request.
func DualStack(cp *check.ControlPlane) *Workload {
	small, large := exhaustiblePool(cp.CIDRs()[0]), largePool(cp.CIDRs()[1])
	families := func(policy corev1.IPFamilyPolicy, families ...corev1.IPFamily) string {
		var quoted []string
		for _, f := range families {
			quoted = append(quoted, fmt.Sprintf("%q", f))
		}
		return fmt.Sprintf(`"ipFamilyPolicy":%q,"ipFamilies":[%s],`, policy, strings.Join(quoted, ","))
	}
	single := func(family corev1.IPFamily, of *valuePool) *serviceState {
		return &serviceState{weight: 4, pools: []*valuePool{of}, requestable: of, specJSON: func(heldValues []string, requestedValue string) string {
			if len(heldValues) > 0 {
				return fmt.Sprintf(`"ipFamilyPolicy":%q`, corev1.IPFamilyPolicySingleStack)
			}
			return clusterIPSpec(requestedValue, families(corev1.IPFamilyPolicySingleStack, family))
		}}
	}
	dual := func(named *valuePool, of []*valuePool, order ...corev1.IPFamily) *serviceState {
		return &serviceState{weight: 4, pools: of, requestable: named, specJSON: func(heldValues []string, requestedValue string) string {
			both := families(corev1.IPFamilyPolicyRequireDualStack, order...)
			switch {
			case len(heldValues) == 0:
				return clusterIPSpec(requestedValue, both)
			case requestedValue == "":
				return strings.TrimSuffix(both, ",")
			}
			return fmt.Sprintf(`%s"clusterIPs":[%q,%q]`, both, heldValues[0], requestedValue)
		}}
	}
	first, second := cp.PrimaryFamily(), cp.OtherFamily()
	oneFirst, oneSecond := single(first, small), single(second, large)
	firstOfTwo, secondOfTwo := dual(small, []*valuePool{small, large}, first, second), dual(nil, []*valuePool{large, small}, second, first)
	p := &Workload{states: []*serviceState{oneFirst, oneSecond, firstOfTwo, secondOfTwo}, pools: []*valuePool{small, large}, valuesHeldBy: addressesHeld, noValuesDescription: "type ExternalName", maxServices: 16}
	oneFirst.nextStates, firstOfTwo.nextStates = []*serviceState{firstOfTwo}, []*serviceState{oneFirst}
	oneSecond.nextStates, secondOfTwo.nextStates = []*serviceState{secondOfTwo}, []*serviceState{oneSecond}
	if cp.Claims(spec.FeatureExternalName) {
		alias := externalNameState()
		for _, f := range p.states {
			f.nextStates = append(f.nextStates, alias)
		}
		alias.nextStates = slices.Clone(p.states)
		p.states = append(p.states, alias)
	}
	return p
}

// nodePortKeyPrefix starts the key under which the history tracks a node port, as in "node port 30080".
const nodePortKeyPrefix = "node port "

// NodePorts returns a workload whose Services gain, change and lose a node port.
func NodePorts(cp *check.ControlPlane) *Workload {
	first, last := cp.NodePorts()
	ports := &valuePool{contains: func(register string) bool { return strings.HasPrefix(register, nodePortKeyPrefix) }, upperBand: []string{}}
	for port := first; port <= last; port++ {
		ports.requestable = append(ports.requestable, fmt.Sprint(nodePortKeyPrefix, port))
		if port >= first+check.NodePortBand(first, last) {
			ports.upperBand = append(ports.upperBand, fmt.Sprint(nodePortKeyPrefix, port))
		}
	}
	open := &serviceState{weight: 11, pools: []*valuePool{ports}, requestable: ports, specJSON: func(_ []string, requestedValue string) string {
		named := ""
		if requestedValue != "" {
			named = `,"nodePort":` + strings.TrimPrefix(requestedValue, nodePortKeyPrefix)
		}
		return fmt.Sprintf(`"type":"NodePort","ports":[{"port":80%s}]`, named)
	}}
	inside := &serviceState{weight: 1, specJSON: func([]string, string) string {
		return `"type":"ClusterIP","externalTrafficPolicy":null,"ports":[{"port":80}]`
	}}
	open.nextStates, inside.nextStates = []*serviceState{inside, open}, []*serviceState{open}
	return &Workload{states: []*serviceState{open, inside}, pools: []*valuePool{ports}, noValuesDescription: "no node port", maxServices: 20, valuesHeldBy: func(svc *corev1.Service) (held []string) {
		for _, p := range svc.Spec.Ports {
			if p.NodePort != 0 {
				held = append(held, fmt.Sprint(nodePortKeyPrefix, p.NodePort))
			}
		}
		return held
	}}
}

// initialHistoryState returns the cluster IPs or node ports that existing Services hold before the workload starts, as the history's initial state.
func (p *Workload) initialHistoryState(ctx context.Context, cp *check.ControlPlane) map[string]string {
	ginkgo.GinkgoHelper()
	held := map[string]string{}
	all, err := cp.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	check.Must(err)
	for i := range all.Items {
		for _, register := range p.valuesHeldBy(&all.Items[i]) {
			held[register] = "a pre-existing Service"
		}
	}
	return held
}
