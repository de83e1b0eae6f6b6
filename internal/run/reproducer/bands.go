package reproducer

import (
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
)

// This file handles bugs where an address or node port is allocated from the wrong part (band) of its range. Any allocation may be
// the one that shows the bug, so the script checks every allocation.

// band is the lower or upper part of a Service CIDR or node port range. path is the JSONPath of the response field that must be within it.
type band struct {
	kind        valueKind
	first, last string
	path        string
}

func (b band) contains(value string) bool {
	if b.kind == nodePort {
		number := func(text string) int {
			n, _ := strconv.Atoi(text) // invalid text becomes 0, which is outside every band
			return n
		}
		return number(b.first) <= number(value) && number(value) <= number(b.last)
	}
	a, err := netip.ParseAddr(value)
	return err == nil && netip.MustParseAddr(b.first).Compare(a) <= 0 && a.Compare(netip.MustParseAddr(b.last)) <= 0
}

var quotedCIDRPattern = regexp.MustCompile(`"([0-9a-f.:]+/\d+)"`)

// allBands returns the bands of the cluster's ranges, and of the ServiceCIDRs that the check adds.
func (p *plan) allBands() []band {
	first, last := p.nodePorts.First, p.nodePorts.Last
	upper := first + check.NodePortBand(first, last)
	bands := []band{{kind: nodePort, first: strconv.Itoa(upper), last: strconv.Itoa(last)}, {kind: nodePort, first: strconv.Itoa(first), last: strconv.Itoa(upper - 1)}}
	cidrs := slices.Clone(p.cidrs)
	for _, s := range p.steps {
		if s.Request.Path() != check.ServiceCIDRs {
			continue
		}
		for _, m := range quotedCIDRPattern.FindAllStringSubmatch(s.Request.Body, -1) {
			if cidr, err := netip.ParsePrefix(m[1]); err == nil {
				cidrs = append(cidrs, cidr)
			}
		}
	}
	for _, cidr := range cidrs {
		b := check.BandsOf(cidr)
		if b.First.IsValid() {
			bands = append(bands, band{kind: address, first: b.DynamicFirst.String(), last: b.Last.String()})
		}
		if b.Offset > 0 {
			bands = append(bands, band{kind: address, first: b.First.String(), last: b.StaticLast.String()})
		}
	}
	return bands
}

// expectBands makes each of the first n steps expect its addresses and node ports in the same part of the range (band) as in all replays on a
// correct server. It does so only if the failure message mentions a recorded value outside that band, and reports whether it did.
func (p *plan) expectBands(correct []*runResponses, n int, message string) bool {
	all, expected, violated := p.allBands(), map[*step][]band{}, map[valueKind]bool{}
	steps := p.steps[:n]
	for _, v := range p.variables {
		if v.kind != address && v.kind != nodePort || !slices.Contains(steps, v.step) || v.step.Request.Method == http.MethodGet {
			continue
		}
		i := slices.IndexFunc(all, func(b band) bool {
			return b.kind == v.kind && !slices.ContainsFunc(correct, func(r *runResponses) bool { return !b.contains(r.value(v)) })
		})
		if i < 0 {
			continue
		}
		b := all[i]
		b.path = v.path
		expected[v.step] = append(expected[v.step], b)
		violated[v.kind] = violated[v.kind] || !b.contains(v.value) && mentionsValue(message, v.value) && rangeWordsPattern.MatchString(message)
	}
	last := -1
	for i, s := range steps {
		s.bands = slices.DeleteFunc(expected[s], func(b band) bool { return !violated[b.kind] })
		if len(s.bands) > 0 {
			last = i
		}
	}
	if last >= 0 {
		p.steps = steps[:last+1]
	}
	return last >= 0
}

var rangeWordsPattern = regexp.MustCompile(`band|usable|range|CIDR|first \d+ allocated`)

// bandCommands returns the commands that test the values of one response. Neighbors in the same band share one, since each starts kubectl.
func bandCommands(bands []band) (commands []string) {
	var paths []string
	for i, b := range bands {
		paths = append(paths, b.path)
		if i+1 == len(bands) || bands[i+1].first != b.first || bands[i+1].last != b.last {
			commands = append(commands, fmt.Sprintf("expect_between %s %s %s || bug", shellQuote(strings.Join(paths, " ")), b.first, b.last))
			paths = nil
		}
	}
	return commands
}
