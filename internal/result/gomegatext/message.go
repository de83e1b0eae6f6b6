// Package gomegatext rewrites Gomega's failure messages. Start with Plain.
package gomegatext

import (
	"cmp"
	"regexp"
	"strings"
)

// Plain rewrites a Gomega failure message as "expected ... observed ...", without types, pointers and directories. The
// description of a BeTrue assertion is taken as what was expected ("the watch goes on"), and that of a BeFalse assertion as
// what was observed ("10.96.0.7 was handed out twice"). Messages in any other form are kept.
func Plain(message string) string {
	message = eventuallyPrefixPattern.ReplaceAllString(message, "$1 (at $2):\n")
	message = truncationNoticePattern.ReplaceAllString(message, "")
	message = fieldMismatchPattern.ReplaceAllString(message, "field $1")
	lines := strings.Split(message, "\n")
	for i, l := range lines {
		description := strings.TrimSpace(strings.Join(lines[:i], "\n"))
		switch l {
		case "Expected":
			observed, expectation := splitIndentedValue(lines[i+1:])
			if expectation == "" {
				return message
			}
			switch {
			case expectation == "to be true" && description != "":
				return "expected that " + description + "\nobserved that this was false"
			case expectation == "to be false" && description != "":
				return "expected that this does not happen\nobserved that " + description
			}
			if value, equal := strings.CutPrefix(expectation, "to equal"); equal {
				value, observed = differingFields(strings.TrimSpace(value), observed)
				return Describe(description, value, observed)
			}
			if m := consistOfPattern.FindStringSubmatch(expectation); m != nil {
				return Describe(description, compactDump(m[1])+" in any order", compactDump(observed))
			}
			return Describe(description, cmp.Or(expectedTextByMatcherPhrase[expectation], "it "+compactDump(expectation)), compactDump(observed))
		case "Unexpected error:":
			text, expectation := splitIndentedValue(lines[i+1:])
			if expectation != "occurred" {
				return message
			}
			text, _, _ = strings.Cut(text, "\n{") // cut off Gomega's dump of the error's fields
			return Describe(description, "no error", strings.TrimSpace(text))
		}
	}
	return message
}

// eventuallyPrefixPattern matches the prefix that Eventually puts before the message of its last attempt.
var eventuallyPrefixPattern = regexp.MustCompile(`(?m)^Timed out after [0-9.]+s\.\n((?:.|\n)*?)\n?The function passed to Eventually failed at (?:\S*/)?([^/\s]+/[^/\s]+:\d+) with:\n`)

var fieldMismatchPattern = regexp.MustCompile(`Value for field '([^']*)' failed to satisfy matcher\.`)

// consistOfPattern captures the expected list, without the differences that Gomega adds after it.
var consistOfPattern = regexp.MustCompile(`(?s)^to consist of\s(.*?)\nthe (?:missing|extra) elements were`)

// truncationNoticePattern matches the advice that Gomega appends to a truncated value.
var truncationNoticePattern = regexp.MustCompile(`\s*Gomega truncated this representation(?s:.*?)#adjusting-output *`)

var expectedTextByMatcherPhrase = map[string]string{
	"to be empty": "no value", "to be nil": "no value", "not to be empty": "a value", "not to be nil": "a value",
	"not to be zero-valued": "a value other than 0",
}

// unsetFieldPattern matches a field with a zero value in Gomega's dump of a struct.
var unsetFieldPattern = regexp.MustCompile(`(?m)^ *\w+: (nil|""|0|false|\[\]|\{\}),\n`)

// compactDump puts Gomega's dump of a value on one line, without the fields that are not set.
func compactDump(dump string) string {
	if !strings.Contains(dump, ",\n") {
		return dump
	}
	line := strings.Join(strings.Fields(unsetFieldPattern.ReplaceAllString(dump, "")), " ")
	return strings.NewReplacer("{ ", "{", "[ ", "[", ", }", "}", ", ]", "]").Replace(line)
}

// differingFields reduces Gomega's dumps of two structs to the top-level fields in which they differ.
func differingFields(expected, observed string) (string, string) {
	wanted, seen := topLevelFieldPattern.FindAllString(expected+"\n", -1), topLevelFieldPattern.FindAllString(observed+"\n", -1)
	var left, right []string
	for i := 0; len(wanted) == len(seen) && i < len(wanted); i++ {
		if wanted[i] != seen[i] {
			left, right = append(left, fieldText(wanted[i])), append(right, fieldText(seen[i]))
		}
	}
	if len(left) == 0 {
		return compactDump(expected), compactDump(observed)
	}
	return strings.Join(left, ", "), strings.Join(right, ", ")
}

// topLevelFieldPattern matches a field of the outermost struct of a dump, with the lines that continue it.
var topLevelFieldPattern = regexp.MustCompile(`(?m)^ {4}\w+: .*\n(?: {5}.*\n| {4}[\]}].*\n)*`)

func fieldText(field string) string {
	name, value, _ := strings.Cut(strings.TrimSpace(field), ": ")
	return name + ": " + strings.TrimSuffix(compactDump(value), ",")
}

// typeAnnotationPattern matches the type annotation that Gomega puts before a value.
var typeAnnotationPattern = regexp.MustCompile(`(?m)^(\s*)<[^<>\n]*(?:<[^<>\n]*>[^<>\n]*)*>: ?`)

// splitIndentedValue splits the lines after a heading such as "Expected" into the indented value and the rest, without type annotations.
func splitIndentedValue(lines []string) (value, rest string) {
	n := 0
	for n < len(lines) && strings.HasPrefix(lines[n], "    ") {
		n++
	}
	strip := func(lines []string) string {
		text := typeAnnotationPattern.ReplaceAllString(strings.Join(lines, "\n"), "$1")
		return strings.TrimSpace(strings.ReplaceAll(text, "\n    ", "\n"))
	}
	if n == 0 || n == len(lines) {
		return "", ""
	}
	head, tail := lines[n], strip(lines[n+1:])
	if strings.Contains(tail, "\n") {
		return strip(lines[:n]), head + "\n" + tail
	}
	return strip(lines[:n]), strings.TrimSpace(head + " " + tail)
}

// Describe formats a failure message: the description, an "expected" line and an "observed" line.
func Describe(description, expected, observed string) string {
	observed = cmp.Or(observed, "nothing")
	return strings.TrimSpace(description + "\nexpected " + expected + "\nobserved " + observed)
}
