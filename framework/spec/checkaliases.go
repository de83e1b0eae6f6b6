package spec

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
)

// checkAliases has, for each requirement and check title, the text under which that check was released.
var checkAliases = sync.OnceValue(func() (aliases map[ID]map[string]string) {
	if err := yaml.UnmarshalStrict(fixtures.CheckAliases, &aliases); err != nil {
		panic(fmt.Sprintf("embedded check aliases: %v", err))
	}
	return aliases
})

// CheckName returns the name that identifies a check in reports and expectation files. It is "ID: title", unless the
// check was released under another text, which stays its name.
func CheckName(id ID, title string) string {
	if released, ok := checkAliases()[id][title]; ok {
		title = released
	}
	return string(id) + ": " + title
}

// CheckTitle returns the current title of the check with a name.
func CheckTitle(name string) string {
	id, text, _ := strings.Cut(name, ": ")
	for title, released := range checkAliases()[ID(id)] {
		if released == text {
			return title
		}
	}
	return text
}

// TitledCheck returns the name of a check with its current title: "ID: title".
func TitledCheck(name string) string {
	if id, _, ok := strings.Cut(name, ": "); ok {
		return id + ": " + CheckTitle(name)
	}
	return name
}

// MatchesCheck reports whether a glob matches the name or the title of a check.
func MatchesCheck(glob func(string) bool, name string) bool {
	return glob(name) || glob(TitledCheck(name))
}

// UnusedCheckAliases reports the aliases that belong to none of the named checks.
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
