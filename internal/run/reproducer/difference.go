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

// maxDifferences limits how many differences from a correct response a script tests. The script reports the bug only if all of them
// occur again, so each additional difference makes a false positive less likely.
const maxDifferences = 5

// difference is a condition that the recorded response meets, and that a correct server's response never does.
type difference struct {
	transcript.Condition
	// relevance scores how clearly the failure message refers to this difference.
	relevance int
}

// freeFormFieldPattern matches the free-form fields, whose values may differ between correct implementations.
var freeFormFieldPattern = regexp.MustCompile(`^\.message$|^\.details\..*message$|\.managedFields\[.*\]\.time$`)

// expectDifferences finds the differences between the recorded response to s and the correct runs that the failure message mentions. It makes s
// expect the absence of those differences, and reports whether it found any.
func (p *plan) expectDifferences(correct []*runResponses, s *step, message string) bool {
	subjects := []string{transcript.Status, transcript.MediaType, transcript.Warnings}
	paths := maps.Clone(s.recordedResponse.leafValues())
	if !s.recordedResponse.Abridged {
		maps.Copy(paths, correct[0].responses[s].leafValues())
	}
	if s.recordedResponse.MediaType == correct[0].responses[s].MediaType {
		subjects = append(subjects, slices.Sorted(maps.Keys(paths))...)
	}
	var found []difference
	for len(subjects) > 0 {
		subject := subjects[0]
		subjects = subjects[1:]
		c, differs := p.telltale(correct, s, p.entryConditions(correct[0], s, subject, message))
		if list, _, _ := strings.Cut(subject, "[*]"); differs { // the other entries, and their fields, may differ in another cluster
			subjects = slices.DeleteFunc(subjects, func(other string) bool { return strings.HasPrefix(other, list+"[") })
		} else if !freeFormFieldPattern.MatchString(subject) {
			c, differs = p.telltale(correct, s, p.candidateConditions(correct, s, subject))
		}
		if !differs {
			continue
		}
		missing := s.recordedResponse.textOf(subject) == "" || correct[0].responses[s].textOf(subject) == ""
		if evidence := p.relevanceScore(message, subject, s.recordedResponse.textOf(subject), stableValue(correct, s, subject), missing); evidence > 0 {
			found = append(found, difference{c, evidence})
		}
	}
	slices.SortStableFunc(found, func(a, b difference) int { return cmp.Compare(b.relevance, a.relevance) })
	for _, d := range found[:min(len(found), maxDifferences)] {
		s.expectedConditions, s.anyConditionSuffices = append(s.expectedConditions, d.Not()), true
	}
	if len(found) > 0 {
		s.referenceValueComment = referenceValueNote(correct, s, found[0].Subject)
	}
	return len(found) > 0
}

// telltale returns the first of the conditions that the recorded response to s meets, and that of no correct run does.
func (p *plan) telltale(correct []*runResponses, s *step, conditions []transcript.Condition) (transcript.Condition, bool) {
	recording := p.recordedRun()
	for _, c := range conditions {
		if holds, _ := recording.meetsCondition(s, c); holds && !slices.ContainsFunc(correct, func(r *runResponses) bool {
			holds, known := r.meetsCondition(s, c)
			return holds || !known
		}) {
			return c, true
		}
	}
	return transcript.Condition{}, false
}

// entryConditions returns, if subject is the names of a list's entries, conditions that an entry which the message mentions is present or absent.
// The whole list would not recur: its order and its other entries depend on the cluster, and the transcript omits some.
func (p *plan) entryConditions(correct *runResponses, s *step, subject, message string) (all []transcript.Condition) {
	if !strings.Contains(subject, "[*].") {
		return nil
	}
	for name := range strings.FieldsSeq(s.recordedResponse.textOf(subject) + " " + correct.responses[s].textOf(subject)) {
		if !mentionsValue(message, name) {
			continue
		}
		pattern := "(^| )" + p.expand(p.templateOf(name), regexp.QuoteMeta, func(v *variable) string { return string(v.placeholder()) }) + "( |$)"
		present := transcript.Condition{Subject: subject, Operator: transcript.Matches, Value: pattern}
		all = append(all, present, present.Not())
	}
	return all
}

// candidateConditions returns conditions on subject (a JSONPath, the status or a header) that might describe the bug, the most general first. None
// contains a literal value that the server chose, because that would differ in the next run.
func (p *plan) candidateConditions(correct []*runResponses, s *step, subject string) []transcript.Condition {
	condition := func(operator transcript.Operator, value template) transcript.Condition {
		return transcript.Condition{Subject: subject, Operator: operator, Value: string(value)}
	}
	seen, usual := s.recordedResponse.textOf(subject), stableValue(correct, s, subject)
	k := kindByField[lastKeyOf(subject)]
	if v := p.variableByValue[seen]; v != nil && v.kind == objectName {
		k = objectName
	}
	if k == "" || seen == "" || seen == "None" || p.isLiteral[seen] && k != resourceVersion {
		if p.containsLaterValue(s, seen) {
			return []transcript.Condition{condition(transcript.IsNot, "")}
		}
		return []transcript.Condition{condition(transcript.Is, p.templateOf(seen))}
	}
	all := []transcript.Condition{condition(transcript.IsNot, "")}
	if k == address {
		all = append(all, condition(transcript.Matches, ":"), condition(transcript.DoesNotMatch, ":"))
	}
	if usual != "" && (usual == "None" || p.isLiteral[usual]) {
		all = append(all, condition(transcript.IsNot, template(strings.ReplaceAll(usual, "\x00", ""))))
	}
	at := slices.Index(p.steps, s)
	for _, v := range slices.Backward(p.variables) {
		switch {
		case v.kind != k || v.step == nil || slices.Index(p.steps, v.step) > at || v.step == s && v.path == subject:
		case k != address && k != nodePort && v.step.objectPath != s.objectPath && (k == timestamp || v.value != seen):
			// Skip this variable: two objects may have equal timestamps or versions on the reference implementation just because it is fast and idle.
		case v.value != seen:
			all = append(all, condition(transcript.IsNot, v.placeholder()))
		case k == resourceVersion || v.step.objectPath == s.objectPath || !s.Request.Writes():
			all = append(all, condition(transcript.Is, v.placeholder()))
		}
	}
	if k == objectName {
		all = append(all, condition(transcript.Matches, template(fmt.Sprintf("^.{%d}$", len(seen)))))
	}
	return all
}

// containsLaterValue reports whether text contains a variable that only gets its value in a step after s.
func (p *plan) containsLaterValue(s *step, text string) bool {
	return slices.ContainsFunc(p.variablesIn(&step{body: p.templateOf(text)}), func(v *variable) bool {
		return slices.Index(p.steps, v.step) > slices.Index(p.steps, s)
	})
}

// stableValue returns the value of subject in the response to s if it is the same in every correct run, or else "".
func stableValue(correct []*runResponses, s *step, subject string) string {
	value := ""
	for i, r := range correct {
		if r.responses[s] == nil || i > 0 && r.responses[s].textOf(subject) != value {
			return ""
		}
		value = r.responses[s].textOf(subject)
	}
	return value
}

func referenceValueNote(correct []*runResponses, s *step, subject string) string {
	if value := stableValue(correct, s, subject); value != "" && kindByField[lastKeyOf(subject)] == "" {
		return fmt.Sprintf("On the reference implementation, %s is %q.", subject, value)
	}
	return ""
}

var (
	nonAlphanumericPattern = regexp.MustCompile(`[^a-z0-9]+`)
	// missingValuePattern matches failure messages about a missing value. It is used if the report has no structured bug.Facts.
	missingValuePattern = regexp.MustCompile(`(?m)^(observed|expected) (nothing|no value|a value|nil|0|that this was false|\[\]|\{\})$|length|to have key|to contain`)
)

// relevanceScore rates how clearly the failure message refers to subject. The parameters wrong and right are its recorded and correct values. missing
// is true if one of the two responses lacks the subject.
func (p *plan) relevanceScore(message, subject, wrong, right string, missing bool) (evidence int) {
	key := nonAlphanumericPattern.ReplaceAllString(strings.ToLower(strings.TrimPrefix(lastKeyOf(subject), "x-kubernetes-")), "")
	if len(key) > 3 && strings.Contains(nonAlphanumericPattern.ReplaceAllString(strings.ToLower(message), ""), strings.TrimSuffix(key, "s")) {
		evidence += 2
	}
	for _, value := range []string{wrong, right} {
		if mentionsValue(message, value) {
			evidence += 2
		}
	}
	if strings.Contains(subject, "[*]") { // the value is a space-separated list
		wrongWords, rightWords := strings.Fields(wrong), strings.Fields(right)
		if slices.ContainsFunc(slices.Concat(wrongWords, rightWords), func(w string) bool {
			return (slices.Contains(wrongWords, w) != slices.Contains(rightWords, w) || len(wrongWords) == len(rightWords)) && mentionsValue(message, w)
		}) {
			evidence += 3
		}
	}
	if p.facts.Field != "" && strings.HasPrefix(recap.FieldName(subject), "."+p.facts.Field) {
		evidence += 2
	}
	aboutAbsence := p.facts.Observed == bug.Missing || p.facts.Observed == bug.Unexpected || p.facts.Observed == "" && missingValuePattern.MatchString(message)
	if missing && aboutAbsence && !strings.Contains(subject, ".managedFields") {
		evidence++
	}
	return evidence
}

// mentionsValue reports whether a message contains a value, other than as a part of a longer word or number.
func mentionsValue(message, value string) bool {
	if value == "" {
		return false
	}
	found, _ := regexp.MatchString(`(^|[^\w.-])`+regexp.QuoteMeta(strings.ToValidUTF8(value, ""))+`($|[^\w.-]|\.\s|\.$)`, message)
	return found
}
