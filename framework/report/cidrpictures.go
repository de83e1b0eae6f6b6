package report

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/framework/words"
)

// cidrPicture shows the bands of a Service CIDR side by side, with the addresses that one check was allocated. Each band
// has its own scale, or the lower band of a /16 would be too narrow to see.
type cidrPicture struct {
	CIDR netip.Prefix
	// Requirement is the one under which the check is shown.
	Requirement spec.ID
	// Lower has Size 0 if the CIDR is too small to have bands.
	Lower, Upper bandPanel
}

// bandPanel is one band. Start and Size count addresses from the network address.
type bandPanel struct {
	Start, Size int
	// Allocated are the distinct allocated addresses, as sorted offsets from Start.
	Allocated []int
	// Marks is an SVG path with a stroke for each allocation. The first one is at the top.
	Marks string
}

// picturedCIDRs bounds the pictures of a report.
const picturedCIDRs = 24

// cidrPictures returns a picture for each Service CIDR of which a check recorded addresses, the largest CIDR of each
// family first. It shows a failed check if there is one, and otherwise the one with the most addresses.
func (r *Report) cidrPictures() (all []cidrPicture) {
	type sample struct {
		by        *CheckVerdict
		addresses *check.Addresses
	}
	best := map[netip.Prefix]sample{}
	for i := range r.Checks {
		c := &r.Checks[i]
		for _, e := range c.Evidence {
			if e.Addresses == nil {
				continue
			}
			cidr, err := netip.ParsePrefix(e.Addresses.ServiceCIDR)
			if err != nil || cidr.Addr().BitLen()-cidr.Bits() > 30 {
				continue
			}
			old, seen := best[cidr]
			switch failed := c.Failure != nil; {
			case !seen, failed && old.by.Failure == nil, failed == (old.by.Failure != nil) && len(e.Addresses.Offsets) > len(old.addresses.Offsets):
				best[cidr] = sample{c, e.Addresses}
			}
		}
	}
	cidrs := slices.SortedFunc(maps.Keys(best), func(a, b netip.Prefix) int {
		return cmp.Or(a.Addr().BitLen()-b.Addr().BitLen(), a.Bits()-b.Bits(), a.Addr().Compare(b.Addr()))
	})
	for _, cidr := range cidrs[:min(len(cidrs), picturedCIDRs)] {
		bands, s := check.BandsOf(cidr), best[cidr]
		all = append(all, cidrPicture{
			CIDR: cidr, Requirement: s.by.home(),
			Lower: panelOf(1, bands.Offset, s.addresses.Offsets), Upper: panelOf(1+bands.Offset, int(bands.Usable.Int64())-bands.Offset, s.addresses.Offsets),
		})
	}
	return all
}

func panelOf(start, size int, offsets []int) bandPanel {
	p := bandPanel{Start: start, Size: max(0, size)}
	var marks strings.Builder
	for i, offset := range offsets {
		if at := offset - start; at >= 0 && at < size {
			p.Allocated = append(p.Allocated, at)
			fmt.Fprintf(&marks, "M%d %dh%d", at, (2*i+1)*turns/(2*len(offsets)), max(1, size/128))
		}
	}
	slices.Sort(p.Allocated)
	p.Allocated, p.Marks = slices.Compact(p.Allocated), marks.String()
	return p
}

// Height is that of the panel in the units of Marks.
func (bandPanel) Height() int { return turns }

// Words say how many addresses of each band were allocated.
func (p cidrPicture) Words() words.Phrase {
	if p.Lower.Size == 0 {
		return words.Say("allocated-no-bands", len(p.Upper.Allocated), p.Upper.Size)
	}
	return words.Say("allocated-by-band", len(p.Lower.Allocated), p.Lower.Size, len(p.Upper.Allocated), p.Upper.Size)
}

// The widths of the bands in a picture of characters.
const lowerColumns, upperColumns = 8, 32

// text is the picture in characters.
func (p cidrPicture) text() string {
	if p.Lower.Size == 0 {
		return "|" + p.Upper.text(lowerColumns+1+upperColumns) + "|"
	}
	return "|" + p.Lower.text(lowerColumns) + "|" + p.Upper.text(upperColumns) + "|"
}

// text draws the band in columns: # if all addresses of a column were allocated, + if some were, and . if none was.
func (p bandPanel) text(columns int) string {
	cells := make([]byte, columns)
	for i := range cells {
		first := int(int64(i) * int64(p.Size) / int64(columns))
		end := max(first+1, int(int64(i+1)*int64(p.Size)/int64(columns)))
		from, _ := slices.BinarySearch(p.Allocated, first)
		to, _ := slices.BinarySearch(p.Allocated, end)
		switch to - from {
		case 0:
			cells[i] = '.'
		case end - first:
			cells[i] = '#'
		default:
			cells[i] = '+'
		}
	}
	return string(cells)
}
