package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Selection records what a run was asked to test, and which list of known deviations it used.
type Selection struct {
	Suites       []string       `json:"suites,omitempty"`
	Focus        []string       `json:"focus,omitempty"`
	Skip         []string       `json:"skip,omitempty"`
	ServiceCIDRs []string       `json:"serviceCIDRs,omitempty"`
	Profiles     []spec.Profile `json:"profiles,omitempty"`
	Features     []string       `json:"features,omitempty"`
	// ClaimedSuites are the suites that the implementation claims to pass. Empty means all.
	ClaimedSuites []string `json:"claimedSuites,omitempty"`
	Slow          bool     `json:"slow,omitempty"`
	// Quick is set if the run was limited to the checks that --quick selects.
	Quick bool `json:"quick,omitempty"`
	// Smoke is set if the run stopped after one round of the --quick checks.
	Smoke bool `json:"smoke,omitempty"`
	// ExploreSeconds is how long the run tested random sequences of operations (--explore) instead of running the regular checks.
	ExploreSeconds float64 `json:"exploreSeconds,omitempty"`
	// Replay lists the paths of --replay. ReportDir is where a search saved its findings.
	Replay    []string `json:"replay,omitempty"`
	ReportDir string   `json:"reportDir,omitempty"`
	// Findings are those of Replay. The run cannot pass unless it has replayed each.
	Findings []search.Given `json:"findings,omitempty"`
	// WithoutPods is set if the user told the run to start no pods, and so to test no traffic.
	WithoutPods bool `json:"withoutPods,omitempty"`
	// OfOneCluster is set in the report of one of a run's clusters, which Merge combines with the others.
	OfOneCluster bool `json:"ofOneCluster,omitempty"`
	// Shard is set if this is one shard of a run. MergeShards combines the shards.
	Shard *Shard `json:"shard,omitempty"`
	// RerunOf is the start time of the report that --rerun named.
	RerunOf time.Time `json:"rerunOf,omitzero"`
	// MergedRuns is the number of runs in a report from MergeRuns.
	MergedRuns int `json:"mergedRuns,omitempty"`
	// MaxWaitSeconds overrides how long the implementation may take to apply a change. 0 means each assertion's default.
	MaxWaitSeconds float64 `json:"maxWaitSeconds,omitempty"`
	// Expectations is the list of known deviations: "published", "none", or the file that was named.
	Expectations string `json:"expectations"`
	// ExpectationsDigest is a hash of the expectations file, and BaselineSeed is the seed that the file records, if any.
	ExpectationsDigest string `json:"expectationsDigest,omitempty"`
	BaselineSeed       int64  `json:"baselineSeed,omitempty"`
	// BaselineWithout is Expectations.Without of that file.
	BaselineWithout bug.Set `json:"baselineWithout,omitempty"`
	// EveryLevel is set if a failure of any level fails the run, as it does with an expectations file.
	EveryLevel bool `json:"everyLevel,omitempty"`
	// RunListed is set if the checks that the file lists were run instead of skipped.
	RunListed bool `json:"runListed,omitempty"`
	// Arguments are the command-line arguments.
	Arguments []string `json:"arguments,omitempty"`
	// RerunFlags are the flags with which `run` tests the same implementation in the same way.
	RerunFlags []string `json:"rerunFlags,omitempty"`
	// JUnitProperties are the user's own properties for the JUnit file, as KEY=VALUE.
	JUnitProperties []string `json:"junitProperties,omitempty"`
	// LeftOut lists the requirements with checks that were skipped because they need a Service CIDR that the run did not select.
	LeftOut []spec.ID `json:"leftOut,omitempty"`
	// Unasked lists the claimed requirements for which no check was selected.
	Unasked []spec.ID `json:"unasked,omitempty"`
	// Claimed is the number of claimed requirements that have a check.
	Claimed int `json:"claimed"`
	earlierSelectionFields
}

// Shard identifies one shard of a run.
type Shard struct {
	environment.Shard
	// Checks is how many checks all shards have together.
	Checks int `json:"checks"`
	// Plan is a digest of how clusters and checks were divided. It is set if each shard creates only the clusters that it needs.
	Plan string `json:"plan,omitempty"`
}

// Partial reports whether the selection omits something that the implementation claims to support, or the report is merged from several runs.
func (s *Selection) Partial() bool {
	return len(s.Suites) > 0 || len(s.Focus) > 0 || len(s.Skip) > 0 || len(s.LeftOut) > 0 || s.Shard != nil || s.Quick || s.MergedRuns > 0 || s.Searches()
}

// names reports whether the selection explicitly claims the given profile or feature, rather than including it by default.
func (s *Selection) names(name string) bool {
	return s != nil && (slices.Contains(s.Profiles, spec.Profile(name)) || slices.Contains(s.Features, name))
}

// Covers reports whether the claimed suites and features include every requirement of a profile.
func (s *Selection) Covers(p spec.Profile) bool { return s.covers(spec.Default(), p) }

func (s *Selection) covers(catalogue *spec.Catalogue, p spec.Profile) bool {
	profiles := spec.ExpandProfiles([]spec.Profile{p})
	return s == nil || !slices.ContainsFunc(catalogue.Requirements, func(q spec.Requirement) bool {
		return slices.Contains(profiles, q.Profile) && q.Level != spec.Info &&
			(len(s.Features) > 0 && !slices.Contains(s.Features, q.Feature) || len(s.ClaimedSuites) > 0 && !slices.Contains(s.ClaimedSuites, string(q.Area)))
	})
}

// checkSameExpectations returns an error unless two runs had the same known deviations. Earlier releases recorded only the file's name.
func (s *Selection) checkSameExpectations(other *Selection) error {
	switch byContent := s.ExpectationsDigest != "" && other.ExpectationsDigest != ""; {
	case byContent && s.ExpectationsDigest != other.ExpectationsDigest:
		return fmt.Errorf("the expectations files had different content: %q in the first and %q in the second", s.Expectations, other.Expectations)
	case !byContent && s.Expectations != other.Expectations:
		return fmt.Errorf("selection.expectations is %q in the first and %q in the second", s.Expectations, other.Expectations)
	}
	return nil
}

func (s *Selection) failsOnEveryLevel() bool { return s != nil && s.EveryLevel }

func (s *Selection) ofShard() bool { return s != nil && s.Shard != nil }

// Verdicts that only a run or a group of requirements can have. Each replaces "conformant" where that would overstate the result.
const (
	// InPart is the verdict of a run that tested only some of the claimed requirements, and passed those.
	InPart = verdict.InPart
	// AsExpected is the verdict of a run whose failures are all known deviations, at least one of them from the user's expectations file.
	AsExpected = verdict.AsExpected
	// Unlisted is the verdict of a run in which a known deviation did not occur, so its entry must be removed from the expectations file.
	Unlisted = verdict.UnexpectedPass
	// NewFailure is the verdict of a run with an expectations file in which a SHOULD or MAY failed that no entry accepts, and no such MUST.
	NewFailure = verdict.NewFailure
)

// list returns the display name of the list of known deviations that the run used.
func (r *Report) list() string {
	if r.Selection == nil {
		return "a custom list"
	}
	return r.Selection.Expectations
}

// judged returns how many requirements were tested, as a phrase such as "5 of 7 requirements".
func (r *Report) judged() string {
	n := r.Summary.Requirements
	return words.Say("judged-count-of", n.Decided(), n.Binding()).String()
}

func (s *Selection) shortRun() words.Phrase {
	if s.Smoke {
		return words.Say("smoke")
	}
	return words.Say("quick")
}
