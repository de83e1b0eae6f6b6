// Package programs downloads, builds or finds the binaries that the lab runs, and caches them. Start at Obtain.
package programs

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/util/kubeversion"
	"github.com/service-conformance/conformance/internal/util/releases"
)

// DefaultVersion is the Kubernetes version that the lab runs unless the user selects a version.
var DefaultVersion = releases.Default().Version

// SupportedVersions lists one version of each supported minor release, oldest first. Other patch releases can be built
// if all their modules are published.
var SupportedVersions = func() (versions []string) {
	for _, r := range releases.All() {
		versions = append(versions, r.Version)
	}
	return versions
}()

// Version is a release or pre-release of Kubernetes.
type Version struct {
	Minor, Patch int
	// Pre is the suffix of a pre-release, such as "-rc.0".
	Pre string
}

// preReleasePattern matches a Kubernetes pre-release suffix such as "-rc.0", even if a vendor's suffix follows it.
var preReleasePattern = regexp.MustCompile(`-(alpha|beta|rc)\.(0|[1-9][0-9]*)\b`)

// parseVendorVersion parses a Kubernetes version. It keeps a pre-release suffix, and drops a vendor's suffix.
func parseVendorVersion(text string) (Version, error) {
	v, err := kubeversion.Parse(text)
	return Version{Minor: v.Minor, Patch: v.Patch, Pre: preReleasePattern.FindString(text)}, err
}

// ParseVersion reads "v1.37.1", "1.37.1" or "v1.38.0-rc.0"; empty means DefaultVersion. Only tagged versions have the modules that the lab builds.
func ParseVersion(s string) (Version, error) {
	s = cmp.Or(s, DefaultVersion)
	v, err := parseVendorVersion(s)
	if err != nil || "v"+strings.TrimPrefix(s, "v") != v.String() {
		return Version{}, fmt.Errorf("kubernetes version %q: expected a release such as %s, or a pre-release that ends in -alpha.N, -beta.N or -rc.N", s, DefaultVersion)
	}
	if oldest := releases.Oldest().Minor; v.Minor < oldest {
		return Version{}, fmt.Errorf("kubernetes version %q: the lab requires v1.%d or later; it is known to work with %s",
			s, oldest, strings.Join(SupportedVersions, ", "))
	}
	return v, nil
}

func (v Version) String() string { return fmt.Sprintf("v1.%d.%d%s", v.Minor, v.Patch, v.Pre) }

// staging returns the version of this release's staging modules, such as k8s.io/api.
func (v Version) staging() string { return fmt.Sprintf("v0.%d.%d%s", v.Minor, v.Patch, v.Pre) }

// ServiceCIDRAPI reports whether networking.k8s.io/v1 serves ServiceCIDR and IPAddress objects by default (KEP-1880).
func (v Version) ServiceCIDRAPI() bool { return v.Minor >= 33 }

// LargeRanges reports whether kube-apiserver accepts a Service CIDR of more than 2^20 addresses. Before v1.34 it does not, because it keeps a bitmap of the
// whole CIDR in etcd beside the IPAddress objects (feature gate DisableAllocatorDualWrite).
func (v Version) LargeRanges() bool { return v.Minor >= 34 }

// stamps returns the linker flags that make the binaries report their version. Without these flags they report a
// placeholder that some clients cannot parse.
func (v Version) stamps() string {
	const p = "k8s.io/component-base/version."
	var b strings.Builder
	b.WriteString("-s -w")
	for _, s := range []struct{ name, value string }{
		{"gitVersion", v.String()},
		{"gitMajor", "1"},
		{"gitMinor", strconv.Itoa(v.Minor)},
		{"gitCommit", v.String()},
		{"gitTreeState", "clean"},
		{"buildDate", "1970-01-01T00:00:00Z"}, // a constant keeps builds reproducible
	} {
		fmt.Fprintf(&b, " -X %s%s=%s", p, s.name, s.value)
	}
	return b.String()
}
