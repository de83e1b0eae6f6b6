package selftest

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
)

// minPrecision is the share of red requirements that faults must name, over all faults: below it the self-test fails.
const minPrecision = 0.95

// Card is the score card of a self-test.
type Card struct {
	Faults []Score `json:"faults"`
	// Program is the digest of the binary. Scores carry over to no other.
	Program string `json:"program,omitempty"`
	// NeverFailed are checks that no fault makes fail; filled only when all faults were tried.
	NeverFailed []string `json:"neverFailed"`
	// SeenToFail are the checks that a fault made fail.
	SeenToFail []string `json:"seenToFail,omitempty"`
	// CarriedOver is the number of faults whose scores are those of an earlier self-test.
	CarriedOver int `json:"carriedOver,omitempty"`
	// Ablations are what became of references that are without a feature.
	Ablations []Ablation `json:"ablations,omitempty"`
	// Declared says which faults each value of a declaration hides.
	Declared []DeclaredValue `json:"declared,omitempty"`
	// Bugs are the public bugs that are classed as caught, among those of the faults that were tried.
	Bugs   []Bug `json:"bugs,omitempty"`
	Caught int   `json:"caught"`
	Total  int   `json:"total"`
	// Precision is how many of the red requirements the fault names that turned them red, over all faults.
	Precision float64 `json:"precision,omitempty"`
	// MedianRed and WorstRed are numbers of red requirements per fault.
	MedianRed int `json:"medianRed,omitempty"`
	WorstRed  int `json:"worstRed,omitempty"`
	// NotTried are the faults and features that an interruption left untried.
	NotTried []string `json:"notTried,omitempty"`
	// Runs are those of checks on references with faults, of AllRuns that there are. They differ where each fault was tried against the checks that it can change.
	Runs    int `json:"runs"`
	AllRuns int `json:"allRuns"`
	// Everywhere is the number of faults of which it cannot be told what they can change: they count as reaching every check.
	Everywhere int `json:"everywhere"`

	all, quick   bool // as in Options
	selected     bool
	seen, checks int // checks that were seen to fail, of all
}

// interrupted notes what was not tried.
func (c *Card) interrupted(o *Options) {
	tried := map[string]bool{}
	for i := range c.Faults {
		tried[c.Faults[i].Name] = true
	}
	for i := range c.Ablations {
		tried["without "+c.Ablations[i].Without] = true
	}
	for _, f := range o.Faults {
		if !tried[f.Name] {
			c.NotTried = append(c.NotTried, f.Name)
		}
	}
	for _, w := range o.Without {
		if !tried["without "+w] {
			c.NotTried = append(c.NotTried, "without "+w)
		}
	}
	for _, d := range o.Declarations {
		if !slices.ContainsFunc(c.Declared, func(v DeclaredValue) bool { return v.Declaration == d }) {
			c.NotTried = append(c.NotTried, "declaration "+string(d))
		}
	}
	c.all = false
}

// count enters how many runs of checks there were.
func (c *Card) count(s *session) {
	c.Runs, c.AllRuns, c.selected = s.runs, len(s.Faults)*len(s.seconds), s.Selected
	if s.reached == nil {
		return
	}
	for _, f := range s.Faults {
		if s.reached.everywhere[f] {
			c.Everywhere++
		}
	}
}

// add sums up the scores. sound is the report of the reference without a fault.
func (c *Card) add(sound *report.Report) {
	slices.SortFunc(c.Faults, func(a, b Score) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(c.Ablations, func(a, b Ablation) int { return strings.Compare(a.Without, b.Without) })
	slices.SortStableFunc(c.Declared, func(a, b DeclaredValue) int { return strings.Compare(string(a.Declaration), string(b.Declaration)) })
	c.Total, c.NeverFailed = len(c.Faults), []string{}
	failed := map[string]bool{}
	for _, name := range c.SeenToFail {
		failed[name] = true
	}
	red, others := []int{}, 0
	for _, s := range c.Faults {
		if s.Problem == "" {
			c.Caught++
		}
		maps.Copy(failed, s.failed)
		red = append(red, len(s.Red))
		others += len(s.others())
	}
	checks := map[string]bool{}
	for _, x := range sound.Checks {
		if x.Verdict != check.Conformant || checks[x.Check] {
			continue
		}
		checks[x.Check] = true
		switch {
		case failed[x.Check]:
			c.seen++
		case c.all && !c.quick: // a quick run skips the faults that fail a check only as a side effect
			c.NeverFailed = append(c.NeverFailed, x.Check)
		}
	}
	c.SeenToFail, c.Bugs = sorted(failed), claimedBugs(c.Faults)
	slices.Sort(c.NeverFailed)
	c.checks = len(checks)
	if c.quick || len(red) == 0 {
		return
	}
	slices.Sort(red)
	total := 0
	for _, n := range red {
		total += n
	}
	c.MedianRed, c.WorstRed = red[len(red)/2], red[len(red)-1]
	if total > 0 {
		c.Precision = float64(total-others) / float64(total)
	}
}

// JSON is the card for programs: selftest.json.
func (c *Card) JSON() ([]byte, error) {
	data, err := json.MarshalIndent(c, "", "  ")
	return append(data, '\n'), err
}

// Passed reports whether every fault was caught, every entry of Bugs confirmed, and every feature isolated. If nothing was left out, every check was also seen to fail, and the precision is
// high enough.
func (c *Card) Passed() bool {
	return c.Caught == c.Total && len(c.NeverFailed) == 0 && c.isolated() == len(c.Ablations) && !c.imprecise() && len(c.NotTried) == 0 && c.unseen() == 0 && c.missedBugs() == 0 && len(c.unfair()) == 0 &&
		c.testedValues() == len(c.Declared)
}

// unseen is how many checks faults changed although the recording said that they could not.
func (c *Card) unseen() (n int) {
	for i := range c.Faults {
		n += len(c.Faults[i].Unseen)
	}
	return n
}

func (c *Card) imprecise() bool { return c.all && !c.quick && c.Precision < minPrecision }

func (c *Card) isolated() (n int) {
	for _, a := range c.Ablations {
		if a.Problem == "" {
			n++
		}
	}
	return n
}

// WriteSummary says in a few lines what the self-test found; path is where the card is.
func (c *Card) WriteSummary(out io.Writer, path string) {
	for _, name := range c.NeverFailed {
		fmt.Fprintf(out, "never seen to fail  %s\n", spec.TitledCheck(name))
	}
	c.writeUnfair(out)
	fmt.Fprintf(out, "report: %s\n", path)
	if c.selected {
		fmt.Fprintf(out, "ran only the checks that each fault can affect: %d of %d runs; %d faults can affect every check\n", c.Runs, c.AllRuns, c.Everywhere)
	}
	if c.CarriedOver > 0 {
		fmt.Fprintf(out, "the scores of %d faults were carried over from an earlier run\n", c.CarriedOver)
	}
	if n := c.unseen(); n > 0 {
		fmt.Fprintf(out, "%d checks were affected by a fault but would not have run without --complete\n", n)
	}
	if c.Total > 0 && !c.quick {
		fmt.Fprintf(out, "precision %s; failed requirements per fault: median %d, worst %d\n", percent(c.Precision), c.MedianRed, c.WorstRed)
	}
	if c.imprecise() {
		fmt.Fprintf(out, "precision is below %s: a check asserts more than its requirement, or a dependency is missing from fixtures/spec/builds-on.yaml\n", percent(minPrecision))
	}
	if c.Total > 0 {
		fmt.Fprintf(out, "%d of %d faults caught, %d of %d checks seen to fail\n", c.Caught, c.Total, c.seen, c.checks)
	}
	for _, b := range c.Bugs {
		if len(b.Red) == 0 {
			fmt.Fprintf(out, "NOT CAUGHT  %s: no requirement targeted by fault %s failed\n", b.Issue, b.Fault)
		}
	}
	if len(c.Bugs) > 0 {
		fmt.Fprintf(out, "%d of %d public bugs classed as caught (model-labelled) confirmed on their faults\n", len(c.Bugs)-c.missedBugs(), len(c.Bugs))
	}
	if len(c.Ablations) > 0 {
		fmt.Fprintf(out, "%d of %d features isolated\n", c.isolated(), len(c.Ablations))
	}
	if len(c.Declared) > 0 {
		fmt.Fprintf(out, "%d of %d declared values keep a test\n", c.testedValues(), len(c.Declared))
	}
	if n := len(c.NotTried); n > 0 {
		fmt.Fprintf(out, "interrupted: %d faults and features were not tested: %s%s\n", n, strings.Join(c.NotTried[:min(n, shownNotTried)], ", "), more(n-shownNotTried))
	}
}

// shownNotTried is how many of them the summary names; the card has all.
const shownNotTried = 5

func more(n int) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more, listed in the report", n)
}

func percent(x float64) string { return fmt.Sprintf("%.1f%%", 100*x) }
