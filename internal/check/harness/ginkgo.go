package harness

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/internal/result"
)

// Body runs a check on a Service CIDR, which is "" if the check names none.
type Body func(ctx ginkgo.SpecContext, d *Declaration, cidr string)

// Register declares a check in every run of this process. After each spec, conclude gets Ginkgo's report of it.
func Register(d Declaration, body Body, conclude func(ginkgo.SpecReport)) {
	declared.building, afterEach = append(declared.building, d), conclude
	for i := range inTurn {
		Active = inTurn[i]
		d.declare(i, body)
	}
	Active = inTurn[0]
}

var afterEach = func(ginkgo.SpecReport) {}

// declare adds a Ginkgo spec for each Service CIDR on which the run of this turn selects the check.
func (d Declaration) declare(turn int, body Body) {
	cidrs, _ := Active.cidrsOf(&d)
	if len(cidrs) == 0 {
		return
	}
	d.Timeout = Active.timeoutOf(&d)
	d.Exclusive = d.Exclusive && !d.sharesInstead(Active.Candidate)
	labels := ginkgo.Label(d.Suite)
	for _, id := range d.Requirements {
		labels = append(labels, string(id))
	}
	for _, cidr := range cidrs {
		full := result.DisplayName(d.Name, cidr)
		decorators := []any{labels, ginkgo.NodeTimeout(leaseTimeout + d.Timeout)}
		if d.Alone || d.hasShared(cidr) || d.aloneHere() {
			decorators = append(decorators, ginkgo.Serial)
		}
		switch {
		case len(inTurn) > 1 || Active.Priorities != nil:
			decorators = append(decorators, ginkgo.SpecPriority(Active.Priorities[full]-turn<<16))
		case d.Traffic && d.IsExpectedToFail():
			decorators = append(decorators, ginkgo.SpecPriority(2))
		case d.Long || d.Slow && Active.Slow:
			decorators = append(decorators, ginkgo.SpecPriority(1))
		}
		ginkgo.It(full, append(decorators, func(ctx ginkgo.SpecContext) {
			Active = inTurn[turn]
			body(ctx, &d, cidr)
		})...)
	}
}

// leaseTimeout bounds how long a check waits for what it leases, before its own time begins: another check may have it for itself.
const leaseTimeout = 30 * time.Minute

// Run judges the candidate with every check of the suites that the calling program imports. It reports whether all of
// them are conformant or not applicable. It may be called once per process, from a `go test` function or a program; a
// second call fails and says why.
func Run(t ginkgo.GinkgoTestingT, s Setup) bool {
	suite, reporter := ginkgo.GinkgoConfiguration()
	return RunConfigured(t, s, suite, reporter)
}

// RunConfigured is Run with Ginkgo's own configuration.
func RunConfigured(t ginkgo.GinkgoTestingT, s Setup, suite types.SuiteConfig, reporter types.ReporterConfig) bool {
	return RunInTurn(t, []Setup{s}, suite, reporter)
}

// RunInTurn is RunConfigured for several runs in one process, one after another. Ginkgo runs its tree once, so a check is in
// it once for each run that selects it. Only its Priorities order the checks of a run.
func RunInTurn(t ginkgo.GinkgoTestingT, runs []Setup, suite types.SuiteConfig, reporter types.ReporterConfig) bool {
	if hasRun {
		fmt.Fprintln(os.Stderr, "conformance:", ErrRunTwice)
		t.Fail()
		return false
	}
	hasRun = true
	Configure(runs...)
	if len(runs) > 1 || Active.Priorities != nil {
		suite.RandomizeAllSpecs = true // so that Ginkgo orders checks by their priority, and not by their container
	}
	gomega.RegisterFailHandler(ginkgo.Fail)
	return ginkgo.RunSpecs(t, "service conformance", suite, reporter)
}

// ErrRunTwice says why a second Run fails.
var ErrRunTwice = errors.New("the checks have already run in this process, and Ginkgo can run them only once; test each implementation in a separate package")

var hasRun bool

// HasRun reports whether the checks have run in this process, so that they cannot run again.
func HasRun() bool { return hasRun }

// Configure sets the runs whose checks Ginkgo declares next.
func Configure(runs ...Setup) {
	inTurn = slices.Clone(runs)
	for i := range inTurn {
		s := &inTurn[i]
		s.learned = &Memory{}
		if s.RunID == "" {
			s.RunID = strings.ToLower(rand.Text()[:6])
		}
		if s.Candidate != nil {
			what := s.Candidate.Describe()
			s.Admission, s.Unserved = what.Admission, what.Unserved
		}
	}
	Active, declared.building = inTurn[0], nil
	if !reporting {
		reporting = true
		ginkgo.ReportAfterEach(func(report ginkgo.SpecReport) { afterEach(report) })
	}
}

// reporting is set while afterEach stands in Ginkgo's tree. ginkgo.PreviewSpecs drops the nodes outside of containers.
var reporting bool
