package reproducer

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// This file derives an expectation from how a recorded response differs from those of the reference.

// maxDifferences bounds the conditions of an expectation. The script reports the bug only if all of them recur, so each
// additional one makes a false positive less likely.
const maxDifferences = 5

// difference is a condition that the recorded response meets, and that a correct server's response never does.
type difference struct {
	transcript.Condition
	// evidence scores how clearly the failure message refers to this difference.
	evidence int
}

// freeFormField matches the free-form fields, whose values may differ between correct implementations.
var freeFormField = regexp.MustCompile(`^\.message$|^\.details\..*message$|\.managedFields\[.*\]\.time$`)

// expectDifferences finds the differences that the failure message refers to, and makes the step expect that they do
// not recur. It reports whether it found any.
func (p *plan) expectDifferences(correct []*run, s *step, message string) bool {
	subjects := []string{transcript.Status, transcript.MediaType, transcript.Warnings}
	paths := maps.Clone(s.recorded.leaves())
	if !s.recorded.Abridged {
		maps.Copy(paths, correct[0].responses[s].leaves())
	}
	if s.recorded.MediaType == correct[0].responses[s].MediaType {
		subjects = append(subjects, slices.Sorted(maps.Keys(paths))...)
	}
	recording := p.recording()
	var found []difference
	for _, subject := range subjects {
		if freeFormField.MatchString(subject) {
			continue
		}
		for _, c := range p.candidates(correct, s, subject) {
			differs := !slices.ContainsFunc(correct, func(r *run) bool {
				holds, known := r.meets(s, c)
				return holds || !known
			})
			if holds, _ := recording.meets(s, c); holds && differs {
				missing := s.recorded.text(subject) == "" || correct[0].responses[s].text(subject) == ""
				if evidence := p.evidenceFor(message, subject, s.recorded.text(subject), stable(correct, s, subject), missing); evidence > 0 {
					found = append(found, difference{c, evidence})
				}
				break
			}
		}
	}
	slices.SortStableFunc(found, func(a, b difference) int { return cmp.Compare(b.evidence, a.evidence) })
	for _, d := range found[:min(len(found), maxDifferences)] {
		s.expect, s.anyOf = append(s.expect, d.Not()), true
	}
	if len(found) > 0 {
		s.note = referenceHas(correct, s, found[0].Subject)
	}
	return len(found) > 0
}

// candidates returns conditions on a subject (a JSONPath, the status or a header), the most general first. None
// contains a value that the server chose, which would differ next time.
func (p *plan) candidates(correct []*run, s *step, subject string) []transcript.Condition {
	condition := func(operator transcript.Operator, value template) transcript.Condition {
		return transcript.Condition{Subject: subject, Operator: operator, Value: string(value)}
	}
	seen, usual := s.recorded.text(subject), stable(correct, s, subject)
	k := kinds[keyOf(subject)]
	if v := p.bound[seen]; v != nil && v.kind == objectName {
		k = objectName
	}
	if k == "" || seen == "" || seen == "None" || p.named[seen] && k != resourceVersion {
		if p.namesLaterValue(s, seen) {
			return []transcript.Condition{condition(transcript.IsNot, "")}
		}
		return []transcript.Condition{condition(transcript.Is, p.templateOf(seen))}
	}
	all := []transcript.Condition{condition(transcript.IsNot, "")}
	if k == address {
		all = append(all, condition(transcript.Matches, ":"), condition(transcript.DoesNotMatch, ":"))
	}
	if usual != "" && (usual == "None" || p.named[usual]) {
		all = append(all, condition(transcript.IsNot, template(strings.ReplaceAll(usual, "\x00", ""))))
	}
	at := slices.Index(p.steps, s)
	for _, v := range slices.Backward(p.variables) {
		switch {
		case v.kind != k || v.step == nil || slices.Index(p.steps, v.step) > at || v.step == s && v.path == subject:
		case k != address && k != nodePort && v.step.object != s.object && (k == timestamp || v.value != seen):
			// Two objects of the reference may share a second or a revision only because it is fast and idle.
		case v.value != seen:
			all = append(all, condition(transcript.IsNot, v.reference()))
		case k == resourceVersion || v.step.object == s.object || !s.Request.Writes():
			all = append(all, condition(transcript.Is, v.reference()))
		}
	}
	if k == objectName {
		all = append(all, condition(transcript.Matches, template(fmt.Sprintf("^.{%d}$", len(seen)))))
	}
	return all
}

// namesLaterValue reports whether text contains a value that no step up to s provides.
func (p *plan) namesLaterValue(s *step, text string) bool {
	return slices.ContainsFunc(p.uses(&step{body: p.templateOf(text)}), func(v *variable) bool {
		return slices.Index(p.steps, v.step) > slices.Index(p.steps, s)
	})
}

// stable returns the value that a subject has in every correct run, or "".
func stable(correct []*run, s *step, subject string) string {
	value := ""
	for i, r := range correct {
		if r.responses[s] == nil || i > 0 && r.responses[s].text(subject) != value {
			return ""
		}
		value = r.responses[s].text(subject)
	}
	return value
}

func referenceHas(correct []*run, s *step, subject string) string {
	if value := stable(correct, s, subject); value != "" && kinds[keyOf(subject)] == "" {
		return fmt.Sprintf("On the reference implementation, %s is %q.", subject, value)
	}
	return ""
}

var (
	notAlphanumeric = regexp.MustCompile(`[^a-z0-9]+`)
	// absent matches how the messages of reports without facts describe a missing value.
	absent = regexp.MustCompile(`(?m)^(observed|expected) (nothing|no value|a value|nil|0|that this was false|\[\]|\{\})$|length|to have key|to contain`)
)

// evidenceFor rates how clearly a failure message is about a subject with a wrong and a right value. missing says
// that one of the two responses lacks the subject.
func (p *plan) evidenceFor(message, subject, wrong, right string, missing bool) (evidence int) {
	key := notAlphanumeric.ReplaceAllString(strings.ToLower(strings.TrimPrefix(keyOf(subject), "x-kubernetes-")), "")
	if len(key) > 3 && strings.Contains(notAlphanumeric.ReplaceAllString(strings.ToLower(message), ""), strings.TrimSuffix(key, "s")) {
		evidence += 2
	}
	for _, value := range []string{wrong, right} {
		if mentions(message, value) {
			evidence += 2
		}
	}
	if strings.Contains(subject, "[*]") { // a list of words
		wrongWords, rightWords := strings.Fields(wrong), strings.Fields(right)
		if slices.ContainsFunc(slices.Concat(wrongWords, rightWords), func(w string) bool {
			return (slices.Contains(wrongWords, w) != slices.Contains(rightWords, w) || len(wrongWords) == len(rightWords)) && mentions(message, w)
		}) {
			evidence += 3
		}
	}
	if p.facts.Field != "" && strings.HasPrefix(recap.FieldName(subject), "."+p.facts.Field) {
		evidence += 2
	}
	aboutAbsence := p.facts.Observed == bug.Missing || p.facts.Observed == bug.Unexpected || p.facts.Observed == "" && absent.MatchString(message)
	if missing && aboutAbsence && !strings.Contains(subject, ".managedFields") {
		evidence++
	}
	return evidence
}

// mentions reports whether a message contains a value, other than as a part of a longer word or number.
func mentions(message, value string) bool {
	if value == "" {
		return false
	}
	found, _ := regexp.MatchString(`(^|[^\w.-])`+regexp.QuoteMeta(strings.ToValidUTF8(value, ""))+`($|[^\w.-]|\.\s|\.$)`, message)
	return found
}
