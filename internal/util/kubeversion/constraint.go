package kubeversion

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/blang/semver/v4"
)

// ParseConstraint turns a constraint on Kubernetes minor versions into a predicate on a server's git version ("v1.37.1").
// A constraint is made of >=X.Y and <X.Y (a patch number may follow), which all must hold. Alternatives are separated
// by "||": ">=1.31 <1.36 || >=1.37". The empty constraint admits everything. Only the leading numbers of a version
// count. A version without any is admitted, for a candidate may be unversioned.
func ParseConstraint(constraint string) (func(version string) bool, error) {
	if constraint == "" {
		return func(string) bool { return true }, nil
	}
	terms := strings.Fields(constraint)
	for i, term := range terms {
		if term == "||" {
			continue
		}
		if !versionTerm.MatchString(term) {
			return nil, fmt.Errorf("%q is not >=X.Y or <X.Y; write a constraint like >=1.33 or >=1.31 <1.36", term)
		}
		if strings.Count(term, ".") == 1 {
			terms[i] = term + ".0"
		}
	}
	admits, err := semver.ParseRange(strings.Join(terms, " "))
	if err != nil {
		return nil, fmt.Errorf("write a constraint like >=1.33 or >=1.31 <1.36: %w", err)
	}
	return func(version string) bool {
		v, err := leadingVersion(version)
		return err != nil || admits(v)
	}, nil
}

var leadingVersionPattern = regexp.MustCompile(`^v?[0-9]+(\.[0-9]+){1,2}`)

// versionTerm leaves out =, !=, > and <=: on minor versions they would read like X.Y and mean X.Y.0.
var versionTerm = regexp.MustCompile(`^(>=|<)[0-9]+\.[0-9]+(\.[0-9]+)?$`)
