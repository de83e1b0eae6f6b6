package check

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file uses the journal (the recorded steps of a check) to describe the objects and steps that led to each failure.

// maxKeptCases limits the passed cases stored for a requirement. After that many failed cases, only those unlike all earlier ones are stored.
const maxKeptCases = 64

// minShownPause is the shortest pause that a failure message lists as a step.
const minShownPause = 100 * time.Millisecond

func (r *running) addFailureContext(failures []result.Outcome) {
	for i := range failures {
		o := &failures[i]
		o.Observations = limitCases(o.Observations)
		r.addCheckFacts(o)
		if k := slices.IndexFunc(r.findings, func(f Finding) bool { return f.Requirement == o.Requirement && f.Message == o.Evidence }); k >= 0 {
			o.Context = r.findings[k].Context
		}
		switch {
		case o.Context != nil || r.cp == nil:
		case r.declared.Traffic:
			o.Context = r.cp.trafficContext(o.Observations)
		default:
			o.Context = r.cp.contextOfAPIFailure(r.cp.journal, o)
		}
		r.addTranscript(o)
	}
}

// limitCases returns the first maxKeptCases failed cases and the first maxKeptCases passed ones. Beyond the limit, it also
// keeps each failed case that differs from all earlier failed ones.
func limitCases(cases []verdict.Case) (kept []verdict.Case) {
	count, kinds := map[bool]int{}, map[string]bool{}
	for _, c := range cases {
		kind := fmt.Sprint(c.Facts, c.Similar, c.Step, c.Subject, c.Request, c.Client.Kind, c.Destination.Kind, c.Destination.Protocol, c.Expected, c.Observed.Text, c.Observed.Status)
		for _, t := range c.Observed.Results {
			kind += fmt.Sprint(t.Result, t.Backend, t.Port)
		}
		count[c.Met]++
		if count[c.Met] <= maxKeptCases || !c.Met && !kinds[kind] {
			kept = append(kept, c)
		}
		kinds[kind] = kinds[kind] || !c.Met
	}
	return kept
}

// trafficContext returns the Services, backends and recent steps of a traffic check. It also sets the Service name in each case's Destination.
func (cp *ControlPlane) trafficContext(cases []verdict.Case) *verdict.Context {
	j := cp.journal
	j.mu.Lock()
	defer j.mu.Unlock()
	log := recap.Log{Nodes: j.nodes}
	for _, e := range j.entries {
		switch {
		case e.pod != nil:
			e.pod.addToLog(&log)
		case e.pause >= minShownPause && e.within == 0:
			log.Did(fmt.Sprint("waited ", e.pause))
		case e.passed:
			log.Did(recap.TrafficPassed)
		case e.action != "":
			log.Did(e.action)
		case e.writes() && !e.createsNamespace() && e.code/100 == 2:
			log.Wrote(e.toRecapRequest())
		case e.method == http.MethodGet && e.code == http.StatusOK && !e.watches():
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

func (a *podAction) addToLog(log *recap.Log) {
	switch a.action {
	case transcript.Start:
		log.Started(a.pod)
	case transcript.Ready, transcript.Unready:
		log.SetReady(a.pod.Name, a.action == transcript.Ready)
	case transcript.Terminate:
		log.Ended(a.pod.Name, "terminating")
	case transcript.Kill:
		log.Ended(a.pod.Name, "dead without the API server knowing")
	case transcript.Remove:
		log.Ended(a.pod.Name, "deleted")
	}
}

func (e *entry) toRecapRequest() recap.Request {
	e.decode()
	return recap.Request{
		Method: e.method, Target: e.target, ContentType: e.contentType, Body: e.body, Response: e.response, Code: e.code, Concurrent: e.concurrent, Action: e.action,
	}
}

// contextOfAPIFailure describes what led to the failure o of an API check: the requests up to the wrong response, and any relevant allocation range.
func (cp *ControlPlane) contextOfAPIFailure(j *journal, o *result.Outcome) *verdict.Context {
	j.mu.Lock()
	defer j.mu.Unlock()
	all, at := j.requests(o.Evidence, false)
	for _, m := range j.rejected { // find the response that this failure quotes, which need not be the check's last rejected one
		if m.message != "" && strings.Contains(o.Evidence, m.message) {
			at = slices.Index(all, m.entry)
		}
	}
	if len(o.Observations) > 0 {
		sent := func(e *entry) bool {
			return e.method+" "+e.target == o.Observations[0].Request && e.code == o.Observations[0].Observed.Status
		}
		for i := len(all) - 1; i >= 0 && (at < 0 || !sent(all[at])); i-- { // search backward, because the check may have sent more requests after this failure
			if sent(all[i]) {
				at = i
			}
		}
	}
	var requests []recap.Request
	for _, e := range j.entries {
		if e.action != "" || e.method != "" && !e.createsNamespace() {
			requests = append(requests, e.toRecapRequest())
		}
		if at >= 0 && e == all[at] {
			break
		}
	}
	allocation := strings.HasPrefix(string(o.Requirement), "alloc-")
	c := recap.Steps(requests, at >= 0, allocation, j.trimmed)
	if !allocation || slices.ContainsFunc(requests, func(r recap.Request) bool {
		return r.Method == http.MethodPost && strings.HasSuffix(r.Target, "/servicecidrs")
	}) {
		return c // the failure is not about the ranges that the cluster started with
	}
	if first, last := cp.lease.NodePorts(); first > 0 && strings.Contains(string(o.Requirement), "node-port") {
		c.NodePorts = spec.PortRange{First: first, Last: last}.String()
	} else {
		for _, cidr := range cp.lease.ServiceCIDRs() {
			c.ServiceCIDRs = append(c.ServiceCIDRs, cidr.String())
		}
	}
	return c
}
