package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
)

// requirementsAbout returns the requirements about a feature, a profile, or a field of a Service such as spec.ports.nodePort. kind says which it is.
func requirementsAbout(name string) (about []*spec.Requirement, kind string) {
	all := spec.Default().Requirements
	where := func(is func(*spec.Requirement) bool) (found []*spec.Requirement) {
		for i := range all {
			if is(&all[i]) {
				found = append(found, &all[i])
			}
		}
		return found
	}
	// Some names differ only in case, such as the field sessionAffinity and the feature SessionAffinity, so exact spellings go first.
	for _, equal := range []func(a, b string) bool{func(a, b string) bool { return a == b }, strings.EqualFold} {
		if about = where(func(q *spec.Requirement) bool { return equal(q.Feature, name) }); about != nil {
			return about, "by-feature"
		}
		if about = where(func(q *spec.Requirement) bool { return equal(string(q.Profile), name) }); about != nil {
			return about, "profile"
		}
		field := name[strings.LastIndex(name, ".")+1:]
		if about = where(func(q *spec.Requirement) bool { return isAboutField(q, field, equal) }); about != nil {
			return about, "explain-field"
		}
	}
	return nil, ""
}

// isAboutField reports whether a requirement cites the field in the API reference, or names it. A plain word such as "type" names no field.
func isAboutField(q *spec.Requirement, field string, equal func(a, b string) bool) bool {
	cites := func(source string) bool {
		return strings.HasPrefix(source, "service-v1#") && equal(source[strings.LastIndexAny(source, "#.")+1:], field)
	}
	names := func(word string) bool { return equal(word, field) && word[0] >= 'a' && word != strings.ToLower(word) }
	words := strings.FieldsFunc(q.Statement, func(r rune) bool { return strings.ContainsRune(" .,;:()", r) })
	return slices.ContainsFunc(q.Sources, cites) || slices.ContainsFunc(words, names)
}

func listStatements(out io.Writer, requirements []*spec.Requirement, language string) {
	for _, r := range requirements {
		fmt.Fprintf(out, "%s (%s): %s\n", r.ID, r.Level, r.In(language))
	}
}
