// Package result has the record of one run of one check, as report.json stores it. Code that only reads results imports it
// in place of package check, and so does not link Ginkgo.
package result

import (
	"encoding/json"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/result/timeline"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Addresses lists allocated cluster IPs as evidence, for the charts and the statistics of a report.
type Addresses struct {
	ServiceCIDR string `json:"serviceCIDR"`
	// Offsets are the distances of the addresses from the network address, in order of allocation.
	Offsets []int `json:"offsets"`
	// Concurrent counts the leading Offsets that were allocated by concurrent requests. Their order has no meaning.
	Concurrent int `json:"concurrent,omitempty"`
}

// KeptNamespace is the Evidence.Name under which a failed check lists each namespace that it did not delete (Setup.KeepFailed).
const KeptNamespace = "kept namespace"

// EarlierAttempt names the evidence that says why a check was repeated.
const EarlierAttempt = "first attempt"

// Interrupted is the reason of a verdict that an interruption left unknown.
const Interrupted = "interrupted"

// Verdict is what a check says of a candidate.
type Verdict = verdict.Verdict

// The verdicts that a check can have. NotJudged and NotApplicable never count as a pass.
const (
	Conformant    = verdict.Passed
	NonConformant = verdict.Failed
	Unknown       = verdict.Unknown
	NotJudged     = verdict.NotTested
	NotApplicable = verdict.NotApplicable
)

// Result is what one run of one check on one control plane found. It is written to report.json as it stands.
type Result struct {
	Suite        string    `json:"suite"`
	Check        string    `json:"check"`
	Title        string    `json:"title,omitempty"`
	ServiceCIDR  string    `json:"serviceCIDR,omitempty"` // the range that the check was run on, when the check names one
	Requirements []spec.ID `json:"requirements"`
	Verdict      Verdict   `json:"verdict"`
	// Outcomes are what the check has shown about each requirement; Verdict, Untested and Failure summarize them. They are
	// omitted for a plain pass and in older reports, so read them with Recorded.
	Outcomes []Outcome `json:"outcomes,omitempty"`
	// Attempts are the earlier runs of the check, and Outage is set if the API server went down during this one.
	Attempts []verdict.Attempt `json:"attempts,omitempty"`
	Outage   *verdict.Outage   `json:"outage,omitempty"`
	// Passed is only in stored reports.
	Passed json.RawMessage `json:"passed,omitempty"`
	// Uses are optional features that the check used and none of its requirements is about.
	Uses []string `json:"uses,omitempty"`
	// Untested are those of the requirements that the check did not test, although it tested others.
	Untested []Gap `json:"untested,omitempty"`
	// Omitted are the paths whose cases the check left out.
	Omitted []Omission `json:"omitted,omitempty"`
	// Requests are the last requests of the check, as kubectl commands, if the run asked for them (Setup.Requests). They stay in this process.
	Requests []string `json:"-"`
	Reason   string   `json:"reason,omitempty"` // why the verdict is unknown, not judged or not applicable
	// JudgedBy is what would decide a check that is not judged, such as "--slow"; empty where nothing is known that would.
	JudgedBy    string        `json:"judgedBy,omitempty"`
	Failure     *Failure      `json:"failure,omitempty"`
	Evidence    []Evidence    `json:"evidence,omitempty"`
	Convergence []Convergence `json:"convergence,omitempty"`
	// Search is set by a check with the option Exploring.
	Search         *search.Record `json:"search,omitempty"`
	Seconds        float64        `json:"seconds"`
	TimeoutSeconds float64        `json:"timeoutSeconds"` // the bound that was in force
	Location       string         `json:"location"`       // file:line of the check
}

// Omission is a kind of case that the environment does not allow, such as those of an external client.
type Omission struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
	// TestedBy is what would test it, such as "--outside".
	TestedBy string `json:"testedBy,omitempty"`

	// Code is the reason of the outcomes that it leaves untested.
	Code verdict.Reason `json:"-"`
}

// Gap is a requirement that a check did not test: no assertion about it ran, or its essential cases were left out.
type Gap struct {
	Requirement spec.ID `json:"requirement"`
	Reason      string  `json:"reason"`
	TestedBy    string  `json:"testedBy,omitempty"`

	// Code is the reason of the outcomes that it leaves untested.
	Code verdict.Reason `json:"-"`
}

// Gap returns why the check did not test one of its requirements although it tested others, or nil.
func (r *Result) Gap(id spec.ID) *Gap {
	if i := slices.IndexFunc(r.Untested, func(g Gap) bool { return g.Requirement == id }); i >= 0 {
		return &r.Untested[i]
	}
	return nil
}

// Failure says why a verdict is non-conformant.
type Failure struct {
	// Violated are the requirements that the unmet demand is about; empty stands for all of the check.
	Violated []spec.ID `json:"violated,omitempty"`
	// Diagnosed means that the check worked out Violated from what it observed (see FailWith). Each of them is a
	// separate failure, and the result's Requirements include them even if the check does not declare them.
	Diagnosed bool `json:"diagnosed,omitempty"`
	// SetUp means that the check failed before the change that it is about. The first of Violated is the requirement
	// behind its set-up (spec.Requirement.SetUp), unless the report finds another cause.
	SetUp bool `json:"setUp,omitempty"`
	// Undecided are requirements whose demands the check did not come to.
	Undecided []spec.ID `json:"undecided,omitempty"`
	// Uses are the optional features that the unmet cases of a demand on traffic use, one list for each kind of case.
	Uses [][]string `json:"uses,omitempty"`
	// Message names what was expected and what was observed.
	Message string `json:"message"`
	// Location is the file:line of the demand that was not met.
	Location string `json:"location"`
	// Cases is only in stored reports. Outcome.Observations has the cases of a failure.
	Cases []CaseSeen `json:"cases,omitempty"`
	// Reproduce are the requests before the failure as kubectl commands, without retries and repetitions.
	Reproduce []string `json:"reproduce,omitempty"`
	// Offending is the request whose response was wrong, as a kubectl command. A read follows the write that it observes.
	Offending []string `json:"offending,omitempty"`
	// Transcript is what `conformance report defect --script` makes a script from.
	Transcript *transcript.Transcript `json:"transcript,omitempty"`
}

// CaseSeen is a row of Failure.Cases.
type CaseSeen struct {
	Met      bool     `json:"met"`
	Clients  string   `json:"clients"`
	To       []string `json:"to"`
	Expected string   `json:"expected"`
	Observed string   `json:"observed"`
}

// VerdictOn is what the result says of one of its requirements.
func (r *Result) VerdictOn(id spec.ID) Verdict {
	if i := slices.IndexFunc(r.Outcomes, func(o Outcome) bool { return o.Requirement == id }); i >= 0 {
		return r.Outcomes[i].State.Verdict()
	}
	switch f := r.Failure; {
	case r.Gap(id) != nil && (f != nil || r.Verdict == Conformant):
		return NotJudged
	case f == nil || len(f.Violated) == 0 || slices.Contains(f.Violated, id):
		return r.Verdict
	case slices.Contains(f.Undecided, id):
		return Unknown
	}
	return Conformant
}

// Violates reports whether the result says that one of the requirements is not met.
func (r *Result) Violates(ids ...spec.ID) bool {
	return r.Verdict == NonConformant && slices.ContainsFunc(ids, func(id spec.ID) bool {
		return slices.Contains(r.Requirements, id) && r.VerdictOn(id) == NonConformant
	})
}

// Evidence is one named observation that the verdict rests on.
type Evidence struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	// Addresses are set where the observation is of addresses that were handed out.
	Addresses *Addresses `json:"addresses,omitempty"`
	// Timeline is set where the observation is of who answered whom in the course of the check.
	Timeline *timeline.Timeline `json:"timeline,omitempty"`
}

// Convergence records how long a condition took to hold.
type Convergence struct {
	What    string  `json:"what"`
	Seconds float64 `json:"seconds"`
}

// DisplayName is the name of the check and, if it has one, its Service CIDR.
func (r *Result) DisplayName() string { return DisplayName(r.Check, r.ServiceCIDR) }

// DisplayName is the name of a check and, if it has one, its range.
func DisplayName(check, serviceCIDR string) string {
	if serviceCIDR == "" {
		return check
	}
	return check + " [" + serviceCIDR + "]"
}
