package report

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/provenance"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/model/bands"
	"github.com/service-conformance/conformance/internal/report/nodenames"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/title"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// failureView is a failure prepared for display. Every output format renders it. Its texts are not escaped.
type failureView struct {
	// Requirement is the violated requirement, and Source is its documentation. If the catalogue lacks the requirement, only Requirement.ID is set.
	Requirement spec.Requirement
	Source      provenance.Reference
	// Check is the simplest check that failed the requirement.
	Check *CheckVerdict
	// Facts are shown before the Table, and Findings after it. Only a traffic failure has a Table.
	Facts, Findings []detail
	Table           *failureTable
	// Also lists the requirements that fail with this one, and Blocked the requirements that it leaves inconclusive.
	Also, Blocked []spec.ID
	// OtherChecks are the titles of the other checks that failed the requirement.
	OtherChecks []string
	// Rerun is the command that repeats the check. It ends with rerunFlags, the extra flags needed to reproduce this failure.
	Rerun, rerunFlags string

	// symptom describes the main wrong result. It is empty if the report's format is too old to record one.
	symptom bug.Pattern
	// title is set if the view stands for a bug, and not only for the failure of one check.
	title title.Title
	// otherTitles tell of what else goes wrong in the failures of the bug.
	otherTitles []string
	// anchor identifies the entry in report.html.
	anchor string
	// allCases lists the cases shown in the table, and failedCases only those that failed.
	allCases, failedCases []verdict.Case
	message               string
	// unreachedMusts lists the MUST requirements that were not reached because a SHOULD or MAY failure ended the check.
	unreachedMusts []spec.ID
	// Of several failures, the one with the lowest complexity (easiest to read) is shown. hasScript is set if a script can reproduce the failure.
	complexity int
	hasScript  bool
}

// detail is a labeled section of a failure message. Each line is word-wrapped, unless Verbatim is set.
type detail struct {
	Label    string
	Lines    []string
	Verbatim bool
}

// failureView describes the failure of requirement id, using the simplest of the given failed checks.
func (r *Report) failureView(id spec.ID, checks []*CheckVerdict) failureView {
	views := make([]failureView, len(checks))
	for i, c := range checks {
		views[i] = c.failureView(id)
	}
	slices.SortStableFunc(views, func(a, b failureView) int { return cmp.Compare(a.complexity, b.complexity) })
	v := views[0]
	for _, other := range views[1:] {
		v.unreachedMusts = slices.Compact(slices.Sorted(slices.Values(slices.Concat(v.unreachedMusts, other.unreachedMusts))))
		if name := checkid.Title(other.Check.Check); other.Check.Check != v.Check.Check && !slices.Contains(v.OtherChecks, name) {
			v.OtherChecks = append(v.OtherChecks, name)
		}
		v.hasScript = v.hasScript || other.hasScript
	}
	if x := r.proxyModeDeviation(v.Check, id); x != nil {
		v.Findings = appendDetail(v.Findings, "Cause", fmt.Sprintf("a known deviation of kube-proxy in %s mode, which a certificate does not accept: %s", x.ProxyMode, x.Reason))
		v.rerunFlags = " --strict"
	}
	v.Findings = appendDetail(v.Findings, "Cause", r.explainingMisconfigurations(&v)...)
	v.Rerun = r.rerun(v.Check, id) + v.rerunFlags
	return v
}

// proxyModeDeviation returns the built-in known deviation that is specific to the proxy mode and matches the failure, or nil. It applies only
// to certification runs, which do not accept these deviations.
func (r *Report) proxyModeDeviation(c *CheckVerdict, id spec.ID) *Expectation {
	overridesDeviations := func(flag string) bool {
		return strings.HasPrefix(flag, "--strict") || strings.HasPrefix(flag, "--expectations")
	}
	if r.Submitter == nil || r.Selection == nil || slices.ContainsFunc(r.Selection.RerunFlags, overridesDeviations) {
		return nil
	}
	list, _ := RunExpectations(&r.Candidate) // on error, the failure is shown without a cause
	if x := NewLive(Run{Candidate: r.Candidate, Expectations: list}).Judge(c.Result).For(id).KnownDeviation; x != nil && !x.Universal && x.ProxyMode != "" {
		return x
	}
	return nil
}

func (r *Report) rerun(c *CheckVerdict, id spec.ID) string {
	arguments := []string{"conformance", "run", "--tier", cmp.Or(r.Candidate.Tier, "cluster"), "--seed", fmt.Sprint(r.Seed)}
	if len(r.Candidate.Faults) > 0 {
		arguments = append(arguments, "--fault", strings.Join(r.Candidate.Faults, ","))
	}
	if variants := r.Candidate.Components["variants"]; variants != "" {
		arguments = append(arguments, "--variant", variants)
	}
	if s := r.Selection; s != nil && len(s.RerunFlags) > 0 { // older reports do not record these flags
		arguments = append(arguments[:2], s.RerunFlags...)
	}
	if i := slices.Index(arguments[:len(arguments)-1], "--seed"); i >= 0 && c.Seed != 0 {
		arguments[i+1] = fmt.Sprint(c.Seed)
	}
	return shellescape.QuoteCommand(append(arguments, r.rerunArguments(c, id)...))
}

// failureViews returns a view for each distinct failure of the check, regardless of the results of other checks.
func (c *CheckVerdict) failureViews() (views []failureView) {
	for _, o := range c.Recorded() {
		if o.State != verdict.Violated {
			continue
		}
		if i := slices.IndexFunc(views, func(v failureView) bool { return v.message == o.Evidence }); i >= 0 {
			views[i].Also = append(views[i].Also, o.Requirement)
		} else {
			views = append(views, c.failureView(o.Requirement))
		}
	}
	if len(views) == 0 {
		views = append(views, c.failureView(""))
	}
	return views
}

const maxShownCases = 3

func (c *CheckVerdict) failureView(id spec.ID) failureView {
	o := result.Outcome{Evidence: c.Failure.Message}
	if i := slices.IndexFunc(c.Outcomes, func(o result.Outcome) bool { return o.Requirement == id && o.State == verdict.Violated }); i >= 0 {
		o = c.Outcomes[i]
	}
	v := failureView{Requirement: spec.Requirement{ID: id}, Check: c, message: o.Evidence, unreachedMusts: c.unreachedMusts()}
	if q := spec.Default().Get(id); q != nil {
		v.Requirement = *q
		if sources := spec.Default().References(q); len(sources) > 0 {
			v.Source = sources[min(max(0, slices.Index(q.Sources, q.PromisedBy)), len(sources)-1)]
		}
	}
	names := nodenames.Shorten(slices.DeleteFunc(nodenames.In(o.Observations, o.Context), addedNodeNamePattern.MatchString))
	o = withShortNames(o, names)
	v.failedCases = slices.DeleteFunc(slices.Clone(o.Observations), func(c verdict.Case) bool { return c.Met })
	context := cmp.Or(o.Context, &verdict.Context{})
	v.Facts = contextDetails(context)
	v.hasScript, v.complexity = c.Transcript(id).Repeatable(), len(context.Steps)
	for _, s := range context.Services {
		v.complexity += 4 + len(s.Settings)
	}
	v.complexity -= min(len(o.Observations), 9) / 3 // prefer a failure with more cases, which shows better what works
	if !v.hasScript {
		v.complexity += 2
	}
	if hasWorkingDestination(o.Observations) {
		v.complexity -= 2
	}
	if len(c.Requirements) > 0 && c.Requirements[0] != id {
		v.complexity += 3
	}
	if c.Failure.Diagnosed || len(v.failedCases) == 0 { // rank these failures lower, because they have at most one case to show
		v.complexity += 6
	}
	if o.Context == nil && c.Suite != "proxy" && len(c.Failure.Offending) > 0 {
		v.Facts = append(v.Facts, detail{"Request", c.offendingCommands(), true})
	}
	switch {
	case len(v.failedCases) == 0:
		v.Facts = append(v.Facts, detail{"Failure", strings.Split(strings.TrimSpace(o.Evidence), "\n"), len(c.Failure.Cases) > 0})
	case v.failedCases[0].Client.Kind != "":
		v.Facts = appendDetail(v.Facts, "When", stepText(&v.failedCases[0]))
		v.allCases, v.Table = o.Observations, newFailureTable(o.Observations, fullLimits)
		v.Facts = appendDetail(v.Facts, "Traffic", v.Table.destination)
	default:
		v.Facts = append(v.Facts, caseDetails(v.failedCases, len(o.Observations)-len(v.failedCases))...)
	}
	if needs := triggeringSettings(id, context.Needs); len(needs) > 0 {
		v.Findings = appendDetail(v.Findings, "Trigger", "this is the smallest scenario that fails; it passes without "+strings.Join(needs, ", or without "))
	}
	if !o.Time.IsZero() {
		v.Findings = appendDetail(v.Findings, "Time", o.Time.Format(time.RFC3339))
	}
	v.Findings = appendDetail(v.Findings, "Note", context.Notes...)
	if o.SetUp {
		v.Findings = appendDetail(v.Findings, "Note", "the check failed in its set-up, before the change that it is about")
	}
	v.Findings = appendDetail(v.Findings, "Names", names.Key()...)
	return v
}

// withShortNames returns the outcome with short node names, and without its transcript, which no view shows. Renaming is slow,
// so it leaves out the facts of the cases. They are most of an outcome, and have no names.
func withShortNames(o result.Outcome, names nodenames.Names) result.Outcome {
	cases := o.Observations
	o.Observations, o.Transcript = slices.Clone(cases), nil
	for i := range cases {
		o.Observations[i].Facts, o.Observations[i].Similar = bug.Facts{}, nil
	}
	o = nodenames.Apply(names, o)
	for i := range cases {
		o.Observations[i].Facts, o.Observations[i].Similar = cases[i].Facts, cases[i].Similar
	}
	return o
}

// hasWorkingDestination reports whether some kind of destination works in all cases, which helps to locate the bug.
func hasWorkingDestination(cases []verdict.Case) bool {
	return slices.ContainsFunc(cases, func(c verdict.Case) bool {
		return !slices.ContainsFunc(cases, func(other verdict.Case) bool { return !other.Met && other.Destination.Kind == c.Destination.Kind })
	})
}

// triggeringSettings returns the settings that a scenario needs in order to fail, without the one that requirement id is about anyway.
func triggeringSettings(id spec.ID, needs []string) []string {
	var premise string
	switch {
	case sixbehaviors.Of(id) == "session-affinity":
		premise = "sessionAffinity: ClientIP"
	case strings.HasPrefix(string(id), "proxy-internal-local-"):
		premise = "internalTrafficPolicy: Local"
	case strings.HasPrefix(string(id), "proxy-external-local-"):
		premise = "externalTrafficPolicy: Local"
	}
	return slices.DeleteFunc(slices.Clone(needs), func(need string) bool { return need == premise })
}

func appendDetail(facts []detail, label string, lines ...string) []detail {
	if strings.Join(lines, "") == "" {
		return facts
	}
	short := make([]string, len(lines))
	for i, line := range lines {
		short[i] = shortenNames(line)
	}
	return append(facts, detail{Label: label, Lines: short})
}

var (
	addedNodeNamePattern = regexp.MustCompile(runNamespacePattern.String() + `-node-`)
	namePaddingPattern   = regexp.MustCompile(`-x{40,}`)
)

// shortenNames abbreviates the names of nodes that a check added, and of Services that are padded to the maximum length.
func shortenNames(text string) string {
	return namePaddingPattern.ReplaceAllString(addedNodeNamePattern.ReplaceAllString(text, "added-node-"), "-xxx-")
}

func contextDetails(c *verdict.Context) (facts []detail) {
	for _, text := range c.ServiceCIDRs {
		if cidr, err := netip.ParsePrefix(text); err == nil {
			if b := bands.Of(cidr); b.Offset > 0 {
				text += fmt.Sprintf(": lower band %s-%s, upper band %s-%s", b.First, b.StaticLast, b.DynamicFirst, b.Last)
			}
		}
		facts = appendDetail(facts, "CIDR", text)
	}
	var first, last int
	if n, _ := fmt.Sscanf(c.NodePorts, "%d-%d", &first, &last); n == 2 {
		text := "node ports " + c.NodePorts
		if band := bands.OfNodePorts(first, last); band > 0 {
			text += fmt.Sprintf(": lower band %d-%d, upper band %d-%d", first, first+band-1, first+band, last)
		}
		facts = appendDetail(facts, "Range", text)
	}
	for _, s := range c.Services {
		name := s.Name
		if s.Deleted {
			name += " (deleted)"
		}
		facts = appendDetail(facts, "Service", strings.Join(append([]string{name}, s.Settings...), "  "))
		if !slices.Contains(s.Settings, "type: ExternalName") {
			facts = appendDetail(facts, "Backends", backendLines(s.Backends)...)
		}
	}
	steps := slices.Clone(c.Steps)
	for i := range steps {
		if len(steps) > 1 {
			steps[i] = fmt.Sprintf("%d. %s", c.Earlier+i+1, steps[i])
		}
	}
	return appendDetail(facts, "Action", steps...)
}

// backendLines returns a line for the Pods that a Service selects, and a line for each object that lists endpoints.
func backendLines(backends []verdict.Backend) (lines []string) {
	for i, b := range backends {
		text := withNodeSuffix(b.Name, b.Node) + parenthesizedSuffix(strings.Join(b.Settings, ", "))
		if i > 0 && backends[i-1].In == b.In {
			lines[len(lines)-1] += ", " + text
		} else {
			lines = append(lines, text)
		}
		if b.In != "" && (i == len(backends)-1 || backends[i+1].In != b.In) {
			lines[len(lines)-1] += ", in " + b.In
		}
	}
	if len(lines) == 0 {
		return []string{"none"}
	}
	return lines
}

func withNodeSuffix(name, node string) string {
	if node == "" {
		return name
	}
	return name + " on " + shortenNames(node)
}

// stepText describes the step before the assertion, and how long the check waited.
func stepText(c *verdict.Case) string {
	switch {
	case c.Unstable:
		return c.Step + "; the result was right at times, but did not stay so"
	case c.Waited > 0:
		return fmt.Sprintf("%s; still wrong after %s", c.Step, time.Duration(c.Waited*float64(time.Second)))
	}
	return c.Step
}

// caseDetails describes the failed cases of an assertion that is not about traffic.
func caseDetails(failed []verdict.Case, met int) (facts []detail) {
	for i, c := range failed[:min(len(failed), maxShownCases)] {
		if i == 0 || c.Step != failed[i-1].Step {
			facts = appendDetail(facts, "When", stepText(&c))
		}
		facts = appendDetail(facts, "Checked", c.Subject)
		facts = appendDetail(facts, "Expected", strings.Split(observationText(&c.Expected), "\n")...)
		facts = appendDetail(facts, "Observed", strings.Split(observationText(&c.Observed), "\n")...)
	}
	if len(failed) > maxShownCases || met > 0 {
		facts = appendDetail(facts, "In all", fmt.Sprintf("%d of %d cases are wrong", len(failed), len(failed)+met))
	}
	return facts
}

const maxShownResults = 6

func observationText(o *verdict.Observation) string {
	if len(o.Results) == 0 {
		if o.Text == "" && o.Status != 0 {
			return fmt.Sprint("status ", o.Status)
		}
		return o.Text
	}
	total := 0
	for _, t := range o.Results {
		total += t.Count
	}
	var parts []string
	for _, t := range o.Results {
		text := t.Result
		if strings.HasPrefix(t.Backend, "backend-"+t.Node+"-") { // on a cluster, the backend's name already includes the node
			t.Node = ""
		}
		if t.Backend != "" {
			text = withNodeSuffix(t.Backend, t.Node)
			if t.Result != "answered" {
				text = t.Result + " by " + text
			}
		}
		if t.Port != 0 {
			text += fmt.Sprint(" at port ", t.Port)
		}
		if t.Source != "" {
			text += " saw source IP " + t.Source
		}
		if total > 1 {
			text += fmt.Sprintf(" (%d of %d)", t.Count, total)
		}
		parts = append(parts, text)
	}
	return shortenNames(shortList(parts, maxShownResults))
}

// sentence summarizes the failure in one sentence, without naming the requirement.
func (v *failureView) sentence() string {
	if len(v.failedCases) == 0 {
		text := v.message
		if i := slices.IndexFunc(v.Check.Failure.Cases, func(c result.CaseSeen) bool { return !c.Met }); i >= 0 && v.Check.Failure.Message == text {
			c := v.Check.Failure.Cases[i]
			text = fmt.Sprintf("%s to %s: expected %s, observed %s", c.Clients, strings.Join(c.To, ", "), c.Expected, c.Observed)
		}
		return visible(truncateText(strings.Join(strings.Fields(text), " "), 2*maxOneLineLength))
	}
	c := &v.failedCases[0]
	text := fmt.Sprintf("expected %s, observed %s", observationText(&c.Expected), observationText(&c.Observed))
	if c.Client.Kind != "" {
		text = fmt.Sprintf("%s to %s: %s", clientLabel(&c.Client), destinationLabel(&c.Destination), text)
	} else if c.Subject != "" {
		text = c.Subject + ": " + text
	}
	return visible(strings.Join(strings.Fields(text), " "))
}

// relatedDetails returns the "Also" section, which lists the other requirements and checks that the failure affects.
func (v *failureView) relatedDetails(b displayLimits) (facts []detail) {
	if b.maxRelatedRequirements == 0 {
		var counts []string
		if n := len(v.Also); n > 0 {
			counts = append(counts, counted(n, "more requirement")+" failed")
		}
		if n := max(len(v.Blocked), len(v.unreachedMusts)); n > 0 {
			counts = append(counts, fmt.Sprint(n, " inconclusive"))
		}
		if n := len(v.OtherChecks); n > 0 {
			counts = append(counts, "failed in "+counted(n, "more check"))
		}
		if len(counts) == 0 {
			return nil
		}
		return appendDetail(nil, "Also", strings.Join(counts, ", ")+"; the reports name them")
	}
	names := func(ids []spec.ID) string { return shortList(ids, b.maxRelatedRequirements) }
	var also []string
	if len(v.Also) > 0 {
		also = append(also, "failed: "+names(v.Also))
	}
	if len(v.Blocked) > 0 {
		also = append(also, "inconclusive until this is fixed: "+names(v.Blocked))
	}
	if n := len(v.OtherChecks); n > 0 && b.maxRelatedRequirements < fullLimits.maxRelatedRequirements {
		also = append(also, "failed in "+counted(n, "more check"))
	} else if n > 0 {
		also = append(also, fmt.Sprintf("failed in %s: %s", counted(n, "more check"), shortList(v.OtherChecks, 1)))
	}
	if len(v.unreachedMusts) > 0 && len(v.Blocked) == 0 {
		also = append(also, "this failure stopped a check, which leaves MUST requirements inconclusive: "+names(v.unreachedMusts))
	}
	return appendDetail(nil, "Also", also...)
}

// unreachedMusts returns the MUST requirements that the check left inconclusive, provided that it failed no MUST requirement.
func (c *CheckVerdict) unreachedMusts() (musts []spec.ID) {
	for _, id := range c.Requirements {
		if r := spec.Default().Get(id); r != nil && r.Level == spec.Must && c.VerdictOn(id) == result.Unknown && !c.BreaksMust() && !slices.Contains(musts, id) {
			musts = append(musts, id)
		}
	}
	return musts
}
