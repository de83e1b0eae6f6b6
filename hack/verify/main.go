// Command verify checks that the catalogue, checks, faults, expectations and generated files agree. Run it at the top of the repository.
//
//	verify          exit 1 if they do not
//	verify -write   write the generated files, and name new checks
package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/selfcheck/parity"
	"github.com/service-conformance/conformance/internal/selfcheck/publicbugs"
	_ "github.com/service-conformance/conformance/internal/tier/reference" // declares the faults
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/util/wholefile"
	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/apischema"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

func main() {
	write := flag.Bool("write", false, "write the generated files instead of comparing them")
	flag.Parse()
	if err := run(*write); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Printf("%d requirements, %d checks and %d faults agree\n", len(spec.Default().Requirements), len(harness.All()), len(fault.All()))
	missing := spec.Untranslated()
	for _, language := range slices.Sorted(maps.Keys(missing)) {
		fmt.Printf("%d statements have no translation into %s and are shown in English: %v\n", len(missing[language]), language, missing[language])
	}
}

func run(write bool) error {
	if write && checkid.Listed().Compare(allCheckNames()) != nil {
		// The other files depend on the check names that are embedded in this program, so they wait for its next build.
		names := maps.Clone(checkid.Listed())
		names.Complete(allCheckNames())
		return errors.Join(append(findInconsistencies(names), writeCheckNames(names))...)
	}
	files, err := generatedFiles()
	if err != nil {
		return err
	}
	problems := findInconsistencies(checkid.Listed())
	for _, path := range slices.Sorted(maps.Keys(files)) {
		switch stored, _ := os.ReadFile(path); {
		case string(stored) == files[path]:
		case write:
			problems = append(problems, wholefile.Write(path, []byte(files[path]), 0o644))
		default:
			problems = append(problems, fmt.Errorf("%s is stale: run make generate", path))
		}
	}
	return errors.Join(problems...)
}

// generatedFiles returns the text of each generated file, by its path in the repository.
func generatedFiles() (map[string]string, error) {
	readme, readmeErr := readmeWithFigures()
	cases, casesErr := differential.Recorded()
	mapping, mappingErr := parity.Load()
	indexName, index, indexErr := catalogues.Generate(fixtures.Files, harness.Plan(harness.All()).Index())
	if err := errors.Join(readmeErr, casesErr, mappingErr, indexErr); err != nil {
		return nil, err
	}
	return map[string]string{
		"README.md":                        readme,
		"docs/reference/specification.md":  runner.Specification(),
		"docs/differential.md":             differential.Markdown(cases),
		"docs/contributing/public-bugs.md": publicbugs.Markdown(realbugs.All()),
		"docs/contributing/e2e-parity.md":  mapping.Markdown(),
		"fixtures/" + indexName:            string(index),
	}, nil
}

const checkNamesFile = "fixtures/checknames.yaml"

func writeCheckNames(names checkid.List) error {
	data, err := names.YAML()
	if err != nil {
		return err
	}
	return wholefile.Write(checkNamesFile, data, 0o644)
}

func allCheckNames() (names []string) {
	for _, d := range harness.All() {
		names = append(names, d.Name)
	}
	return names
}

func findInconsistencies(stable checkid.List) (problems []error) {
	bad := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	checks := runner.ChecksByRequirement()
	if err := spec.Default().CheckPromises(); err != nil {
		problems = append(problems, err)
	}
	names := map[string]string{}
	for _, d := range harness.All() {
		if first, ok := names[d.Name]; ok {
			bad("%s: a check with this name already exists at %s: %s", d.Location, first, d.Name)
		}
		names[d.Name] = d.Location
	}
	for _, r := range spec.Default().Requirements {
		switch n := len(checks[r.ID]); {
		case n == 0 && r.Unchecked == "":
			bad("%s has neither a check nor a reason for having none", r.ID)
		case n > 0 && r.Unchecked != "":
			bad("%s has a check, yet the catalogue says why it has none", r.ID)
		case n > 0 && !slices.ContainsFunc(fault.All(), func(f *fault.Fault) bool { return slices.Contains(f.Breaks, r.ID) }):
			bad("%s has a check, but no fault breaks it", r.ID)
		}
	}
	for _, f := range fault.All() {
		for _, id := range f.Breaks {
			if len(checks[id]) == 0 {
				bad("fault %s breaks %s, which no check tests", f.Name, id)
			}
		}
	}
	if err := stable.Compare(allCheckNames()); err != nil {
		problems = append(problems, err)
	}
	if err := publicbugs.Validate(realbugs.All()); err != nil {
		problems = append(problems, err)
	}
	mapping, err := parity.Load()
	if err == nil {
		err = mapping.Validate(func(id spec.ID) bool { return len(checks[id]) > 0 })
	}
	if err != nil {
		problems = append(problems, err)
	}
	if err := report.CheckPublished(); err != nil {
		problems = append(problems, err)
	}
	return problems
}
