package runner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/service-conformance/conformance/internal/result"
)

// Activity is what a running check is doing.
type Activity struct {
	Started time.Time

	lastProgress       result.Step
	waitStart, waitEnd time.Time
}

// Note records a progress step of the check.
func (a *Activity) Note(s result.Step, now time.Time) {
	if s.Wait > 0 {
		a.waitStart, a.waitEnd = now, now.Add(s.Wait)
	} else {
		a.lastProgress = s
	}
}

// WaitLeft returns how much longer the check will sleep, or 0 if it is not sleeping.
func (a *Activity) WaitLeft(now time.Time) time.Duration { return max(0, a.waitEnd.Sub(now)) }

func (a *Activity) progressText(now time.Time) string {
	switch {
	case a.WaitLeft(now) > 0:
		return fmt.Sprintf("waited %.0f of %.0f s", now.Sub(a.waitStart).Seconds(), a.waitEnd.Sub(a.waitStart).Seconds())
	case a.lastProgress.Done < a.lastProgress.Total:
		return fmt.Sprintf("%s of %s %s", formatWithCommas(a.lastProgress.Done), formatWithCommas(a.lastProgress.Total), a.lastProgress.Unit)
	}
	return ""
}

func formatWithCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", formatWithCommas(n/1000), n%1000)
}

// ProgressLine holds the values that a progress line shows.
type ProgressLine struct {
	Prefix, Suffix                      string
	Done, Total, Failed, Known, Unknown int
	// Left is the estimated time left. It is shown only while positive, so it disappears when the run takes longer than estimated.
	Elapsed, Left time.Duration
	// Running maps the title of each running check to its activity. The line shows the oldest check, preferring checks that report progress.
	Running map[string]*Activity
}

// Text formats the line in at most width characters. It drops the count of known deviations if the running check's progress needs the room.
func (l ProgressLine) Text(now time.Time, width int) string {
	names := slices.Sorted(maps.Keys(l.Running))
	slices.SortStableFunc(names, func(a, b string) int { return l.Running[a].Started.Compare(l.Running[b].Started) })
	text := l.totalsText()
	if len(names) > 0 {
		name := names[max(0, slices.IndexFunc(names, func(name string) bool { return l.Running[name].progressText(now) != "" }))]
		step := l.Running[name].progressText(now)
		doing := "; " + cmp.Or(step, fmt.Sprintf("running for %.0f s", now.Sub(l.Running[name].Started).Seconds())) + ": "
		if step != "" && len(text+doing) > width {
			l.Known = 0
		}
		text = l.totalsText() + doing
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

func (l ProgressLine) totalsText() string {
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
