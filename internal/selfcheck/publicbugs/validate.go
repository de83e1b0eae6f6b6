// Package publicbugs validates (Validate) and renders (Markdown) the public bug reports in fixtures/realbugs.yaml.
package publicbugs

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
)

var issuePattern = regexp.MustCompile(`^[A-Za-z0-9-]+/[a-z0-9-]+#[0-9]+$`)

// Validate returns an error for each entry that is incomplete, or that lacks what its class requires.
func Validate(bugs []realbugs.RealBug) error {
	classOf := map[string]realbugs.BugClass{}
	var problems []error
	for _, b := range bugs {
		if _, twice := classOf[b.Issue]; twice {
			problems = append(problems, fmt.Errorf("fixtures/realbugs.yaml: %s is listed twice: remove one entry", b.Issue))
		}
		classOf[b.Issue] = b.Class
	}
	for i := range bugs {
		if err := validate(&bugs[i], classOf); err != nil {
			problems = append(problems, fmt.Errorf("fixtures/realbugs.yaml: %s: %w", bugs[i].Issue, err))
		}
	}
	return errors.Join(problems...)
}

func validate(b *realbugs.RealBug, classOf map[string]realbugs.BugClass) error {
	original, listed := classOf[b.DuplicateOf]
	switch {
	case !issuePattern.MatchString(b.Issue):
		return errors.New("issue must have the form OWNER/REPOSITORY#NUMBER")
	case b.About == "" || len(b.Requirements) == 0:
		return errors.New("about and requirements must be set")
	case !slices.ContainsFunc(classSections, func(c classSection) bool { return c.name == b.Class }):
		return fmt.Errorf("unknown class %q: use one from docs/contributing/public-bugs.md", b.Class)
	case b.Basis != realbugs.BasisReport && b.Basis != realbugs.BasisSummary:
		return fmt.Errorf("basis must be %s or %s", realbugs.BasisReport, realbugs.BasisSummary)
	case (b.Class == realbugs.BugReproduced) != (b.Evidence != ""):
		return fmt.Errorf("evidence must be set for class %s, and only for it", realbugs.BugReproduced)
	case (b.Class == realbugs.BugDuplicate) != (b.DuplicateOf != ""):
		return fmt.Errorf("duplicateOf must be set for class %s, and only for it", realbugs.BugDuplicate)
	case b.Class == realbugs.BugDuplicate && (!listed || !original.Counted()):
		return fmt.Errorf("duplicateOf must name a listed, distinct Service bug, but names %s", b.DuplicateOf)
	case b.Class == realbugs.BugSameTrigger && b.Basis != realbugs.BasisReport:
		return fmt.Errorf("a summary cannot establish class %s: read the upstream report, or use class %s", b.Class, realbugs.BugRelated)
	case b.Class.IsCaught() && b.Fault == "":
		return errors.New("a caught bug must name its fault")
	case (b.Class == realbugs.BugNotCovered || b.Class == realbugs.BugNotAServiceBug) && b.Note == "":
		return fmt.Errorf("class %s needs a note that gives the reason", b.Class)
	}
	for _, id := range b.Requirements {
		switch r := spec.Default().Get(id); {
		case r == nil:
			return fmt.Errorf("unknown requirement %s", id)
		case r.Unchecked != "" && b.Class.IsCaught():
			return fmt.Errorf("requirement %s has no check, so it cannot catch the bug", id)
		}
	}
	return nil
}
