package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/glob"
)

// The names of the parts of a run, as objections store them. A suite's name or a pattern follows the prefixes.
const (
	trafficPart      = "traffic"
	suitePartPrefix  = "--suite "
	focusPartPrefix  = "--focus "
	replayPartPrefix = "--replay "
)

// selectedParts returns what the user asked to test. A run cannot pass unless each part has a decided result, or does not apply.
func (r *Report) selectedParts(catalogue *spec.Catalogue) (parts []verdict.Part) {
	s := r.Selection
	if s == nil || s.ofShard() || s.OfOneCluster { // the merged report answers for the whole run
		return nil
	}
	checksWhere := func(name string, belongs func(*CheckVerdict) bool) verdict.Part {
		p := verdict.Part{Name: name}
		for i := range r.Checks {
			if belongs(&r.Checks[i]) {
				p.Records = append(p.Records, i)
			}
		}
		return p
	}
	for _, f := range r.notReplayed() {
		parts = append(parts, verdict.Part{Name: replayPartPrefix + f.File, Missed: []spec.ID{f.Requirement}})
	}
	for _, pattern := range union(s.Focus) {
		matches, p := glob.Compile(pattern), verdict.Part{Name: focusPartPrefix + checkid.Of(pattern)}
		for i := range catalogue.Requirements {
			if id := catalogue.Requirements[i].ID; matches(string(id)) {
				p.Requirements = append(p.Requirements, id)
			}
		}
		if s.Searches() { // a search decides only its own requirement, and the run was refused unless one can fail what the pattern names
			p = checksWhere(p.Name, func(*CheckVerdict) bool { return true })
		} else if b := sixbehaviors.Named(pattern); b != nil {
			p.Behavior = b.Name
		} else if p.Requirements == nil {
			p = checksWhere(p.Name, func(c *CheckVerdict) bool { return matches(c.Check) })
		}
		parts = append(parts, p)
	}
	suites := s.Suites
	if len(suites)+len(s.Focus) == 0 {
		suites = slices.DeleteFunc(r.suites(), func(suite string) bool { return s.WithoutPods && suite == string(spec.Proxy) })
	}
	for _, suite := range union(suites) {
		p := checksWhere(suitePartPrefix+suite, func(c *CheckVerdict) bool { return c.Suite == suite })
		traffic := checksWhere(trafficPart, func(c *CheckVerdict) bool { return c.Suite == suite && c.Traffic && c.Verdict != result.NotApplicable })
		if len(traffic.Records) > 0 && !s.WithoutPods { // the suite's checks of controllers can pass although no packet was sent
			p = traffic
		}
		parts = append(parts, p)
	}
	return parts
}

func (r *Report) suites() []string {
	all := map[string]bool{}
	for i := range r.Checks {
		all[r.Checks[i].Suite] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// undecidedPartLine says why a selected part has no decided result, and how to leave it out.
func (r *Report) undecidedPartLine(o *verdict.Objection) string {
	for _, f := range r.notReplayed() {
		if o.Part == replayPartPrefix+f.File {
			return r.notReplayedLine(f)
		}
	}
	reasons := map[string]int{}
	for _, f := range r.outcomesIn(verdict.LeftOut, verdict.NoCase, verdict.Inconclusive) {
		if slices.Contains(o.Requirements, f.Requirement) {
			reasons[oneLine(f.Evidence)+remedySuffix(f.TestedBy)]++
		}
	}
	why := cmp.Or(slices.SortedFunc(maps.Keys(reasons), func(a, b string) int { return cmp.Or(reasons[b]-reasons[a], cmp.Compare(a, b)) })...)
	why = cmp.Or(why, "no selected check decides "+formatIDList(o.Requirements))
	if pattern, named := strings.CutPrefix(o.Part, focusPartPrefix); named {
		return fmt.Sprintf("%s%s was not tested: %s; to go without it, remove it from --focus", focusPartPrefix, shellescape.Quote(pattern), why)
	}
	what, suite := "no traffic was tested", string(spec.Proxy)
	if name, isSuite := strings.CutPrefix(o.Part, suitePartPrefix); isSuite {
		what, suite = fmt.Sprintf("the suite %s was not tested", name), name
	}
	var flags []string
	if others := slices.DeleteFunc(r.suites(), func(s string) bool { return s == suite }); len(others) > 0 {
		flags = append(flags, suitePartPrefix+strings.Join(others, ","))
	}
	if suite == string(spec.Proxy) && r.Candidate.Tier == "cluster" && !r.Selection.WithoutPods {
		flags = append(flags, "--base-image none")
	}
	if flags == nil {
		return what + ": " + why
	}
	return fmt.Sprintf("%s: %s; to go without it, pass %s", what, why, strings.Join(flags, " or "))
}
