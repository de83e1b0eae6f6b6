package report

import (
	"cmp"
	"fmt"
	"html"
	"unicode/utf8"

	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// Badge colors have a contrast of at least 4.5 against white text.
const (
	badgeDark = "#32383f"
	badgeGray = "#57606a"
	badgeBlue = "#0550ae"
)

var badgeColorByVerdict = map[result.Verdict]string{result.Conformant: "#116329", result.NonConformant: "#a40e26", result.Unknown: "#6639ba"}

// Shortly returns the verdict in a few words, for a badge or a table cell.
func (r *Report) Shortly() string { return r.ShortPhrase().String() }

// ShortPhrase is like Shortly, but returns a phrase that can be translated.
func (r *Report) ShortPhrase() words.Phrase {
	o := r.Overview()
	switch {
	case o.Reference:
		return words.Say("short-reference")
	case o.Unverified:
		return words.Say("short-unverified")
	}
	return r.withScope(r.shortVerdict(&o))
}

func (r *Report) shortVerdict(o *Overview) words.Phrase {
	switch n := r.Summary.Requirements; {
	case o.Verdict == InPart && n.NotJudged > 0:
		return words.Count("short-not-judged", n.NotJudged)
	case o.Verdict == result.Conformant && n.KnownDeviations > 0:
		return words.Count("short-known", n.KnownDeviations)
	case o.Verdict == result.NonConformant:
		return words.Count("short-not-met", r.mustCounts().Unexcused())
	case o.Verdict == result.Unknown && r.mustCounts().Unknown > 0:
		return words.Count("short-unknown", r.mustCounts().Unknown)
	}
	return words.Named(string(o.Verdict))
}

// Badge renders the verdict above its subject and scope, as SVG. It is green only if the scope includes the core profile.
// Text lengths are fixed, so the layout does not depend on installed fonts.
func (r *Report) Badge() []byte {
	const letter, margin, height = 6, 8, 20
	o := r.Overview()
	color := cmp.Or(badgeColorByVerdict[o.Verdict], badgeGray)
	switch {
	case o.Reference || o.Unverified:
		color = badgeGray
	case o.Verdict == result.Conformant && !o.Core:
		color = badgeBlue
	}
	cells := [4]struct{ text, color string }{{"Kubernetes Services", badgeDark}, {r.Shortly(), color}, {o.Subject, badgeDark}, {o.ShortScope, badgeGray}}
	length := func(i int) int { return utf8.RuneCountInString(cells[i].text) * letter }
	widths := [2]int{max(length(0), length(2)) + 2*margin, max(length(1), length(3)) + 2*margin}
	title := html.EscapeString(fmt.Sprintf("Kubernetes Services: %s; %s; %s; catalogue %s", cells[1].text, o.Subject, o.Scope, o.Catalogue))
	svg := fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" role="img" aria-label="%s"><title>%s</title>`+
		`<g fill="#fff" font-family="Verdana,DejaVu Sans,sans-serif" font-size="11">`, widths[0]+widths[1], 2*height, title, title)
	for i, cell := range cells {
		x, y := i%2*widths[0], i/2*height
		svg = fmt.Appendf(svg, `<path fill="%s" d="M%d %dh%dv%dH%dz"/><text x="%d" y="%d" textLength="%d">%s</text>`,
			cell.color, x, y, widths[i%2], height, x, x+margin, y+14, length(i), html.EscapeString(cell.text))
	}
	return append(svg, "</g></svg>\n"...)
}
