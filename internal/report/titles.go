package report

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/title"
)

// This file has package title word the bugs of a report.

// titlesOf returns the titles of each bug behind the failures.
func (r *Report) titlesOf(failures []failure) (all [][]title.Title) {
	passes := r.passes()
	for _, b := range r.group(failures, r.catalogue()) {
		all = append(all, title.Of(&b, passes))
	}
	return all
}

// BugTitles returns the title of each bug that failed a requirement. Known deviations count only if nothing else failed it.
func (r *Report) BugTitles(id spec.ID) []string {
	own := &Report{Catalogue: r.Catalogue}
	for _, c := range r.checksOf(id) {
		own.Checks = append(own.Checks, *c)
	}
	failures := slices.DeleteFunc(own.failures(), func(f failure) bool { return f.Requirement != id })
	if unexpected := slices.DeleteFunc(slices.Clone(failures), func(f failure) bool { return f.knownDeviation() != nil }); len(unexpected) > 0 {
		failures = unexpected
	}
	return distinctTitles(slices.Concat(own.titlesOf(failures)...))
}

func distinctTitles(all []title.Title) (titles []string) {
	for _, t := range all {
		if text := visible(t.String()); t.Distinct && !slices.Contains(titles, text) {
			titles = append(titles, text)
		}
	}
	return titles
}

// Finding says what a run found of a requirement that did not pass: the titles of its bugs, or else why it has its verdict.
func (r *Report) Finding(v *RequirementVerdict) string {
	if v.Verdict == result.NonConformant && !v.KnownDeviation {
		return strings.Join(r.BugTitles(v.ID), " ")
	}
	return r.Why(v.ID, v.Verdict)
}

// titlesByCheck returns the title of the first unexpected bug that each check shows, by the check's index.
func (r *Report) titlesByCheck() map[int]string {
	titles, passes := map[int]string{}, r.passes()
	for _, b := range slices.Backward(r.unexpectedBugs(r.catalogue())) {
		text := title.Of(&b, passes)[0].String()
		for _, f := range b.Failures {
			titles[f.Check] = text
		}
	}
	return titles
}

// distinctBugs returns the entries of the report, without those that have the title and the requirement of an earlier one.
func (r *Report) distinctBugs() (views []failureView) {
	for _, same := range groupBy(r.failureViews(), func(v failureView) string { return string(v.Requirement.ID) + v.title.Clause }) {
		for _, v := range same[1:] {
			same[0].Also = union(slices.Concat(same[0].Also, v.Also))
		}
		views = append(views, same[0])
	}
	return views
}

// firstBug words the first unexpected bug for the line of a verdict. It returns "" if there is none.
func (r *Report) firstBug() string {
	views := r.distinctBugs()
	if len(views) == 0 {
		return ""
	}
	text := views[0].title.Clause + parenthesizedSuffix(string(views[0].Requirement.ID))
	if len(views) > 1 {
		text += ", and " + counted(len(views)-1, "more bug")
	}
	return text
}
