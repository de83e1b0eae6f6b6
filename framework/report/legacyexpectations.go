package report

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Frozen: this file reads and writes the entries of earlier expectations files, which describe a failure by its check and its words.
// Checks have been reworded and added since, so it derives the bug that such an entry meant.

// The default reasons in generated baselines.
const (
	failedInBaseline  = "It failed in the baseline run."
	blockedInBaseline = "Another failure kept it from reaching a verdict in the baseline run."
)

// The last catalogue versions whose baselines used the symptom field and the cases field.
const (
	lastWithSymptoms = 26
	lastWithCases    = 27
)

func catalogueAt(version int) *catalogues.Index {
	return catalogues.Lookup(spec.Publications()[version-1].Digest, nil)
}

func (x *Expectation) textBased() bool { return x.Symptom != "" || x.Cases != nil || x.Inconclusive }

// legacy reports whether the entry is in an earlier format. That includes entries for a generated check, which have only its name.
func (x *Expectation) legacy() bool {
	return x.textBased() || !x.Typed() && x.Check != "" && (x.Intermittent || x.Reason == failedInBaseline)
}

// legacyRule returns the rule by which a text-based entry covers an outcome, or nil for any other entry.
func (x *Expectation) legacyRule(revision int) func(*check.Outcome) bool {
	if !x.textBased() {
		return nil
	}
	symptom, err := regexp.Compile(x.Symptom)
	return func(o *check.Outcome) bool {
		switch {
		case err != nil:
			return false
		case x.Inconclusive:
			return x.Own && o.State == verdict.Inconclusive && o.Requirement == x.Requirement && x.Symptom != "" &&
				symptom.MatchString(strings.Join(strings.Fields(o.Evidence), " "))
		case o.State != verdict.Violated:
			return false
		}
		same := o.Requirement == x.Requirement
		if (same || o.SetUp) && (x.Symptom == "" || nonEmptyAndAll(o.Cases, symptom.MatchString)) &&
			(x.Cases == nil || len(*x.Cases) == 0 || nonEmptyAndAll(o.Signatures(), func(s verdict.Signature) bool { return slices.Contains(*x.Cases, s) })) {
			return true
		}
		// A check that was later rewritten as a scenario reports its failure under the requirement that it diagnoses.
		diagnosed := o.Incidental && !o.SetUp && x.Check != "" && !strings.Contains(x.Check, "generated: ") && o.Facts(false)[0].Breaks != ""
		failed := slices.DeleteFunc(slices.Clone(o.Observations), func(c verdict.Case) bool { return c.Met })
		return revision >= bugIdentity && (same || diagnosed) && nonEmptyAndAll(failed, x.describesTraffic)
	}
}

// nonEmptyAndAll reports whether the list is not empty and all its items satisfy is.
func nonEmptyAndAll[T any](list []T, is func(T) bool) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(item T) bool { return !is(item) })
}

var (
	// stepsOnly matches a baseline's symptom for a traffic failure that has only the first words of its steps.
	stepsOnly  = regexp.MustCompile(`^(\|?\^(after: |when: |the set-up failed, )[^|]*[^|\\])+$`)
	silence    = regexp.MustCompile(`^\(?(not answered|no answer|dropped|refused|no health|no HTTP)`)
	httpStatus = regexp.MustCompile(`HTTP (\d{3})`)
	unanswered = regexp.MustCompile(`dropped|refused|unreachable|reset|altered|too big|no backend|, then `)
	pods       = []string{bug.NonEndpoint, bug.RemoteEndpoint, bug.UnreadyEndpoint, bug.TerminatingEndpoint}
)

// describesTraffic reports whether the entry describes the traffic case, even if its wording has changed since.
func (x *Expectation) describesTraffic(c verdict.Case) bool {
	switch cells := strings.Split(x.Symptom, `\| `); {
	case c.Facts.From == "":
		return false
	case x.Cases != nil:
		return x.Symptom == "" && slices.ContainsFunc(*x.Cases, func(s verdict.Signature) bool { return s.Client != "" && patternOf(s).Matches(c.Facts) })
	case stepsOnly.MatchString(x.Symptom):
		return x.Check != ""
	case len(cells) > 2 && x.Check != "": // it ends with the expected and the observed result
		observed := strings.ReplaceAll(cells[len(cells)-1], "× by", "answered")
		s := verdict.Signature{Expected: cells[len(cells)-2], Observed: observed}
		for word, kind := range map[string]string{"pod": verdict.FromPod, "host": verdict.FromNode, "external": verdict.FromExternal} {
			if strings.HasPrefix(cells[1], word) {
				s.Client = kind
			}
		}
		if strings.Contains(x.Symptom, "/UDP") {
			s.Destination = " UDP"
		}
		return patternOf(s).Matches(c.Facts)
	}
	return false
}

// patternOf derives a bug pattern from the text of a traffic case.
func patternOf(s verdict.Signature) bug.Pattern {
	p := bug.Pattern{From: bug.Set(s.Client)}
	if i := strings.LastIndex(s.Destination, " "); i >= 0 {
		p.To, p.When = bug.Set(verdict.Destinations[s.Destination[:i]]), bug.Settings("protocol="+s.Destination[i+1:])
	}
	add := func(applies bool, kinds ...string) {
		if applies {
			p.Observed = bug.SetOf(p.Observed, bug.SetOf(kinds...))
		}
	}
	silent, answered, lost := silence.MatchString(s.Expected), strings.Contains(s.Observed, "answered"), unanswered.MatchString(s.Observed)
	add(answered, pods...)
	add(answered && silent, bug.Answered)
	add(answered && !silent, bug.WrongEndpoint)
	add(answered && !silent && !strings.Contains(s.Expected, "same pod"), bug.Unbalanced)
	add(answered && strings.Contains(s.Expected, "same pod"), bug.AffinityLost)
	add(answered && strings.Contains(s.Expected, "source IP"), bug.WrongSource)
	add(answered && strings.Contains(s.Expected, " on "), bug.WrongPort)
	add(lost && silent, bug.Refused, bug.Dropped)
	add(lost && !silent, bug.NoAnswer, bug.BrokenConnection)
	for _, m := range httpStatus.FindAllStringSubmatch(s.Observed, -1) {
		add(true, "http-"+m[1])
	}
	add(p.Observed == "", bug.WrongValue)
	return p
}

// impliedEntries extends a user's earlier entries to the checks that they could not name: those that are newer, and those that come
// across the bug while they test something else. The bug is that of the cases which the entries match in this run.
func (r *Report) impliedEntries(run *Run) (implied []Expectation) {
	m := r.matcher()
	var matched []failure
	var absent []bug.Bug
	origins, version := map[spec.ID]Expectation{}, lastWithSymptoms
	for _, x := range run.Expectations.Deviations {
		if !x.Own || !x.legacy() || x.Inconclusive || x.expired(run.Started) || x.excludes(&r.Candidate) != "" {
			continue
		}
		origins[x.Requirement] = x
		for _, f := range m.coveredBy(&x) {
			matched, origins[f.Requirement] = append(matched, f), x
		}
		if x.Cases != nil {
			version = lastWithCases
		}
		if !slices.ContainsFunc(r.Checks, func(c CheckVerdict) bool { return x.appliesTo(c.Check, &r.Candidate) }) { // for example, its check is in another shard
			for _, s := range *cmp.Or(x.Cases, &[]verdict.Signature{}) {
				if s.Client != "" {
					absent = append(absent, bug.Bug{Requirement: x.Requirement, Pattern: bug.Pattern{Observed: patternOf(s).Observed}})
				}
			}
		}
	}
	if len(matched)+len(absent) == 0 {
		return nil
	}
	bugs := bug.GroupLoosely(casesOf(matched), r.passed())
	for _, f := range r.failures() {
		then := catalogueAt(version).Checks[f.check.Check]
		candidates := bugs
		if len(then) == 0 {
			candidates = slices.Concat(bugs, absent)
			// A text-based entry does not give the extent of a bug. A newer generated check may find it under settings that no earlier check had.
			if i := slices.IndexFunc(matched, f.resembles); i >= 0 && f.check.Failure != nil && f.check.Failure.Diagnosed {
				candidates = append(candidates, bug.GroupLoosely(casesOf([]failure{f}), r.passed())...)
				if _, ok := origins[f.Requirement]; !ok {
					origins[f.Requirement] = origins[matched[i].Requirement]
				}
			}
		}
		for _, b := range candidates {
			if len(then) == 0 { // a newer check may hit the same bug in more ways; the earlier checks still detect other bugs
				b.When, b.From, b.To, b.Value = b.When.Essential(), "", "", ""
				if b.When != "" && f.cases[0].From != "" {
					b.Also = bug.SetOf(b.Also, bug.Set(f.Requirement))
				}
			}
			if f.shows(b) && (len(then) == 0 || f.Incidental || !slices.ContainsFunc(then[0].Requirements, b.Names)) {
				x := origins[b.Requirement]
				x.Requirement, x.Pattern, x.Check, x.Symptom, x.Cases = b.Requirement, b.Pattern, f.check.Check, "", nil
				if !slices.Contains(implied, x) {
					implied = append(implied, x)
				}
			}
		}
	}
	return implied
}

// resembles reports whether other fails the requirement of f or of f's first case, or has a case that breaks the latter in
// the same way and on the same kind of address. Each generated check reports such a case under its own requirement.
func (f failure) resembles(other failure) bool {
	c := f.cases[0]
	return other.Requirement == f.Requirement || other.Requirement == c.Breaks || c.Breaks != "" && slices.ContainsFunc(other.cases, func(d bug.Facts) bool {
		return d.Breaks == c.Breaks && d.Observed == c.Observed && d.To == c.To
	})
}

// Provisional reports whether an entry in an earlier format may yet cover a failure, once the run has all its results.
func (l *Live) Provisional(c *CheckVerdict) bool {
	return slices.ContainsFunc(l.run.Expectations.Deviations, func(x Expectation) bool { return x.Own && x.legacy() }) &&
		(c.Failure != nil && c.Failure.Diagnosed || len(catalogueAt(lastWithSymptoms).Checks[c.Check]) == 0)
}

// asCopyOf gives the entry the pattern of a built-in entry, if it was copied from an earlier release's version of that entry.
func (x Expectation) asCopyOf(published *Expectation) Expectation {
	if x.Typed() || x.Requirement != published.Requirement || x.Source != published.Source {
		return x
	}
	released := slices.ContainsFunc(slices.Concat(catalogueAt(lastWithSymptoms).Deviations, catalogueAt(lastWithCases).Deviations), func(d catalogues.Deviation) bool {
		return d.Requirement == x.Requirement && d.Check == x.Check && d.Symptom == cmp.Or(x.Symptom, d.Symptom)
	})
	if released && published.Check == "" && x.Check != "" {
		x.Check, x.Intermittent = "", published.Intermittent
	}
	if released || x.Symptom == "" {
		x.Symptom, x.Pattern = "", published.Pattern
	}
	return x
}

// textBasedBaseline returns a text-based baseline, for a report whose cases have no facts.
func (r *Report) textBasedBaseline() ([]byte, error) {
	file := Expectations{Extends: extendsBuiltIn, Deviations: []Expectation{}}
	symptoms, signatures := map[Expectation][]string{}, map[Expectation][]verdict.Signature{}
	for i := range r.Checks {
		c := &r.Checks[i]
		for _, o := range c.found().Recorded() {
			known := c.For(o.Requirement).KnownDeviation
			x := Expectation{Requirement: o.Requirement, Check: spec.TitledCheck(c.Check), Intermittent: true, Reason: failedInBaseline}
			switch {
			case known != nil && !known.Own:
				continue
			case o.State == verdict.Inconclusive && (known != nil || len(c.BlockedBy) > 0 || c.Failure != nil && c.Failure.Diagnosed):
				x.Inconclusive, x.Reason, o.Cases = true, blockedInBaseline, []string{o.Evidence}
			case o.State != verdict.Violated:
				continue
			case o.Incidental && !o.SetUp:
				// The check reported one example. Once the failure is known, it reports each case, at whichever step.
				o.Cases, o.Observations = nil, nil
			}
			if _, listed := symptoms[x]; !listed {
				file.Deviations, symptoms[x] = append(file.Deviations, x), nil
			}
			for _, s := range o.Signatures() {
				o.Cases = nil
				if !slices.Contains(signatures[x], s) {
					signatures[x] = append(signatures[x], s)
				}
			}
			for _, text := range o.Cases { // from an older report, or from an inconclusive outcome
				symptoms[x] = append(symptoms[x], symptomOf(text))
			}
		}
	}
	for i, x := range file.Deviations {
		file.Deviations[i].Symptom = strings.Join(slices.Compact(slices.Sorted(slices.Values(symptoms[x]))), "|")
		if cases := signatures[x]; len(cases) > 0 {
			file.Deviations[i].Cases = &cases
		}
	}
	text, err := yaml.Marshal(file)
	return append([]byte("# Known deviations, for --expectations. Remove \"intermittent\" from an entry to be told when it passes.\n"), text...), err
}

// runSpecificWord matches the words that differ from run to run: names, addresses, counts and times.
var runSpecificWord = regexp.MustCompile(`[0-9]|::|conformance-`)

// symptomWords is how much of a message identifies the assertion. Later words list what was observed, which varies.
const symptomWords = 8

// response matches the request and status code that a failure message reports.
var response = regexp.MustCompile(`(GET|POST|PUT|PATCH|DELETE) \S+ ([2-5][0-9]{2})\b`)

// symptomOf returns a pattern for the beginning of a failure message, and for the status code in it.
func symptomOf(text string) string {
	text, _, _ = strings.Cut(text, " not met ")
	status := ""
	if m := response.FindStringSubmatch(text); m != nil {
		text, _, _ = strings.Cut(text, m[0])
		status = ".*" + m[1] + ` \S+ ` + m[2]
	}
	words := strings.Fields(text)
	words = words[:min(len(words), symptomWords)]
	for i, word := range words {
		words[i] = regexp.QuoteMeta(word)
		if runSpecificWord.MatchString(word) {
			words[i] = `\S+`
		}
	}
	return "^" + strings.Join(words, " ") + status
}
