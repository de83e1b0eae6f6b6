// Package releases reads fixtures/kubernetes-releases.txt, the table of supported Kubernetes releases.
package releases

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/blang/semver/v4"

	"github.com/service-conformance/conformance/fixtures"
)

// Release is one row of fixtures/kubernetes-releases.txt. The header of that file describes the columns.
type Release struct {
	Minor                      int
	Version, Go, Etcd, CoreDNS string
	// KindNode is the tag of the kindest/node image that the CI workflows use for this minor release, or empty if they use none.
	KindNode string
	// Final is false for a pre-release.
	Final bool
}

var supportedReleases = func() []Release {
	rows, err := parse(string(fixtures.Read("kubernetes-releases.txt")))
	if err != nil {
		panic(fmt.Sprintf("fixtures/kubernetes-releases.txt: %v", err))
	}
	return rows
}()

func parse(text string) (rows []Release, err error) {
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) == 0 || strings.HasPrefix(f[0], "#") {
			continue
		}
		v, err := semver.Parse(strings.TrimPrefix(f[0], "v"))
		if err != nil || len(f) != 5 {
			return nil, fmt.Errorf("%q: expected a Kubernetes version and four more columns", strings.TrimSpace(line))
		}
		r := Release{Minor: int(v.Minor), Version: f[0], Go: f[1], Etcd: f[2], CoreDNS: f[3], KindNode: strings.TrimPrefix(f[4], "-"), Final: len(v.Pre) == 0}
		if len(rows) > 0 && r.Minor != rows[len(rows)-1].Minor+1 {
			return nil, fmt.Errorf("%s follows %s: list every minor release once, oldest first", r.Version, rows[len(rows)-1].Version)
		}
		rows = append(rows, r)
	}
	if len(rows) == 0 || !rows[0].Final {
		return nil, errors.New("the table must start with a final release")
	}
	return rows, nil
}

// All returns one release of each supported minor version, oldest first.
func All() []Release { return slices.Clone(supportedReleases) }

// Oldest returns the first supported release.
func Oldest() Release { return supportedReleases[0] }

// Newest returns the last supported release, which may be a pre-release.
func Newest() Release { return supportedReleases[len(supportedReleases)-1] }

// Default returns the newest final release.
func Default() (newest Release) {
	for _, r := range supportedReleases {
		if r.Final {
			newest = r
		}
	}
	return newest
}

// For returns the supported release of the given minor version, or the nearest one if that version is not supported.
func For(minor int) Release {
	return supportedReleases[min(max(minor-Oldest().Minor, 0), len(supportedReleases)-1)]
}
