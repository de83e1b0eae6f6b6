package report

import (
	"fmt"
	"math/big"
	"net/netip"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/bands"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// checkEvidence returns an error if the addresses, timelines or cases that the check recorded are invalid or contradict its verdict.
func (c *CheckVerdict) checkEvidence() error {
	for _, e := range c.Evidence {
		if e.Addresses != nil {
			if err := c.verifyAddresses(e.Addresses); err != nil {
				return err
			}
		}
		if e.Timeline != nil {
			if err := e.Timeline.Sound(); err != nil {
				return err
			}
		}
	}
	if f := c.Failure; f != nil && len(f.Cases) > 0 && !slices.ContainsFunc(f.Cases, func(s result.CaseSeen) bool { return !s.Met }) {
		return fmt.Errorf("it failed, but all of its cases passed")
	}
	return nil
}

// verifyAddresses validates the cluster IPs that a passed check recorded against the requirements that it tests: they are usable, distinct, and
// from the upper band first. A check that fills a range for another purpose may pass although one of the addresses is wrong.
func (c *CheckVerdict) verifyAddresses(a *result.Addresses) error {
	cidr, err := netip.ParsePrefix(a.ServiceCIDR)
	if err != nil {
		return fmt.Errorf("%q is not a valid Service CIDR", visible(a.ServiceCIDR))
	}
	if bits := cidr.Addr().BitLen() - cidr.Bits(); bits > 31 {
		return fmt.Errorf("%s is too large for address offsets", cidr)
	}
	if c.Verdict != result.Conformant {
		return nil
	}
	tests := func(id spec.ID) bool { return slices.Contains(c.Requirements, id) }
	b, seen, lower := bands.Of(cidr), map[int]bool{}, 0
	for _, offset := range a.Offsets {
		addr := bands.AddressPlus(b.Network, big.NewInt(int64(offset)))
		usable := b.InStatic(addr) || b.InDynamic(addr)
		switch {
		case offset < 0 || !cidr.Contains(addr) || !usable && tests(spec.AllocDynamicNotNetworkOrBroadcast):
			return fmt.Errorf("it is conformant, but the unusable address %s was allocated", addr)
		case seen[offset] && tests(spec.AllocUnique):
			return fmt.Errorf("it is conformant, but %s was allocated twice", addr)
		case b.InStatic(addr):
			lower++
		case lower > 0 && usable && tests(spec.AllocUpperBandFirst):
			return fmt.Errorf("it is conformant, but %s from the upper band was allocated after an address from the lower band", addr)
		}
		seen[offset] = true
	}
	return nil
}

// visible makes untrusted text safe to print on one line of a terminal.
func visible(text string) string { return plaintext.Line(text) }
