// Package site builds a static website from published reports. Start with Make. The site has an overview, a page for each
// implementation with its history, a page for each requirement, and the reports themselves. Links are relative, and pages
// load only the site's own style sheet and script.
package site

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/provenance"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/collection"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// Start is the site's home page.
const Start = "index.html"

// earlierReportsPage is the page that lists the reports of all catalogues but the newest.
const earlierReportsPage = "earlier.html"

// markerFile is a file that only this package writes. It identifies a directory as a site, which may be replaced.
const markerFile = "site.js"

var (
	//go:embed page/*.html
	pageFiles embed.FS
	//go:embed page/site.css
	siteCSS string
	//go:embed page/site.js
	siteJS string
)

// Is reports whether a directory is a website that Make built.
func Is(dir string) bool {
	_, errStart := os.Stat(filepath.Join(dir, Start))
	_, errMark := os.Stat(filepath.Join(dir, markerFile))
	return errStart == nil && errMark == nil
}

// Make returns the files of the website, keyed by slash-separated path. The entries must be in the order of collection.Open.
func Make(all []collection.Entry) (map[string][]byte, error) {
	t, err := parseTemplates()
	if err != nil {
		return nil, err
	}
	s := &builder{files: map[string][]byte{}, templates: t}
	current, older := splitByCatalogue(all)
	s.newestEntries, s.earlierRows = newestEntries(current), older
	// kube-proxy comes first, because readers compare the others with it.
	if i := slices.IndexFunc(s.newestEntries, func(e *collection.Entry) bool { return columnName(e) == "kube-proxy" }); i > 0 {
		s.newestEntries = slices.Concat(s.newestEntries[i:i+1], s.newestEntries[:i], s.newestEntries[i+1:])
	}
	style, err := report.Style()
	if err != nil {
		return nil, err
	}
	script, err := words.Script(words.Verdicts, words.Shared, words.Site)
	if err != nil {
		return nil, err
	}
	s.files[markerFile] = append(script, siteJS...)
	s.files["site.css"] = []byte(style + siteCSS)
	for i := range all {
		e := &all[i]
		if s.files[reportPage(e)], err = e.Report.HTML(); err != nil {
			return nil, err
		}
		s.files[archivePath(e)] = e.Archive
	}
	if err := s.writePage(Start, "overview.html", s.buildOverview()); err != nil {
		return nil, err
	}
	if len(s.earlierRows) > 0 {
		if err := s.writePage(earlierReportsPage, "earlier.html", s.earlierRows); err != nil {
			return nil, err
		}
	}
	for _, name := range implementationNames(all) {
		if err := s.writePage(implementationPage(name), "implementation.html", s.buildImplementationPage(name, all)); err != nil {
			return nil, err
		}
	}
	verdicts := make([]map[spec.ID]report.RequirementVerdict, len(all))
	lines := make([]reportRow, len(all))
	for i := range all {
		verdicts[i], lines[i] = all[i].Report.ByID(), reportRowOf(&all[i])
	}
	for i := range spec.Default().Requirements {
		r := &spec.Default().Requirements[i]
		if err := s.writePage(requirementPage(r.ID), "requirement.html", newRequirementView(r, all, lines, verdicts)); err != nil {
			return nil, err
		}
	}
	return s.files, nil
}

func parseTemplates() (*template.Template, error) {
	t := template.New("").Funcs(words.Functions).Funcs(template.FuncMap{"said": report.Said, "under": func(up string, row any) any {
		return struct {
			Up  string
			Row any
		}{up, row}
	}})
	names, err := fs.Glob(pageFiles, "page/*.html")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		text, err := pageFiles.ReadFile(name)
		if err != nil {
			return nil, err
		}
		filled, err := words.Fill(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if _, err := t.New(path.Base(name)).Parse(filled); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// These functions return paths relative to the site's root.
func reportPage(e *collection.Entry) string  { return "reports/" + e.Path() + ".html" }
func archivePath(e *collection.Entry) string { return "reports/" + e.Path() + ".tar.gz" }
func implementationPage(name string) string  { return "implementations/" + name + ".html" }
func requirementPage(id spec.ID) string      { return "requirements/" + string(id) + ".html" }

type builder struct {
	files         map[string][]byte
	templates     *template.Template
	newestEntries []*collection.Entry
	earlierRows   earlierReports
}

// pageFrame is the data of the layout that all pages share.
type pageFrame struct {
	Title string
	// Word is the translation key of the title, if it has one.
	Word string
	// Up is the relative path from the page to the site's root: "" or "../".
	Up   string
	Page any
}

type titledPage interface{ title() string }

func (s *builder) writePage(name, of string, page titledPage) error {
	var out bytes.Buffer
	f := pageFrame{Title: page.title(), Up: strings.Repeat("../", strings.Count(name, "/")), Page: page}
	switch page.(type) {
	case *overview:
		f.Word = overviewTitleKey
	case earlierReports:
		f.Word = earlierPageTitleKey
	}
	if err := s.templates.ExecuteTemplate(&out, of, f); err != nil {
		return fmt.Errorf("render %s: %w", name, err)
	}
	s.files[name] = out.Bytes()
	return nil
}

// newestEntries returns the entry with the newest version for each implementation and mode.
func newestEntries(all []collection.Entry) (picked []*collection.Entry) {
	for i := range all {
		e := &all[i]
		if !slices.ContainsFunc(picked, func(p *collection.Entry) bool { return p.Implementation == e.Implementation && p.Mode == e.Mode }) {
			picked = append(picked, e)
		}
	}
	return picked
}

func implementationNames(all []collection.Entry) (names []string) {
	for i := range all {
		names = append(names, all[i].Implementation)
	}
	return slices.Compact(names)
}

type reportRow struct {
	Name, Version, Mode  string
	Class                string
	Verdict              words.Phrase
	Report, Archive, Own string
	Counts               report.Counts
	Date, Tier, Suite    string
	Reproduce, Suites    string
	Overview             report.Overview
	// These fields are set only on an implementation's page. Newest marks the rows of the implementation's newest version.
	NotMet    []linkedTitle
	Unjudged  []report.Unjudging
	Newest    bool
	catalogue int
}

func reportRowOf(e *collection.Entry) reportRow {
	o := e.Report.Overview()
	class := report.ClassOf(o.Verdict)
	if o.Reference || o.Verdict == result.Conformant && !o.Core {
		class = report.ClassOf(result.NotApplicable) // show a neutral color, as the badge does: green is for real products that pass the core profile
	}
	return reportRow{
		Name: e.Implementation, Version: e.Version, Mode: e.Mode, Class: class, Verdict: e.Report.ShortPhrase(), Report: reportPage(e), Archive: archivePath(e),
		Own: implementationPage(e.Implementation), Counts: e.Report.ResultCounts(), Date: e.Report.Started.Format("2006-01-02"), Tier: e.Report.Candidate.Tier,
		Suite: e.Report.SuiteVersion, Reproduce: e.Manifest.Command(),
		Suites: strings.Join(cmp.Or(e.Report.Selection, &report.Selection{}).ClaimedSuites, ", "), Overview: o,
	}
}

type verdictCell struct{ Class, Verdict, Column string }

// overview is the data of the home page.
type overview struct {
	Newest     []reportRow
	Columns    []string
	Comparison *comparison
	// Earlier is the number of reports of earlier catalogues.
	Earlier int
	// Requirements counts the catalogue's requirements. The reports disagree on those in Differing, and the rest are in Agreed.
	Requirements      int
	Differing, Agreed []requirementRow
}

type requirementRow struct {
	ID      spec.ID
	Level   spec.Level
	Feature string
	Page    string
	Cells   []verdictCell
	// Found groups the reports by their result, worst first. It is set only if the reports disagree.
	Found []resultGroup
}

// resultGroup groups the reports that have the same verdict and explanation for a requirement.
type resultGroup struct {
	Class, Verdict, Why string
	Names               []string
}

const overviewTitleKey = "overview"

func (o *overview) title() string { return words.In(spec.Languages[0], overviewTitleKey) }

func (s *builder) buildOverview() *overview {
	o := &overview{Comparison: newComparison(s.newestEntries), Earlier: len(s.earlierRows)}
	byID := make([]map[spec.ID]report.RequirementVerdict, len(s.newestEntries))
	for i, e := range s.newestEntries {
		row := reportRowOf(e)
		if name := columnName(e); name != row.Name {
			row.Name, row.Mode = name, row.Mode+" ("+row.Name+")"
		}
		o.Newest, o.Columns = append(o.Newest, row), append(o.Columns, row.Name+" "+row.Version+" "+row.Mode)
		byID[i] = e.Report.ByID()
	}
	for i := range spec.Default().Requirements {
		r := &spec.Default().Requirements[i]
		row := requirementRow{ID: r.ID, Level: r.Level, Feature: r.Feature, Page: requirementPage(r.ID)}
		decided := map[string]bool{}
		for i, e := range s.newestEntries {
			v, inReport := byID[i][r.ID]
			if !inReport || v.Class() == "na" {
				continue
			}
			row.Cells = append(row.Cells, verdictCell{Class: v.Class(), Verdict: v.Words(), Column: o.Columns[i]})
			if v.Class() == "unjudged" {
				continue
			}
			decided[v.Words()] = true
			why := ""
			if v.Class() != "good" {
				why = e.Report.Finding(&v)
			}
			row.addResult(v.Class(), v.Words(), why, o.Columns[i])
		}
		o.Requirements++
		if len(decided) > 1 {
			slices.SortStableFunc(row.Found, func(a, b resultGroup) int { return rankByCSSClass[a.Class] - rankByCSSClass[b.Class] })
			o.Differing = append(o.Differing, row)
			continue
		}
		row.Found = nil
		o.Agreed = append(o.Agreed, row)
	}
	slices.SortStableFunc(o.Differing, func(a, b requirementRow) int {
		return rankByCSSClass[a.Found[0].Class] - rankByCSSClass[b.Found[0].Class]
	})
	return o
}

// rankByCSSClass orders the CSS classes of verdicts, worst first.
var rankByCSSClass = map[string]int{"bad": 0, "unknown": 2, "known": 3, "good": 4}

func (r *requirementRow) addResult(class, verdict, why, name string) {
	i := slices.IndexFunc(r.Found, func(f resultGroup) bool { return f.Verdict == verdict && f.Why == why })
	if i < 0 {
		i = len(r.Found)
		r.Found = append(r.Found, resultGroup{Class: class, Verdict: verdict, Why: why})
	}
	r.Found[i].Names = append(r.Found[i].Names, name)
}

type implementationView struct {
	Name         string
	Organization string
	URL          string
	Lines        []reportRow
	// Earlier has the reports of earlier catalogues than those of Lines.
	Earlier      []reportRow
	History      []versionChanges
	Timelines    []versionHistoryTable
	Declarations []declaredValue
}

// versionHistoryTable compares the versions of an implementation in one mode, oldest first, on the requirements where they differ.
type versionHistoryTable struct {
	Mode     string
	Versions []string
	Rows     []requirementRow
}

// versionChanges lists the changes between two versions in one mode.
type versionChanges struct {
	Mode, Old, New string
	Counted        words.Phrase
	Comparable     bool
	Changes        []linkedChange
}

type linkedChange struct {
	report.Change
	Page string
}

type declaredValue struct {
	Name         spec.Declarable
	About, Value string
}

// timelinesByMode returns a timeline for each mode that has several versions. The entries belong to one implementation, newest first.
func timelinesByMode(entries []*collection.Entry) (all []versionHistoryTable) {
	var modes []string
	for _, e := range entries {
		if !slices.Contains(modes, e.Mode) {
			modes = append(modes, e.Mode)
		}
	}
	for _, mode := range modes {
		t := versionHistoryTable{Mode: mode}
		var verdicts []map[spec.ID]report.RequirementVerdict
		for _, e := range slices.Backward(entries) {
			if e.Mode == mode {
				t.Versions = append(t.Versions, e.Version)
				verdicts = append(verdicts, e.Report.ByID())
			}
		}
		if len(t.Versions) < 2 {
			continue
		}
		for i := range spec.Default().Requirements {
			r := &spec.Default().Requirements[i]
			row, decided := requirementRow{ID: r.ID, Level: r.Level, Page: requirementPage(r.ID)}, map[string]bool{}
			for k, version := range t.Versions {
				c := verdictCell{Class: "na", Verdict: "not in the report", Column: version}
				if v, inReport := verdicts[k][r.ID]; inReport {
					c.Class, c.Verdict = v.Class(), v.Words()
					if c.Class != "na" && c.Class != "unjudged" {
						decided[v.Words()] = true
					}
				}
				row.Cells = append(row.Cells, c)
			}
			if len(decided) > 1 {
				t.Rows = append(t.Rows, row)
			}
		}
		all = append(all, t)
	}
	return all
}

func (i *implementationView) title() string { return i.Name }

func (s *builder) buildImplementationPage(name string, all []collection.Entry) *implementationView {
	page := &implementationView{Name: name}
	of := map[string]*collection.Entry{} // maps each mode to the next newer version's entry, since the loop goes from newest to oldest
	var own []*collection.Entry
	for i := range all {
		e := &all[i]
		if e.Implementation != name {
			continue
		}
		own = append(own, e)
		l := reportRowOf(e)
		l.Unjudged, l.catalogue = e.Report.WhyNotJudged(), catalogues.Version(e.Report.Catalogue)
		l.NotMet = titlesOf(e, func(*report.RequirementVerdict) bool { return true })
		page.Lines = append(page.Lines, l)
		if page.Organization == "" {
			page.Organization, page.URL = e.Report.Submitter.Organization, e.Report.Submitter.URL
			for _, d := range slices.Sorted(maps.Keys(spec.Declarables)) {
				if value := e.Report.Candidate.Declarations[d]; value != "" {
					page.Declarations = append(page.Declarations, declaredValue{d, spec.About(d), value})
				}
			}
		}
		if newer := of[e.Mode]; newer != nil {
			changes := report.Changes(e.Report, newer.Report)
			h := versionChanges{Mode: e.Mode, Old: e.Version, New: newer.Version, Counted: report.CountedPhrase(changes), Comparable: e.Report.Catalogue == newer.Report.Catalogue}
			for _, c := range changes {
				h.Changes = append(h.Changes, linkedChange{c, requirementPage(c.Requirement)})
			}
			page.History = append(page.History, h)
		}
		of[e.Mode] = e
	}
	page.Timelines = timelinesByMode(own)
	newest := slices.MaxFunc(page.Lines, func(a, b reportRow) int { return a.catalogue - b.catalogue }).catalogue
	page.Earlier = slices.DeleteFunc(slices.Clone(page.Lines), func(l reportRow) bool { return l.catalogue == newest })
	page.Lines = slices.DeleteFunc(page.Lines, func(l reportRow) bool { return l.catalogue != newest })
	for i := range page.Lines {
		page.Lines[i].Newest = page.Lines[i].Version == page.Lines[0].Version
	}
	return page
}

type requirementView struct {
	*spec.Requirement
	Sources []provenance.Reference
	Bugs    []realbugs.RealBug
	Rows    []verdictRow
	// Silent lists the names of the reports that do not contain the requirement.
	Silent []string
}

type verdictRow struct {
	reportRow
	Class, Verdict, Why string
}

func (r *requirementView) title() string { return string(r.ID) }

func newRequirementView(r *spec.Requirement, all []collection.Entry, lines []reportRow, verdicts []map[spec.ID]report.RequirementVerdict) *requirementView {
	page := &requirementView{Requirement: r, Sources: spec.Default().References(r), Bugs: realbugs.RealBugs(r.ID)}
	for i := range all {
		e := &all[i]
		v, inReport := verdicts[i][r.ID]
		if !inReport {
			page.Silent = append(page.Silent, e.Name())
			continue
		}
		row := verdictRow{reportRow: lines[i], Class: v.Class(), Verdict: v.Words()}
		if row.Class != "good" {
			row.Why = e.Report.Finding(&v)
		}
		page.Rows = append(page.Rows, row)
	}
	return page
}
