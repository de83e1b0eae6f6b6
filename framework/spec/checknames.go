package spec

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
)

// CheckNames lists the check titles of each requirement. A title's position in its list determines the check's stable ID, so positions
// must not change: a reworded title is corrected in place, a new check is appended, and a removed check leaves an empty string.
type CheckNames map[ID][]string

// DefaultCheckNames returns the embedded names. Callers must not modify them. It panics if the file is invalid, which `make verify` detects.
var DefaultCheckNames = sync.OnceValue(func() CheckNames {
	var names CheckNames
	if err := yaml.UnmarshalStrict(fixtures.CheckNames, &names); err != nil {
		panic(fmt.Sprintf("embedded check names: %v", err))
	}
	return names
})

// Stable returns a name that survives rewording of the check's title: "alloc-a" for the first check listed under requirement
// alloc-a, "alloc-a-2" for the second, and so on. A check that is not listed keeps its full name.
func (n CheckNames) Stable(check string) string {
	id, title, _ := strings.Cut(check, ": ")
	switch i := slices.Index(n[ID(id)], title); {
	case i < 0 || title == "":
		return check
	case i == 0:
		return id
	default:
		return fmt.Sprintf("%s-%d", id, i+1)
	}
}

// ID is like Stable, but appends "-1" for the first check of a requirement, so that a check's ID never equals a requirement's ID.
func (n CheckNames) ID(check string) string {
	if id, _, _ := strings.Cut(check, ": "); n.Stable(check) == id && id != check {
		return id + "-1"
	}
	return n.Stable(check)
}

// Complete appends to n the given checks that it does not list yet, in order.
func (n CheckNames) Complete(checks []string) {
	for _, check := range checks {
		id, title, _ := strings.Cut(check, ": ")
		if !slices.Contains(n[ID(id)], title) {
			n[ID(id)] = append(n[ID(id)], title)
		}
	}
}

// Compare returns an error if n lacks any of the given checks, or has a stale or duplicate entry.
func (n CheckNames) Compare(checks []string) error {
	var problems []error
	for _, check := range checks {
		if id, title, _ := strings.Cut(check, ": "); !slices.Contains(n[ID(id)], title) {
			problems = append(problems, fmt.Errorf("fixtures/checknames.yaml does not list %q: correct its line if the check was reworded, or run make generate", check))
		}
	}
	for id, titles := range n {
		for i, title := range titles {
			switch {
			case title == "":
			case !slices.Contains(checks, string(id)+": "+title):
				problems = append(problems, fmt.Errorf("fixtures/checknames.yaml: no check %q: correct the line if the check was reworded, or leave the text empty", string(id)+": "+title))
			case slices.Contains(titles[:i], title):
				problems = append(problems, fmt.Errorf("fixtures/checknames.yaml: %q is listed twice", string(id)+": "+title))
			}
		}
	}
	return errors.Join(problems...)
}

const checkNamesFileHeader = `# The titles of the checks of each requirement. Dashboards know a check by its place in the list: correct the line of a check that is
# reworded, add a new one at the end (make generate does), and leave an empty text ("") where a check goes.
`

// YAML returns the content of fixtures/checknames.yaml.
func (n CheckNames) YAML() ([]byte, error) {
	data, err := yaml.Marshal(n)
	return append([]byte(checkNamesFileHeader), data...), err
}

// serviceCIDRSuffixPattern matches the " [10.96.0.0/24]" that reports append to the name of a check that ran on that Service CIDR.
var serviceCIDRSuffixPattern = regexp.MustCompile(` \[[0-9a-f.:/,]+\]$`)

// Resolve turns a check ID as reports print it, such as "alloc-a-2", into the check's full name. It removes any
// Service CIDR suffix. Other text, such as a requirement ID or a glob, is otherwise returned unchanged.
func (n CheckNames) Resolve(printed string) string {
	name := serviceCIDRSuffixPattern.ReplaceAllString(printed, "")
	if dash := strings.LastIndex(name, "-"); dash > 0 && Default().Get(ID(name)) == nil {
		for _, title := range n[ID(name[:dash])] {
			if check := name[:dash] + ": " + title; n.ID(check) == name {
				return check
			}
		}
	}
	return name
}
