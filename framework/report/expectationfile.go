package report

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// currentExpectationsFormat is the value of the format field in new expectations files. Files without the field predate the checks that compare API writes with a model of
// the API server.
const currentExpectationsFormat = 2

// ReadExpectations reads and validates an expectations file.
func ReadExpectations(file string) (Expectations, error) {
	data, err := yamlfile.ReadFile(file)
	if err != nil {
		return Expectations{}, fmt.Errorf("read expectations: %w", err)
	}
	return parseExpectations(file, data)
}

func parseExpectations(name string, data []byte) (e Expectations, err error) {
	root, warnings, err := yamlfile.Decode(name, data, &e)
	if err != nil {
		return e, err
	}
	ignored := func(set bool, field, instead string) {
		if key, _ := yamlfile.Member(root, field); set && key != nil {
			warnings = append(warnings, fmt.Sprintf("%s:%d: %s has no effect in a file; use %s", name, key.Line, field, instead))
		}
	}
	ignored(e.FailOnUnexpectedPass, "failOnUnexpectedPass", "the flag --fail-on-unexpected-pass")
	ignored(e.BuiltIn, "builtIn", "`extends: built-in`")
	e = Expectations{Deviations: e.Deviations, Extends: e.Extends, Format: e.Format, Run: e.Run, Warnings: warnings} // a file is never built in, even if it is a copy of a built-in list
	var problems []error
	if e.Format != 0 && e.Format != currentExpectationsFormat {
		problems = append(problems, fmt.Errorf("%s: format is %d; use %d, or upgrade this program if a later release wrote the file", name, e.Format, currentExpectationsFormat))
	}
	if e.Extends != "" && e.Extends != extendsBuiltIn {
		problems = append(problems, fmt.Errorf("%s: extends is %q; use %q, or omit it", name, e.Extends, extendsBuiltIn))
	}
	if e.Run != nil {
		if err := e.Run.validate(); err != nil {
			problems = append(problems, fmt.Errorf("%s: run: %w; correct or remove it", name, err))
		}
	}
	for i, x := range e.Deviations {
		e.Deviations[i].Check = resolveCheckID(x.Check)
		bad := func(format string, args ...any) {
			place := name
			if _, list := yamlfile.Member(root, "deviations"); list != nil && i < len(list.Content) {
				place = fmt.Sprintf("%s:%d", name, list.Content[i].Line)
			}
			problems = append(problems, fmt.Errorf("%s: deviation %d (%s): %w", place, i+1, x.Requirement, fmt.Errorf(format, args...)))
		}
		if spec.Default().Get(x.Requirement) == nil {
			bad("unknown requirement")
		}
		if x.Own {
			bad("own is set by the run and is not allowed in an expectations file")
		}
		if x.Universal {
			bad("universal is set by the run and is not allowed in an expectations file")
		}
		if _, err := regexp.Compile(x.Symptom); err != nil {
			bad("symptom: %w; use Go's regular expression syntax", err)
		}
		if x.Cases != nil && len(*x.Cases) == 0 {
			bad("cases is empty; list at least one, or omit it to cover any failure")
		}
		if x.Inconclusive && x.Symptom == "" {
			bad("inconclusive needs a symptom, or it would cover a broken environment")
		}
		for _, err := range x.Problems() {
			bad("%w", err)
		}
		if x.Typed() && x.isTextBased() {
			bad("symptom, cases and inconclusive cannot be combined with observed; remove them")
		}
		if x.Reason == "" {
			bad("a reason is required")
		}
		if x.Class != "" && !slices.Contains(spec.DeviationClasses, x.Class) {
			bad("unknown class %q; use one of %v, or omit it", x.Class, spec.DeviationClasses)
		}
		if _, err := spec.ParseVersions(x.Versions); err != nil {
			bad("versions %q: %w", x.Versions, err)
		}
		if err := candidate.CheckProxyMode(x.ProxyMode); err != nil {
			bad("%w", err)
		}
		if x.Expires != "" {
			if _, err := time.Parse(time.DateOnly, x.Expires); err != nil {
				bad("expires %q is not a date like 2027-01-31", x.Expires)
			}
		} else if x.WaitsFor != "" {
			bad("waitsFor is set (%s), so expires must give a review date", x.WaitsFor)
		}
	}
	return e, errors.Join(problems...)
}

// resolveCheckID resolves a check ID, such as proxy-hairpin-2, to the check's name. It returns any other text unchanged.
func resolveCheckID(id string) string {
	if i := strings.LastIndex(id, "-"); i >= 0 {
		names := spec.DefaultCheckNames()
		for _, title := range names[spec.ID(id[:i])] {
			if name := id[:i] + ": " + title; names.ID(name) == id {
				return name
			}
		}
	}
	return id
}
