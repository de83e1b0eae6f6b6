package spec

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
)

// checkAliases maps a requirement ID and a check's current title to the title that the check had when it was first released.
var checkAliases = sync.OnceValue(func() (aliases map[ID]map[string]string) {
	if err := yaml.UnmarshalStrict(fixtures.CheckAliases, &aliases); err != nil {
		panic(fmt.Sprintf("embedded check aliases: %v", err))
	}
	return aliases
})

// CheckName returns the name that identifies a check in reports and expectations files, normally "ID: title". A
// check that was released with another title or requirement ID keeps its released name.
func CheckName(id ID, title string) string {
	if released, ok := checkAliases()[id][title]; ok {
		title = released
		if first, _, moved := strings.Cut(released, ": "); moved && idPattern.MatchString(first) {
			return released
		}
	}
	return string(id) + ": " + title
}

var currentTitlesByName = sync.OnceValue(func() map[string]string {
	titled := map[string]string{}
	for id, titles := range checkAliases() {
		for title := range titles {
			titled[CheckName(id, title)] = string(id) + ": " + title
		}
	}
	return titled
})

// TitledCheck returns "ID: title" with the current ID and title of the check that has the given name (see CheckName).
func TitledCheck(name string) string { return cmp.Or(currentTitlesByName()[name], name) }

// CheckTitle returns the current title of the check with the given name.
func CheckTitle(name string) string {
	_, title, _ := strings.Cut(TitledCheck(name), ": ")
	return title
}

// MatchesCheck reports whether a glob matches the name or the title of a check.
func MatchesCheck(glob func(string) bool, name string) bool {
	return glob(name) || glob(TitledCheck(name))
}

// UnusedCheckAliases returns an error that lists the aliases that belong to none of the named checks.
func UnusedCheckAliases(names []string) error {
	var problems []error
	for id, titles := range checkAliases() {
		for title := range titles {
			if !slices.Contains(names, CheckName(id, title)) {
				problems = append(problems, fmt.Errorf("fixtures/checkaliases.yaml: no check of %s has the title %q; if you reworded it, correct that key", id, title))
			}
		}
	}
	return errors.Join(problems...)
}
