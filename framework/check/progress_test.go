package check

import (
	"slices"
	"testing"
	"time"
)

func TestStepsAreLimitedAndSentOnlyOnRequest(t *testing.T) {
	for asked, want := range map[bool][]Step{false: nil, true: {{Done: 10, Total: 25}, {Done: 20, Total: 25}, {Done: 25, Total: 25}, {Wait: time.Minute}}} {
		var r stepReporter
		var got []Step
		var now time.Time
		s := &Setup{ReportSteps: asked, Sink: func(e Event) { got = append(got, *e.Step) }}
		r.follow(Event{Time: now}, s)
		for i := range 25 {
			now = now.Add(countReportInterval / 10)
			r.send(Step{Done: i + 1, Total: 25}, now)
		}
		r.send(Step{Wait: time.Second}, now)
		r.send(Step{Wait: time.Minute}, now)
		r.follow(Event{Result: &Result{}}, s)
		r.send(Step{Wait: time.Hour}, now)
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
