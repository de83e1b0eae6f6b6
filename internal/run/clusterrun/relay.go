package clusterrun

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/milestones"
)

// progressRecord is a progress message from a child process to its parent. The child prints it to standard output as one line: recordPrefix, then JSON.
type progressRecord struct {
	Planned pendingChecks `json:"planned,omitzero"`
	// Started and Stopped are display names of checks.
	Started string `json:"started,omitempty"`
	Stopped string `json:"stopped,omitempty"`
	// Step, if set, reports the progress of a running check. The field Started then names that check.
	Step *result.Step `json:"step,omitempty"`
	// Check is the check.DisplayName of the check whose start, progress or verdict this record reports.
	Check   string            `json:"check,omitempty"`
	Verdict result.Verdict    `json:"verdict,omitempty"`
	Known   bool              `json:"known,omitempty"`
	Result  milestones.Result `json:"result,omitzero"`
	// Output is printed by the command of --on-failure. The child's standard error cannot carry it, because that explains a crash in the report.
	Output []byte `json:"output,omitempty"`
}

const recordPrefix = "\x1e" // the ASCII record separator

// Relay sends progress records from a child process that tests one cluster to its parent, which displays the progress of all clusters.
type Relay struct{ Out io.Writer }

// Planned tells the parent which checks will run, and how long each is expected to take.
func (r Relay) Planned(checks map[string]time.Duration) { r.send(progressRecord{Planned: checks}) }

// Event tells the parent that a check has started, made progress or stopped.
func (r Relay) Event(e result.Event) {
	if e.Result == nil && e.Postponed == "" {
		r.send(progressRecord{Started: e.DisplayName(), Check: e.DisplayName(), Step: e.Step})
	} else {
		r.send(progressRecord{Stopped: e.DisplayName()})
	}
}

// Verdict sends the verdict of a check.
func (r Relay) Verdict(v *report.CheckVerdict) {
	r.send(progressRecord{Check: result.DisplayName(v.Check, v.ServiceCIDR), Verdict: v.Verdict, Known: v.KnownDeviation != nil, Result: milestones.ResultOf(v)})
}

// Write sends output of the command of --on-failure, which the parent passes to its standard error.
func (r Relay) Write(b []byte) (int, error) {
	if len(b) > 0 {
		r.send(progressRecord{Output: b})
	}
	return len(b), nil
}

func (r Relay) send(step progressRecord) {
	text, _ := json.Marshal(step) // cannot fail: a record holds only plain data
	fmt.Fprintf(r.Out, "%s%s\n", recordPrefix, text)
}

// recordFilter is an io.Writer for a child's output. It passes progress records to onRecord, and writes all other complete lines to out.
type recordFilter struct {
	out            io.Writer
	onRecord       func(progressRecord)
	incompleteLine []byte
}

// Write never fails: the child must be able to finish even if nobody reads the parent's output.
func (f *recordFilter) Write(b []byte) (int, error) {
	f.incompleteLine = append(f.incompleteLine, b...)
	var text []byte // written in one call, so that the output of another child cannot split a multi-line message
	for {
		line, rest, whole := bytes.Cut(f.incompleteLine, []byte("\n"))
		if !whole {
			_, _ = f.out.Write(text)
			return len(b), nil
		}
		f.incompleteLine = rest
		var step progressRecord
		if data, marked := bytes.CutPrefix(line, []byte(recordPrefix)); marked && json.Unmarshal(data, &step) == nil {
			f.onRecord(step)
		} else {
			text = append(append(text, line...), '\n')
		}
	}
}

// flush passes on a final line that lacks a newline.
func (f *recordFilter) flush() {
	if len(f.incompleteLine) > 0 {
		_, _ = f.Write([]byte("\n"))
	}
}
