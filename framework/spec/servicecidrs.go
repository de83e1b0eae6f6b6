package spec

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// ServiceCIDRs are the Service CIDRs of an API server: one, or two of different IP families with the primary first
// (docs/concepts/services-networking/dual-stack).
type ServiceCIDRs []netip.Prefix

// DefaultServiceCIDRs are kind's defaults, one for each IP family.
var DefaultServiceCIDRs = ServiceCIDRs{netip.MustParsePrefix("10.96.0.0/16"), netip.MustParsePrefix("fd00:10:96::/112")}

// ParseServiceCIDRs parses the format of --service-cluster-ip-range: one CIDR, or two of different IP families joined by a comma. It does
// not check that a cluster could use them; see ParseUsableServiceCIDRs.
func ParseServiceCIDRs(text string) (ServiceCIDRs, error) {
	var ranges ServiceCIDRs
	for c := range strings.SplitSeq(text, ",") {
		c = strings.TrimSpace(c)
		p, err := netip.ParsePrefix(c)
		if err != nil {
			return nil, fmt.Errorf("%q is not a CIDR like 10.96.0.0/24 or fd00:10:96::/112", c)
		}
		if p.Masked() != p {
			return nil, fmt.Errorf("%s has bits set beyond the prefix; write %s", c, p.Masked())
		}
		ranges = append(ranges, p)
	}
	if len(ranges) > 2 || len(ranges) == 2 && ranges[0].Addr().Is4() == ranges[1].Addr().Is4() {
		return nil, errors.New("specify one CIDR, or two of different IP families")
	}
	return ranges, nil
}

// String returns the format that ParseServiceCIDRs parses.
func (s ServiceCIDRs) String() string {
	return strings.Join(plaintext.Strings(s), ",")
}
