package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/journal"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file uses the journal (the recorded steps of a check) to describe the objects and steps that led to each failure.

// maxKeptCases limits the passed cases stored for a requirement. After that many failed cases, only those unlike all earlier ones are stored.
const maxKeptCases = 64

func (r *running) addFailureContext(failures []result.Outcome) {
	for i := range failures {
		o := &failures[i]
		o.Observations = limitCases(o.Observations)
		r.addCheckFacts(o)
		if k := slices.IndexFunc(r.failures, func(f Finding) bool { return f.Requirement == o.Requirement && f.Message == o.Evidence }); k >= 0 {
			o.Context = r.failures[k].Context
		}
		switch {
		case o.Context != nil || r.cp == nil:
		case r.declared.Traffic:
			o.Context = r.cp.journal.TrafficContext(o.Observations)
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

// contextOfAPIFailure describes what led to the failure o of an API check: the requests up to the wrong response, and any relevant allocation range.
func (cp *ControlPlane) contextOfAPIFailure(j *journal.Journal, o *result.Outcome) *verdict.Context {
	c, aboutRanges := j.ApiContext(o)
	if !aboutRanges {
		return c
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
