// Package collection reads a directory of published reports, such as reports/ of this project, laid out as
// IMPLEMENTATION/VERSION/MODE/bundle.tar.gz. Start with Open, which verifies them. Index and Compare build an index and a matrix.
package collection

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/blang/semver/v4"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

// BundleFile is the file name of each bundle in a collection.
const BundleFile = "bundle.tar.gz"

// ErrEmpty is returned for a directory that contains no bundle.
var ErrEmpty = errors.New("no IMPLEMENTATION/VERSION/MODE/" + BundleFile)

// Entry is a published report.
type Entry struct {
	// Implementation, Version and Mode are the directory names in the entry's path.
	Implementation, Version, Mode string
	Report                        *report.Report
	Manifest                      bundle.Manifest
	// Archive is the bundle as it was published.
	Archive []byte
}

// Path is the slash-separated path of the entry in the collection.
func (e *Entry) Path() string { return path.Join(e.Implementation, e.Version, e.Mode) }

// Name returns the entry's display name.
func (e *Entry) Name() string {
	return strings.TrimSpace(e.Implementation + " " + e.Version + " " + e.Mode)
}

// Open reads and verifies all bundles of a collection. They are sorted by implementation, then newest version first, then by
// mode. The error has a line for each invalid bundle, with its first problem.
func Open(dir string, suite bundle.Suite) (all []Entry, err error) {
	if _, err := os.Stat(dir); err != nil {
		return nil, fmt.Errorf("read collection: %w", err)
	}
	names, err := fs.Glob(os.DirFS(dir), bundlePattern)
	if err != nil {
		return nil, fmt.Errorf("read collection: %w", err)
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("read collection: %s has %w", dir, ErrEmpty)
	}
	var wrong []string
	for _, name := range names {
		e, err := readEntry(dir, name, suite)
		if err != nil {
			wrong = append(wrong, fmt.Sprintf("%s: %v", filepath.Join(dir, filepath.FromSlash(name)), err))
			continue
		}
		all = append(all, *e)
	}
	if len(wrong) > 0 {
		return nil, errors.New(strings.Join(wrong, "\n"))
	}
	slices.SortFunc(all, compareEntries)
	return all, nil
}

func compareEntries(a, b Entry) int {
	return cmp.Or(strings.Compare(a.Implementation, b.Implementation), -compareVersions(a.Version, b.Version), strings.Compare(a.Mode, b.Mode))
}

func readEntry(dir, name string, suite bundle.Suite) (*Entry, error) {
	e, err := Read(filepath.Join(dir, filepath.FromSlash(name)), path.Base(path.Dir(name)), suite)
	if err == nil && e.Path() != path.Dir(name) {
		return nil, fmt.Errorf("the bundle is for %q, version %q: move it to %s", e.Report.Submitter.Project, e.Report.Submitter.Version, e.Path())
	}
	return e, err
}

// Read verifies a bundle's archive and derives its path in a collection. An empty mode is taken from the report.
func Read(file, mode string, suite bundle.Suite) (*Entry, error) {
	files, err := bundle.Open(file)
	if err != nil {
		return nil, err
	}
	archive, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	r, findings, _ := bundle.Verify(files, suite)
	if len(findings) > 0 {
		return nil, errors.New(findings[0])
	}
	m, err := files.Manifest()
	if err != nil {
		return nil, err
	}
	s := r.Submitter
	mode = cmp.Or(mode, s.Variant, r.Candidate.ProxyMode, "default")
	e := &Entry{Implementation: directoryName(s.Project), Version: directoryName(s.Version), Mode: directoryName(mode), Report: r, Manifest: *m, Archive: archive}
	if r.Overview().Reference && e.Implementation != "reference" {
		return nil, fmt.Errorf("not a certificate of %s: the run tested the built-in reference; use --tier lab, kind or cluster", e.Implementation)
	}
	r.Submitter.Variant = cmp.Or(r.Submitter.Variant, e.Mode)
	return e, nil
}

// compareVersions orders v1.9 before v1.10. Strings that are not versions are compared alphabetically.
func compareVersions(a, b string) int {
	left, noVersion := semver.ParseTolerant(a)
	right, err := semver.ParseTolerant(b)
	if noVersion == nil && err == nil {
		return cmp.Or(left.Compare(right), len(a)-len(b), strings.Compare(a, b)) // semver ignores what follows a +
	}
	return strings.Compare(a, b)
}
