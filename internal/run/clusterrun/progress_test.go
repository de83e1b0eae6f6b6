package clusterrun

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/schedule"
)

func TestProgressCoversAllClustersAndFollowsThePace(t *testing.T) {
	var out strings.Builder
	now := time.Now()
	const each = 2 * time.Minute
	p := newProgress(&out, false, []pendingChecks{{"a": each, "b": each}, {"a": each, "b": each, "c": each}}, func() time.Time { return now })
	cluster := 0
	child := Relay{Out: &recordFilter{out: p.writerAboveProgress(&out), onRecord: func(r progressRecord) { p.applyRecord(cluster, r) }}}
	expect := func(want string) {
		t.Helper()
		p.draw()
		if out.String() != want+"\n" {
			t.Errorf("got  %q\nwant %q", &out, want)
		}
		out.Reset()
	}
	finish := func(name string, verdict result.Verdict) {
		res := result.Result{Check: name, Verdict: verdict}
		child.Event(result.Event{Check: name, Result: &res})
		child.Verdict(&report.CheckVerdict{Result: res})
	}
	expect("cluster 1/2, 0/5 checks, 0s, about 11 min left; waiting for the cluster")

	p.markClusterBegun(0)
	now = now.Add(10 * time.Minute) // cluster setup
	child.Event(result.Event{Check: "a"})
	now = now.Add(6 * time.Minute) // check a is overdue, so the run seems slow and the estimate grows
	child.Event(result.Event{Check: "b"})
	finish("b", result.NonConformant)
	expect("cluster 1/2, 1/5 checks, 1 failed, 16m0s, about 9 min left; running for 360 s: a")

	p.markClusterEnded(0) // check a never gets a result
	cluster = 1
	p.markClusterBegun(1)
	child.Planned(pendingChecks{"a": each, "b": 2 * each})
	finish("c", result.NotApplicable) // c is not planned, so it does not count as done
	finish("a", result.NotJudged)
	expect("cluster 2/2, 2/3 checks, 1 failed, 16m0s, about 10 min left")

	child.Event(result.Event{Check: "b"})
	child.Event(result.Event{Check: "b", Step: &result.Step{Done: 1200, Total: 4094, Unit: "addresses"}})
	expect("cluster 2/2, 2/3 checks, 1 failed, 16m0s, about 10 min left; 1,200 of 4,094 addresses: b")

	p.markClusterEnded(1)
	expect("cluster 2/2, 2/2 checks, 1 failed, 16m0s; cleaning up")
}

func TestOutputOnATerminalAppearsAboveTheProgress(t *testing.T) {
	var out strings.Builder
	now := time.Now()
	p := newProgress(&out, true, []pendingChecks{{"a": 0}}, func() time.Time { return now })
	p.markClusterBegun(0)
	p.applyRecord(0, progressRecord{Started: strings.Repeat("é", 100)})
	p.draw()
	fmt.Fprint(p.writerAboveProgress(&out), "half")
	p.draw()
	fmt.Fprintln(p.writerAboveProgress(&out), " a line")
	parts := strings.Split(out.String(), "\r\x1b[K")
	if len(parts) != 3 || len([]rune(parts[1])) != 79 || parts[2] != "half a line\n" {
		t.Errorf("the terminal got %q", parts)
	}
}

func TestOutputOfConcurrentClustersSaysWhoseItIs(t *testing.T) {
	var out strings.Builder
	r := &Run{id: "x", cidrs: []string{"A", "B"}, progress: newProgress(&out, false, make([]pendingChecks, 2), time.Now)}
	fmt.Fprintln(r.clusterOutput(0), "a")
	fmt.Fprintln(r.clusterOutput(1), "second")
	fmt.Fprintln(r.clusterOutput(0), "b")
	fmt.Fprintln(r.clusterOutput(0), "c")
	if want := "\non cluster 1 (A):\na\n\non cluster 2 (B):\nsecond\n\non cluster 1 (A):\nb\nc\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestOnlyClustersThatCarryTrafficGetTheAgentImage(t *testing.T) {
	r := &Run{cidrs: []string{"a", "b"}, units: []schedule.Unit{{}, {CarriesTraffic: true}}, Options: Options{AgentImage: "agent"}}
	if first, second := r.childSettings(0).AgentImage, r.childSettings(1).AgentImage; first != "" || second != "agent" {
		t.Errorf("images %q and %q", first, second)
	}
}

// FuzzRecordFilter checks that records and text survive unchanged, wherever the stream is split.
func FuzzRecordFilter(f *testing.F) {
	f.Add("one\ntwo", uint(3))
	f.Add(recordPrefix+"no record", uint(20))
	f.Add(recordPrefix+`{"truncated":`, uint(20))
	f.Fuzz(func(t *testing.T, text string, cut uint) {
		for line := range strings.Lines(text) {
			if data, marked := strings.CutPrefix(line, recordPrefix); marked && json.Unmarshal([]byte(data), &progressRecord{}) == nil {
				t.Skip("the text contains a record")
			}
		}
		var stream, out strings.Builder
		Relay{&stream}.Planned(pendingChecks{"a": 7})
		stream.WriteString(text + "\n")
		Relay{&stream}.Planned(pendingChecks{"a": 8})
		stream.WriteString("last")
		var planned []int
		filter := &recordFilter{out: &out, onRecord: func(r progressRecord) { planned = append(planned, int(r.Planned["a"])) }}
		at := cut % uint(stream.Len())
		io.WriteString(filter, stream.String()[:at])
		io.WriteString(filter, stream.String()[at:])
		filter.flush()
		if out.String() != text+"\nlast\n" || !slices.Equal(planned, []int{7, 8}) {
			t.Errorf("text %q, records %v", &out, planned)
		}
	})
}
