package spec

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/catalogue/provenance"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// Catalogue is the whole specification, in the order of its files.
type Catalogue struct {
	Documents    []provenance.Document
	Requirements []Requirement
	byID         map[ID]*Requirement
	foundations  map[ID][]ID // what each builds on, directly or through others
}

// Default returns the embedded catalogue. It panics if the embedded files are broken, which
// `make verify` rules out for a released binary. Safe for concurrent use; callers must not modify it.
var Default = sync.OnceValue(func() *Catalogue {
	c, err := Load(fixtures.Files, "spec")
	if err == nil {
		err = c.takeListed(fixtures.Files, "expectations")
	}
	if err != nil {
		panic(fmt.Sprintf("embedded specification: %v", err))
	}
	return c
})

// NewCatalogue returns a catalogue of requirements whose Basis, Profile and BuildsOn are already set. It does not
// validate them.
func NewCatalogue(requirements []Requirement) *Catalogue {
	c := &Catalogue{Requirements: requirements, byID: map[ID]*Requirement{}, foundations: map[ID][]ID{}}
	for i := range requirements {
		c.byID[requirements[i].ID] = &requirements[i]
	}
	for id := range c.byID {
		c.foundations[id] = c.foundationsOf(id)
	}
	return c
}

// Get returns the requirement with this ID, or nil.
func (c *Catalogue) Get(id ID) *Requirement { return c.byID[id] }

type file struct {
	Area         Area                  `json:"area"`
	Documents    []provenance.Document `json:"documents"`
	Requirements []Requirement         `json:"requirements"`
	BuildsOn     []building            `json:"buildsOn"`
}

// Load reads and validates every *.yaml file of dir but for translations. All problems are returned joined, each with file and ID.
func Load(fsys fs.FS, dir string) (*Catalogue, error) {
	names, err := fs.Glob(fsys, path.Join(dir, "*.yaml"))
	if err != nil {
		return nil, err
	}
	c := &Catalogue{byID: map[ID]*Requirement{}}
	origin := map[ID]string{}
	var problems []error
	var buildings []building
	names = slices.DeleteFunc(names, isTranslation)
	files, malformed := make([]file, len(names)), make([]error, len(names))
	var parsing sync.WaitGroup // every process of a run waits for this before it does anything else
	for i, name := range names {
		data, err := fs.ReadFile(fsys, name)
		if err != nil {
			return nil, err
		}
		parsing.Go(func() { malformed[i] = yaml.UnmarshalStrict(data, &files[i]) })
	}
	parsing.Wait()
	for i, name := range names {
		f := &files[i]
		if err := malformed[i]; err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", name, err))
			continue
		}
		c.Documents = append(c.Documents, f.Documents...)
		buildings = append(buildings, f.BuildsOn...)
		for _, r := range f.Requirements {
			r.Area = f.Area
			if first, ok := origin[r.ID]; ok {
				problems = append(problems, fmt.Errorf("%s: requirement %s is already defined in %s", name, r.ID, first))
			}
			origin[r.ID] = name
			for _, f := range r.BuildsOn {
				buildings = append(buildings, building{f.Reason, []string{string(r.ID)}, []ID{f.ID}})
			}
			r.BuildsOn = nil
			c.Requirements = append(c.Requirements, r)
		}
	}
	for i := range c.Requirements {
		r := &c.Requirements[i]
		c.byID[r.ID] = r
		if r.Basis != "" || r.Profile != "" || r.AlsoIn != "" {
			problems = append(problems, fmt.Errorf("%s: %s: basis and profile are derived from sources and feature; remove them", origin[r.ID], r.ID))
		}
		r.Basis = c.basis(r)
		r.Profile = r.profile()
		r.AlsoIn = r.alsoIn()
		for _, p := range c.problems(r) {
			problems = append(problems, fmt.Errorf("%s: %s: %w", origin[r.ID], r.ID, p))
		}
	}
	for _, p := range c.build(buildings) {
		problems = append(problems, fmt.Errorf("%s: %w", dir, p))
	}
	for _, r := range c.Requirements {
		if r.SetUp != "" && (c.Get(r.SetUp) == nil || c.Get(r.SetUp).SetUp != "") {
			problems = append(problems, fmt.Errorf("%s: %s: setUp must name a requirement that has no setUp itself, not %q", origin[r.ID], r.ID, r.SetUp))
		}
	}
	for i, d := range c.Documents {
		if !slices.Contains(provenance.Bases, d.Basis) || d.AsOf == "" {
			problems = append(problems, fmt.Errorf("%s: document %s needs a basis (one of %v) and asOf", dir, d.ID, provenance.Bases))
		}
		if slices.ContainsFunc(c.Documents[:i], func(e provenance.Document) bool { return e.ID == d.ID }) {
			problems = append(problems, fmt.Errorf("%s: document %s is listed twice", dir, d.ID))
		}
	}
	if len(c.Requirements) == 0 {
		problems = append(problems, fmt.Errorf("%s contains no requirements", dir))
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return c, nil
}

// basis is the strongest basis among the sources of a requirement.
func (c *Catalogue) basis(r *Requirement) provenance.Basis {
	strongest := len(provenance.Bases)
	for _, s := range r.Sources {
		id, _, _ := strings.Cut(s, "#")
		for _, d := range c.Documents {
			if at := slices.Index(provenance.Bases, d.Basis); d.ID == id && at >= 0 {
				strongest = min(strongest, at)
			}
		}
	}
	if strongest == len(provenance.Bases) {
		return ""
	}
	return provenance.Bases[strongest]
}

var idPattern = regexp.MustCompile(`^(alloc|api|proxy)(-[a-z0-9]+)+$`)

var areaPrefix = map[Area]string{Allocation: "alloc-", APISchema: "api-", Proxy: "proxy-"}

func (c *Catalogue) problems(r *Requirement) (ps []error) {
	bad := func(format string, args ...any) { ps = append(ps, fmt.Errorf(format, args...)) }
	if !idPattern.MatchString(string(r.ID)) {
		bad("the ID must match %s", idPattern)
	}
	if prefix, ok := areaPrefix[r.Area]; !ok {
		bad("unknown area %q", r.Area)
	} else if !strings.HasPrefix(string(r.ID), prefix) {
		bad("the ID of a requirement of area %s must begin with %s", r.Area, prefix)
	}
	if r.Statement == "" || r.Feature == "" {
		bad("statement and feature are required")
	}
	if !slices.Contains([]Level{Must, Should, May, Info}, r.Level) {
		bad("unknown level %q", r.Level)
	}
	if len(r.Sources) == 0 {
		bad("at least one source is required")
	}
	for _, s := range r.Sources {
		doc, _, _ := strings.Cut(s, "#")
		if !slices.ContainsFunc(c.Documents, func(d provenance.Document) bool { return d.ID == doc }) {
			bad("unknown document %q in source %q", doc, s)
		}
	}
	for _, n := range r.Needs {
		if !slices.Contains(Capabilities, n) {
			bad("unknown capability %q", n)
		}
	}
	if r.AlsoIfClaimed != "" && !slices.Contains(r.Needs, KubeProxy) {
		bad("alsoIfClaimed has no effect unless needs has %s", KubeProxy)
	}
	for _, d := range r.Deviations {
		if d.Class != "" && !slices.Contains(deviation.Classes, d.Class) {
			bad("unknown deviation class %q; valid classes: %v", d.Class, deviation.Classes)
		}
	}
	for _, v := range append([]string{r.Versions}, deviationVersions(r)...) {
		if _, err := kubeversion.ParseConstraint(v); err != nil {
			bad("versions %q: %w", v, err)
		}
	}
	return ps
}

func deviationVersions(r *Requirement) (vs []string) {
	for _, d := range r.Deviations {
		vs = append(vs, d.Versions)
	}
	return vs
}
