// Package plaintext makes untrusted text safe to print: neither a terminal nor a CI runner acts on the result.
package plaintext

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	// GitHub Actions reads ::command:: at the start of a line, even an indented one.
	lineCommandPattern = regexp.MustCompile(`^( *)(::.*::)`)
	// CI runners read ##[command], ##vso[command] and ##teamcity[command] anywhere in a line.
	inlineCommandPattern = regexp.MustCompile(`##(\w*)\[`)
)

// Line returns text as one line, with control characters replaced and CI logging commands escaped.
func Line(text string) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '\t' || unicode.Is(unicode.Zs, r):
			return ' '
		case !unicode.IsPrint(r):
			return unicode.ReplacementChar
		}
		return r
	}, text)
	if strings.Contains(text, "::") {
		text = lineCommandPattern.ReplaceAllString(text, `$1\$2`)
	}
	if strings.Contains(text, "##") {
		text = inlineCommandPattern.ReplaceAllString(text, `##$1\[`)
	}
	return text
}

// Lines is like Line, but keeps line breaks.
func Lines(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(Line(strings.TrimRight(line, "\r\n")))
		if strings.HasSuffix(line, "\n") {
			b.WriteByte('\n')
		}
	}
	return b.String()
}

// List joins names, such as requirement IDs or profiles, with commas.
func List[S ~string](names []S) string {
	texts := make([]string, len(names))
	for i, name := range names {
		texts[i] = string(name)
	}
	return Line(strings.Join(texts, ", "))
}

// ShortList is like List, but names at most the first few, and says how many more there are.
func ShortList[S ~string](names []S, most int) string {
	text := List(names[:min(len(names), most)])
	if n := len(names) - most; n > 0 {
		text += fmt.Sprintf(" and %d more", n)
	}
	return text
}

// Strings returns the text of each value, such as an address or a CIDR.
func Strings[T fmt.Stringer](values []T) (texts []string) {
	for _, v := range values {
		texts = append(texts, v.String())
	}
	return texts
}

// Switches formats boolean settings, such as feature gates, as a sorted flag value: A=true,B=false.
func Switches(settings map[string]bool) string {
	var all []string
	for name, value := range settings {
		all = append(all, fmt.Sprintf("%s=%t", name, value))
	}
	slices.Sort(all)
	return strings.Join(all, ",")
}
