package progress

import (
	"slices"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

func TestStepsAreLimitedAndSentOnlyOnRequest(t *testing.T) {
	for asked, want := range map[bool][]result.Step{false: nil, true: {{Done: 10, Total: 25}, {Done: 20, Total: 25}, {Done: 25, Total: 25}, {Wait: time.Minute}}} {
		var r stepReporter
		var got []result.Step
		var now time.Time
		s := &harness.Setup{ReportSteps: asked, Sink: func(e result.Event) { got = append(got, *e.Step) }}
		r.Follow(result.Event{Time: now}, s)
		for i := range 25 {
			now = now.Add(countReportInterval / 10)
			r.Send(result.Step{Done: i + 1, Total: 25}, now)
		}
		r.Send(result.Step{Wait: time.Second}, now)
		r.Send(result.Step{Wait: time.Minute}, now)
		r.Follow(result.Event{Result: &result.Result{}}, s)
		r.Send(result.Step{Wait: time.Hour}, now)
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
