package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/util/owned"
)

// Searches reports whether the run searched at random or replayed findings, in place of the fixed checks.
func (s *Selection) Searches() bool { return s != nil && (s.ExploreSeconds > 0 || len(s.Replay) > 0) }

// searchItems says for each search what it covered, and why it ended.
func (r *Report) searchItems() (items []summaryItem) {
	for i := range r.Checks {
		s := r.Checks[i].Search
		if s == nil {
			continue
		}
		var all []words.Phrase
		if len(s.Replayed) > 0 {
			all = append(all, words.Count("n-replayed", len(s.Replayed)))
		}
		if s.Histories > 0 {
			all = append(all, words.Say("searched", s.Histories, s.Steps, s.Values, s.Combinations, fmt.Sprintf("%.0f", s.LastNewSeconds)))
		}
		if slices.Contains([]search.End{search.CutShort, search.TimeUp, search.Failure, search.Leaks}, s.Ended) {
			all = append(all, words.Say("search-"+string(s.Ended), fmt.Sprintf("%.0f", s.Seconds)))
		}
		if all != nil {
			items = append(items, summaryItem{Text: words.Say("labelled", verbatim(s.Name), joinPhrases(all))})
		}
	}
	if len(r.Objections) == 0 { // which name them too
		for _, f := range r.notReplayed() {
			items = append(items, summaryItem{Text: verbatim(visible(r.notReplayedLine(f)))})
		}
	}
	return items
}

// notReplayed returns the findings of --replay that no search has replayed to their end.
func (r *Report) notReplayed() []search.Given {
	return slices.DeleteFunc(slices.Clone(cmp.Or(r.Selection, &Selection{}).Findings), func(f search.Given) bool {
		return slices.ContainsFunc(r.Checks, func(c CheckVerdict) bool {
			return c.Search != nil && c.Search.Name == f.Search && slices.Contains(c.Search.Replayed, f.Digest)
		})
	})
}

func (r *Report) wasAskedToReplay(f search.Given) bool {
	return slices.ContainsFunc(r.Selection.Findings, func(g search.Given) bool { return g.Search == f.Search && g.Digest == f.Digest })
}

func (r *Report) notReplayedLine(f search.Given) string {
	why := "its history of " + f.Search + " needs what the cluster or the claim lacks, or --allow-disruptive"
	if r.Interrupted {
		why = "the run ended early"
	}
	return f.File + " was not replayed: " + why
}

// finding returns the saved history with which a search failed requirement id, or nil. An empty id stands for any requirement.
func (c *CheckVerdict) finding(id spec.ID) *search.Finding {
	if s := c.Search; s != nil {
		if i := slices.IndexFunc(s.Findings, func(f search.Finding) bool { return id == "" || f.Requirement == id }); i >= 0 {
			return &s.Findings[i]
		}
	}
	return nil
}

// rerunArguments returns the flags that select what repeats the check's failure of requirement id.
func (r *Report) rerunArguments(c *CheckVerdict, id spec.ID) []string {
	s := cmp.Or(r.Selection, &Selection{})
	switch f := c.finding(id); {
	case f != nil:
		return []string{"--replay", filepath.Join(s.ReportDir, f.Path())}
	case s.Searches():
		return s.SearchArguments()
	}
	return []string{"--focus", strings.Join(c.rerunFocus(), ",")}
}

// SearchArguments returns the flags --explore and --replay of the run.
func (s *Selection) SearchArguments() (arguments []string) {
	if s.ExploreSeconds > 0 {
		arguments = []string{"--explore", fmt.Sprintf("%gs", s.ExploreSeconds)}
	}
	for _, path := range s.Replay {
		arguments = append(arguments, "--replay", path)
	}
	return arguments
}

// whyNotSearched explains why search result c did not try the history with which the same search failed in another run, or returns "" if it did.
func whyNotSearched(c *CheckVerdict, f failure, sameSeed bool) string {
	found := f.check.finding(f.Requirement)
	switch {
	case found == nil || c.Search == nil:
		return "another search need not meet the same case"
	case slices.Contains(c.Search.Replayed, found.Digest()), sameSeed && found.Number > 0 && c.Search.Histories >= found.Number:
		return ""
	}
	return "the search did not get to the history that failed; replay " + found.Path()
}

// writeFindings saves each finding of a search in a file. Later runs leave those files in place, so that a command that names one keeps working.
func (f *Folder) writeFindings(r *result.Result) error {
	if r.Search == nil || len(r.Search.Findings) == 0 {
		return nil
	}
	files := map[string][]byte{}
	for _, finding := range r.Search.Findings {
		if _, err := os.Lstat(filepath.Join(f.dir, finding.Path())); err != nil { // the name has a digest, so a file that exists has this history, or is the user's
			data, _ := json.MarshalIndent(finding, "", "  ") // the history is valid JSON
			files[finding.Path()], *f.findings = append(data, '\n'), append(*f.findings, finding.Path())
		}
	}
	return writeReports(f.dir, files)
}

// finishFindings saves the findings of r, and removes those that this run saved before it had shrunk them.
func (f *Folder) finishFindings(r *Report) (err error) {
	superseded := slices.Clone(*f.findings)
	for i := range r.Checks {
		c := &r.Checks[i]
		err = cmp.Or(err, f.writeFindings(&c.Result))
		for _, finding := range cmp.Or(c.Search, &search.Record{}).Findings {
			superseded = slices.DeleteFunc(superseded, func(path string) bool { return path == finding.Path() })
		}
	}
	if err != nil || len(superseded) == 0 {
		return err
	}
	return owned.Reports.Update(f.dir, func(d *owned.Dir) error { return d.Remove(superseded...) })
}
