package report

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// expectationsFormat is the highest value of the field format that this release reads.
const expectationsFormat = 2

// The values of the field extends. The first is the default.
const (
	extendsBuiltIn = "built-in"
	extendsNone    = "none"
)

// expectationsFile is an expectations file as it is written.
type expectationsFile struct {
	Format     int         `json:"format"`
	Extends    string      `json:"extends"`
	Run        *Experiment `json:"run"`
	Deviations []fileEntry `json:"deviations"`
	// These two have no effect.
	BuiltIn              bool `json:"builtIn"`
	FailOnUnexpectedPass bool `json:"failOnUnexpectedPass"`

	warnings []string
}

// fileEntry is one bug. It either describes the cases that fail, or lists the failures of a run.
type fileEntry struct {
	Expectation
	Failures *[]listedFailure `json:"failures,omitempty"`
}

// listedFailure is a wrong result of one check, with what its failed cases share.
type listedFailure struct {
	Check string `json:"check"`
	// Requirement defaults to that of the entry.
	Requirement spec.ID `json:"requirement,omitempty"`
	bug.Pattern
	Intermittent bool `json:"intermittent,omitempty"`
}

// expectationFor returns the known deviation that accepts one of the entry's listed failures.
func (e *fileEntry) expectationFor(f *listedFailure) Expectation {
	x := e.Expectation
	x.Listed, x.Check, x.Requirement, x.Pattern, x.Intermittent = true, f.Check, cmp.Or(f.Requirement, e.Requirement), f.Pattern, e.Intermittent || f.Intermittent
	return x
}

// expectations returns a known deviation for each entry, followed by one for each failure that it lists.
func (f *expectationsFile) expectations(own bool) Expectations {
	list := Expectations{Extends: f.Extends, Run: f.Run, Warnings: f.warnings}
	for _, e := range f.Deviations {
		e.Own, e.Listed = own, e.Failures != nil
		if !own {
			e.Line = 0
		}
		list.Deviations = append(list.Deviations, e.Expectation)
		for _, failure := range ptr.Deref(e.Failures, nil) {
			list.Deviations = append(list.Deviations, e.expectationFor(&failure))
		}
	}
	return list
}

// ReadExpectations reads and validates an expectations file.
func ReadExpectations(file string) (Expectations, error) {
	data, err := yamlfile.ReadFile(file)
	if err != nil {
		return Expectations{}, fmt.Errorf("read expectations: %w", err)
	}
	return ParseExpectations(file, data)
}

// ParseExpectations is like ReadExpectations, for the content of the file with the given name.
func ParseExpectations(name string, data []byte) (Expectations, error) {
	file, err := parseExpectations(name, data)
	return file.expectations(true), err
}

func parseExpectations(name string, data []byte) (f expectationsFile, err error) {
	root, warnings, err := yamlfile.Decode(name, data, &f)
	if err != nil {
		return expectationsFile{}, err
	}
	f.warnings = warnings
	ignored := func(set bool, field, advice string) {
		if key, _ := yamlfile.Member(root, field); set && key != nil {
			f.warnings = append(f.warnings, fmt.Sprintf("%s:%d: %s has no effect in a file; %s", name, key.Line, field, advice))
		}
	}
	ignored(f.FailOnUnexpectedPass, "failOnUnexpectedPass", "use the flag --fail-on-unexpected-pass")
	ignored(f.BuiltIn, "builtIn", "remove it")
	var problems []error
	if f.Format != 0 && f.Format != expectationsFormat {
		problems = append(problems, fmt.Errorf("%s: format is %d; use %d, or upgrade this program if a later release wrote the file", name, f.Format, expectationsFormat))
	}
	if !slices.Contains([]string{"", extendsBuiltIn, extendsNone}, f.Extends) {
		problems = append(problems, fmt.Errorf("%s: extends is %q; use %q to turn off the built-in known deviations, or omit it", name, f.Extends, extendsNone))
	}
	if f.Run != nil {
		if err := f.Run.validate(); err != nil {
			problems = append(problems, fmt.Errorf("%s: run: %w; correct or remove it", name, err))
		}
	}
	_, list := yamlfile.Member(root, "deviations")
	for i := range f.Deviations {
		e, line := &f.Deviations[i], cmp.Or(list.Alias, list).Content[i].Line
		for _, err := range e.problems() {
			problems = append(problems, fmt.Errorf("%s:%d: %s: %w", name, line, e.Requirement, err))
		}
		e.Line = line
		if e.Check != "" {
			e.Check = checkid.Resolve(e.Check)
		}
	}
	return f, errors.Join(problems...)
}

func (e *fileEntry) problems() (problems []error) {
	bad := func(applies bool, format string, args ...any) {
		if applies {
			problems = append(problems, fmt.Errorf(format, args...))
		}
	}
	bad(spec.Default().Get(e.Requirement) == nil, "unknown requirement")
	bad(e.Own || e.Universal || e.Listed || e.Line != 0, "own, universal, listed and line are set by the run and are not allowed in an expectations file")
	described := e.Pattern
	described.When = withoutRetiredSettings(described.When)
	problems = append(problems, described.Problems()...)
	if e.Failures == nil {
		bad(e.Typed() && e.Observed == "", "observed is required, or the entry would cover other bugs; `conformance report baseline` shows its value")
	} else {
		bad(e.Check != "" || e.Pattern != bug.Pattern{Blocks: e.Blocks} || e.needsConversion(), "an entry with failures has no conditions of its own; move them to the failures")
	}
	for _, f := range ptr.Deref(e.Failures, nil) {
		bad(f.Check == "", "each of the failures needs a check, such as proxy-hairpin-1")
		bad(f.Requirement != "" && spec.Default().Get(f.Requirement) == nil, "%s: unknown requirement %q", f.Check, f.Requirement)
		bad(f.Also+f.Blocks != "", "%s: one of the failures cannot have also or blocks", f.Check)
		for _, err := range f.Problems() {
			bad(true, "%s: %w", f.Check, err)
		}
	}
	bad(e.Reason == "", "a reason is required")
	bad(e.Class != "" && !slices.Contains(deviation.Classes, e.Class), "unknown class %q; use one of %v, or omit it", e.Class, deviation.Classes)
	_, err := kubeversion.ParseConstraint(e.Versions)
	bad(err != nil, "versions %q: %w", e.Versions, err)
	err = environment.CheckProxyMode(e.ProxyMode)
	bad(err != nil, "%w", err)
	_, err = time.Parse(time.DateOnly, e.Expires)
	bad(err != nil && e.Expires != "", "expires %q is not a date like 2027-01-31", e.Expires)
	bad(e.Expires == "" && e.WaitsFor != "", "waitsFor is set (%s), so expires must give a review date", e.WaitsFor)
	return problems
}
