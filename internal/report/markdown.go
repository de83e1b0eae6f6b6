package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// maxMarkdownSize limits the size of report.md, because pull request comments and step summaries take at most 64 KiB.
const maxMarkdownSize = 63 << 10

// Markdown renders the report for a pull request or a step summary: the summary, then the requirements that did not pass.
func (r *Report) Markdown() ([]byte, error) {
	var b strings.Builder
	o := r.Overview()
	fmt.Fprintf(&b, "# %s: %s\n\n%s\n\n", MarkdownText(r.Title()), MarkdownText(r.withScope(r.headline()).String()), MarkdownText(r.Sentence()))
	if s := r.Submitter; s != nil && s.Notes != "" {
		fmt.Fprintf(&b, "Notes of the submitter: %s\n\n", MarkdownText(truncateText(s.Notes, maxMarkdownSize/32)))
	}
	r.writeMarkdownSummary(&b)
	// Later runs look for this line to recognize the file as generated and safe to overwrite.
	fmt.Fprintf(&b, "\nSuite %s, catalogue %s, tier %s, seed %d, started %s.", MarkdownText(r.SuiteVersion), o.Catalogue, MarkdownText(r.Candidate.Tier), r.Seed, r.Started.Format("2006-01-02 15:04:05 MST"))
	if cni := r.Candidate.Components["cni"]; cni != "" {
		fmt.Fprintf(&b, " CNI plugin: %s.", MarkdownText(cni))
	}
	if t := r.TimeToConsistency; t != nil {
		fmt.Fprintf(&b, " Network programming latency over %s: p50 %.2f s, p99 %.2f s, max %.2f s.", counted(t.Changes, "change"), t.P50, t.P99, t.Max)
	}
	b.WriteString("\n")
	r.writeMarkdownFailures(&b)
	r.writeRequirementTable(&b, "Failed", func(v RequirementVerdict) bool { return v.Verdict == result.NonConformant && !v.KnownDeviation })
	r.writeRequirementTable(&b, "Inconclusive", func(v RequirementVerdict) bool { return v.Verdict == result.Unknown })
	r.writeCIDRPictures(&b)
	r.writeRequirementTable(&b, "Known deviations", func(v RequirementVerdict) bool { return v.KnownDeviation })
	r.writeRequirementTable(&b, "Not tested", func(v RequirementVerdict) bool { return v.Verdict == result.NotJudged && !v.OutOfScope })
	r.writeRequirementTable(&b, "Not tested, and not required of one cluster", func(v RequirementVerdict) bool { return v.OutOfScope })
	if len(r.Profiles) > 0 && b.Len() < maxMarkdownSize-4<<10 {
		b.WriteString("\n## Profiles\n\n| profile | result | passed | failed | known deviations | inconclusive | not tested | not applicable |\n|---|---|--:|--:|--:|--:|--:|--:|\n")
		for _, p := range r.ProfileResults() {
			n := p.Requirements
			fmt.Fprintf(&b, "| %s | %s | %d | %d | %d | %d | %d | %d |\n",
				MarkdownText(string(p.Profile)), MarkdownText(r.ScopedResult(p.Verdict, p.Profile).String()), n.Conformant, n.Unexcused(), n.KnownDeviations, n.Unknown, n.NotJudged, n.NotApplicable)
		}
		r.writeNotApplicableReasons(&b)
	}
	return []byte(b.String()), nil
}

func (r *Report) writeMarkdownSummary(b *strings.Builder) {
	b.WriteString("| behavior | result |\n|---|---|\n")
	for _, x := range r.BehaviorRows() {
		fmt.Fprintf(b, "| %s | %s |\n", words.Say(x.Name), MarkdownText(x.String()))
	}
	b.WriteString("\n")
	for _, row := range r.summary() {
		fmt.Fprintf(b, "- **%s:**", words.Say(row.Label))
		separator := "\n  - "
		if len(row.Items) == 1 {
			separator = " "
		}
		for _, item := range truncateItems(2*maxSummaryFailures, row.Items) {
			b.WriteString(separator + MarkdownText(item.String()))
		}
		b.WriteString("\n")
	}
}

// preElementEscaper escapes text in a pre element, where Markdown has no effect.
var preElementEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", "@", "&#64;")

// writeMarkdownFailures writes the first failures as the terminal shows them.
func (r *Report) writeMarkdownFailures(b *strings.Builder) {
	views := r.failureViews()
	for i, v := range views[:min(len(views), maxSummaryFailures)] {
		text := preElementEscaper.Replace(v.text(Palette{}, briefLimits))
		if b.Len()+len(text) > maxMarkdownSize*2/3 {
			return
		}
		if i == 0 {
			b.WriteString("\n## Failures\n")
		}
		fmt.Fprintf(b, "\n### %s\n\n<pre>\n%s</pre>\n", MarkdownText(v.title.String()), text)
	}
}

// writeCIDRPictures draws the Service CIDRs as plain text, if there is room.
func (r *Report) writeCIDRPictures(b *strings.Builder) {
	pictures, width := r.cidrPictures(), 0
	if len(pictures) == 0 || b.Len() > maxMarkdownSize-8<<10 {
		return
	}
	for _, p := range pictures {
		width = max(width, len(p.CIDR.String()))
	}
	b.WriteString("\n## Allocated addresses\n\nThe addresses that one check was allocated from each Service CIDR: `#` all, `+` some, `.` none. ")
	b.WriteString("Those that were already in use or reserved are not shown, and the bands are not drawn to scale.\n\n```text\n")
	fmt.Fprintf(b, "%*s   %-*s upper band\n", width, "", lowerBandWidth, "lower")
	for _, p := range pictures {
		fmt.Fprintf(b, "%-*s  %s  %s: %s\n", width, p.CIDR, p.text(), p.Result, p.Words())
	}
	b.WriteString("```\n")
}

// writeRequirementTable writes a table of the requirements that satisfy include, truncated to fit maxMarkdownSize.
func (r *Report) writeRequirementTable(b *strings.Builder, title string, include func(RequirementVerdict) bool) {
	var rows []string
	for _, v := range r.Requirements {
		if !include(v) {
			continue
		}
		statement := ""
		if known := spec.Default().Get(v.ID); known != nil {
			statement = known.Statement
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", v.ID, v.Level, MarkdownText(statement), MarkdownText(r.Finding(&v))))
	}
	if len(rows) == 0 {
		return
	}
	fmt.Fprintf(b, "\n## %s: %d\n\n", title, len(rows))
	written := 0
	for _, row := range rows {
		if b.Len()+len(row) > maxMarkdownSize-2<<10 {
			break
		}
		if written == 0 {
			b.WriteString("| requirement | level | statement | details |\n|---|---|---|---|\n")
		}
		b.WriteString(row)
		written++
	}
	if more := len(rows) - written; more > 0 {
		fmt.Fprintf(b, "\nAnd %d more: see %s.\n", more, JSONFile)
	}
}

// Why explains a requirement's verdict, using the first check that has that verdict.
func (r *Report) Why(id spec.ID, verdict result.Verdict) string {
	var q RequirementVerdict
	if i := slices.IndexFunc(r.Requirements, func(v RequirementVerdict) bool { return v.ID == id }); i >= 0 {
		q = r.Requirements[i]
	}
	unexcused := q.Verdict == result.NonConformant && !q.KnownDeviation
	for _, c := range r.checksOf(id) {
		c = c.For(id)
		if why := c.alsoUnknown(id); verdict == result.Unknown && why != "" && len(q.BlockedBy) == 0 {
			return oneLine(why)
		}
		// Older reports say "unknown" for a requirement that a check did not reach because of a known deviation, so accept that verdict too.
		hasVerdict := c.VerdictOn(id) == verdict || verdict == result.Unknown && c.Result.VerdictOn(id) == verdict
		if !hasVerdict || unexcused && c.KnownDeviation != nil || (len(c.BlockedBy[id]) > 0) != (len(q.BlockedBy) > 0) {
			continue
		}
		switch {
		case verdict == result.NotJudged && c.Gap(id) != nil:
			return oneLine(c.Gap(id).Reason) + remedySuffix(c.Gap(id).TestedBy)
		case c.KnownDeviation != nil && c.Failure != nil:
			return oneLine(c.KnownDeviation.Reason) + " In this run: " + c.lineForRequirement(id)
		case c.KnownDeviation != nil:
			return oneLine(c.KnownDeviation.Reason)
		case len(q.BlockedBy) > 0:
			return blockedText(c) + ": " + c.lineForRequirement(id)
		}
		return c.lineForRequirement(id)
	}
	if verdict == result.NotJudged {
		return "none of its checks ran"
	}
	return ""
}

var markdownEscaper = strings.NewReplacer(
	"\\", "\\\\", "|", "\\|", "`", "\\`", "*", "\\*", "_", "\\_", "[", "\\[", "]", "\\]", "<", "&lt;", ">", "&gt;", "&", "&amp;", "#", "\\#", "~", "\\~", "@", "&#64;", "!", "\\!",
)

// MarkdownText collapses text to one line, and escapes what Markdown, HTML or a terminal would interpret.
func MarkdownText(text string) string {
	return markdownEscaper.Replace(visible(strings.Join(strings.Fields(text), " ")))
}

// writeNotApplicableReasons lists why requirements of the tested profiles are not applicable, truncated to fit maxMarkdownSize.
func (r *Report) writeNotApplicableReasons(b *strings.Builder) {
	for i, n := range r.WhyNotApplicable() {
		line := fmt.Sprintf("- %s, %d not applicable: %s\n", MarkdownText(string(n.Profile)), len(n.IDs), MarkdownText(n.Why))
		if i == 0 {
			b.WriteString("\n")
		}
		if b.Len()+len(line) > maxMarkdownSize-1<<10 {
			fmt.Fprintf(b, "- And more: see %s.\n", JSONFile)
			return
		}
		b.WriteString(line)
	}
}
