// Package catalogues keeps an index of every published catalogue, so that a stored report is verified against the
// requirements, checks and known deviations that it was written with.
package catalogues

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/provenance"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/definition"
)

// Index is the part of a catalogue that decides verdicts. It holds no prose except the names of checks.
type Index struct {
	// Requirements holds the requirements without their statements, sources or notes.
	Requirements *spec.Catalogue
	// Checks maps a check's current name to each definition that it has had. A check's code can change while the catalogue's digest stays the same.
	Checks map[string][]Check
	// Deviations are all the known deviations that were built in while the catalogue was current.
	Deviations []Deviation
}

// Check records what a check tests and when it applies.
type Check = definition.Check

// Deviation records which failures a built-in known deviation covers.
type Deviation struct {
	Implementation string  `json:"implementation"`
	Requirement    spec.ID `json:"requirement"`
	Check          string  `json:"check,omitempty"`
	Versions       string  `json:"versions,omitempty"`
	ProxyMode      string  `json:"proxyMode,omitempty"`
	bug.Pattern
}

// The names of the lists of known deviations of Kubernetes itself.
const (
	Kubernetes = "kubernetes"
	KubeProxy  = "kube-proxy"
)

// Default reports whether Kubernetes has the deviation in its default configuration.
func (d Deviation) Default() bool {
	return (d.Implementation == Kubernetes || d.Implementation == KubeProxy) && (d.ProxyMode == "" || d.ProxyMode == environment.DefaultProxyMode)
}

// HasCheck reports whether the deviation has the check or glob that a report stores for it. The lists name a check by its ID, and a
// report stores the name that the check had at the time.
func (d Deviation) HasCheck(stored string) bool {
	return d.Check == stored || checkid.Resolve(d.Check) == cmp.Or(CurrentNames()[stored], stored)
}

type requirement struct {
	ID       spec.ID          `json:"id"`
	Area     spec.Area        `json:"area"`
	Level    spec.Level       `json:"level"`
	Feature  string           `json:"feature"`
	Basis    provenance.Basis `json:"basis"`
	Profile  spec.Profile     `json:"profile"`
	AlsoIn   spec.Profile     `json:"alsoIn,omitempty"`
	Versions string           `json:"versions,omitempty"`
	BuildsOn []spec.ID        `json:"buildsOn,omitempty"`
}

// Version returns the number of the catalogue with the given digest, or 0 if this binary does not know it. The binary's own catalogue has the next
// free number until it is published.
func Version(digest string) int {
	if p := publications.Find(digest); p != nil {
		return p.Version
	}
	if digest == publications.Digest() {
		return len(publications.Publications()) + 1
	}
	return 0
}

// Name returns the version of the catalogue with the given digest as display text: "19", "20 (unpublished)", or "unknown".
func Name(digest string) string {
	switch v := Version(digest); {
	case v == 0:
		return "unknown"
	case publications.Find(digest) == nil:
		return fmt.Sprintf("%d (unpublished)", v)
	default:
		return strconv.Itoa(v)
	}
}

// Requirements returns the requirements of the catalogue with the given digest, or nil if this binary does not know it.
func Requirements(digest string) *spec.Catalogue {
	if digest == publications.Digest() {
		return spec.Default()
	}
	if index := Lookup(digest); index != nil {
		return index.Requirements
	}
	return nil
}

// CurrentChecks returns the declared checks, keyed by name. In a program without suites, it returns the checks in the binary's own index, which is
// empty until `make generate` has written it.
func CurrentChecks() map[string][]Check {
	declared := definition.Declared()
	if _, err := fs.Stat(fixtures.Files, indexFileName(Version(publications.Digest()))); err == nil && len(declared) == 0 {
		return Lookup(publications.Digest()).Checks
	}
	all := map[string][]Check{}
	for i := range declared {
		all[declared[i].Name] = append(all[declared[i].Name], declared[i])
	}
	return all
}

var indexCache sync.Map // maps a catalogue digest to its *Index

// Lookup returns the index of the catalogue with the given digest, or nil if this binary does not know it. It panics if the embedded files
// are broken, which `make verify` rules out. It is safe for concurrent use; callers must not modify the result.
func Lookup(digest string) *Index {
	version := Version(digest)
	if version == 0 {
		return nil
	}
	if index, ok := indexCache.Load(digest); ok {
		return index.(*Index)
	}
	all, err := loadRecords(fixtures.Files, version)
	var index *Index
	if err == nil {
		index, err = all.index()
	}
	if err != nil {
		panic(fmt.Sprintf("embedded index of catalogue %d: %v", version, err))
	}
	indexCache.Store(digest, index)
	return index
}

// currentRecords returns the records of this binary's catalogue. Once the catalogue is published, its stored records are always included.
func currentRecords(fsys fs.FS, declared []Check) (all recordSet, err error) {
	all = recordSet{}
	if p := publications.Find(publications.Digest()); p != nil {
		if all, err = loadRecords(fsys, p.Version); err != nil {
			return nil, err
		}
	}
	all.add(record{Digest: publications.Digest()})
	all.addRequirements(spec.Default())
	for i := range declared {
		all.add(record{Check: new(declared[i])})
	}
	return all, all.addDeviations(fixtures.Files)
}

func (all recordSet) addRequirements(c *spec.Catalogue) {
	for _, r := range c.Requirements {
		q := requirement{r.ID, r.Area, r.Level, r.Feature, r.Basis, r.Profile, r.AlsoIn, r.Versions, nil}
		for _, f := range r.BuildsOn {
			q.BuildsOn = append(q.BuildsOn, f.ID) // even one that others imply, because verdicts depend on which are direct
		}
		slices.Sort(q.BuildsOn)
		all.add(record{Requirement: &q})
	}
}

func (all recordSet) addDeviations(fsys fs.FS) error {
	names, err := fs.Glob(fsys, "expectations/*.yaml")
	if err != nil {
		return err
	}
	for _, name := range names {
		data, err := fs.ReadFile(fsys, name)
		if err != nil {
			return err
		}
		var list struct {
			Deviations []Deviation `json:"deviations"`
		}
		if err := yaml.Unmarshal(data, &list); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, d := range list.Deviations {
			d.Implementation = strings.TrimSuffix(path.Base(name), ".yaml")
			all.add(record{Deviation: &d})
		}
	}
	return nil
}

// StableName returns a name for the check that stays the same across catalogues, even if its title was reworded.
func StableName(digest, name string) string {
	if digest != publications.Digest() {
		if index := Lookup(digest); index != nil && len(index.Checks[name]) > 0 {
			return index.Checks[name][0].Stable
		}
	}
	return checkid.JUnitName(name)
}
