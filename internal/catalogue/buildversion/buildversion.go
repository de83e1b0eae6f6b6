// Package buildversion finds the version of this module.
package buildversion

import (
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"time"

	gomodule "golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/service-conformance/conformance/internal/catalogue/publications"
)

const modulePath = "github.com/service-conformance/conformance"

// archivedCommit is filled in by git archive (see .gitattributes) with the commit's hash, time and nearest release tag.
const archivedCommit = "$Format:%H %ct %(describe:tags=true,match=v[0-9]*.[0-9]*.[0-9]*)$"

// String is the semantic version of this module, also when another module imports it: a release tag, or a Go pseudo-version that
// names the commit. A build that cannot know its commit is identified by its requirement catalogue instead.
func String() string { return buildVersion() }

var buildVersion = sync.OnceValue(func() string {
	info, _ := debug.ReadBuildInfo()
	return versionOfBuild(info, archivedCommit)
})

func versionOfBuild(info *debug.BuildInfo, archived string) string {
	// Prefer the version from git archive: if an archive is unpacked into another repository, Go may stamp that repository's commit.
	if version := versionOfArchive(archived); version != "" {
		return version
	}
	if info != nil {
		for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
			version := m.Version
			if m.Replace != nil {
				version = m.Replace.Version
			}
			if m.Path == modulePath && semver.IsValid(version) {
				return version
			}
		}
	}
	return "v0.0.0+catalogue." + strings.TrimPrefix(publications.Digest(), "sha256:")[:12]
}

func versionOfArchive(archived string) string {
	hash, rest, _ := strings.Cut(archived, " ")
	committed, described, _ := strings.Cut(rest, " ")
	seconds, err := strconv.ParseInt(committed, 10, 64)
	if err != nil || len(hash) < 12 {
		return ""
	}
	tag, _, later := strings.Cut(described, "-g"+hash[:4]) // TAG, or TAG-DISTANCE-gHASH
	switch {
	case !semver.IsValid(tag):
		tag = ""
	case later:
		tag = strings.TrimSuffix(strings.TrimRight(tag, "0123456789"), "-")
	default:
		return tag
	}
	return gomodule.PseudoVersion("", tag, time.Unix(seconds, 0), hash[:12])
}
