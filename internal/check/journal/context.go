package journal

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// minShownPause is the shortest pause that a failure message lists as a step.
const minShownPause = 100 * time.Millisecond

// TrafficContext returns the Services, backends and recent steps of a traffic check. It also sets the Service name in each case's Destination.
func (j *Journal) TrafficContext(cases []verdict.Case) *verdict.Context {
	j.mu.Lock()
	defer j.mu.Unlock()
	log := recap.Log{Nodes: j.nodes}
	for _, e := range j.entries {
		switch {
		case e.Pod != nil:
			e.Pod.addToLog(&log)
		case e.Pause >= minShownPause && e.within == 0:
			log.Did(fmt.Sprint("waited ", e.Pause))
		case e.Passed:
			log.Did(recap.TrafficPassed)
		case e.Action != "":
			log.Did(e.Action)
		case e.writes() && !e.createsNamespace() && e.Code/100 == 2:
			log.Wrote(e.toRecapRequest())
		case e.Method == http.MethodGet && e.Code == http.StatusOK && !e.Watches():
			log.Read(e.toRecapRequest())
		}
	}
	var services []string
	for i := range cases {
		log.Resolve(&cases[i].Destination)
		if !cases[i].Met {
			words := strings.FieldsFunc(strings.ToLower(cases[i].Subject), func(r rune) bool { return r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
			services = append(append(services, cases[i].Destination.Name), words...)
		}
	}
	return log.Context(services...)
}

func (a *PodAction) addToLog(log *recap.Log) {
	switch a.Action {
	case transcript.Start:
		log.Started(a.Pod)
	case transcript.Ready, transcript.Unready:
		log.SetReady(a.Pod.Name, a.Action == transcript.Ready)
	case transcript.Terminate:
		log.Ended(a.Pod.Name, "terminating")
	case transcript.Kill:
		log.Ended(a.Pod.Name, "dead without the API server knowing")
	case transcript.Remove:
		log.Ended(a.Pod.Name, "deleted")
	}
}

// ApiContext returns the requests of an API check up to the wrong response of the failure o. aboutRanges reports whether the failure is
// about the ranges that the cluster started with.
func (j *Journal) ApiContext(o *result.Outcome) (_ *verdict.Context, aboutRanges bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	all, at := j.requests(o.Evidence, false)
	for _, m := range j.rejected { // find the response that this failure quotes, which need not be the check's last rejected one
		if m.message != "" && strings.Contains(o.Evidence, m.message) {
			at = slices.Index(all, m.entry)
		}
	}
	if len(o.Observations) > 0 {
		sent := func(e *Entry) bool {
			return e.Method+" "+e.Target == o.Observations[0].Request && e.Code == o.Observations[0].Observed.Status
		}
		for i := len(all) - 1; i >= 0 && (at < 0 || !sent(all[at])); i-- { // search backward, because the check may have sent more requests after this failure
			if sent(all[i]) {
				at = i
			}
		}
	}
	var requests []recap.Request
	for _, e := range j.entries {
		if e.Action != "" || e.Method != "" && !e.createsNamespace() {
			requests = append(requests, e.toRecapRequest())
		}
		if at >= 0 && e == all[at] {
			break
		}
	}
	allocation := strings.HasPrefix(string(o.Requirement), "alloc-")
	return recap.Steps(requests, at >= 0, allocation, j.trimmed), allocation && !slices.ContainsFunc(requests, func(r recap.Request) bool {
		return r.Method == http.MethodPost && strings.HasSuffix(r.Target, "/servicecidrs")
	})
}
