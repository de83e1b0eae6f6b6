package selftest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/run/catches"
)

// Card is the scorecard of a self-test: all its results, as selftest.json stores them.
type Card struct {
	Faults []Score `json:"faults"`
	// Program is the digest of the binary. Scores are reused only by the same binary.
	Program string `json:"program,omitempty"`
	// NeverFailed lists the checks that no fault made fail. FailsWith maps a check to a fault that made it fail. Both are filled only with --complete.
	NeverFailed []string          `json:"neverFailed"`
	FailsWith   map[string]string `json:"failsWith,omitempty"`
	// FailsOnlyOthers lists the checks in FailsWith that never failed one of their own requirements, but only another requirement that the fault breaks.
	FailsOnlyOthers []string `json:"failsOnlyOthers,omitempty"`
	// NotApplicable lists the checks that do not run on the reference, such as those for older Kubernetes releases.
	NotApplicable []string        `json:"notApplicable,omitempty"`
	WrongReach    []string        `json:"wrongReach,omitempty"`
	NewEscapes    []string        `json:"newEscapes,omitempty"`
	Trials        []Trial         `json:"trials,omitempty"`
	Ablations     []Ablation      `json:"ablations,omitempty"`
	Declared      []DeclaredValue `json:"declared,omitempty"`
	Caught        int             `json:"caught"`
	Total         int             `json:"total"`
	Table         catches.Table   `json:"-"`
}

func (c *Card) sortAndCountResults(o *Options) {
	slices.SortFunc(c.Faults, func(a, b Score) int { return strings.Compare(a.Name, b.Name) })
	c.Total, c.Caught = len(o.Faults), len(filter(c.Faults, func(s Score) bool { return s.Problem == "" }))
	slices.Sort(c.NeverFailed)
	slices.Sort(c.FailsOnlyOthers)
}

// reuseCanFailResults copies the named checks' FailsWith and NeverFailed entries from an earlier scorecard, and returns the checks without an entry.
func (c *Card) reuseCanFailResults(earlier *Card, names []string) (open []string) {
	for _, name := range names {
		switch {
		case earlier.FailsWith[name] != "":
			c.FailsWith[name] = earlier.FailsWith[name]
			if slices.Contains(earlier.FailsOnlyOthers, name) {
				c.FailsOnlyOthers = append(c.FailsOnlyOthers, name)
			}
		case slices.Contains(earlier.NeverFailed, name):
			c.NeverFailed = append(c.NeverFailed, name)
		default:
			open = append(open, name)
		}
	}
	return open
}

// minExactBehaviorPercent is the percentage of injected faults for which the summary must show exactly the expected requirement
// groups (sixbehaviors.Behavior) as failed. It is below 100 because some bugs affect two groups.
const minExactBehaviorPercent = 95

// Summary returns a line for each part of the self-test, and reports whether all passed.
func (c *Card) Summary() (text string, passed bool) {
	passed = len(c.NewEscapes)+len(c.WrongReach) == 0
	add := func(good, of, percent int, what string) {
		passed = passed && 100*good >= percent*of
		if of > 0 {
			text += fmt.Sprintf("%d of %d %s\n", good, of, what)
		}
	}
	law := func(n, percent int, what string) {
		trials := filter(c.Trials, func(t Trial) bool { return t.Law == n && t.Exempt == "" })
		if exempt := filter(c.Trials, func(t Trial) bool { return t.Law == n && t.Exempt != "" }); len(exempt) > 0 {
			what += fmt.Sprintf("; %d more are exempt", len(exempt))
		}
		add(len(filter(trials, func(t Trial) bool { return t.Problem == "" })), len(trials), percent, what)
	}
	add(c.Caught, c.Total, 100, "faults caught (law 1)")
	law(2, 100, "faults that break no MUST exit 0 (law 2)")
	law(3, 100, "second faults exit 1 under a baseline (law 3)")
	law(4, minExactBehaviorPercent, "faults fail exactly their rows (law 4)")
	law(5, 100, "runs with faults have no panic (law 5)")
	law(6, 100, "faults caught in another proxy that declares nothing (law 6)")
	law(7, 100, "faults caught with their profile claimed alone (law 7)")
	add(len(filter(c.Ablations, func(a Ablation) bool { return a.Problem == "" })), len(c.Ablations), 100, "features isolated")
	add(len(filter(c.Declared, func(v DeclaredValue) bool { return v.Problem == "" })), len(c.Declared), 100, "declared values keep a test")
	add(len(c.FailsWith), len(c.FailsWith)+len(c.NeverFailed), 100, "checks fail with some fault")
	list := func(what string, names []string) {
		for _, name := range names {
			text += what + ": " + checkid.Of(name) + "\n"
		}
	}
	list("fails only under another requirement", c.FailsOnlyOthers)
	list("does not apply to the reference", c.NotApplicable)
	list("never seen to fail", c.NeverFailed)
	for _, line := range c.WrongReach {
		text += line + "\n"
	}
	if len(c.NewEscapes) > 0 {
		text += "new escapes: " + joinFirstFew(c.NewEscapes) + "; fix the checks, or run `make catches` to record them\n"
	}
	return text, passed
}
