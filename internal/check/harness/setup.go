package harness

import (
	"context"
	"errors"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Setup is everything that a run needs to know before its checks are declared.
type Setup struct {
	// Candidate is what is under test.
	Candidate candidate.Candidate
	// Sink receives every result; nil drops them (the Ginkgo report still tells passed from failed).
	Sink result.Sink
	// ReportSteps also sends it events with a Step.
	ReportSteps bool
	// ServiceCIDRs, if set, replace the ranges of every check that can be run on any range. An entry is one range or
	// two joined by a comma (dual stack).
	ServiceCIDRs []string
	// OnlyServiceCIDRs leaves out checks that name other ranges and cannot be run on these: of an example of the documents, or of both families.
	OnlyServiceCIDRs bool
	// Slow includes checks that take long (filling a /16).
	Slow bool
	// Essential limits Slow to what decides a MUST: no slow check of a SHOULD or a MAY, and no larger samples.
	Essential bool
	// Smoke asks for small samples, even where no other check makes up for them.
	Smoke bool
	// Explore, if it is set, selects the checks with the option Exploring in place of all others, and is how long each searches.
	Explore time.Duration
	// Replay has the same effect, and lists the findings that the searches run first.
	Replay []search.Finding
	// Select decides which checks run; nil selects all.
	Select func(Declaration) bool
	// SelectRange decides on which of its ranges a selected check runs, "" being that of a check without; nil selects all.
	SelectRange func(d Declaration, serviceCIDR string) bool
	// Take is asked before each selected check starts, and says whether this process runs it. nil runs all.
	Take func() bool
	// Round counts how often the workers were restarted. It keeps the namespaces of each round apart.
	Round int
	// Priorities, by DisplayName, replace the default order of the checks. The highest starts first.
	Priorities map[string]int
	// KnownBugs are the known deviations that are in force.
	KnownBugs []bug.Known
	// Failed returns the requirements that the run has failed so far, without an excuse. A further failure of one is not
	// shrunk. Nil gives every failure the same. Checks call it from any goroutine.
	Failed func() []spec.ID
	// Share adds to what the checks of the run have found out, and returns it all. Nil shares nothing. Its Go type is not a stable API.
	Share func(add Lessons) Lessons
	// Focused says that the user chose the checks, and so would rather wait for a fully shrunk failure.
	Focused bool
	// Context ends the run: no further check begins, and the one that runs is interrupted; nil never does.
	Context context.Context
	// MaxWait is the time that the candidate has to follow a change (see check.Bounded); 0 leaves that to each check.
	MaxWait time.Duration
	// KeepFailed gives each check a namespace of its own, which stays if the check fails.
	KeepFailed bool
	// OnFailure, if set, is called once for a check that fails, while its objects exist. What it returns becomes evidence.
	OnFailure func(ctx context.Context, check, namespace string, access candidate.Access) string
	// Features are the features that the candidate claims; nil claims all.
	Features []string
	// Profiles are the profiles that the candidate claims, of which optional features are a part; nil claims all.
	Profiles []spec.Profile
	// RunID distinguishes the objects of this run, a DNS label of at most 10 characters; empty makes one.
	RunID string
	// Version is the version of the suite, for the User-Agent.
	Version string
	// Requests is how many of its last requests each result tells; 0 tells a few of a failure only.
	Requests int
	// Beside is set where other shards of the run may be at work on the same candidate. Numbers that checks name are
	// then divided among the shards.
	Beside environment.Shard

	Admission *environment.Admission // of the candidate
	Unserved  []string               // see candidate.Description.Unserved
	learned   *Memory
}

// Memory is what the checks of one run and one worker process tell later ones.
type Memory struct {
	// UnservedPaths says whether the host network reaches no Service, once a check has found out.
	UnservedPaths sync.Map
	// Violations has the violations of API invariants that have been reported.
	Violations sync.Map
	// GivenIPs has the cluster IPs that checks were given to request.
	GivenIPs sync.Map
	// Draws has the position in each sequence of node ports or cluster IPs, unless Setup.Share keeps it.
	Draws Counters
}

// Lessons are what a check has found out that spares the checks of other workers a wait.
type Lessons struct {
	// Sequence names a sequence of node ports or cluster IPs to advance. Setup.Share then returns only its Position.
	Sequence string
	Position int
	// Triggers are the smallest settings known to cause each failure.
	Triggers []verdict.Trigger
}

// Counters counts by name. The zero value is ready, and safe for concurrent use.
type Counters struct{ byName sync.Map }

// Next increments the named counter, and returns it.
func (c *Counters) Next(name string) int {
	counter, _ := c.byName.LoadOrStore(name, &atomic.Int64{})
	return int(counter.(*atomic.Int64).Add(1))
}

// Learned returns the memory of the active run.
func Learned() *Memory { return Active.learned }

var (
	// inTurn are the runs of this process, one after another.
	inTurn = make([]Setup, 1)
	// Active is the run whose checks are running, or are being declared.
	Active = Setup{}
)

// Ended reports whether the run has.
func Ended() bool { return Active.Context != nil && Active.Context.Err() != nil }

// ErrRunEnded is why the context of a check ended that the end of the run cut off.
var ErrRunEnded = errors.New("the run has ended")

// EndingWithRun is a context of a check that ends with the run, too. Cleaning up has other contexts.
func EndingWithRun(node context.Context) (ctx context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(node)
	if Active.Context == nil {
		return ctx, func() { cancel(nil) }
	}
	stop := context.AfterFunc(Active.Context, func() { cancel(ErrRunEnded) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// OnVirtualClock reports whether the implementation is simulated, so that waiting takes no real time.
func OnVirtualClock() bool {
	if Active.Candidate == nil {
		return false
	}
	what := Active.Candidate.Describe()
	return what.Simulated()
}

// ConvergenceBound is how long a data plane may take to apply a change. An idle machine needs a fraction of a second;
// the margin keeps a loaded machine from failing a check.
const ConvergenceBound = 30 * time.Second

// Patiently is a bound on the time that a candidate may take, for this one.
func Patiently(bound time.Duration) time.Duration {
	if Active.Candidate == nil {
		return bound
	}
	return bound * time.Duration(max(1, Active.Candidate.Describe().Patience))
}

// Bounded applies Setup.MaxWait, if it is set, to a wait. It replaces a wait of ConvergenceBound or more. A shorter
// wait is a limit of the requirement or a first try, so it is never lengthened.
func Bounded(within time.Duration) time.Duration {
	if Active.MaxWait > 0 && (within > Active.MaxWait || within >= Patiently(ConvergenceBound)) {
		return Active.MaxWait
	}
	return within
}

// ShrinkTime returns how long one check may spend on shrinking its failures, at most full. It gets a minute where other checks wait for
// its worker. A focused run, such as the printed rerun, and a search shrink fully.
func ShrinkTime(full time.Duration) time.Duration {
	if Active.Focused || Active.Explore > 0 || OnVirtualClock() {
		return full
	}
	return min(full, time.Minute)
}

// Seeded returns a source of random numbers that depends only on the run's seed and the text.
func Seeded(text string) *rand.Rand {
	hash := fnv.New64a()
	hash.Write([]byte(text))
	return rand.New(rand.NewPCG(uint64(ginkgo.GinkgoRandomSeed()), hash.Sum64()))
}
