package legacy

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// The last catalogue versions whose generated expectations files had the symptom field, had the cases field, and lacked the format field.
const (
	lastCatalogueWithSymptoms  = 26
	lastCatalogueWithCases     = 27
	lastCatalogueWithoutFormat = 28
)

// Entry holds the fields of a report.Expectation that say what it covers. An old entry describes a failure by its check and its text.
// Checks have been reworded and added since, so this file derives the bug that such an entry meant.
type Entry struct {
	bug.Bug
	Check, Symptom    string
	Cases             *[]verdict.Signature
	Inconclusive, Own bool
}

// TextBased reports whether the expectations entry matches failures by their message text rather than by their structured data.
func (x Entry) TextBased() bool { return x.Symptom != "" || x.Cases != nil || x.Inconclusive }

// Rule returns a function that reports whether a text-based entry covers an outcome, or nil for any other entry. hasFacts says that the report has structured
// data on its cases. The entry then also covers the traffic cases that it described before their text was reworded.
func (x Entry) Rule(hasFacts bool) func(*check.Outcome) bool {
	if !x.TextBased() {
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
		if (same || o.SetUp) && (x.Symptom == "" || hasItemsAndAllMatch(o.Cases, symptom.MatchString)) &&
			(x.Cases == nil || len(*x.Cases) == 0 || hasItemsAndAllMatch(o.Signatures(), func(s verdict.Signature) bool { return slices.Contains(*x.Cases, s) })) {
			return true
		}
		// Also match a check that a later release rewrote to work out the broken requirement at run time, and so may report a different one.
		diagnosed := o.Incidental && !o.SetUp && x.Check != "" && !strings.Contains(x.Check, "generated: ") && o.Facts(false)[0].Breaks != ""
		failed := slices.DeleteFunc(slices.Clone(o.Observations), func(c verdict.Case) bool { return c.Met })
		return hasFacts && (same || diagnosed) && hasItemsAndAllMatch(failed, x.describesTraffic)
	}
}

func hasItemsAndAllMatch[T any](list []T, predicate func(T) bool) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(item T) bool { return !predicate(item) })
}

var (
	// stepsOnlySymptomPattern matches the symptom field of an old baseline entry that describes a traffic failure only by the first words of its steps.
	stepsOnlySymptomPattern = regexp.MustCompile(`^(\|?\^(after: |when: |the set-up failed, )[^|]*[^|\\])+$`)
	noAnswerExpectedPattern = regexp.MustCompile(`^\(?(not answered|no answer|dropped|refused|no health|no HTTP)`)
	httpStatusPattern       = regexp.MustCompile(`HTTP (\d{3})`)
	noAnswerObservedPattern = regexp.MustCompile(`dropped|refused|unreachable|reset|altered|too big|no backend|, then `)
	wrongPodResults         = []string{bug.NonEndpoint, bug.RemoteEndpoint, bug.UnreadyEndpoint, bug.TerminatingEndpoint}
)

// describesTraffic reports whether the entry describes the traffic case, even if its wording has changed since.
func (x Entry) describesTraffic(c verdict.Case) bool {
	switch cells := strings.Split(x.Symptom, `\| `); {
	case c.Facts.From == "":
		return false
	case x.Cases != nil:
		return x.Symptom == "" && slices.ContainsFunc(*x.Cases, func(s verdict.Signature) bool { return s.Client != "" && patternOf(s).Matches(c.Facts) })
	case stepsOnlySymptomPattern.MatchString(x.Symptom):
		return x.Check != ""
	case len(cells) > 2 && x.Check != "": // the symptom ends with the expected and the observed result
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
	silent, answered, lost := noAnswerExpectedPattern.MatchString(s.Expected), strings.Contains(s.Observed, "answered"), noAnswerObservedPattern.MatchString(s.Observed)
	add(answered, wrongPodResults...)
	add(answered && silent, bug.Answered)
	add(answered && !silent, bug.WrongEndpoint)
	add(answered && !silent && !strings.Contains(s.Expected, "same pod"), bug.Unbalanced)
	add(answered && strings.Contains(s.Expected, "same pod"), bug.AffinityLost)
	add(answered && strings.Contains(s.Expected, "source IP"), bug.WrongSource)
	add(answered && strings.Contains(s.Expected, " on "), bug.WrongPort)
	add(lost && silent, bug.Refused, bug.Dropped)
	add(lost && !silent, bug.NoAnswer, bug.BrokenConnection)
	for _, m := range httpStatusPattern.FindAllStringSubmatch(s.Observed, -1) {
		add(true, "http-"+m[1])
	}
	add(p.Observed == "", bug.WrongValue)
	return p
}

// Failure is an outcome that did not pass, with the result of its check.
type Failure struct {
	*check.Outcome
	Result *check.Result
	// ToGroup is the failure converted to the input of bug.Group.
	ToGroup []bug.Failure
}

// Match is an old-format entry of the user's expectations file, with the failures that it covers in a run.
type Match[X any] struct {
	Entry
	// Origin is the caller's original value from which Entry was converted.
	Origin  X
	Covered []Failure
	// Ran is set if the run has a result of the entry's check. Otherwise that check may be in another shard.
	Ran bool
}

// Extend widens old-format expectations entries. It calls add for each check that hits an entry's bug but is not listed in the entry, because
// the check is newer or was testing something else. An entry's bug is derived from the cases that the entry matches in this run.
func Extend[X any](matches []Match[X], failures []Failure, passed map[spec.ID]bool, add func(origin X, b bug.Bug, check string)) {
	var matched []Failure
	var toGroup []bug.Failure
	var absent []bug.Bug
	origins, version := map[spec.ID]X{}, lastCatalogueWithSymptoms
	for _, x := range matches {
		origins[x.Requirement] = x.Origin
		for _, f := range x.Covered {
			matched, toGroup, origins[f.Requirement] = append(matched, f), append(toGroup, f.ToGroup...), x.Origin
		}
		if x.Cases == nil {
			continue
		}
		version = lastCatalogueWithCases
		for _, s := range *x.Cases {
			if !x.Ran && s.Client != "" {
				absent = append(absent, bug.Bug{Requirement: x.Requirement, Pattern: bug.Pattern{Observed: patternOf(s).Observed}})
			}
		}
	}
	if len(matched)+len(absent) == 0 {
		return
	}
	bugs := bug.GroupLoosely(toGroup, passed)
	for _, f := range failures {
		then, cases, candidates := catalogues.OfVersion(version).Checks[f.Result.Check], f.Facts(false), bugs
		if len(then) == 0 {
			candidates = slices.Concat(bugs, absent)
			// An old entry does not say which settings trigger its bug, so also accept a similar failure that a newer generated check found.
			if i := slices.IndexFunc(matched, f.resembles); i >= 0 && f.Result.Failure != nil && f.Result.Failure.Diagnosed {
				candidates = append(candidates, bug.GroupLoosely(f.ToGroup, passed)...)
				if _, ok := origins[f.Requirement]; !ok {
					origins[f.Requirement] = origins[matched[i].Requirement]
				}
			}
		}
		for _, b := range candidates {
			if len(then) == 0 { // the check is newer than the entry and may hit its bug in more ways, so widen the pattern
				b.When, b.From, b.To, b.Value = b.When.Essential(), "", "", ""
				if b.When != "" && cases[0].From != "" {
					b.Also = bug.SetOf(b.Also, bug.Set(f.Requirement))
				}
			}
			shows := slices.ContainsFunc(cases, func(c bug.Facts) bool { return b.Covers(f.Requirement, c) })
			if shows && (len(then) == 0 || f.Incidental || !slices.ContainsFunc(then[0].Requirements, b.Names)) {
				add(origins[b.Requirement], b, f.Result.Check)
			}
		}
	}
}

// resembles reports whether f and other may be the same bug, although randomized checks reported them under different requirements. It compares their
// requirements, and also the requirement, wrong result and destination of f's first case.
func (f Failure) resembles(other Failure) bool {
	c := f.Facts(false)[0]
	return other.Requirement == f.Requirement || other.Requirement == c.Breaks || c.Breaks != "" && slices.ContainsFunc(other.Facts(false), func(d bug.Facts) bool {
		return d.Breaks == c.Breaks && d.Observed == c.Observed && d.To == c.To
	})
}

// MayExtendTo reports whether the function Extend may make an old-format expectations entry cover the result r.
func MayExtendTo(r *check.Result) bool {
	return r.Failure != nil && r.Failure.Diagnosed || len(catalogues.OfVersion(lastCatalogueWithSymptoms).Checks[r.Check]) == 0
}

// CoversRenamed reports whether the entry covers a failed case that an earlier release reported under the entry's requirement. The caller sets `describes` if
// the entry matches the check and the case's structured data, and hasFormat if the entry's file has a format field.
func (x Entry) CoversRenamed(f Failure, c *verdict.Case, describes, hasFormat bool) bool {
	names := func(ids ...spec.ID) bool { return slices.ContainsFunc(ids, x.Names) }
	switch {
	case describes && names(c.Formerly...):
		return true
	case hasFormat:
		return false
	case len(c.Breaks) > 0: // the check that compares API writes with a model is newer than the file, so match more loosely
		sameResult := !x.Typed() || x.Observed.Has(c.Facts.Observed)
		return slices.ContainsFunc(slices.Concat(c.Breaks, c.Formerly), func(id spec.ID) bool {
			return names(id) || sameResult && names(spec.Default().Foundations(id)...)
		})
	case slices.ContainsFunc(f.Result.Evidence, func(e check.Evidence) bool { return e.Name == verdict.OverlappingBands }):
		return describes && names(spec.AllocUpperBandFirst)
	case !describes || f.SetUp || x.Request == "":
		return false
	}
	then := catalogues.OfVersion(lastCatalogueWithoutFormat).Checks[f.Result.Check] // back then, a wrong response failed the check's first requirement
	return len(then) > 0 && names(then[0].Requirements[0]) && !slices.Contains(then[0].Requirements, f.Requirement)
}

// WasBuiltIn reports whether x was a built-in known deviation in one of the releases that had text-based entries.
func (x Entry) WasBuiltIn() bool {
	released := slices.Concat(catalogues.OfVersion(lastCatalogueWithSymptoms).Deviations, catalogues.OfVersion(lastCatalogueWithCases).Deviations)
	return slices.ContainsFunc(released, func(d catalogues.Deviation) bool {
		return d.Requirement == x.Requirement && d.Check == x.Check && d.Symptom == cmp.Or(x.Symptom, d.Symptom)
	})
}

// Baseline returns text-based expectations entries that cover the failures of an old report, which describes its cases only as text.
func Baseline(failures []Failure) (entries []Entry) {
	symptoms, signatures := map[Entry][]string{}, map[Entry][]verdict.Signature{}
	for _, f := range failures {
		x, o := Entry{Bug: bug.Bug{Requirement: f.Requirement}, Check: spec.TitledCheck(f.Result.Check)}, *f.Outcome
		if o.State == verdict.Inconclusive {
			x.Inconclusive, o.Cases = true, []string{o.Evidence}
		} else if o.Incidental && !o.SetUp { // list no cases: the check stopped at its first failure, and will find more once that is accepted
			o.Cases, o.Observations = nil, nil
		}
		if _, listed := symptoms[x]; !listed {
			entries, symptoms[x] = append(entries, x), nil
		}
		for _, s := range o.Signatures() {
			o.Cases = nil
			if !slices.Contains(signatures[x], s) {
				signatures[x] = append(signatures[x], s)
			}
		}
		for _, text := range o.Cases { // these texts come from an older report or an inconclusive outcome
			symptoms[x] = append(symptoms[x], symptomOf(text))
		}
	}
	for i, x := range entries {
		entries[i].Symptom = strings.Join(slices.Compact(slices.Sorted(slices.Values(symptoms[x]))), "|")
		if cases := signatures[x]; len(cases) > 0 {
			entries[i].Cases = &cases
		}
	}
	return entries
}

// runSpecificWordPattern matches the words that differ from run to run: names, addresses, counts and times.
var runSpecificWordPattern = regexp.MustCompile(`[0-9]|::|conformance-`)

// symptomWordCount is the number of leading words of a message that identify the assertion. Later words list what was observed, which varies.
const symptomWordCount = 8

// responsePattern matches the request and status code that a failure message reports.
var responsePattern = regexp.MustCompile(`(GET|POST|PUT|PATCH|DELETE) \S+ ([2-5][0-9]{2})\b`)

// symptomOf returns a pattern for the beginning of a failure message, and for the status code in it.
func symptomOf(text string) string {
	text, _, _ = strings.Cut(text, " not met ")
	status := ""
	if m := responsePattern.FindStringSubmatch(text); m != nil {
		text, _, _ = strings.Cut(text, m[0])
		status = ".*" + m[1] + ` \S+ ` + m[2]
	}
	words := strings.Fields(text)
	words = words[:min(len(words), symptomWordCount)]
	for i, word := range words {
		words[i] = regexp.QuoteMeta(word)
		if runSpecificWordPattern.MatchString(word) {
			words[i] = `\S+`
		}
	}
	return "^" + strings.Join(words, " ") + status
}
