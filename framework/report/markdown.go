package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/framework/words"
)

// largestMarkdown bounds report.md: comments of forges and step summaries take no more than 64 KiB.
const largestMarkdown = 63 << 10

// Markdown renders the report for a pull request or a step summary: the summary, then what is not met, what is undecided, and known deviations.
func (r *Report) Markdown() ([]byte, error) {
	var b strings.Builder
	o := r.Overview()
	fmt.Fprintf(&b, "# %s: %s\n\n%s\n\n", MarkdownText(r.Title()), MarkdownText(label(r.Standing())), MarkdownText(r.Sentence()))
	r.summaryMarkdown(&b)
	row := func(what string, c Counts) {
		fmt.Fprintf(&b, "| %s | %d | %d | %d | %d | %d | %d | %d |\n", what, c.Conformant, c.NonConformant-c.KnownDeviations, c.KnownDeviations, c.Blocked, c.Unknown, c.NotJudged, c.NotApplicable)
	}
	b.WriteString("## Counts\n\n| | conformant | not met | known deviations | blocked | unknown | not tested | not applicable |\n|---|--:|--:|--:|--:|--:|--:|--:|\n")
	row("requirements", r.Summary.Requirements)
	row("of which MUST", o.Musts)
	row("checks", r.Summary.Checks)
	fmt.Fprintf(&b, "\nSuite %s, catalogue %s, tier %s, %.0f s, seed %d, started %s.", MarkdownText(r.SuiteVersion), o.Catalogue, MarkdownText(r.Candidate.Tier), r.Seconds, r.Seed, r.Started.Format("2006-01-02 15:04:05 MST"))
	if t := r.TimeToConsistency; t != nil {
		fmt.Fprintf(&b, " Network programming latency over %s: p50 %.2f s, p99 %.2f s, max %.2f s.", counted(t.Changes, "change"), t.P50, t.P99, t.Max)
	}
	if r.Residue != nil {
		fmt.Fprintf(&b, " Leaked resources: %d.", len(r.Residue.Left))
	}
	b.WriteString("\n")
	for _, e := range r.Ended {
		fmt.Fprintf(&b, "\n%s exited unexpectedly: %s\n", MarkdownText(e.Program), MarkdownText(oneLine(e.How)))
	}
	for _, note := range r.ExpectationNotes {
		fmt.Fprintf(&b, "\nNote: %s\n", MarkdownText(oneLine(note)))
	}
	for _, x := range r.UnexpectedPasses {
		fmt.Fprintf(&b, "\n%s was expected to fail, but passed: %s\n", MarkdownText(string(x.Requirement)), MarkdownText(oneLine(x.Reason)))
	}
	r.listMarkdown(&b, "Not met", func(v RequirementVerdict) bool { return v.Verdict == check.NonConformant && !v.KnownDeviation })
	r.listMarkdown(&b, "Unknown", func(v RequirementVerdict) bool { return v.Verdict == check.Unknown })
	r.listMarkdown(&b, "Blocked", func(v RequirementVerdict) bool { return v.Verdict == check.Blocked })
	r.listMarkdown(&b, "Known deviations", func(v RequirementVerdict) bool { return v.KnownDeviation })
	r.listMarkdown(&b, "Not tested", func(v RequirementVerdict) bool { return v.Verdict == check.NotJudged && !v.OutOfScope })
	r.listMarkdown(&b, "Out of scope", func(v RequirementVerdict) bool { return v.OutOfScope })
	if len(r.Profiles) > 0 && b.Len() < largestMarkdown-4<<10 {
		b.WriteString("\n## Profiles\n\n| profile | verdict | conformant | not met | known deviations | blocked | unknown | not tested | not applicable |\n|---|---|--:|--:|--:|--:|--:|--:|--:|\n")
		for _, p := range r.ProfileStandings() {
			n := p.Requirements
			fmt.Fprintf(&b, "| %s | %s | %d | %d | %d | %d | %d | %d | %d |\n",
				MarkdownText(string(p.Profile)), label(p.Verdict), n.Conformant, n.Unexcused(), n.KnownDeviations, n.Blocked, n.Unknown, n.NotJudged, r.NotApplicableOf(p.Profile))
		}
		r.notApplicableMarkdown(&b)
	}
	return []byte(b.String()), nil
}

// summaryMarkdown writes the summary, the behaviors and the pictures of the Service CIDRs.
func (r *Report) summaryMarkdown(b *strings.Builder) {
	for _, row := range r.summary() {
		texts := make([]string, len(row.Items))
		for i, item := range row.Items {
			texts[i] = MarkdownText(item.String())
		}
		fmt.Fprintf(b, "- **%s:** %s\n", words.Say(row.Label), strings.Join(texts, "; "))
	}
	b.WriteString("\n| behavior | result | passed | failed | known deviations | not tested |\n|---|---|--:|--:|--:|--:|\n")
	for _, x := range r.behaviorResults() {
		fmt.Fprintf(b, "| %s | %s | %d | %d | %d | %d |\n", words.Say(x.Name), words.Say(x.Result), x.Conformant, x.Unexcused(), x.KnownDeviations, x.NotJudged)
	}
	b.WriteString("\n")
	pictures, width := r.cidrPictures(), 0
	if len(pictures) == 0 {
		return
	}
	for _, p := range pictures {
		width = max(width, len(p.CIDR.String()))
	}
	b.WriteString("The addresses that one check was allocated from each Service CIDR: `#` all, `+` some, `.` none. ")
	b.WriteString("Those that were already in use or reserved are not shown, and the bands are not drawn to scale.\n\n```text\n")
	fmt.Fprintf(b, "%*s   %-*s upper band\n", width, "", lowerColumns, "lower")
	for _, p := range pictures {
		fmt.Fprintf(b, "%-*s  %s  %s\n", width, p.CIDR, p.text(), p.Words())
	}
	b.WriteString("```\n\n")
}

// listMarkdown writes a table of requirements, as far as there is room.
func (r *Report) listMarkdown(b *strings.Builder, title string, of func(RequirementVerdict) bool) {
	var rows []string
	for _, v := range r.Requirements {
		if !of(v) {
			continue
		}
		statement := ""
		if known := spec.Default().Get(v.ID); known != nil {
			statement = known.Statement
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", v.ID, v.Level, MarkdownText(statement), MarkdownText(r.Why(v.ID, v.Verdict))))
	}
	if len(rows) == 0 {
		return
	}
	fmt.Fprintf(b, "\n## %s: %d\n\n", title, len(rows))
	written := 0
	for _, row := range rows {
		if b.Len()+len(row) > largestMarkdown-2<<10 {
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

// Why is what the first check says that gives the requirement its verdict.
func (r *Report) Why(id spec.ID, verdict check.Verdict) string {
	unexcused := slices.ContainsFunc(r.Roots, func(root Root) bool { return root.Requirement == id })
	for i := range r.Checks {
		c := r.Checks[i].For(id)
		if !slices.Contains(c.Requirements, id) {
			continue
		}
		if why := c.alsoUnknown(id); verdict == check.Unknown && why != "" {
			return oneLine(why)
		}
		// In reports of before, what a check did not come to is unknown whatever it ended at.
		gives := c.VerdictOn(id) == verdict || verdict == check.Unknown && c.found().VerdictOn(id) == verdict
		if !gives || unexcused && c.KnownDeviation != nil {
			continue
		}
		switch {
		case verdict == check.NotJudged && c.Gap(id) != nil:
			return oneLine(c.Gap(id).Reason) + inBrackets(c.Gap(id).TestedBy)
		case c.KnownDeviation != nil && r.Revision >= decidedOnce && c.Failure != nil:
			return oneLine(c.KnownDeviation.Reason) + " In this run: " + c.Line()
		case c.KnownDeviation != nil:
			return oneLine(c.KnownDeviation.Reason)
		case verdict == check.Blocked:
			return blockedText(c)
		}
		return c.Line()
	}
	if verdict == check.NotJudged {
		return "none of its checks ran"
	}
	return ""
}

var markdownEscapes = strings.NewReplacer(
	"\\", "\\\\", "|", "\\|", "`", "\\`", "*", "\\*", "_", "\\_", "[", "\\[", "]", "\\]", "<", "&lt;", ">", "&gt;", "&", "&amp;", "#", "\\#", "~", "\\~", "@", "&#64;", "!", "\\!",
)

// MarkdownText is text without what Markdown, HTML or a terminal would take for an instruction, in one line.
func MarkdownText(text string) string {
	return markdownEscapes.Replace(visible(strings.Join(strings.Fields(text), " ")))
}

// notApplicableMarkdown lists why requirements of profiles that were judged do not bind the candidate, as far as there is room.
func (r *Report) notApplicableMarkdown(b *strings.Builder) {
	for i, n := range r.WhyNotApplicable() {
		line := fmt.Sprintf("- %s, %d not applicable: %s\n", MarkdownText(string(n.Profile)), len(n.IDs), MarkdownText(n.Why))
		if i == 0 {
			b.WriteString("\n")
		}
		if b.Len()+len(line) > largestMarkdown-1<<10 {
			fmt.Fprintf(b, "- And more: see %s.\n", JSONFile)
			return
		}
		b.WriteString(line)
	}
}
