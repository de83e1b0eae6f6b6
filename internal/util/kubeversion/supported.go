package kubeversion

import (
	"fmt"

	"github.com/service-conformance/conformance/internal/util/releases"
)

// SupportedRange returns the oldest and newest minor releases of Kubernetes that the version bounds of the checks and
// the built-in known deviations cover. All of their patch releases are supported.
func SupportedRange() (oldest, newest Version) {
	return Version{Minor: releases.Oldest().Minor}, Version{Minor: releases.Newest().Minor}
}

// NewerThanSupported returns the newest supported minor release, such as "1.37", if the given Kubernetes version
// is newer than that. Otherwise it returns "".
func NewerThanSupported(version string) string {
	newest := releases.Newest().Minor
	if v, err := Parse(leadingVersionPattern.FindString(version)); err != nil || v.Minor <= newest {
		return ""
	}
	return fmt.Sprintf("1.%d", newest)
}

// Warning returns a warning if a Kubernetes version, such as "v1.27.3-gke.100", is outside SupportedRange or
// cannot be read. Otherwise it returns "".
func Warning(version string) string {
	if Unreadable(version) {
		return "the Kubernetes version cannot be determined, so checks that depend on it are not tested; the API server's /version must give a release such as v1.37.1"
	}
	v, err := Parse(leadingVersionPattern.FindString(version))
	oldest, newest := SupportedRange()
	if err != nil || v.Minor >= oldest.Minor && v.Minor <= newest.Minor {
		return ""
	}
	advice := "checks may fail on features or fixes that it predates"
	if v.Minor > newest.Minor {
		advice = "checks may fail on behavior that has changed since; use a newer release of conformance"
	}
	return fmt.Sprintf("Kubernetes %s is outside the supported range (1.%d to 1.%d): %s", v, oldest.Minor, newest.Minor, advice)
}
