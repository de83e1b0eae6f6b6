package report

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// expectationsFormat is the highest value of the field format that this release reads.
const expectationsFormat = 3

// The values of the field extends. The first is the default.
const (
	extendsBuiltIn = "built-in"
	extendsNone    = "none"
)

// expectationsFile is an expectations file as it is written.
type expectationsFile struct {
	Format     int         `json:"format"`
	Extends    string      `json:"extends"`
	Seed       int64       `json:"seed"`
	Catalogue  int         `json:"catalogue"`
	Without    bug.Set     `json:"without"`
	Deviations []fileEntry `json:"deviations"`
	earlierFileFields

	warnings []string
}

// fileEntry is one bug, as it is written.
type fileEntry struct {
	Expectation
	Failures *[]earlierFailure `json:"failures,omitempty"`
}

func (f *expectationsFile) expectations(own bool) Expectations {
	list := Expectations{Extends: f.Extends, Seed: f.Seed, Without: f.Without, Catalogue: f.Catalogue, Warnings: f.warnings}
	for _, e := range f.Deviations {
		if e.Own = own; !own {
			e.Line = 0
		}
		list.Deviations = append(list.Deviations, e.migrated()...)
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
	f.migrate(name, root)
	var problems []error
	if f.Format != 0 && (f.Format < 2 || f.Format > expectationsFormat) {
		problems = append(problems, fmt.Errorf("%s: format is %d; use %d, or upgrade this program if a later release wrote the file", name, f.Format, expectationsFormat))
	}
	if !slices.Contains([]string{"", extendsBuiltIn, extendsNone}, f.Extends) {
		problems = append(problems, fmt.Errorf("%s: extends is %q; use %q to turn off the built-in known deviations, or omit it", name, f.Extends, extendsNone))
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
		for _, unknown := range e.resolveChecks() {
			f.warnings = append(f.warnings, fmt.Sprintf("%s:%d: there is no check %q; `conformance list` shows their IDs", name, line, unknown))
		}
	}
	return f, errors.Join(problems...)
}

// resolveChecks replaces the listed checks by their IDs, since reports also print their names, and returns those that do not exist.
func (e *fileEntry) resolveChecks() (unknown []string) {
	ids := e.Checks.List()
	for i, written := range ids {
		name := checkid.Resolve(written)
		name = cmp.Or(checkid.NameInJUnit(name), name)
		if ids[i] = checkid.Of(name); checkid.Title(name) == "" || ids[i] == name && strings.Contains(name, "*") {
			unknown = append(unknown, written)
		}
	}
	e.Checks = bug.SetOf(ids...)
	return unknown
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
	problems = append(problems, e.earlierProblems()...)
	bad(e.Checks != "" && (e.Typed() || e.Check != ""), "an entry with checks has no conditions; remove them, or the checks")
	bad(e.Checks == "" && e.Typed() && e.Observed == "", "observed is required, or the entry would cover other bugs; report.json has its value")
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
