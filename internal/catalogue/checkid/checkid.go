// Package checkid gives each check an ID, such as proxy-hairpin-2, that stays the same when its title is reworded.
// A check's name is "REQUIREMENT: title".
package checkid

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
)

// List is the content of fixtures/checknames.yaml: the check titles of each requirement. A title's position determines the check's ID.
type List map[spec.ID][]string

// Listed returns the embedded list. Callers must not modify it. It panics if the file is invalid, which `make verify` detects.
var Listed = sync.OnceValue(func() (list List) {
	if err := yaml.UnmarshalStrict(fixtures.Read("checknames.yaml"), &list); err != nil {
		panic(fmt.Sprintf("embedded check names: %v", err))
	}
	return list
})

// namesByID returns the name of each listed check. A check that moved to another requirement is listed with its whole name.
func (l List) namesByID() map[string]string {
	names := map[string]string{}
	for requirement, titles := range l {
		for i, title := range titles {
			id := fmt.Sprintf("%s-%d", requirement, i+1)
			if first, _, _ := strings.Cut(title, ": "); spec.Default().Get(spec.ID(first)) != nil {
				names[id] = title
			} else if title != "" {
				names[id] = Name(requirement, title)
			}
		}
	}
	return names
}

var (
	namesByID = sync.OnceValue(func() map[string]string { return Listed().namesByID() })
	idsByName = sync.OnceValue(func() map[string]string {
		ids := map[string]string{}
		for id, name := range namesByID() {
			ids[name] = id
		}
		return ids
	})
)

// Name returns the name of the check with this first requirement and title.
func Name(requirement spec.ID, title string) string { return string(requirement) + ": " + title }

// Title returns the title in the name of a check.
func Title(name string) string {
	_, title, _ := strings.Cut(name, ": ")
	return title
}

// Of returns the ID of the check with this name. A check that is not listed keeps its name.
func Of(name string) string { return cmp.Or(idsByName()[name], name) }

// JUnitName is like Of, but omits the "-1" of a requirement's first check.
func JUnitName(name string) string { return cmp.Or(strings.TrimSuffix(idsByName()[name], "-1"), name) }

// NameInJUnit returns the name of the check that has the given JUnitName, or "".
func NameInJUnit(junitName string) string {
	return cmp.Or(namesByID()[junitName+"-1"], namesByID()[junitName])
}

// serviceCIDRSuffixPattern matches the " [10.96.0.0/24]" that reports append to the name of a check that ran on that Service CIDR.
var serviceCIDRSuffixPattern = regexp.MustCompile(` \[[0-9a-f.:/,]+\]$`)

// Resolve turns a check ID as reports print it into the check's name. It removes any Service CIDR suffix. Other text, such as a
// requirement ID or a glob, is otherwise returned unchanged.
func Resolve(printed string) string {
	text := serviceCIDRSuffixPattern.ReplaceAllString(printed, "")
	if spec.Default().Get(spec.ID(text)) != nil {
		return text
	}
	return cmp.Or(namesByID()[text], text)
}

// Complete appends the given checks that l does not list yet, in order.
func (l List) Complete(checks []string) {
	listed := slices.Collect(maps.Values(l.namesByID()))
	for _, name := range checks {
		if requirement, title, _ := strings.Cut(name, ": "); !slices.Contains(listed, name) {
			l[spec.ID(requirement)] = append(l[spec.ID(requirement)], title)
		}
	}
}

// Compare returns an error if l lacks any of the given checks, or has a stale or duplicate entry.
func (l List) Compare(checks []string) error {
	var problems []error
	listed := slices.Sorted(maps.Values(l.namesByID()))
	for _, name := range checks {
		if !slices.Contains(listed, name) {
			problems = append(problems, fmt.Errorf("fixtures/checknames.yaml does not list %q: correct its line if the check was reworded, or run make generate", name))
		}
	}
	for i, name := range listed {
		switch {
		case !slices.Contains(checks, name):
			problems = append(problems, fmt.Errorf("fixtures/checknames.yaml: no check %q: correct the line if the check was reworded, or leave the text empty", name))
		case i > 0 && listed[i-1] == name:
			problems = append(problems, fmt.Errorf("fixtures/checknames.yaml: %q is listed twice", name))
		}
	}
	return errors.Join(problems...)
}

const fileHeader = `# The titles of the checks of each requirement. A check's ID is its place in the list, so correct the line of a check that is reworded,
# add a new one at the end (make generate does), and leave an empty text ("") where a check goes. A check that moves to another
# requirement stays in its place, as "REQUIREMENT: title".
`

// YAML returns the content of fixtures/checknames.yaml.
func (l List) YAML() ([]byte, error) {
	text := bytes.NewBufferString(fileHeader)
	encoder := yamlv3.NewEncoder(text) // unlike yaml.Marshal, it keeps each title on one line
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	err := errors.Join(encoder.Encode(l), encoder.Close())
	return text.Bytes(), err
}
