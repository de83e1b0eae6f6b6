package check

import (
	"math/big"
	"net/netip"

	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result"
)

// Record adds an observation to the evidence of the running check.
func Record(name, format string, args ...any) { state.Record(name, format, args...) }

// maxRecordedAddresses is the size of a /20. Longer lists would bloat the report.
const maxRecordedAddresses = 1 << 12

// RecordAddresses adds allocated addresses to the check's evidence, with a one-line summary. The first `concurrent` addresses were
// allocated by concurrent requests. For more than 4096 addresses, or a CIDR with more than 31 host bits, only the summary is kept.
func RecordAddresses(name, summary string, cidr netip.Prefix, addresses []netip.Addr, concurrent int) {
	e := result.Evidence{Name: name, Value: summary}
	if bits := cidr.Addr().BitLen() - cidr.Bits(); bits <= 31 && len(addresses) <= maxRecordedAddresses {
		e.Addresses = &result.Addresses{ServiceCIDR: cidr.String(), Concurrent: concurrent, Offsets: []int{}}
		base := new(big.Int).SetBytes(cidr.Masked().Addr().AsSlice())
		for _, a := range addresses {
			if !cidr.Contains(a) { // the check itself reports an address outside the CIDR
				continue
			}
			e.Addresses.Offsets = append(e.Addresses.Offsets, int(new(big.Int).Sub(new(big.Int).SetBytes(a.AsSlice()), base).Int64()))
		}
	}
	state.AddEvidence(e)
}
