// Package kubeversion parses Kubernetes versions and constraints on them, and knows which versions the suite supports.
package kubeversion

import (
	"fmt"
	"strings"

	"github.com/blang/semver/v4"
)

// Version is a Kubernetes release v1.MINOR.PATCH.
type Version struct{ Minor, Patch int }

// maxVersionPart is the largest accepted minor or patch number. A larger one is assumed to be a typo.
const maxVersionPart = 9999

// Parse parses "v1.37.1", "1.37" and versions with a vendor's suffix ("v1.37.1-gke.100", "v1.37.1+k3s1").
func Parse(text string) (Version, error) {
	v, err := semver.ParseTolerant(text)
	if err != nil || v.Major != 1 || v.Minor > maxVersionPart || v.Patch > maxVersionPart {
		return Version{}, fmt.Errorf("kubernetes version %q: expected a release such as v1.37.1", text)
	}
	return Version{Minor: int(v.Minor), Patch: int(v.Patch)}, nil
}

func (v Version) String() string { return fmt.Sprintf("v1.%d.%d", v.Minor, v.Patch) }

// leadingVersion parses the numbers at the start of text, and ignores any vendor or pre-release suffix. So v1.34.0-rc.1 counts as 1.34.0.
func leadingVersion(text string) (semver.Version, error) {
	return semver.ParseTolerant(leadingVersionPattern.FindString(strings.TrimSpace(text)))
}

// OfServer returns the Kubernetes version of a server from the fields of its /version. That is gitVersion if it
// starts with a Kubernetes release, or else major and minor, or else "unknown".
func OfServer(gitVersion, major, minor string) string {
	if v, err := leadingVersion(gitVersion); err == nil && v.Major == 1 {
		return gitVersion
	}
	if v, err := leadingVersion(major + "." + minor); err == nil && v.Major > 0 {
		return "v" + v.String()
	}
	return "unknown"
}

// Unreadable reports whether text is not empty but cannot be parsed as a version.
func Unreadable(text string) bool {
	_, err := leadingVersion(text)
	return text != "" && err != nil
}

// firstReleaseMinor is the first minor release with stable dual-stack Services and EndpointSlices. A lower number is taken for a product's own.
const firstReleaseMinor = 23

// IsRelease reports whether text starts with a Kubernetes version, as opposed to a vendor's own number such as 4.19 or 1.2.0.
func IsRelease(text string) bool {
	v, err := leadingVersion(text)
	return err == nil && v.Major == 1 && v.Minor >= firstReleaseMinor
}

// Contradicts reports whether a and b are different Kubernetes releases. One without a patch number stands for all patch releases.
func Contradicts(a, b string) bool {
	x, _ := leadingVersion(a)
	y, _ := leadingVersion(b)
	hasPatch := func(text string) bool {
		return strings.Count(leadingVersionPattern.FindString(strings.TrimSpace(text)), ".") == 2
	}
	return IsRelease(a) && (x.Major != y.Major || x.Minor != y.Minor || hasPatch(a) && hasPatch(b) && x.Patch != y.Patch)
}
