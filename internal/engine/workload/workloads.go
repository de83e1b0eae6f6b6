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
	states []*state
	pools  []*pool
	// holds returns the registers (addresses or node ports) of a Service. without describes a Service that has none.
	holds   func(*corev1.Service) []string
	without string
	// maxServices is the most Services that one client has. Together, the clients need more values than the range has.
	maxServices int
	// togglesCIDR is whether a client repeatedly creates and deletes an added ServiceCIDR.
	togglesCIDR bool
}

// pool is the set of values of one allocator.
type pool struct {
	has func(register string) bool
	// named are the values that clients request. They also request those in beyond, which may be rejected as out of range.
	named, beyond []string
	// upper holds the values of the upper band. It is nil if the band is too large to be exhausted.
	upper []string
}

// state is one configuration of a Service, such as single-stack or ExternalName.
type state struct {
	pools []*pool  // the Service has one value from each
	named *pool    // the pool from which a Service without values may request one
	next  []*state // the states that the Service can change to
	// weight is the relative share of creates that use this state.
	weight int
	// set returns the spec fields, as JSON, that put a Service that has holds into this state. wanted is the value to request, or "".
	set func(holds []string, wanted string) string
}

// requestablePool returns the pool from which a Service that has holds may request a value on its way to this state, or nil.
func (f *state) requestablePool(holds []string) *pool {
	if len(holds) == 0 {
		return f.named
	}
	for _, p := range f.pools {
		if !slices.ContainsFunc(holds, p.has) || p == f.named && slices.Contains(f.next, f) { // the Service gains or replaces a value
			return p
		}
	}
	return nil
}

// gains returns the pools from which a Service that has holds gains a value when it enters this state.
func (f *state) gains(holds []string) (gains []*pool) {
	for _, p := range f.pools {
		if !slices.ContainsFunc(holds, p.has) {
			gains = append(gains, p)
		}
	}
	return gains
}

// pick returns a random value of the pool to request, or "" for dynamic allocation.
func (p *pool) pick(random *rand.Rand) string {
	switch n := random.IntN(20); {
	case p == nil || n < 11:
		return ""
	case n < 12 && len(p.beyond) > 0:
		return p.beyond[random.IntN(len(p.beyond))]
	}
	return p.named[random.IntN(len(p.named))]
}

// addressesOf returns the addresses from first to last, inclusive.
func addressesOf(first, last netip.Addr) (all []string) {
	for ip := first; ip.Compare(last) <= 0; ip = ip.Next() {
		all = append(all, ip.String())
	}
	return all
}

// rangePool returns the pool of a Service CIDR that is small enough to track every address.
func rangePool(cidr netip.Prefix, added ...netip.Prefix) *pool {
	bands := check.BandsOf(cidr)
	ranges := append([]netip.Prefix{cidr}, added...)
	p := &pool{named: addressesOf(bands.First, bands.Last), upper: []string{}}
	p.has = func(register string) bool {
		ip, err := netip.ParseAddr(register)
		return err == nil && slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(ip) })
	}
	for _, text := range p.named {
		if bands.InDynamic(netip.MustParseAddr(text)) {
			p.upper = append(p.upper, text)
		}
	}
	for _, r := range added {
		first := r.Addr().Next()
		p.beyond = append(p.beyond, addressesOf(first, first.Next().Next().Next().Next().Next())...)
	}
	return p
}

// largePool returns the pool of a Service CIDR that is never exhausted. Clients request a few addresses of its lower band.
func largePool(cidr netip.Prefix) *pool {
	const few = 12
	p := &pool{has: func(register string) bool {
		ip, err := netip.ParseAddr(register)
		return err == nil && cidr.Contains(ip)
	}}
	ip := check.BandsOf(cidr).First.Next() // skip the address of the Service "kubernetes"
	for range few {
		p.named = append(p.named, ip.String())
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

// withAddress returns the spec fields of a ClusterIP Service that requests ip, unless that is empty.
func withAddress(ip, more string) string {
	named := ""
	if ip != "" {
		named = fmt.Sprintf(`"clusterIP":%q,`, ip)
	}
	return fmt.Sprintf(`%s%s"type":"ClusterIP","externalName":null,"ports":[{"port":80}]`, named, more)
}

// externalName is the state of a Service that has no address.
func externalName() *state {
	return &state{weight: 1, set: func([]string, string) string { return `"type":"ExternalName","externalName":"example.org"` }}
}

// ClusterIPs returns a workload whose Services change between the types ClusterIP and ExternalName.
func ClusterIPs(cp *check.ControlPlane) *Workload {
	added := netip.MustParsePrefix(addedCIDR)
	addresses := rangePool(cp.CIDR(), added)
	address := &state{
		weight: 11, pools: []*pool{addresses}, named: addresses,
		set: func(_ []string, wanted string) string { return withAddress(wanted, "") },
	}
	p := &Workload{states: []*state{address}, pools: []*pool{addresses}, holds: addressesHeld, without: "type ExternalName", maxServices: 12, togglesCIDR: true}
	if cp.Claims(spec.FeatureExternalName) {
		alias := externalName()
		alias.next, address.next = []*state{address}, []*state{alias}
		p.states = append(p.states, alias)
	}
	return p
}

// DualStack returns a workload whose Services change between single-stack and dual-stack. The primary Service CIDR is small.
// A requested address is always the first to be allocated, so a rejected request never briefly holds one that others request.
func DualStack(cp *check.ControlPlane) *Workload {
	small, large := rangePool(cp.CIDRs()[0]), largePool(cp.CIDRs()[1])
	families := func(policy corev1.IPFamilyPolicy, families ...corev1.IPFamily) string {
		var quoted []string
		for _, f := range families {
			quoted = append(quoted, fmt.Sprintf("%q", f))
		}
		return fmt.Sprintf(`"ipFamilyPolicy":%q,"ipFamilies":[%s],`, policy, strings.Join(quoted, ","))
	}
	single := func(family corev1.IPFamily, of *pool) *state {
		return &state{weight: 4, pools: []*pool{of}, named: of, set: func(holds []string, wanted string) string {
			if len(holds) > 0 {
				return fmt.Sprintf(`"ipFamilyPolicy":%q`, corev1.IPFamilyPolicySingleStack)
			}
			return withAddress(wanted, families(corev1.IPFamilyPolicySingleStack, family))
		}}
	}
	dual := func(named *pool, of []*pool, order ...corev1.IPFamily) *state {
		return &state{weight: 4, pools: of, named: named, set: func(holds []string, wanted string) string {
			both := families(corev1.IPFamilyPolicyRequireDualStack, order...)
			switch {
			case len(holds) == 0:
				return withAddress(wanted, both)
			case wanted == "":
				return strings.TrimSuffix(both, ",")
			}
			return fmt.Sprintf(`%s"clusterIPs":[%q,%q]`, both, holds[0], wanted)
		}}
	}
	first, second := cp.PrimaryFamily(), cp.OtherFamily()
	oneFirst, oneSecond := single(first, small), single(second, large)
	firstOfTwo, secondOfTwo := dual(small, []*pool{small, large}, first, second), dual(nil, []*pool{large, small}, second, first)
	p := &Workload{states: []*state{oneFirst, oneSecond, firstOfTwo, secondOfTwo}, pools: []*pool{small, large}, holds: addressesHeld, without: "type ExternalName", maxServices: 16}
	oneFirst.next, firstOfTwo.next = []*state{firstOfTwo}, []*state{oneFirst}
	oneSecond.next, secondOfTwo.next = []*state{secondOfTwo}, []*state{oneSecond}
	if cp.Claims(spec.FeatureExternalName) {
		alias := externalName()
		for _, f := range p.states {
			f.next = append(f.next, alias)
		}
		alias.next = slices.Clone(p.states)
		p.states = append(p.states, alias)
	}
	return p
}

// portPrefix starts the register name of a node port.
const portPrefix = "node port "

// NodePorts returns a workload whose Services gain, change and lose a node port.
func NodePorts(cp *check.ControlPlane) *Workload {
	first, last := cp.NodePorts()
	ports := &pool{has: func(register string) bool { return strings.HasPrefix(register, portPrefix) }, upper: []string{}}
	for port := first; port <= last; port++ {
		ports.named = append(ports.named, fmt.Sprint(portPrefix, port))
		if port >= first+check.NodePortBand(first, last) {
			ports.upper = append(ports.upper, fmt.Sprint(portPrefix, port))
		}
	}
	open := &state{weight: 11, pools: []*pool{ports}, named: ports, set: func(_ []string, wanted string) string {
		named := ""
		if wanted != "" {
			named = `,"nodePort":` + strings.TrimPrefix(wanted, portPrefix)
		}
		return fmt.Sprintf(`"type":"NodePort","ports":[{"port":80%s}]`, named)
	}}
	inside := &state{weight: 1, set: func([]string, string) string {
		return `"type":"ClusterIP","externalTrafficPolicy":null,"ports":[{"port":80}]`
	}}
	open.next, inside.next = []*state{inside, open}, []*state{open}
	return &Workload{states: []*state{open, inside}, pools: []*pool{ports}, without: "no node port", maxServices: 20, holds: func(svc *corev1.Service) (held []string) {
		for _, p := range svc.Spec.Ports {
			if p.NodePort != 0 {
				held = append(held, fmt.Sprint(portPrefix, p.NodePort))
			}
		}
		return held
	}}
}

// initially returns the registers that existing Services hold before the workload starts.
func (p *Workload) initially(ctx context.Context, cp *check.ControlPlane) map[string]string {
	ginkgo.GinkgoHelper()
	held := map[string]string{}
	all, err := cp.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	check.Must(err)
	for i := range all.Items {
		for _, register := range p.holds(&all.Items[i]) {
			held[register] = "a pre-existing Service"
		}
	}
	return held
}
