package harness

import (
	"iter"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/result/definition"
	"github.com/service-conformance/conformance/internal/result/search"
)

// declared holds the checks of the imported suites. Building Ginkgo's spec tree fills declared.building; declared.all keeps the first full list.
var declared struct{ all, building []Declaration }

func init() {
	definition.Declared = func() []definition.Check { return Plan(allChecksIncludingExploring()).Index() }
}

// All returns every check of the imported suites, in order of declaration and without regard to any run.
func All() []Declaration {
	return slices.DeleteFunc(allChecksIncludingExploring(), func(d Declaration) bool { return d.Search != "" })
}

func allChecksIncludingExploring() []Declaration {
	if declared.all == nil {
		if declared.building == nil {
			runs := inTurn
			inTurn = []Setup{{Select: func(Declaration) bool { return false }}} // select no check, because the specs are slow to build and only the declarations are needed
			buildSpecTree()
			inTurn, Active = runs, runs[0]
		}
		declared.all = declared.building
	}
	return slices.Clone(declared.all)
}

func buildSpecTree() {
	declared.building = nil
	ginkgo.PreviewSpecs("preview")
	reporting = false
}

// Plan lists every check, with how often a particular run executes it (Runs) and whether it needs other Service CIDRs (OtherRanges).
type Plan []Declaration

// Plan returns the plan of a run with this setup. It does not configure or start the run.
func (s *Setup) Plan() Plan { return s.plan(allChecksIncludingExploring()) }

func (s *Setup) plan(checks []Declaration) Plan {
	checks = slices.DeleteFunc(checks, func(d Declaration) bool { return d.Search != "" && !d.isSelectedBy(s) })
	for i := range checks {
		d := &checks[i]
		cidrs, others := s.cidrsOf(d)
		d.Runs, d.OtherRanges, d.Timeout = len(cidrs), others, s.timeoutOf(d)
	}
	return checks
}

// Each yields every selected check with each Service CIDR that it runs on, or with "" if the check specifies none.
func (s *Setup) Each() iter.Seq2[*Declaration, string] {
	return func(yield func(*Declaration, string) bool) {
		for _, d := range s.Plan().Selected() {
			cidrs, _ := s.cidrsOf(&d)
			for _, cidr := range cidrs {
				if !yield(&d, cidr) {
					return
				}
			}
		}
	}
}

// Runs returns the number of results to expect: one for each selected check and Service CIDR.
func (p Plan) Runs() (n int) {
	for i := range p {
		n += p[i].Runs
	}
	return n
}

// Selected returns the checks that run at least once.
func (p Plan) Selected() []Declaration {
	return slices.DeleteFunc(slices.Clone(p), func(d Declaration) bool { return d.Runs == 0 })
}

// Index returns the checks as plain data, in the form that is stored with the requirement catalogue.
func (p Plan) Index() (all []definition.Check) {
	for i := range p {
		d := &p[i]
		c := definition.Check{Name: d.Name, Stable: checkid.JUnitName(d.Name), Suite: d.Suite, Requirements: d.Requirements, ServiceCIDRs: d.ServiceCIDRs, Deepens: d.Deepens}
		c.Versions, c.Needs = d.Conditions()
		c.CanFail, c.Slow, c.Exploring = d.CanFail(), d.Slow, d.Search != ""
		c.FixedCIDRs, c.NodePorts = d.Ranges()
		all = append(all, c)
	}
	return all
}

// cidrsOf returns the Service CIDRs on which this run executes check d, with "" if d specifies none. The result others is true if d is
// skipped because it needs CIDRs that the run does not include.
func (s *Setup) cidrsOf(d *Declaration) (cidrs []string, others bool) {
	if !d.isSelectedBy(s) || s.Select != nil && !s.Select(*d) {
		return nil, false
	}
	cidrs = d.ServiceCIDRs
	if len(s.ServiceCIDRs) > 0 && !d.FixedRange && (len(cidrs) > 0 || d.Exclusive) && !d.DualStack {
		cidrs = s.ServiceCIDRs
	}
	if s.OnlyServiceCIDRs && len(cidrs) > 0 {
		cidrs = slices.DeleteFunc(slices.Clone(cidrs), func(c string) bool { return !slices.Contains(s.ServiceCIDRs, c) })
		if len(cidrs) == 0 {
			return nil, true
		}
	}
	if len(cidrs) == 0 {
		cidrs = []string{""}
	}
	if s.SelectRange != nil {
		cidrs = slices.DeleteFunc(slices.Clone(cidrs), func(c string) bool { return !s.SelectRange(*d, c) })
	}
	return cidrs, false
}

// Declarations returns the checks in Ginkgo's most recently built spec tree, with Runs set for the configured run. Call it
// after Preview or Run. Prefer Setup.Plan, which does not depend on earlier calls.
func Declarations() []Declaration { return inTurn[0].plan(slices.Clone(declared.building)) }

// Preview builds Ginkgo's tree without running any check, and returns Declarations.
func Preview() []Declaration {
	buildSpecTree()
	return Declarations()
}

// timeoutOf is the time limit of a check on the candidate of the run.
func (s *Setup) timeoutOf(d *Declaration) time.Duration {
	if s.Candidate == nil {
		return d.Timeout
	}
	longerWaits := int(min((s.MaxWait+ConvergenceBound-1)/ConvergenceBound, 1000)) // the limit prevents an overflow
	return d.Timeout*time.Duration(max(1, s.Candidate.Describe().Patience, longerWaits)) + s.Explore
}

// isSelectedBy reports whether d is among the kind of checks that the run has: the fixed ones, all searches, or those with a finding to replay.
func (d *Declaration) isSelectedBy(s *Setup) bool {
	if d.Search == "" {
		return s.Explore == 0 && len(s.Replay) == 0
	}
	return s.Explore > 0 || slices.ContainsFunc(s.Replay, func(f search.Finding) bool { return f.Search == d.Search })
}
