package catalogues

import (
	"maps"
	"slices"
	"strconv"
	"testing"
	"testing/fstest"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
)

func TestEveryPublishedCatalogueHasAConsistentIndex(t *testing.T) {
	for i, p := range publications.Publications() {
		index := Lookup(p.Digest)
		if Name(p.Digest) != strconv.Itoa(i+1) || len(index.Checks) == 0 || len(index.Deviations) == 0 {
			t.Errorf("catalogue %d is named %s, with %d checks and %d deviations", i+1, Name(p.Digest), len(index.Checks), len(index.Deviations))
		}
		for _, c := range slices.Concat(slices.Collect(maps.Values(index.Checks))...) {
			if slices.ContainsFunc(c.Requirements, func(id spec.ID) bool { return index.Requirements.Get(id) == nil }) {
				t.Errorf("catalogue %d lacks a requirement of %q", p.Version, c.Name)
			}
		}
	}
	if Lookup("sha256:00") != nil {
		t.Error("an unknown catalogue has an index")
	}
}

func TestTheGeneratedIndexRestoresTheCatalogue(t *testing.T) {
	name, file, err := Generate(fixtures.Files, []Check{{Name: "alloc-unique: new", Requirements: []spec.ID{spec.AllocUnique}}})
	if err != nil {
		t.Fatal(err)
	}
	version, fsys := Version(publications.Digest()), fstest.MapFS{name: {Data: file}}
	for v := 1; v < version; v++ {
		data, _ := fixtures.Files.ReadFile(indexFileName(v))
		fsys[indexFileName(v)] = &fstest.MapFile{Data: data}
	}
	all, err := loadRecords(fsys, version)
	if err != nil {
		t.Fatal(err)
	}
	index, err := all.index()
	if err != nil || len(index.Checks["alloc-unique: new"]) != 1 {
		t.Fatal("the new check is not indexed", err)
	}
	for _, want := range spec.Default().Requirements {
		got := index.Requirements.Get(want.ID)
		foundations := func(c *spec.Catalogue) (direct []spec.ID) {
			for _, f := range c.Get(want.ID).BuildsOn {
				direct = append(direct, f.ID)
			}
			return slices.Sorted(slices.Values(direct))
		}
		if got.Level != want.Level || got.Profile != want.Profile || !slices.Equal(foundations(index.Requirements), foundations(spec.Default())) {
			t.Errorf("%s is indexed as %+v", want.ID, got)
		}
	}
}
