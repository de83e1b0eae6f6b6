package cli

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/selfcheck/parity"
	"github.com/service-conformance/conformance/internal/selfcheck/publicbugs"
	"github.com/service-conformance/conformance/internal/util/owned"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// newVerify returns the hidden command behind `make verify` and `make generate`.
func newVerify() *cobra.Command {
	write := false
	cmd := &cobra.Command{
		Use:    "verify [README.md docs/reference/specification.md docs/differential.md docs/contributing/public-bugs.md docs/contributing/e2e-parity.md]",
		Short:  "verify that catalogue, checks, faults, expectations and generated documents agree",
		Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			names := maps.Clone(spec.DefaultCheckNames())
			if write {
				names.Complete(allCheckNames())
				if err := writeCheckNames(names); err != nil {
					return harnessError("%w", err)
				}
			}
			problems := findInconsistencies(names)
			for _, page := range args {
				want, err := renderGeneratedPage(page)
				if err != nil {
					return err
				}
				if write {
					if err := writePage(page, want); err != nil {
						return wrapWriteError(err)
					}
				} else if got, err := os.ReadFile(page); err != nil {
					return usage("%w", err)
				} else if string(got) != want {
					problems = append(problems, fmt.Errorf("%s is stale: run make generate", page))
				}
			}
			// Skip the catalogue index while the check names embedded in this binary are out of date. The index depends on
			// the catalogue's digest, which changes once the binary is rebuilt with the new names.
			if (write || len(args) > 0) && spec.DefaultCheckNames().Compare(allCheckNames()) == nil {
				if err := writeOrCheckCatalogueIndex(write); err != nil {
					problems = append(problems, err)
				}
			}
			if len(problems) > 0 {
				return &exitError{1, errors.Join(problems...)}
			}
			checks := check.All()
			fmt.Fprintf(cmd.OutOrStdout(), "%d requirements, %d checks and %d faults agree\n", len(spec.Default().Requirements), len(checks), len(fault.All()))
			missing := spec.Untranslated()
			for _, language := range slices.Sorted(maps.Keys(missing)) {
				fmt.Fprintf(cmd.OutOrStdout(), "%d statements have no translation into %s and are shown in English: %v\n", len(missing[language]), language, missing[language])
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&write, "write", false, "write the documents and the catalogue index instead of comparing them, and add new checks to "+checkNamesFile)
	return cmd
}

func writePage(page, text string) error {
	if filepath.Base(page) == "README.md" { // only part of the README is generated, so do not require it to be marked as a generated file
		return wholefile.Write(page, []byte(text), 0o644)
	}
	return owned.Generated.Write(page, []byte(text))
}

func renderGeneratedPage(page string) (string, error) {
	switch filepath.Base(page) {
	case "README.md":
		return pageWithFigures(page)
	case "specification.md":
		return renderSpecification(), nil
	case "differential.md":
		cases, err := loadDifferentialCases(nil)
		if err != nil {
			return "", harnessError("%w", err)
		}
		return differential.Markdown(cases, toleratedDifferences()), nil
	case "public-bugs.md":
		return publicbugs.Markdown(spec.AllRealBugs()), nil
	case "e2e-parity.md":
		mapping, err := parity.Load()
		if err != nil {
			return "", harnessError("%w", err)
		}
		return mapping.Markdown(), nil
	}
	return "", usage("%s is not a generated page: those are README.md, specification.md, differential.md, public-bugs.md and e2e-parity.md", page)
}

// writeOrCheckCatalogueIndex writes the index of the current catalogue, or checks that it is up to date.
func writeOrCheckCatalogueIndex(write bool) error {
	name, want, err := catalogues.Generate(fixtures.Catalogues, check.Plan(check.All()).Index())
	if err != nil {
		return err
	}
	if got, err := fixtures.Catalogues.ReadFile(name); err == nil && bytes.Equal(got, want) {
		return nil
	}
	if !write {
		return fmt.Errorf("fixtures/%s is stale: run make generate", name)
	}
	return wholefile.Write(filepath.Join("fixtures", name), want, 0o644)
}

const checkNamesFile = "fixtures/checknames.yaml"

func writeCheckNames(names spec.CheckNames) error {
	data, err := names.YAML()
	if err != nil {
		return err
	}
	return wholefile.Write(checkNamesFile, data, 0o644)
}

func allCheckNames() (names []string) {
	for _, d := range check.All() {
		names = append(names, d.Name)
	}
	return names
}

func findInconsistencies(stable spec.CheckNames) (problems []error) {
	bad := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	checks := checksByRequirement()
	if err := spec.UnusedCheckAliases(allCheckNames()); err != nil {
		problems = append(problems, err)
	}
	names := map[string]string{}
	for _, d := range check.All() {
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
	if err := publicbugs.Validate(spec.AllRealBugs()); err != nil {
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
