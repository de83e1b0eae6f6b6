package runner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/check"
)

// Activity is what a running check is doing. It is not a stable API.
type Activity struct {
	Started time.Time

	count              check.Step
	waitFrom, waitEnds time.Time
}

// Note records a progress step of the check.
func (a *Activity) Note(s check.Step, now time.Time) {
	if s.Wait > 0 {
		a.waitFrom, a.waitEnds = now, now.Add(s.Wait)
	} else {
		a.count = s
	}
}

// WaitLeft returns what remains of the check's pause, if it is in one.
func (a *Activity) WaitLeft(now time.Time) time.Duration { return max(0, a.waitEnds.Sub(now)) }

func (a *Activity) step(now time.Time) string {
	switch {
	case a.WaitLeft(now) > 0:
		return fmt.Sprintf("waited %.0f of %.0f s", now.Sub(a.waitFrom).Seconds(), a.waitEnds.Sub(a.waitFrom).Seconds())
	case a.count.Done < a.count.Total:
		return fmt.Sprintf("%s of %s %s", withCommas(a.count.Done), withCommas(a.count.Total), a.count.Unit)
	}
	return ""
}

func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}

// ProgressLine is the content of a line of progress. It is not a stable API.
type ProgressLine struct {
	Prefix, Suffix                      string
	Done, Total, Failed, Known, Unknown int
	// Left is the estimated time left. It is shown only if positive, so not once all remaining checks are overdue.
	Elapsed, Left time.Duration
	// Running has the checks by their titles. The line shows the oldest that has reported a step, or else the oldest.
	Running map[string]*Activity
}

// Text returns at most width characters. A step takes the place of the known deviations if there is no room for both.
func (l ProgressLine) Text(now time.Time, width int) string {
	names := slices.Sorted(maps.Keys(l.Running))
	slices.SortStableFunc(names, func(a, b string) int { return l.Running[a].Started.Compare(l.Running[b].Started) })
	text := l.totals()
	if len(names) > 0 {
		name := names[max(0, slices.IndexFunc(names, func(name string) bool { return l.Running[name].step(now) != "" }))]
		step := l.Running[name].step(now)
		doing := "; " + cmp.Or(step, fmt.Sprintf("running for %.0f s", now.Sub(l.Running[name].Started).Seconds())) + ": "
		if step != "" && len(text+doing) > width {
			l.Known = 0
		}
		text = l.totals() + doing
		if len(text+name) > width {
			name, _, _ = strings.Cut(name, ": ") // keep only the requirement ID
		}
		text += strings.ReplaceAll(name, "\n", " ")
	}
	if runes := []rune(text); len(runes) > width {
		return string(runes[:width-1]) + "…"
	}
	return text
}

func (l ProgressLine) totals() string {
	text := fmt.Sprintf("%s%d/%d checks", l.Prefix, l.Done, l.Total)
	if l.Failed > 0 {
		text += fmt.Sprintf(", %d failed", l.Failed)
	}
	if l.Known > 0 {
		text += fmt.Sprintf(", %d known to deviate", l.Known)
	}
	if l.Unknown > 0 {
		text += fmt.Sprintf(", %d inconclusive", l.Unknown)
	}
	text += ", " + l.Elapsed.Round(time.Second).String()
	if l.Left > 0 {
		text += fmt.Sprintf(", about %.0f min left", max(1, l.Left.Round(time.Minute).Minutes()))
	}
	return text + l.Suffix
}
