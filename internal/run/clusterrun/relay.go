package clusterrun

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/run/milestones"
)

// record is a step in the progress of a child process. It travels on the child's standard output, as a line of JSON
// that starts with recordMark.
type record struct {
	Planned work `json:"planned,omitzero"`
	// Started and Stopped are display names of checks.
	Started string `json:"started,omitempty"`
	Stopped string `json:"stopped,omitempty"`
	// Step is the progress of the check that Started names.
	Step *check.Step `json:"step,omitempty"`
	// Check is the check.DisplayName of a check that has started or has its verdict.
	Check   string            `json:"check,omitempty"`
	Verdict check.Verdict     `json:"verdict,omitempty"`
	Known   bool              `json:"known,omitempty"`
	Result  milestones.Result `json:"result,omitzero"`
}

const recordMark = "\x1e" // the ASCII record separator

// Relay sends the progress of the process that tests one cluster to its parent, which shows that of all clusters.
type Relay struct{ Out io.Writer }

// Planned sends the checks that will run.
func (r Relay) Planned(checks map[string]time.Duration) { r.send(record{Planned: checks}) }

// Event sends the start, a step or the end of an attempt at a check.
func (r Relay) Event(e check.Event) {
	if e.Result == nil && e.Postponed == "" {
		r.send(record{Started: e.Titled(), Check: e.DisplayName(), Step: e.Step})
	} else {
		r.send(record{Stopped: e.Titled()})
	}
}

// Verdict sends the verdict of a check.
func (r Relay) Verdict(v *report.CheckVerdict) {
	r.send(record{Check: check.DisplayName(v.Check, v.ServiceCIDR), Verdict: v.Verdict, Known: v.KnownDeviation != nil, Result: milestones.ResultOf(v)})
}

func (r Relay) send(step record) {
	text, _ := json.Marshal(step) // it holds only strings and numbers
	fmt.Fprintf(r.Out, "%s%s\n", recordMark, text)
}

// recordFilter takes the records out of a child's output, and passes the rest on in whole lines.
type recordFilter struct {
	out     io.Writer
	record  func(record)
	pending []byte
}

// Write never fails: the child must be able to finish even if nobody reads the parent's output.
func (f *recordFilter) Write(b []byte) (int, error) {
	f.pending = append(f.pending, b...)
	var text []byte // passed on at once, so that the output of another child cannot split a message
	for {
		line, rest, whole := bytes.Cut(f.pending, []byte("\n"))
		if !whole {
			_, _ = f.out.Write(text)
			return len(b), nil
		}
		f.pending = rest
		var step record
		if data, marked := bytes.CutPrefix(line, []byte(recordMark)); marked && json.Unmarshal(data, &step) == nil {
			f.record(step)
		} else {
			text = append(append(text, line...), '\n')
		}
	}
}

// flush passes on a final line that lacks a newline.
func (f *recordFilter) flush() {
	if len(f.pending) > 0 {
		_, _ = f.Write([]byte("\n"))
	}
}
