// Package redact replaces private values in text and in records. Credentials and Log remove credentials from the terminal and from logs.
// Report keeps them, and the user's commands, out of reports. Table and Record are the means, which also anonymize a bundle.
package redact

import (
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Table replaces values by placeholders. The zero value is an empty table.
type Table struct {
	// InWords also replaces a value that is part of a longer word or number.
	InWords bool

	byStart map[string][]entry // keyed by the first minLength bytes; the longest value comes first
}

// An entry is one spelling of an original value.
type entry struct{ original, value, placeholder string }

// minLength is the length of the shortest value that a Table replaces.
const minLength = 3

// spellings are the forms that a value takes in messages, request bodies, URLs and commands.
var spellings = []func(string) string{
	func(s string) string { return s },
	func(s string) string { quoted := strconv.Quote(s); return quoted[1 : len(quoted)-1] },
	func(s string) string { quoted, _ := json.Marshal(s); return string(quoted[1 : len(quoted)-1]) }, // a string always encodes
	func(s string) string { return strings.ReplaceAll(s, "'", `'"'"'`) },
	url.QueryEscape,
}

// Add makes the table replace value. A value keeps its first placeholder.
func (t *Table) Add(value, placeholder string) {
	if value = strings.TrimSpace(value); len(value) < minLength {
		return
	}
	if t.byStart == nil {
		t.byStart = map[string][]entry{}
	}
	for _, spell := range spellings {
		e := entry{value, spell(value), spell(placeholder)}
		start := e.value[:minLength]
		if i, found := slices.BinarySearchFunc(t.byStart[start], e, func(a, b entry) int { return strings.Compare(b.value, a.value) }); !found {
			t.byStart[start] = slices.Insert(t.byStart[start], i, e)
		}
	}
}

// Keep removes from the table each eligible value that occurs in public. Such a value reveals nothing, and to replace it would garble
// unrelated text.
func (t *Table) Keep(public string, eligible func(value string) bool) {
	for i := range len(public) - minLength + 1 {
		if start := public[i : i+minLength]; t.byStart[start] != nil {
			t.byStart[start] = slices.DeleteFunc(t.byStart[start], func(e entry) bool {
				return t.matchEnd(public, i, e.value) > 0 && eligible(e.original)
			})
		}
	}
}

// Replace replaces each value in text, in one pass. Of two values that start at the same place, the longer one wins.
func (t *Table) Replace(text string) string {
	var b strings.Builder
	copied := 0
	for i := 0; i+minLength <= len(text) && len(t.byStart) > 0; i++ {
		for _, e := range t.byStart[text[i:i+minLength]] {
			if end := t.matchEnd(text, i, e.value); end > 0 {
				b.WriteString(text[copied:i] + e.placeholder)
				copied, i = end, end-1
				break
			}
		}
	}
	if copied == 0 {
		return text
	}
	return b.String() + text[copied:]
}

// escapePattern matches an escape sequence at the end of a text. It ends in a letter or digit, but separates words.
var escapePattern = regexp.MustCompile(`(\\[nrt]|\\u[0-9a-f]{4}|%[0-9A-F]{2})$`)

// matchEnd returns the end of value if text has it at start, or else 0. A space in value matches any white space, because messages are wrapped.
func (t *Table) matchEnd(text string, start int, value string) int {
	const space = " \n"
	rest := text[start:]
	for word := range strings.SplitSeq(value, " ") {
		var found bool
		if rest, found = strings.CutPrefix(strings.TrimLeft(rest, space), word); !found {
			return 0
		}
	}
	end := len(text) - len(rest)
	if !t.InWords && (isAlphanumeric(text, end) || isAlphanumeric(text, start-1) && !escapePattern.MatchString(text[max(0, start-len(`\u0000`)):start])) {
		return 0
	}
	return end
}

func isAlphanumeric(text string, i int) bool {
	return i >= 0 && i < len(text) && ('0' <= text[i] && text[i] <= '9' || 'a' <= text[i]|' ' && text[i]|' ' <= 'z')
}
