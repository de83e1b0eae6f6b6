// Package runner runs the checks against a candidate, in this process or in parallel workers of the same binary, and
// collects the results.
package runner

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/formatter"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/contract/remote"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/glob"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Selection says which checks run and on what. It is plain data, so that it reaches parallel workers.
type Selection struct {
	// Suites are names of suites; empty selects all.
	Suites []string `json:"suites,omitempty"`
	// Focus are requirement IDs or check names, or globs on them; empty selects all.
	Focus []string `json:"focus,omitempty"`
	// Skip are requirement IDs or check names, or globs on them, that are left out of what Focus selects.
	Skip []string `json:"skip,omitempty"`
	// Done are results that another part of the run has, by check.DisplayName. They are left out.
	Done map[string]bool `json:"done,omitempty"`
	// MaxWait is the time that the candidate has to follow a change (see check.Bounded); 0 leaves that to each check.
	MaxWait time.Duration `json:"maxWait,omitempty"`
	// KeepFailed is that of check.Setup.
	KeepFailed bool `json:"keepFailed,omitempty"`
	// OnFailure is a shell command for check.Setup.OnFailure.
	OnFailure string `json:"onFailure,omitempty"`
	// ReportSteps is that of check.Setup.
	ReportSteps bool `json:"reportSteps,omitempty"`
	// Features are the features that the candidate claims; empty claims all.
	Features []string `json:"features,omitempty"`
	// Profiles are the profiles that the candidate claims; empty claims all.
	Profiles []spec.Profile `json:"profiles,omitempty"`
	// ClaimedSuites are the suites that are about the candidate, such as proxy of one that is a proxy; empty are all.
	ClaimedSuites []string `json:"claimedSuites,omitempty"`
	// ServiceCIDRs replace the ranges of the checks that run on any range.
	ServiceCIDRs []string `json:"serviceCIDRs,omitempty"`
	// Sharing selects checks by what they need of a cluster whose range is the only one of ServiceCIDRs; empty selects all.
	Sharing []harness.Sharing `json:"sharing,omitempty"`
	// Elsewhere are ranges of other clusters that share the work: what has such a range for itself runs there.
	Elsewhere []string `json:"elsewhere,omitempty"`
	// OtherRanges also runs checks that Focus selects and that name other ranges than ServiceCIDRs.
	OtherRanges bool `json:"otherRanges,omitempty"`
	// Slow includes slow checks.
	Slow bool `json:"slow,omitempty"`
	// Essential is that of check.Setup.
	Essential bool `json:"essential,omitempty"`
	// Smoke says that only the first pass runs; see check.Setup.
	Smoke bool `json:"smoke,omitempty"`
	// Explore selects the checks that search at random, and is how long each searches. Replay is that of check.Setup.
	Explore time.Duration    `json:"explore,omitempty"`
	Replay  []search.Finding `json:"replay,omitempty"`
	// Shard selects, of the checks that the rest selects, those of one shard; the zero value selects all.
	Shard environment.Shard `json:"shard,omitzero"`
	// Beside says that the other shards may be at work on the same candidate.
	Beside bool `json:"beside,omitempty"`
	// Priorities are those of check.Setup.
	Priorities map[string]int `json:"priorities,omitempty"`
	// KnownBugs is that of check.Setup.
	KnownBugs []bug.Known `json:"knownBugs,omitempty"`
}

// Options are what a run needs.
type Options struct {
	Selection
	Candidate candidate.Candidate
	// Parallel is the number of worker processes; 1 runs the checks in this process.
	Parallel int
	// Replica, if set, says that Candidate lives in this process and that other processes can build their own from this
	// value (WorkOnReplica). Parallel then counts this process too.
	Replica any
	// Leaked receives what the checks left in each replica. It is required with a Replica.
	Leaked func(environment.Residue)
	// Outlives says that the candidate is there when this process has ended, so that interrupted workers clean up.
	Outlives bool
	// RunID distinguishes the objects of this run; empty makes one.
	RunID string
	// Seed makes random choices repeatable.
	Seed int64
	// Version is the version of the suite.
	Version string
	// Requests is how many of its requests each result tells (check.Setup); for runs in this process.
	Requests int
	// SecondAttempt runs checks a second time that the environment left unknown by what may pass, see secondAttempt. It needs a binary that is a worker (Work).
	SecondAttempt bool
	// Attempts are those that an earlier part of the run has made, by check.DisplayName.
	Attempts map[string][]verdict.Attempt
	// First are checks, by check.DisplayName, that finish before any other starts. It needs a binary that is a worker (Work).
	First []string
	// Failed is that of check.Setup. If it is set, the checks also share what they find out.
	Failed  func() []spec.ID
	lessons *lessons
	// OnFailureOutput receives the output of Selection.OnFailure in place of standard error. It must be safe for concurrent use.
	OnFailureOutput io.Writer
	// Sink receives the events of the run, one at a time.
	Sink result.Sink
	// Supervisor, if set, lets the run survive the crash of a shared component. It needs a binary that is a worker (Work).
	Supervisor Supervisor
	// Unexplained receives each crash that no single check reproduces. It is required with a Supervisor.
	Unexplained func(error)

	batch batch
	round int
}

// Searches reports whether the checks that search at random run, in place of all others.
func (s *Selection) Searches() bool { return s.Explore > 0 || len(s.Replay) > 0 }

// Claims reports whether an optional feature is claimed.
func (s *Selection) Claims(feature string) bool {
	return s.claim().Allows(feature, spec.Default())
}

func (s *Selection) claim() *verdict.Claim {
	return &verdict.Claim{Profiles: s.Profiles, Features: s.Features}
}

// Claimed are the requirements that the candidate claims and that a check decides.
func (s *Selection) Claimed(declarations []harness.Declaration) map[spec.ID]bool {
	claimed := map[spec.ID]bool{}
	for _, d := range declarations {
		if len(s.ClaimedSuites) > 0 && !slices.Contains(s.ClaimedSuites, d.Suite) {
			continue
		}
		for _, id := range d.Requirements {
			if s.claim().Includes(spec.Default().Get(id)) {
				claimed[id] = true
			}
		}
	}
	return claimed
}

// Unasked are the requirements that the candidate claims and of which this selection has no check run, sorted. What the other shards judge is not among them.
func (s *Selection) Unasked(declarations []harness.Declaration) (ids []spec.ID) {
	asked := map[spec.ID]bool{}
	for _, d := range declarations {
		if !s.Selects(d) || d.OtherRanges {
			continue
		}
		for _, id := range d.Requirements {
			asked[id] = true
		}
	}
	for id := range s.Claimed(declarations) {
		if !asked[id] {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// These keep Validate fast, because it compares each pattern with every check.
const (
	longestPattern = 1000
	mostProblems   = 10
)

// Validate finds names in the selection that mean nothing. declarations are all checks.
func (s *Selection) Validate(declarations []harness.Declaration) error {
	var problems []error
	suites, features := map[string]bool{}, map[string]bool{}
	for _, d := range declarations {
		suites[d.Suite] = true
	}
	for _, r := range spec.Default().Requirements {
		features[r.Feature] = true
	}
	for _, name := range slices.Concat(s.Suites, s.ClaimedSuites) {
		if !suites[name] {
			problems = append(problems, fmt.Errorf("unknown suite %q; valid suites: %s", name, sortedKeys(suites)))
		}
	}
	for _, name := range s.Features {
		if !features[name] {
			problems = append(problems, fmt.Errorf("unknown feature %q; valid features: %s", name, sortedKeys(features)))
		}
	}
	for _, name := range s.Profiles {
		if all := spec.Default().ClaimableProfiles(); !slices.Contains(all, name) {
			problems = append(problems, fmt.Errorf("unknown profile %q; valid profiles: %s", name, plaintext.List(all)))
		}
	}
	for _, f := range slices.Concat(s.Focus, s.Skip) {
		if len(f) > longestPattern {
			return fmt.Errorf("the pattern %.40q... is longer than the limit of %d bytes", f, longestPattern)
		}
		if len(problems) >= mostProblems {
			break
		}
		matches := glob.Compile(f)
		known := slices.ContainsFunc(spec.Default().Requirements, func(r spec.Requirement) bool { return matches(string(r.ID)) }) ||
			slices.ContainsFunc(declarations, func(d harness.Declaration) bool { return matches(d.Name) })
		if !known && sixbehaviors.Named(f) == nil {
			problems = append(problems, fmt.Errorf("no requirement and no check matches %q%s; `conformance list` shows them", f, meant(f)))
		}
	}
	if len(problems) == 0 && s.Shard.Of > 0 {
		if n := s.Divided(declarations); s.Shard.Of > n {
			problems = append(problems, fmt.Errorf("shard %s: there are more shards than selected checks (%d); use fewer shards", s.Shard, n))
		}
	}
	return errors.Join(problems...)
}

func sortedKeys(m map[string]bool) string { return strings.Join(slices.Sorted(maps.Keys(m)), ", ") }

// Selects reports whether the suites, Focus and Skip admit a check. Unlike Plan, it ignores the Service CIDRs and the shard.
func (s *Selection) Selects(d harness.Declaration) bool {
	for _, suites := range [][]string{s.Suites, s.ClaimedSuites} {
		if len(suites) > 0 && !slices.Contains(suites, d.Suite) {
			return false
		}
	}
	return (len(s.Focus) == 0 || matchAny(s.Focus, d, d.CanFail())) && !matchAny(s.Skip, d, d.Requirements)
}

// matchAny reports whether one of the patterns matches the check's name, a behavior that it tests, or one of the requirements.
func matchAny(patterns []string, d harness.Declaration, requirements []spec.ID) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		if strings.Contains(p, ":") && !strings.Contains(p, "*") && !strings.Contains(p, "?") { // --quick selects hundreds of checks by name
			return p == d.Name
		}
		if checkid.JUnitName(d.Name) == p {
			return true // its name in JUnit, which it keeps when it moves to another requirement
		}
		if b := sixbehaviors.Named(p); b != nil {
			return slices.ContainsFunc(requirements, b.Includes)
		}
		matches := glob.Compile(p)
		return matches(d.Name) || slices.ContainsFunc(requirements, func(id spec.ID) bool { return matches(string(id)) })
	})
}

func (s *Selection) setup(c candidate.Candidate, sink result.Sink, runID, version string) harness.Setup {
	setup := harness.Setup{
		Candidate: c, Sink: sink, ServiceCIDRs: s.ServiceCIDRs, OnlyServiceCIDRs: len(s.Focus) > 0 && len(s.ServiceCIDRs) > 0 && !s.OtherRanges, Slow: s.Slow,
		Select: s.Selects, MaxWait: s.MaxWait, Features: s.Features, Profiles: spec.ExpandProfiles(s.Profiles),
		RunID: runID, Version: version, KnownBugs: s.KnownBugs, KeepFailed: s.KeepFailed,
	}
	setup.Priorities, setup.Essential, setup.Smoke, setup.ReportSteps = s.Priorities, s.Essential, s.Smoke, s.ReportSteps
	setup.Explore, setup.Replay, setup.Focused = s.Explore, s.Replay, len(s.Focus) > 0
	if len(s.Sharing)+len(s.Elsewhere)+len(s.Done) > 0 {
		setup.SelectRange = func(d harness.Declaration, serviceCIDR string) bool {
			if s.Done[result.DisplayName(d.Name, serviceCIDR)] || slices.Contains(s.Elsewhere, serviceCIDR) && d.SharingOn(serviceCIDR, serviceCIDR) == harness.OwnRange {
				return false
			}
			return len(s.Sharing) == 0 || slices.Contains(s.Sharing, d.SharingOn(serviceCIDR, strings.Join(s.ServiceCIDRs, "")))
		}
	}
	if s.Shard.Of > 0 {
		elsewhere := s.elsewhere(setup)
		setup.Select = func(d harness.Declaration) bool { return s.Selects(d) && !elsewhere[d.Name] }
		if s.Beside {
			setup.Beside = s.Shard
		}
	}
	return setup
}

// Plan returns every check with how often this selection runs it.
func (s *Selection) Plan() harness.Plan {
	setup := s.setup(nil, nil, "", "")
	return setup.Plan()
}

// Each is check.Setup.Each for this selection.
func (s *Selection) Each() iter.Seq2[*harness.Declaration, string] {
	setup := s.setup(nil, nil, "", "")
	return setup.Each()
}

// Forecast is check.Setup.Forecast for this selection.
func (s *Selection) Forecast(what *candidate.Description) []result.Result {
	setup := s.setup(nil, nil, "", "")
	return setup.Forecast(what)
}

// Runnable returns the selected checks whose declared needs a candidate meets.
func (s *Selection) Runnable(what *candidate.Description) harness.Plan {
	setup := s.setup(nil, nil, "", "")
	return slices.DeleteFunc(setup.Plan().Selected(), func(d harness.Declaration) bool { return !setup.CanRun(&d, what) || needsOtherRanges(&d, what) })
}

// needsOtherRanges reports whether a check is about a range that a cluster neither has nor can start an API server for.
func needsOtherRanges(d *harness.Declaration, what *candidate.Description) bool {
	if what.Shared == nil || what.Has(spec.ChosenServiceCIDR) {
		return false
	}
	fixed, nodePorts := d.Ranges()
	if !fixed {
		return !what.Shared.Meant("", nodePorts)
	}
	return !slices.ContainsFunc(d.ServiceCIDRs, func(cidr string) bool { return what.Shared.Meant(cidr, nodePorts) })
}

// Plan returns how many results a run with this selection will give, and configures package check for it, so that
// check.Declarations lists its checks. Selection.Plan returns the same without that side effect.
func Plan(s Selection) int {
	harness.Configure(s.setup(nil, nil, "", ""))
	return harness.Plan(harness.Preview()).Runs()
}

// Run runs the selected checks and returns when all have run, or at most EndsWithin after the context ends.
// The error tells that the harness broke, never that a check failed. It may be called once per process.
func Run(ctx context.Context, o Options) error {
	silence()
	if o.RunID == "" {
		o.RunID = NewRunID()
	}
	o.lessons = &lessons{}
	open := &gate{sink: o.Sink}
	o.Sink = open.pass
	defer open.close()
	first := &attempts{sink: open.pass, earlier: o.Attempts}
	if o.SecondAttempt {
		o.Sink = first.pass
		defer first.settle()
	}
	ended := make(chan error, 1)
	go func() {
		began := time.Now()
		err := runInOrder(ctx, o)
		if o.Explore > 0 { // a second attempt of a search gets the time that is left
			o.Explore = max(1, o.Explore-time.Since(began))
		}
		if err == nil {
			err = repeatHeld(ctx, o, first)
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(EndsWithin): // a check that does not heed its context is left to itself
		return nil
	}
}

// repeatHeld runs the checks again whose results are held back.
func repeatHeld(ctx context.Context, o Options, held *attempts) error {
	workers := o.Parallel
	o.round = repeatRound
	for batches := held.next(); len(batches) > 0; batches = held.next() {
		for _, names := range batches {
			if ctx.Err() != nil || held.harmful(names[0]) {
				continue
			}
			o.batch.Only, o.round, o.Parallel = names, o.round+1, min(workers, len(names))
			err := runParallel(ctx, o)
			if o.Supervisor != nil && o.Supervisor.Crashed() != nil {
				o.Unexplained(o.Supervisor.Crashed())
				return err
			}
			if err != nil {
				return err
			}
		}
		workers = max(1, workers/2) // the checks themselves may have overloaded the machine
	}
	return nil
}

// repeatRound keeps the namespaces of repeated checks apart from those of the rounds before them.
const repeatRound = 99

// runInOrder runs Options.First, then the rest. Priorities would not do: Ginkgo runs serial specs last.
func runInOrder(ctx context.Context, o Options) error {
	if len(o.First) == 0 {
		return runSupervised(ctx, o)
	}
	first, rest := o, o
	first.Done, rest.Done = map[string]bool{}, map[string]bool{}
	for d, cidr := range o.Each() {
		name := result.DisplayName(d.Name, cidr)
		rest.Done[name] = slices.Contains(o.First, name)
		first.Done[name] = !rest.Done[name]
	}
	maps.Copy(first.Done, o.Done)
	maps.Copy(rest.Done, o.Done)
	first.Parallel, rest.round = min(o.Parallel, len(o.First)), repeatRound/2
	if err := runSupervised(ctx, first); err != nil || ctx.Err() != nil {
		return err
	}
	return runSupervised(ctx, rest)
}

// runSupervised is runAll that continues after a crash, if there is a Supervisor.
func runSupervised(ctx context.Context, o Options) error {
	if o.Supervisor == nil {
		return runAll(ctx, o)
	}
	s := supervision{Options: o, execute: func(ctx context.Context, b batch, sink result.Sink) error {
		open := &gate{sink: sink}
		defer open.close()
		next := o
		next.Sink, next.batch = open.pass, b
		if len(b.Only) > 0 {
			next.Parallel = min(o.Parallel, len(b.Only))
		}
		o.round++
		return runAll(ctx, next)
	}}
	return s.run(ctx)
}

// runAll runs the selected checks once.
func runAll(ctx context.Context, o Options) error {
	switch {
	case o.Parallel > 1 && o.round == 0 && o.Replica != nil:
		return runReplicated(ctx, o)
	case o.Parallel > 1 || o.round > 0: // Ginkgo runs once per process
		return runParallel(ctx, o)
	}
	runHere(ctx, &o, nil)
	return nil
}

// runHere runs checks in this process: those that take accepts, or all if it is nil.
func runHere(ctx context.Context, o *Options, take func() bool) {
	suite, reporter := ginkgo.GinkgoConfiguration()
	configure(&suite, o.Seed)
	setup := o.setup(o.Candidate, o.Sink, o.RunID, o.Version)
	setup.Context, setup.Requests, setup.Take, setup.Failed = ctx, o.Requests, take, o.Failed
	if o.Failed != nil {
		setup.Share = o.lessons.share
	}
	if o.OnFailure != "" {
		setup.OnFailure = o.runOnFailure
	}
	harness.RunConfigured(&noTest{}, setup, suite, reporter)
}

// Bounds on what happens after a run was ended. Workers that have not finished the cleanup end, and then Run returns,
// whatever else goes on. What they could not remove is left to the caller.
const (
	workerEndsWithin = 4 * time.Second
	EndsWithin       = 6 * time.Second
)

// NewRunID makes what distinguishes the objects of a run.
func NewRunID() string { return strings.ToLower(rand.Text()[:6]) }

// gate passes events on until it is closed.
type gate struct {
	mu     sync.Mutex
	closed bool
	sink   result.Sink
}

func (g *gate) pass(e result.Event) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed && g.sink != nil {
		g.sink(e)
	}
}

func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
}

func configure(suite *types.SuiteConfig, seed int64) {
	suite.RandomSeed = seed
	suite.Timeout = 0
}

// noTest stands in for *testing.T: a failed suite is no failure of the harness.
type noTest struct{}

func (*noTest) Fail() {}

// silence keeps Ginkgo's own report off the screen: the run's report is ours.
func silence() {
	formatter.ColorableStdOut = io.Discard
	formatter.ColorableStdErr = io.Discard
}

// settings reach every worker.
type settings struct {
	Selection Selection `json:"selection"`
	RunID     string    `json:"runID"`
	Version   string    `json:"version"`
	Outlives  bool      `json:"outlives,omitempty"`
	Batch     batch     `json:"batch,omitzero"`
	Round     int       `json:"round,omitempty"`
	// AskFailed says that Options.Failed is set.
	AskFailed bool `json:"askFailed,omitempty"`
	failed    func() []spec.ID
	lessons   *lessons
	onFailure func(context.Context, remote.FailedCheck) string
}

// OnFailure answers remote.Client.OnFailure.
func (s settings) OnFailure(ctx context.Context, c remote.FailedCheck) string {
	return s.onFailure(ctx, c)
}

// Failed answers remote.Client.Failed.
func (s settings) Failed() []spec.ID { return s.failed() }

func decodeEvent(raw json.RawMessage, sink result.Sink) {
	var e result.Event
	if err := json.Unmarshal(raw, &e); err == nil && sink != nil {
		sink(e)
	}
}
