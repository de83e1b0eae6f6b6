package report

import (
	"bytes"
	"cmp"
	_ "embed" // for the files of the page
	"fmt"
	"html/template"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/catalogue/provenance"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

var (
	//go:embed page/report.html
	pageHTML string
	//go:embed page/page.css
	pageCSS string
	//go:embed page/report.js
	pageJS string
)

// pageTemplate returns the template of report.html. Its CSS and JavaScript are inlined, so the page makes no requests.
var pageTemplate = sync.OnceValues(func() (*template.Template, error) {
	script, err := words.Script(words.Verdicts, words.Shared, words.Page)
	if err != nil {
		return nil, err
	}
	filled, err := words.Fill(pageHTML)
	if err != nil {
		return nil, err
	}
	// Remove the template's line breaks. They are only for readability, and never separate two words.
	lines := strings.Split(filled, "\n")
	return template.New("report.html").Funcs(words.Functions).Funcs(template.FuncMap{
		"said":  Said,
		"css":   func() template.CSS { return template.CSS(pageCSS) },                    //nolint:gosec // a file of this package
		"js":    func() template.JS { return template.JS(script) + template.JS(pageJS) }, //nolint:gosec // files of the program
		"time":  formatTwoDecimalSeconds,
		"class": ClassOf,
		"fill":  func(class string) string { return fallbackColorByClass[class] },
		"join":  func(texts []string) string { return strings.Join(texts, ", ") },
	}).Parse(strings.Join(lines, ""))
})

// fallbackColorByClass maps CSS classes to fallback colors, for when the style sheet is blocked, as it is for Jenkins artifacts.
var fallbackColorByClass = map[string]string{
	"good": "#dafbe1", "bad": "#ffebe9", "known": "#fff1c2", "unknown": "#fbefff", "unjudged": "#eef1f4", "na": "#eef1f4",
	"b0": "#b8dcff", "b1": "#ffd9a0", "b2": "#c3efcb", "b3": "#e6d3ff", "b4": "#ffcfe2", "b5": "#dcdcb4", "none": "#ffebe9",
}

// maxExpandedCIDRs is the number of Service CIDR pictures that are shown before the collapsed section.
const maxExpandedCIDRs = 2

type pageView struct {
	*Report
	Name              string
	Headline, Grounds words.Phrase
	ScopeLimits       []words.Phrase
	Caveats, Limits   []words.Phrase
	Class             string
	Problems, Rows    []summaryRow
	CIDRs, MoreCIDRs  []cidrPicture
	Failures          []pageFailure
	Facts, Cover      []runProperty
	Suites            []string
	Features          []string
	Verdicts          []string
	Requirements      []requirementView
	Histogram         *histogram
}

// pageFailure is a failure with the parts that a template cannot compute.
type pageFailure struct {
	failureView
	Related []detail
	// Title is that of the check, and Bug that of the bug.
	Title, Bug, Anchor string
}

// maxPageFailures limits the entries of the page. Any further bug is still shown under its requirement.
const maxPageFailures = 50

func newPageFailures(views []failureView) (all []pageFailure) {
	for _, v := range views[:min(len(views), maxPageFailures)] {
		if v.Table != nil {
			v.Findings = slices.Concat(v.Table.Legend, v.Findings)
		}
		v.Findings = appendDetail(slices.Clip(v.Findings), "Related", v.otherTitles...)
		check := result.DisplayName(checkid.Title(v.Check.Check), v.Check.ServiceCIDR)
		all = append(all, pageFailure{v, v.relatedDetails(fullLimits), check, v.title.String(), v.anchor})
	}
	return all
}

// runProperty is a property of the run, such as its seed. Key is the translation key of Name.
type runProperty struct{ Key, Name, Value string }

type requirementView struct {
	RequirementVerdict
	Class      string
	Words      string
	Suite      string
	Feature    string
	Notes      string
	Sources    []provenance.Reference
	Deviations []deviation.Deviation
	Bugs       []realbugs.RealBug
	MoreBugs   int // the number of bugs omitted from Bugs; `conformance explain` and the website list them
	Checks     []checkView
}

// maxShownBugs limits the public bugs that are listed for a requirement, to keep the page small.
const maxShownBugs = 1

// checkView is a check as listed under one requirement. Its details appear only under the requirement Under, and Whole is set in that listing.
type checkView struct {
	*CheckVerdict
	Class    string
	Words    string
	Title    string
	Also     string // why the failed check also left a requirement inconclusive
	Whole    bool
	Under    spec.ID
	Failures []pageFailure
	Times    string
	// Gap explains why the check did not test the requirement that it is listed under.
	Gap   *result.Gap
	Bands []cidrPicture
	// Timelines is filled in after the page is sorted. NotDrawn is set if a timeline was omitted to limit the page's size.
	Timelines []*timelinePicture
	NotDrawn  bool
}

var cssClassByVerdict = map[result.Verdict]string{
	result.Conformant: "good", result.NonConformant: "bad", result.Unknown: "unknown", result.NotJudged: "unjudged",
	result.NotApplicable: "na", InPart: "unjudged", AsExpected: "known", Unlisted: "bad", NewFailure: "bad",
}

// ClassOf returns the CSS class of a verdict.
func ClassOf(v result.Verdict) string { return cssClassByVerdict[v] }

func cssClassAndResult(v result.Verdict, known bool) (class, named string) {
	if known {
		return "known", "known deviation"
	}
	return cssClassByVerdict[v], string(v)
}

// HTML renders the report as one self-contained page. html/template escapes the text that comes from the candidate.
func (r *Report) HTML() ([]byte, error) {
	t, err := pageTemplate()
	if err != nil {
		return nil, err
	}
	v := pageView{Report: r, Name: r.Title(), Headline: r.headline(), Grounds: r.grounds(), Limits: r.scopeSentences(), Class: cssClassByVerdict[r.Conclusion()], Facts: r.runProperties(), Histogram: r.histogram()}
	o := r.Overview()
	if r.Submitter != nil {
		v.Name = o.Subject
	}
	v.Caveats, v.ScopeLimits, v.Cover = o.caveats(), r.scopeLimits(), r.coverProperties(&o)
	for _, row := range r.summary() {
		if row.Class == "bad" || row.Class == "unknown" {
			v.Problems = append(v.Problems, row)
		} else {
			v.Rows = append(v.Rows, row)
		}
	}
	if r.isPassedQuickRun() {
		v.Class = cssClassByVerdict[result.Conformant]
	}
	v.Failures, v.CIDRs = newPageFailures(r.failureViews()), r.cidrPictures()
	if len(v.CIDRs) > maxExpandedCIDRs {
		v.CIDRs, v.MoreCIDRs = v.CIDRs[:maxExpandedCIDRs], v.CIDRs[maxExpandedCIDRs:]
	}
	for _, verdict := range r.Requirements {
		q := requirementView{RequirementVerdict: verdict, Suite: "unknown", Feature: "unknown"}
		q.Class, q.Words = cssClassAndResult(verdict.Verdict, verdict.KnownDeviation)
		if known := spec.Default().Get(verdict.ID); known != nil {
			q.Suite, q.Feature, q.Notes = string(known.Area), known.Feature, known.Notes
			q.Sources, q.Deviations, q.Bugs = spec.Default().References(known), known.Deviations, realbugs.RealBugs(known.ID)
			q.MoreBugs = max(0, len(q.Bugs)-maxShownBugs)
			q.Bugs = q.Bugs[:len(q.Bugs)-q.MoreBugs]
		}
		for _, c := range r.checksOf(verdict.ID) {
			q.Checks = append(q.Checks, r.checkView(c, verdict.ID))
		}
		slices.SortStableFunc(q.Checks, func(a, b checkView) int { return severityOfClass(b.Class) - severityOfClass(a.Class) })
		v.Suites, v.Features, v.Verdicts = append(v.Suites, q.Suite), append(v.Features, q.Feature), append(v.Verdicts, q.Words)
		v.Requirements = append(v.Requirements, q)
	}
	slices.SortStableFunc(v.Requirements, func(a, b requirementView) int { return severityOfClass(b.Class) - severityOfClass(a.Class) })
	drawTimelines(v.Requirements)
	v.Suites, v.Features, v.Verdicts = union(v.Suites), union(v.Features), union(v.Verdicts)
	var out bytes.Buffer
	if err := t.Execute(&out, v); err != nil {
		return nil, err
	}
	return []byte(printable(out.String())), nil
}

// severityOfClass ranks CSS classes. The more attention a result needs, the higher its rank.
func severityOfClass(class string) int {
	return slices.Index([]string{"na", "good", "known", "unjudged", "unknown", "bad"}, class)
}

func (r *Report) checkView(c *CheckVerdict, id spec.ID) checkView {
	title := checkid.Title(c.Check)
	x := checkView{CheckVerdict: c, Title: title, Under: c.primaryRequirement()}
	x.Whole, x.Gap = x.Under == id, c.Gap(id)
	x.Class, x.Words = c.classAndResult(id)
	if !x.Whole {
		return x
	}
	x.Times = formatConvergenceTimes(c.Convergence)
	if c.Failure != nil {
		x.Failures, x.Also = newPageFailures(c.failureViews()), c.alsoUnknown(c.Requirements...)
	}
	x.Bands = cidrPicturesOf(c)
	return x
}

// classAndResult returns the CSS class and the stored name of the check's result for a requirement.
func (c *CheckVerdict) classAndResult(id spec.ID) (class, named string) {
	on := c.VerdictOn(id)
	return cssClassAndResult(on, on == result.NonConformant && c.For(id).KnownDeviation != nil)
}

// primaryRequirement returns the requirement under which the page shows the check's details: the one with the worst result. Among equals, it
// prefers the first that is not blocked.
func (c *CheckVerdict) primaryRequirement() spec.ID {
	rank := func(id spec.ID) int {
		on := c.VerdictOn(id)
		if on == result.NotJudged && c.endedAtKnownDeviation() {
			return -1
		}
		return 2*severityOfClass(cssClassByVerdict[c.VerdictOn(id)]) - min(1, len(c.BlockedBy[id]))
	}
	return slices.MaxFunc(c.Requirements, func(a, b spec.ID) int { return rank(a) - rank(b) })
}

// formatConvergenceTimes formats times to consistency on one line. Repeats of the same change are shown once, with their maximum.
func formatConvergenceTimes(all []result.Convergence) string {
	var texts []string
	for _, g := range groupBy(all, func(c result.Convergence) string { return c.What }) {
		text := g[0].What + ": " + formatTwoDecimalSeconds(slices.MaxFunc(g, func(a, b result.Convergence) int { return cmp.Compare(a.Seconds, b.Seconds) }).Seconds)
		if len(g) > 1 {
			text += fmt.Sprintf(" at most, %d times", len(g))
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, "; ")
}

// coverProperties returns what the first printed page tells a customer: who, what, when, and the scope.
func (r *Report) coverProperties(o *Overview) (all []runProperty) {
	s := cmp.Or(r.Submitter, &Submitter{})
	for _, p := range [][2]string{
		{"organization", strings.TrimSpace(s.Organization + " " + s.URL)}, {"contact", strings.Join(s.Contact, ", ")}, {"subject", o.Title},
		{"started", r.Started.Format(time.DateOnly)}, {"scope", o.Scope}, {"suite", r.SuiteVersion}, {"catalogue", o.Catalogue},
		{"submitter-notes", s.Notes},
	} {
		if p[1] != "" {
			all = append(all, runProperty{p[0], words.Say(p[0]).String(), p[1]})
		}
	}
	return all
}

func (r *Report) runProperties() (all []runProperty) {
	add := func(name, value string) { // name is a translation key
		if value != "" {
			all = append(all, runProperty{name, words.In(spec.Languages[0], name), value})
		}
	}
	c := &r.Candidate
	if s := r.Submitter; s != nil {
		add("organization", s.Organization)
		add("project", strings.TrimSpace(s.Project+" "+s.Version))
		add("address", s.URL)
		add("contact", strings.Join(s.Contact, ", "))
	}
	add("control-plane", strings.TrimSpace(c.Implementation+" "+c.Version))
	add("service-proxy", c.DataPlane.String())
	add("proxy-mode", c.ProxyMode)
	add("tier", c.Tier)
	for _, name := range []string{"cni", "etcd", "go", "kernel"} {
		add(name, c.Components[name])
	}
	add("suite", r.SuiteVersion)
	add("started", r.Started.Format("2006-01-02 15:04:05 MST"))
	add("duration", fmt.Sprintf("%.1f s", r.TotalSeconds()))
	add("seed", fmt.Sprint(r.Seed))
	add("residue", r.ResidueLine())
	if r.Selection.ofShard() {
		add("shard", r.Selection.Shard.String())
	}
	if s := r.Selection; s != nil && len(s.Arguments) > 0 {
		add("command", "conformance "+strings.Join(s.Arguments, " "))
	}
	add("catalogue", catalogues.Name(r.Catalogue)+", "+r.Catalogue)
	return all
}

// Said returns the statement of a requirement in every language. The data-language attribute of the page's root selects one.
func Said(id spec.ID) template.HTML {
	r := spec.Default().Get(id)
	if r == nil {
		return ""
	}
	return words.InAll(r.In)
}

// Style returns the style sheet of report.html, for use in other pages.
func Style() (string, error) { return pageCSS, nil }
