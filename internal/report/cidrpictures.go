package report

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/model/bands"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// cidrPicture shows the lower (static) and upper (dynamic) allocation bands of a Service CIDR side by side, with the cluster IPs allocated during one check.
// Each band has its own scale, or the lower band of a /16 would be too narrow to see.
type cidrPicture struct {
	bands.Bands
	CIDR netip.Prefix
	// Requirement is the requirement that the check is shown under. Class and Result give the check's result for it.
	Requirement spec.ID
	Class       string
	Result      words.Phrase
	// Check is the title of the check, and Note is how the check described the allocated addresses.
	Check, Note string
	// Lower has Size 0 if the CIDR is too small to have bands.
	Lower, Upper bandPanel
	Notes        []words.Phrase
}

// bandPanel is the drawing of one band (lower or upper) of a Service CIDR. Start is an offset from the network address; Size counts addresses.
type bandPanel struct {
	Start, Size int
	// Allocated are the distinct allocated addresses, as sorted offsets from Start.
	Allocated []int
	// Marks and Wrong are SVG paths with a dot for each correct and each wrong allocation. Earlier allocations are drawn higher up.
	Marks, Wrong string
}

// The size of the grid on which dots are placed. It must match the HTML template.
const gridWidth, gridHeight = 400, 100

const maxCIDRPictures = 24

// cidrPictures returns a picture for each Service CIDR in which a check recorded addresses. Failures come first, then IPv4 before IPv6, and larger
// CIDRs before smaller ones. Each picture shows a failed check if there is one, and otherwise the check with the most addresses.
func (r *Report) cidrPictures() (all []cidrPicture) {
	best := map[netip.Prefix]*cidrPicture{}
	weight := func(p *cidrPicture) []int {
		return []int{severityOfClass(p.Class), min(1, len(p.Lower.Wrong)), len(p.Lower.Allocated) + len(p.Upper.Allocated)}
	}
	for i := range r.Checks {
		for _, p := range cidrPicturesOf(&r.Checks[i]) {
			if old := best[p.CIDR]; old == nil || slices.Compare(weight(&p), weight(old)) > 0 {
				best[p.CIDR] = &p
			}
		}
	}
	cidrs := slices.SortedFunc(maps.Keys(best), func(a, b netip.Prefix) int {
		return cmp.Or(a.Addr().BitLen()-b.Addr().BitLen(), a.Bits()-b.Bits(), a.Addr().Compare(b.Addr()))
	})
	for _, cidr := range cidrs {
		all = append(all, *best[cidr])
	}
	slices.SortStableFunc(all, func(a, b cidrPicture) int { return slices.Compare(weight(&b)[:2], weight(&a)[:2]) })
	return all[:min(len(all), maxCIDRPictures)]
}

func cidrPicturesOf(c *CheckVerdict) (all []cidrPicture) {
	for _, e := range c.Evidence {
		if e.Addresses == nil {
			continue
		}
		cidr, err := netip.ParsePrefix(e.Addresses.ServiceCIDR)
		if bits := cidr.Addr().BitLen() - cidr.Bits(); err != nil || bits > 30 || bits < 2 {
			continue
		}
		p := cidrPicture{Bands: bands.Of(cidr), CIDR: cidr, Requirement: c.primaryRequirement(), Check: checkid.Title(c.Check), Note: e.Value}
		class, stored := c.classAndResult(p.Requirement)
		p.Class, p.Result = class, words.Result(stored)
		offsets, early := e.Addresses.Offsets, 0
		for i, offset := range offsets {
			if offset > p.Offset && i >= e.Addresses.Concurrent && c.Failure != nil {
				early = i // an upper-band address was still free, so the lower-band addresses before it were allocated too early
			}
		}
		p.Lower, p.Upper = newBandPanel(1, p.Offset, offsets, early), newBandPanel(1+p.Offset, int(p.Usable.Int64())-p.Offset, offsets, 0)
		if p.Lower.Wrong != "" {
			p.Notes = append(p.Notes, words.Say("bands-early"))
		} else if p.Lower.Marks != "" && slices.Contains(c.Requirements, spec.AllocUpperBandFirst) && c.VerdictOn(spec.AllocUpperBandFirst) == result.Conformant {
			p.Notes = append(p.Notes, words.Say("bands-in-order"))
		}
		if n := e.Addresses.Concurrent; n > 0 {
			p.Notes = append(p.Notes, words.Say("bands-concurrent", n))
		}
		all = append(all, p)
	}
	return all
}

// newBandPanel draws the offsets that lie in the band [start, start+size). It marks offsets[:wrong] as incorrect allocations.
func newBandPanel(start, size int, offsets []int, wrong int) bandPanel {
	p := bandPanel{Start: start, Size: max(0, size)}
	var marks, wrongMarks strings.Builder
	for i, offset := range offsets {
		if at := offset - start; at >= 0 && at < size {
			path := &marks
			if i < wrong {
				path = &wrongMarks
			}
			p.Allocated = append(p.Allocated, at)
			fmt.Fprintf(path, "M%d %dh.1", (2*int64(at)+1)*gridWidth/(2*int64(size)), (2*i+1)*gridHeight/(2*len(offsets)))
		}
	}
	slices.Sort(p.Allocated)
	p.Allocated, p.Marks, p.Wrong = slices.Compact(p.Allocated), marks.String(), wrongMarks.String()
	return p
}

// Words states how many addresses of each band were allocated.
func (p cidrPicture) Words() words.Phrase {
	if p.Lower.Size == 0 {
		return words.Say("allocated-no-bands", len(p.Upper.Allocated), p.Upper.Size)
	}
	return words.Say("allocated-by-band", len(p.Lower.Allocated), p.Lower.Size, len(p.Upper.Allocated), p.Upper.Size)
}

// The widths of the bands in the plain-text picture, in characters.
const lowerBandWidth, upperBandWidth = 8, 32

func (p cidrPicture) text() string {
	if p.Lower.Size == 0 {
		return "|" + p.Upper.text(lowerBandWidth+1+upperBandWidth) + "|"
	}
	return "|" + p.Lower.text(lowerBandWidth) + "|" + p.Upper.text(upperBandWidth) + "|"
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
