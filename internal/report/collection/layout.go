package collection

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

const bundlePattern = "*/*/*/" + BundleFile

var (
	validNamePattern         = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._+-]*$`)
	invalidCharactersPattern = regexp.MustCompile(`[^A-Za-z0-9._+-]+`)
)

// directoryName turns text into a name that needs no escaping in a path or link. If letters are lost, it appends a hash to keep names unique.
func directoryName(text string) string {
	if validNamePattern.MatchString(text) {
		return text
	}
	name := strings.Trim(invalidCharactersPattern.ReplaceAllString(text, "-"), "._+-")
	if name == "" || strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII && unicode.IsLetter(r) }) {
		sum := sha256.Sum256([]byte(text))
		name = strings.TrimPrefix(fmt.Sprintf("%s-%x", name, sum[:4]), "-")
	}
	return name
}

// Misplaced returns the archives and unpacked bundles below dir that Open does not read, as slash-separated paths.
func Misplaced(dir string) (names []string) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error { // Open reports a missing directory
		if placed, _ := path.Match(bundlePattern, name); !placed && (strings.HasSuffix(name, ".tar.gz") || strings.HasSuffix(name, ".tgz")) {
			names = append(names, name)
		} else if path.Base(name) == bundle.ManifestFile {
			names = append(names, path.Dir(name))
		}
		return nil
	})
	return names
}

// ModeOf returns the MODE in the path IMPLEMENTATION/VERSION/MODE/bundle.tar.gz of submitter s's bundle, or "" if the path has another form.
func ModeOf(file string, s *report.Submitter) string {
	file, _ = filepath.Abs(file) // on error, the path is empty and does not match
	mode := filepath.Base(filepath.Dir(file))
	if !strings.HasSuffix(filepath.ToSlash(file), path.Join("/", directoryName(s.Project), directoryName(s.Version), mode, BundleFile)) {
		return ""
	}
	return mode
}
