package state

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcribe"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// This file describes each failure of a check from its history.

// maxCommands limits the commands that are stored with a failure.
const maxCommands = 30

// MaxKeptCases limits the passed cases stored for a requirement. After that many failed cases, only those unlike all earlier ones are stored.
const MaxKeptCases = 64

// describeFailure fills in the commands, the offending request and the transcript of f from h. f.Message must already be set.
func (r *running) describeFailure(f *result.Failure, h history.History) {
	defer func() { // the failure must be reported even if it cannot be described
		if cause := recover(); cause != nil {
			f.Transcript = transcript.Impossible(fmt.Sprint("an internal error occurred while recording the requests: ", cause))
		}
	}()
	f.Reproduce, f.Offending = recap.Commands(h, maxCommands), recap.Offending(h, f.Message)
	if !r.declared.Traffic {
		f.Transcript = r.withCluster(transcribe.API(h, f.Message))
	}
}

// addFailureContext gives each failure its facts, context, time and, in a traffic check, its transcript.
func (r *running) addFailureContext(failures []result.Outcome) {
	var h history.History
	if r.session != nil {
		h = r.session.Log.History()
	}
	isSample := recap.IsSample(h, r.declared.Suite == "allocation")
	for i := range failures {
		o := &failures[i]
		o.Varies = r.session != nil && (isSample || r.declared.Traffic || r.session.Drew.Load())
		o.Observations = limitCases(o.Observations)
		r.addCheckFacts(o)
		if k := slices.IndexFunc(r.failures, func(f Finding) bool { return f.Requirement == o.Requirement && f.Message == o.Evidence }); k >= 0 {
			o.Context = r.failures[k].Context
		}
		switch {
		case o.Context != nil || r.session == nil:
		case r.declared.Traffic:
			o.Context = recap.Traffic(h, o.Observations)
		default:
			o.Context = ContextOfAPIFailure(h, o)
		}
		r.addTranscript(o)
	}
}

// limitCases returns the first MaxKeptCases failed cases and the first MaxKeptCases passed ones. Beyond the limit, it also
// keeps each failed case that differs from all earlier failed ones.
func limitCases(cases []verdict.Case) (kept []verdict.Case) {
	count, kinds := map[bool]int{}, map[string]bool{}
	for _, c := range cases {
		kind := fmt.Sprint(c.Facts, c.Similar, c.Step, c.Subject, c.Request, c.Client.Kind, c.Destination.Kind, c.Destination.Protocol,
			c.Expected, c.Observed.Text, c.Observed.Status)
		for _, t := range c.Observed.Results {
			kind += fmt.Sprint(t.Result, t.Backend, t.Port)
		}
		count[c.Met]++
		if count[c.Met] <= MaxKeptCases || !c.Met && !kinds[kind] {
			kept = append(kept, c)
		}
		kinds[kind] = kinds[kind] || !c.Met
	}
	return kept
}

// ContextOfAPIFailure describes what led to the failure o of an API check.
func ContextOfAPIFailure(h history.History, o *result.Outcome) *verdict.Context {
	serviceCIDRs, nodePorts := current.session.rangeTexts()
	return recap.API(h, o, serviceCIDRs, nodePorts)
}

func (s *Session) rangeTexts() (serviceCIDRs []string, nodePorts string) {
	serviceCIDRs = plaintext.Strings(s.Workspace.Lease.ServiceCIDRs())
	if first, last := s.Workspace.Lease.NodePorts(); first > 0 {
		nodePorts = spec.PortRange{First: first, Last: last}.String()
	}
	return serviceCIDRs, nodePorts
}

// addTranscript gives a failed outcome its time and, in a traffic check, its transcript.
func (r *running) addTranscript(o *result.Outcome) {
	o.Time = r.failedAt
	if r.session != nil && r.declared.Traffic {
		var services []string
		if k := slices.IndexFunc(r.failures, func(f Finding) bool { return f.Requirement == o.Requirement }); k >= 0 {
			services = r.failures[k].Services
		}
		t, seen := transcribe.Traffic(o.Observations, services, cmp.Or(o.Context, &verdict.Context{}))
		o.Transcript, o.Time = r.withCluster(t), cmp.Or(seen, o.Time)
	}
	if o.Time = o.Time.UTC().Truncate(time.Millisecond); harness.OnVirtualClock() { // there is no log to match, and a seed always gives the same failure
		o.Time = time.Time{}
	}
	for i := range o.Observations {
		o.Observations[i].Recording = nil
	}
}

// withCluster adds to t what a script needs to know about the cluster.
func (r *running) withCluster(t *transcript.Transcript) *transcript.Transcript {
	if t.Obstacle != "" {
		return t
	}
	d := r.declared
	t.Namespaces, t.Disruptive = r.session.Workspace.Namespaces(), d.Disruptive != ""
	t.Versions = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(d.Versions))), func(v string) bool { return v == "" })
	t.ServiceCIDRs, t.NodePorts = current.session.rangeTexts()
	switch {
	case d.Traffic: // the steps show which IP families it needs
	case d.Exclusive:
		t.Needs = transcript.EmptyRanges
	case r.result.ServiceCIDR != "":
		t.Needs = transcript.SameRanges
	case slices.Contains(d.Needs, spec.DualStack) || slices.Contains(d.Needs, spec.SingleStack):
		t.Needs = transcript.SameFamilies
	}
	return t
}

// addCheckFacts adds check-wide details, such as the settings that all its Services share, to the Facts that known deviations are matched against.
func (r *running) addCheckFacts(o *result.Outcome) {
	for i := range o.Observations {
		c := &o.Observations[i]
		if !c.Met {
			c.Facts.Observed = cmp.Or(c.Facts.Observed, bug.WrongValue)
		}
		if o.Varies {
			c.Facts.Value = ""
		}
		if f := &c.Facts; f.From+f.Request+f.Field == "" && r.session != nil {
			r.session.Model.At(r.session.Log.History(), func(cluster *recap.Cluster) { f.When = cluster.Shared() })
			f.When.Flag("sessionAffinity", f.Observed == bug.AffinityLost || f.Observed == bug.AffinityKept) // Shared omits a setting if any Service lacks it
			f.When.Flag("timeoutSeconds", f.Observed == bug.AffinityLost && o.Requirement == spec.ProxyAffinityTimeout)
			// Any check can be the first to see a write that breaks an invariant, so the check's settings say nothing about that bug.
			if len(c.Breaks) > 0 {
				f.When = ""
			}
		}
	}
}
