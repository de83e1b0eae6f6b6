package ranges

import (
	"bytes"
	"context"
	"encoding/json"
	"math/big"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/environment"
)

// SpareCIDRs returns an unused CIDR from --service-cidr-pool for each number of host bits, or ends the check as not tested.
func SpareCIDRs(ctx context.Context, cp *check.ControlPlane, sizes ...int) (spare []netip.Prefix) {
	ginkgo.GinkgoHelper()
	check.NeedUnrestricted(environment.NoServiceCIDRs)
	ranges := cp.ServiceCIDRPool().Ranges(cp.PrimaryFamily() == corev1.IPv6Protocol)
	if len(ranges) == 0 {
		check.NeedOtherServiceCIDR(fillableCIDRSizeText, "--service-cidr-pool has no %s range to add ServiceCIDRs from", cp.PrimaryFamily())
	}
	taken := networksInUse(ctx, cp)
	for _, bits := range sizes {
		cidr := findUnusedCIDR(ranges, bits, slices.Concat(taken, spare))
		if !cidr.IsValid() {
			check.NeedOtherServiceCIDR(fillableCIDRSizeText, "the cluster uses the networks %v, from which the check adds ServiceCIDRs (see --service-cidr-pool)", ranges)
		}
		spare = append(spare, cidr)
	}
	return spare
}

// networksInUse returns every address and CIDR that the ServiceCIDRs, Nodes, Pods and Services of the cluster mention.
func networksInUse(ctx context.Context, cp *check.ControlPlane) (all []netip.Prefix) {
	ginkgo.GinkgoHelper()
	for _, path := range []string{check.ServiceCIDRs, "/api/v1/nodes", "/api/v1/pods", "/api/v1/services"} {
		switch a := cp.Do(ctx, http.MethodGet, path, "", nil); {
		case a.Accepted():
			all = append(all, networksIn(a.Body)...)
		case a.Code == http.StatusForbidden:
			check.NeedOtherServiceCIDR(fillableCIDRSizeText, "the run may not list %s, so it cannot tell which networks are free for a ServiceCIDR", path)
		case a.Code != http.StatusNotFound:
			check.Abort("cannot list %s to find a free network for a ServiceCIDR: %s", path, a)
		}
	}
	return all
}

// networkPatterns match an address of each IP family and its optional prefix length. Nested JSON may escape the slash.
var networkPatterns = []*regexp.Regexp{
	regexp.MustCompile(`((?:\d{1,3}\.){3}\d{1,3})(?:\\*(/\d+))?`),
	regexp.MustCompile(`((?:[[:xdigit:]]*:){2,}[[:xdigit:]]*)(?:\\*(/\d+))?`),
}

// networksIn returns the IPs and CIDRs anywhere inside the strings of a JSON document, since network plugins keep lists and nested JSON in annotations.
func networksIn(document []byte) (all []netip.Prefix) {
	tokens := json.NewDecoder(bytes.NewReader(document))
	for token, err := tokens.Token(); err == nil; token, err = tokens.Token() {
		text, _ := token.(string)
		for _, pattern := range networkPatterns {
			for _, match := range pattern.FindAllStringSubmatch(text, -1) {
				_, unlabeled, _ := strings.Cut(match[1], ":") // in "node:fd00::5", the match starts at "de:"
				for _, address := range []string{match[1], unlabeled} {
					if p, err := netip.ParsePrefix(address + match[2]); err == nil && p.Bits() > 0 {
						all = append(all, p)
					} else if a, err := netip.ParseAddr(address); err == nil {
						all = append(all, netip.PrefixFrom(a, a.BitLen()))
					}
				}
			}
		}
	}
	return all
}

// maxCIDRsTried bounds the search in one range, because the range may be a huge IPv6 /64 that is entirely in use.
const maxCIDRsTried = 1 << 14

// findUnusedCIDR returns a CIDR with the given number of host bits that lies in one of the ranges and overlaps no taken prefix, or the zero Prefix.
func findUnusedCIDR(ranges []netip.Prefix, bits int, taken []netip.Prefix) netip.Prefix {
	for _, r := range ranges {
		for i, a := 0, r.Addr(); i < maxCIDRsTried && r.Contains(a); i, a = i+1, check.AddressPlus(a, big.NewInt(1<<bits)) {
			if p := netip.PrefixFrom(a, a.BitLen()-bits); !slices.ContainsFunc(taken, p.Overlaps) {
				return p
			}
		}
	}
	return netip.Prefix{}
}
