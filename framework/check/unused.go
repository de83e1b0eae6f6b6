package check

import (
	"cmp"
	"hash/crc32"
	"math/big"
	"net/http"
	"net/netip"
	"slices"
	"strconv"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/check/transport"
)

// The traffic checks of a run take their node ports and cluster IPs from one sequence each; see transport.Unused. A sequence visits
// the whole dynamic band before it repeats a value.

// stride is the distance between the values of a sequence. It is a prime, so that the sequence visits every value, and not in order.
const stride = 7919

// withUnusedValues returns a transport that gives Services node ports and cluster IPs that no other check of the run has had.
func (cp *ControlPlane) withUnusedValues(next http.RoundTripper) http.RoundTripper {
	return transport.Unused{Next: next, NodePort: cp.UnusedNodePort, ClusterIP: cp.unusedClusterIP}
}

// UnusedNodePort returns a port of the dynamic band that no traffic check of the run has had, until they have had all. Another Service may have it.
func (cp *ControlPlane) UnusedNodePort() int32 {
	first, last := cp.workspace.Lease.NodePorts()
	first += NodePortBand(first, last)
	return int32(first + cp.nextOffset("node ports", last-first+1))
}

func (cp *ControlPlane) unusedClusterIP(family corev1.IPFamily) string {
	family = cmp.Or(family, cp.workspace.PrimaryFamily())
	cidrs := cp.workspace.Lease.ServiceCIDRs()
	i := slices.IndexFunc(cidrs, func(cidr netip.Prefix) bool { return topology.FamilyOf(cidr.Addr()) == family })
	if i < 0 {
		return ""
	}
	bands := BandsOf(cidrs[i])
	return AddressPlus(bands.DynamicFirst, big.NewInt(int64(cp.nextOffset(string(family), requestableCount(bands))))).String()
}

// nextOffset returns the next value of the named sequence, which is below size. On a real cluster the sequence starts at random,
// so that it avoids what an earlier run with the same seed has leaked.
func (cp *ControlPlane) nextOffset(sequence string, size int) int {
	origin := harness.Active.RunID
	if cp.description.Simulated() {
		origin = strconv.FormatInt(ginkgo.GinkgoRandomSeed(), 10)
	}
	return (int(crc32.ChecksumIEEE([]byte(origin))>>1) + state.Draw(sequence)*stride) % max(1, size)
}
