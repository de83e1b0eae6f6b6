package report

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// extendsBuiltIn is the only value of Expectations.Extends.
const extendsBuiltIn = "built-in"

// Extend puts the built-in list before the entries of a file that extends it.
func (e *Expectations) Extend(builtIn Expectations) {
	if e.Extends != "" {
		e.BuiltIn, e.Deviations = true, slices.Concat(e.Deviations, builtIn.Deviations) // of two that cover a failure, the later one counts
	}
}

// Baseline returns an expectations file under which this run would exit 0, and which covers as little else as it can. It has an
// entry for each failure, and for each check that a failure kept from reaching a verdict.
func (r *Report) Baseline() ([]byte, error) {
	if r.NotRun > 0 || r.Interrupted || len(r.Ended) > 0 {
		return nil, errors.New("the run did not finish, so it may lack failures; resume or repeat it first")
	}
	file := Expectations{Extends: extendsBuiltIn, Deviations: []Expectation{}}
	symptoms, signatures := map[Expectation][]string{}, map[Expectation][]verdict.Signature{}
	for i := range r.Checks {
		c := &r.Checks[i]
		for _, o := range c.found().Recorded() {
			known := c.For(o.Requirement).KnownDeviation
			x := Expectation{Requirement: o.Requirement, Check: spec.TitledCheck(c.Check), Intermittent: true, Reason: "It failed in the baseline run."}
			switch {
			case known != nil && !known.Own:
				continue
			case o.State == verdict.Inconclusive && (known != nil || len(c.BlockedBy) > 0 || c.Failure != nil && c.Failure.Diagnosed):
				x.Inconclusive, x.Reason, o.Cases = true, "Another failure kept it from reaching a verdict in the baseline run.", []string{o.Evidence}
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
				if o.Cases = nil; !slices.Contains(signatures[x], s) {
					signatures[x] = append(signatures[x], s)
				}
			}
			for _, text := range o.Cases { // of an older report, or of an unknown result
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

// varying matches the words that differ from run to run: names, addresses, counts and times.
var varying = regexp.MustCompile(`[0-9]|::|conformance-`)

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
		if words[i] = regexp.QuoteMeta(word); varying.MatchString(word) {
			words[i] = `\S+`
		}
	}
	return "^" + strings.Join(words, " ") + status
}
