package impact

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

const anyService = "Any Service"

// section is a heading with its lines.
type section struct {
	heading string
	lines   []string
	// key tells apart sections whose headings are abbreviated alike.
	key string
}

type sections []section

func (s *sections) add(key, heading, line string) {
	i := slices.IndexFunc(*s, func(x section) bool { return x.key == key })
	if i < 0 {
		i, *s = len(*s), append(*s, section{heading: heading, key: key})
	}
	(*s)[i].lines = append((*s)[i].lines, line)
}

// generalLast moves the section about any Service to the end.
func (s sections) generalLast() sections {
	slices.SortStableFunc(s, func(a, b section) int { return min(1, len(b.key)) - min(1, len(a.key)) })
	return s
}

// Format is a way to write sections.
type Format struct {
	// maxNames limits the Services in a heading, and maxChanges the lines of the list by field.
	maxNames, maxChanges int
	title, heading, line func(text string) string
}

var (
	// Text is for a terminal. The list by field fits a screen of 60 lines.
	Text = Format{
		maxNames: 4, maxChanges: 28,
		title:   func(text string) string { return report.Wrapped("", "  ", text) + "\n" },
		heading: func(text string) string { return report.Wrapped("", "    ", text) },
		line:    func(text string) string { return report.Wrapped("  ", "    ", text) },
	}
	// Markdown is for a pull request or a migration plan.
	Markdown = Format{
		maxNames: 30, maxChanges: 60,
		title:   func(text string) string { return "## " + report.MarkdownText(text) + "\n" },
		heading: func(text string) string { return "\n**" + report.MarkdownText(text) + "**\n\n" },
		line:    func(text string) string { return "- " + report.MarkdownText(text) + "\n" },
	}
)

func (f *Format) write(w io.Writer, title string, all sections) {
	text := f.title(title)
	for _, s := range all {
		text += f.heading(s.heading)
		for _, line := range s.lines {
			text += f.line(line)
		}
	}
	fmt.Fprint(w, strings.TrimRight(text, "\n")+"\n\n")
}

func (f *Format) addServices(all *sections, s *Selection, line string) {
	all.add(strings.Join(s.Services, ","), cmp.Or(plaintext.ShortList(s.Services, f.maxNames), anyService), line)
}

// Write writes the changes under the names of the Services, and then what the new report cannot tell.
func (m *Impact) Write(w io.Writer, f *Format) {
	var changes, gaps sections
	general := 0
	for i := range m.Changes {
		c := &m.Changes[i]
		f.addServices(&changes, &c.Selection, c.line())
		if c.AnyService {
			general++
		}
	}
	title := fmt.Sprintf("%d of %s affected", m.Affected, plural(m.Services, "Service is", "Services are"))
	if general > 0 {
		title += fmt.Sprintf(" because of their fields, and %s can affect any Service", plural(general, "change", "changes"))
	}
	f.write(w, title, changes.generalLast())
	for i := range m.Untested {
		g := &m.Untested[i]
		line := fmt.Sprintf("%s %s: %s", plural(len(g.Requirements), "requirement is", "requirements are"), g.Reason, plaintext.ShortList(g.Requirements, 2))
		f.addServices(&gaps, &g.Selection, strings.TrimPrefix(g.Field+": "+line, ": "))
	}
	if len(gaps) > 0 {
		f.write(w, "What the new report cannot tell", gaps.generalLast())
	}
	for _, note := range m.Notes {
		fmt.Fprintln(w, "note:", plaintext.Line(note))
	}
}

// WriteByField writes changes under the field of a Service that each depends on. It writes nothing if there are none.
func WriteByField(w io.Writer, f *Format, changes []Change) {
	var all sections
	for i := range changes[:min(len(changes), f.maxChanges)] {
		all.add(changes[i].Field, cmp.Or(changes[i].Field, anyService), changes[i].line())
	}
	all = all.generalLast()
	if n := len(changes) - f.maxChanges; n > 0 {
		all = append(all, section{heading: "and " + plural(n, "more change", "more changes") + ", listed below"})
	}
	if len(all) > 0 {
		f.write(w, "What changes, by field (--services names the affected Services)", all)
	}
}

func (c *Change) line() string {
	switch {
	case c.Kind == report.FixedBug:
		return "Fixed: " + c.Title
	case c.Level != "":
		return fmt.Sprintf("%s (%s)", c.Title, c.Level)
	}
	return c.Title
}

func plural(n int, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", several)
}
