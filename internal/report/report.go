// Package report turns the results of a run into its report: verdicts per requirement, known deviations, exit code,
// report.json, JUnit and what a person reads.
package report

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/provenance"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// SchemaVersion is the version of the report's JSON form. It grows when a field changes its meaning or goes.
// Version 2 tells apart what does not apply and what was not judged.
const SchemaVersion = 2

// currentRevision is the Revision of a new report. A report with an earlier one is migrated when it is read.
const currentRevision = 10

// Report is what a run found. Its JSON form is deterministic: the same results give the same bytes but for times.
type Report struct {
	SchemaVersion int                   `json:"schemaVersion"`
	SuiteVersion  string                `json:"suiteVersion"`
	Candidate     candidate.Description `json:"candidate"`
	Started       time.Time             `json:"started"`
	Seconds       float64               `json:"seconds"`
	Seed          int64                 `json:"seed"`
	// Catalogue is the digest of the requirements that the run judged by, see publications.Digest.
	Catalogue string `json:"catalogue,omitempty"`
	// Revision identifies the rules that the derived fields follow, which only the current revision can recompute.
	Revision int `json:"revision,omitempty"`
	// Submitter is who has the implementation judged.
	Submitter *Submitter `json:"submitter,omitempty"`
	// Verdict is the worst verdict over all MUST requirements, known deviations left aside, or one of InPart, AsExpected, Unlisted and NewFailure.
	Verdict result.Verdict `json:"verdict"`
	// StoredExitCode is the exit code of the run; see ExitCode.
	StoredExitCode *int `json:"exitCode,omitempty"`
	// RequireComplete says that the run may pass only if every selected MUST requirement was tested.
	RequireComplete bool `json:"requireComplete,omitempty"`
	// Objections say why the verdict is unknown although no MUST requirement is.
	Objections []verdict.Objection `json:"objections,omitempty"`
	// Outages counts how often the API server went down.
	Outages int `json:"outages,omitempty"`
	// ShardClusters identifies the existing cluster of each shard, in a merged report.
	ShardClusters []string `json:"shardClusters,omitempty"`
	// Selection is what the run was asked to judge; nil in reports of before it was recorded.
	Selection *Selection `json:"selection,omitempty"`
	Summary   Summary    `json:"summary"`
	// BehaviorVerdicts are the rows of the six behaviors.
	BehaviorVerdicts []BehaviorVerdict `json:"behaviors,omitempty"`
	// Profiles are the verdicts by profile, of those in which something was judged.
	Profiles     []ProfileVerdict     `json:"profiles,omitempty"`
	Requirements []RequirementVerdict `json:"requirements"`
	Checks       []CheckVerdict       `json:"checks"`
	// Roots are the requirements that failed and that no other failure explains, in the order of the entries; known deviations are left aside.
	Roots []Root `json:"roots,omitempty"`
	// TimeToConsistency is how long the data plane took to follow changes; nil if no check of traffic measured it.
	TimeToConsistency *TimeToConsistency `json:"timeToConsistency,omitempty"`
	// Interrupted is set when the run ended before every check had run; NotRun counts the missing ones.
	Interrupted bool `json:"interrupted,omitempty"`
	NotRun      int  `json:"notRun,omitempty"`
	// Parts are the invocations that gave the results on an existing cluster. Each resumption adds one.
	Parts []Invocation `json:"parts,omitempty"`
	// Missing are the claimed requirements with a check that has no result. Only a quick run repeats those of Selection.Unasked.
	Missing []spec.ID `json:"missing,omitempty"`
	// Ended are programs of what was judged that ended by themselves. What was seen after that says nothing, so the verdict is unknown at best.
	Ended []EndedProgram `json:"endedPrograms,omitempty"`
	// Programs are what the run started beside itself, those that took most processor time first; empty where the tier does not count.
	Programs []Program `json:"programs,omitempty"`
	// Residue is what is left of the run; nil where nobody looked, as after an interrupted run and on a cluster that was deleted after it.
	Residue *environment.Residue `json:"residue,omitempty"`
	// UnexpectedPasses are expectations whose checks ran and all passed: the list must be corrected.
	UnexpectedPasses []Expectation `json:"unexpectedPasses,omitempty"`
	// UnusedExpectations are the user's entries whose cases ran again and passed. They do not affect the verdict.
	UnusedExpectations []Expectation `json:"unusedExpectations,omitempty"`
	// Expectations are the list of known deviations, in the report of a shard only: whether all checks of one pass is decided over all shards.
	Expectations []Expectation `json:"expectations,omitempty"`
	// FailOnUnexpectedPass is the setting of that list, also in the report of a shard only.
	FailOnUnexpectedPass bool `json:"failOnUnexpectedPass,omitempty"`
	// ExpectationNotes describe known deviations that have expired, matched nothing, or are built in and passed. They do not affect the verdict.
	ExpectationNotes []string `json:"expectationNotes,omitempty"`
	// Skipped are the user's entries whose listed checks the run skipped, each with those checks.
	Skipped []Expectation `json:"skipped,omitempty"`
	earlierFields
}

// Submitter is who answers for an implementation.
type Submitter struct {
	Organization string `json:"organization"`
	Project      string `json:"project"`
	Version      string `json:"version"`
	URL          string `json:"url"`
	// Contact are addresses, or handles on the project's forge.
	Contact []string `json:"contact"`
	// Variant distinguishes configurations of one version, such as a mode or a storage backend.
	Variant string `json:"variant,omitempty"`
	// Notes are the submitter's own words for readers, such as how to repeat the run.
	Notes string `json:"notes,omitempty"`
}

// EndedProgram is a program that ended by itself while it should have run.
type EndedProgram struct {
	// Program names it by its place, such as proxy-node-1.
	Program string `json:"program"`
	// How says how it ended, with the last words of its log.
	How string `json:"how"`
	// Log is the path of its log, from the folder of the report on.
	Log string `json:"log,omitempty"`
}

// Program is a program that a run started, such as kube-apiserver.
type Program struct {
	Program string `json:"program"`
	// Processes is how often it was started.
	Processes int `json:"processes"`
	// ProcessorSeconds is what all of them took together, in user and system mode.
	ProcessorSeconds float64 `json:"processorSeconds"`
}

// Summary counts checks and requirements by verdict. KnownDeviations are among NonConformant.
type Summary struct {
	Checks       Counts `json:"checks"`
	Requirements Counts `json:"requirements"`
}

// Counts is a number per verdict.
type Counts struct {
	Conformant      int `json:"conformant"`
	NonConformant   int `json:"nonConformant"`
	KnownDeviations int `json:"knownDeviations"`
	// Blocked is 0, except in the stored form of earlier revisions.
	Blocked int `json:"blocked,omitempty"`
	Unknown int `json:"unknown"`
	// NotJudged is what binds the candidate and the run could not decide, or left out.
	NotJudged     int `json:"notJudged"`
	NotApplicable int `json:"notApplicable"`
}

func (c *Counts) add(v result.Verdict, known bool) {
	switch v {
	case result.Conformant:
		c.Conformant++
	case result.NonConformant:
		c.NonConformant++
		if known {
			c.KnownDeviations++
		}
	case result.Unknown:
		c.Unknown++
	case result.NotJudged:
		c.NotJudged++
	case result.NotApplicable:
		c.NotApplicable++
	}
}

// Decided is how many were judged: they are met, or are not.
func (c Counts) Decided() int { return c.Conformant + c.NonConformant }

// Binding is how many bind the candidate, whether they were judged or not.
func (c Counts) Binding() int { return c.Decided() + c.Unknown + c.NotJudged }

// RequirementVerdict is the worst verdict of the checks of one requirement.
type RequirementVerdict struct {
	ID             spec.ID          `json:"id"`
	Level          spec.Level       `json:"level"`
	Basis          provenance.Basis `json:"basis,omitempty"`
	Profile        spec.Profile     `json:"profile,omitempty"`
	Verdict        result.Verdict   `json:"verdict"`
	KnownDeviation bool             `json:"knownDeviation,omitempty"`
	Checks         int              `json:"checks"`
	// NotJudged is how many of the checks could not be decided by this run. The requirement is judged if another one was.
	NotJudged int `json:"notJudged,omitempty"`
	// OutOfScope means that it was not tested, and that every check that could test it is out of scope.
	OutOfScope bool `json:"outOfScope,omitempty"`
	// InPart means that nothing unexpected failed, but that evidence is missing which is in scope.
	InPart bool `json:"inPart,omitempty"`
	// BlockedBy are the failed requirements that probably caused this verdict. It is an annotation, and changes no verdict.
	BlockedBy []spec.ID `json:"blockedBy,omitempty"`
}

// CheckVerdict is the result of a check with the expectation that covers it.
type CheckVerdict struct {
	result.Result
	// KnownDeviation is set when the check is non-conformant and a published expectation says so.
	KnownDeviation *Expectation `json:"knownDeviation,omitempty"`
	// Excused has the known deviation of each failed requirement that has one, if the check failed several.
	Excused map[spec.ID]Expectation `json:"excused,omitempty"`
	// Covering has all known deviations that cover cases of the check, if there are several.
	Covering []Expectation `json:"covering,omitempty"`
	// OutOfScope says why the implementation does not owe what the check left untested; empty if it does.
	OutOfScope Exemption `json:"outOfScope,omitempty"`
	// BlockedBy has the probable causes of each failed or inconclusive outcome that another requirement's failure explains.
	BlockedBy map[spec.ID][]spec.ID `json:"blockedBy,omitempty"`
	// Effect is NonConformant or Unknown if the check keeps the run from passing.
	Effect result.Verdict `json:"effect,omitempty"`
	// Seed is set if the result comes from an earlier run, see MergeRuns.
	Seed int64 `json:"seed,omitempty"`
	// Traffic is set if the check needs nodes to send traffic.
	Traffic bool `json:"traffic,omitempty"`

	lacksFacts bool // the report does not say how its cases failed
	// storedName is set if the check was renamed when the report was read.
	storedName string
}

// Run is what Build needs to know of a run besides its results.
type Run struct {
	SuiteVersion string
	Candidate    candidate.Description
	Started      time.Time
	Duration     time.Duration
	Seed         int64
	Planned      int // how many results were to come
	Interrupted  bool
	Ended        []EndedProgram
	Programs     []Program
	Residue      *environment.Residue
	Expectations Expectations
	Selection    *Selection
	Submitter    *Submitter
	Parts        []Invocation
	// RequireComplete and Outages are those of Report.
	RequireComplete bool
	Outages         int
}

// Build makes the report of a run. The order of results does not matter.
func Build(run Run, results []result.Result) *Report { return build(spec.Default(), run, results) }

func build(catalogue *spec.Catalogue, run Run, results []result.Result) *Report {
	r := &Report{
		SchemaVersion: SchemaVersion, Revision: currentRevision, RequireComplete: run.RequireComplete, Outages: run.Outages, SuiteVersion: run.SuiteVersion, Candidate: run.Candidate, Started: run.Started.UTC(),
		Seconds: run.Duration.Seconds(), Seed: run.Seed, Catalogue: publications.Digest(), Submitter: run.Submitter, Selection: run.Selection, Interrupted: run.Interrupted, Ended: run.Ended, Programs: run.Programs, Residue: run.Residue, NotRun: max(0, run.Planned-len(results)),
	}
	r.Parts = countResults(run.Parts, len(results))
	r.addInvocationTimes()
	definitions := sync.OnceValue(catalogues.CurrentChecks)
	for _, result := range results {
		traffic := slices.ContainsFunc(definitions()[result.Check], func(d catalogues.Check) bool { return slices.Contains(d.Needs, spec.DataPlane) })
		r.Checks = append(r.Checks, CheckVerdict{Result: result, Traffic: traffic})
	}
	sortChecks(r.Checks)
	r.applyExpectations(&run) // before the scope, which depends on known deviations
	r.exemptChecks(definitions)
	r.noteMissing(catalogue, definitions)
	r.conclude(catalogue)
	r.TimeToConsistency = r.summarizeConsistency()
	return r
}

func sortChecks(checks []CheckVerdict) {
	slices.SortStableFunc(checks, func(a, b CheckVerdict) int {
		return cmp.Or(cmp.Compare(a.Suite, b.Suite), cmp.Compare(a.Check, b.Check), cmp.Compare(a.ServiceCIDR, b.ServiceCIDR))
	})
}

// failedAt names the failed requirements of the given levels, other than known deviations. Below MUST, a name includes the level.
func (r *Report) failedAt(levels ...spec.Level) (names []string) {
	for _, level := range levels {
		for _, v := range r.Requirements {
			switch {
			case v.Level != level || v.Verdict != result.NonConformant || v.KnownDeviation:
			case level == spec.Must:
				names = append(names, string(v.ID))
			default:
				names = append(names, fmt.Sprintf("%s (%s)", v.ID, level))
			}
		}
	}
	return names
}

// Exit codes of `conformance run`.
const (
	ExitConformant    = 0
	ExitNonConformant = 1
	ExitUnknown       = 2
	ExitUsage         = 64
	ExitHarness       = 70
)

// ExitCode is the exit code of a run with this report. It is 0 when every applicable MUST is conformant or a known
// deviation. It is 1 when one is not, or an expected failure passed. It is 2 when none is non-conformant but something
// is unknown, or a selected part of the run decided nothing.
func (r *Report) ExitCode() int {
	return ptr.Deref(r.StoredExitCode, r.Verdict.ExitCode())
}

// CutOff is how many checks the end of an interrupted run left without a verdict.
func (r *Report) CutOff() int {
	n := r.NotRun
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Verdict == result.Unknown && r.hasReason(c, verdict.Interrupted) {
			n++
		}
	}
	return n
}

// VerdictLine is the verdict in words.
func (r *Report) VerdictLine() string {
	return r.verdictLine(r.withScope(verbatim(r.verdictOnMusts())).String())
}

// verdictLine adds to a verdict what else a reader must know of the run.
func (r *Report) verdictLine(line string) string {
	if r.Selection.ofShard() {
		line += fmt.Sprintf("; shard %s", r.Selection.Shard)
	}
	if r.Selection != nil && r.Selection.Quick {
		line += "; " + r.Selection.shortRun().String()
	}
	if n := r.CutOff(); r.Interrupted {
		line += fmt.Sprintf("; interrupted, %s did not finish", counted(n, "check"))
	}
	if len(r.Ended) > 0 {
		line += fmt.Sprintf("; %s failed", r.Ended[0].Program)
	}
	if n := len(r.Ended) - 1; n > 0 {
		line += fmt.Sprintf(", and %d more", n)
	}
	if musts := r.failedAt(spec.Must); len(musts) > 0 {
		line += fmt.Sprintf("; %s failed: %s", counted(len(musts), "MUST requirement"), cmp.Or(r.firstBug(), shortList(musts, maxSummaryIDs)))
	} else if others := r.failedAt(spec.Should, spec.May); len(others) > 0 {
		line += "; also failed: " + shortList(others, maxSummaryIDs)
	}
	return visible(line)
}

func (r *Report) verdictOnMusts() string {
	but := ""
	switch n := r.Summary.Requirements.KnownDeviations; {
	case n == 1:
		but = " except for 1 known deviation"
	case r.Summary.Checks.KnownDeviations > 0:
		but = fmt.Sprintf(" except for %d known deviations", n)
	}
	return r.verdictWith(but)
}

// verdictWith is the verdict, with the words that follow "conformant".
func (r *Report) verdictWith(but string) string {
	switch r.Verdict {
	case result.Conformant:
		return "conformant" + but
	case InPart:
		return label(InPart) + but + ", " + r.judged() + " tested"
	case AsExpected:
		return fmt.Sprintf("no new failures, %d known from %s", len(r.knownFailures()), r.list())
	case NewFailure:
		return "new failures below MUST level"
	case Unlisted:
		return counted(len(r.UnexpectedPasses), "known deviation") + " did not occur: update the list"
	case result.NotApplicable:
		return "nothing was tested: no check applies"
	case result.NotJudged:
		return "nothing was tested: no applicable check can run in this environment"
	}
	return label(r.Verdict)
}

// Unexcused is how many are not met and are no known deviations.
func (c Counts) Unexcused() int { return c.NonConformant - c.KnownDeviations }
