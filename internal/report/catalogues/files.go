package catalogues

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
)

// recordSet is a catalogue index as a set of JSON lines. The file of each catalogue version lists the lines that it removes from the previous version
// ("-") and those that it adds ("+").
type recordSet map[string]bool

// record is one line of a catalogue index. Exactly one of its fields is set.
type record struct {
	Digest      string       `json:"digest,omitempty"`
	Requirement *requirement `json:"requirement,omitempty"`
	Check       *Check       `json:"check,omitempty"`
	Deviation   *Deviation   `json:"deviation,omitempty"`
}

func (r record) String() string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(r) // a record always encodes
	return strings.TrimSpace(b.String())
}

func (all recordSet) add(r record) { all[r.String()] = true }

func indexFileName(version int) string { return fmt.Sprintf("catalogues/%03d.txt", version) }

// loadRecords returns the records of the given catalogue version, by applying the files of all versions up to it in order.
func loadRecords(fsys fs.FS, version int) (recordSet, error) {
	all := recordSet{}
	for v := 1; v <= version; v++ {
		data, err := fs.ReadFile(fsys, indexFileName(v))
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(data)) {
			switch text := strings.TrimSpace(line[1:]); {
			case line[0] == '+' && !all[text]:
				all[text] = true
			case line[0] == '-' && all[text]:
				delete(all, text)
			default:
				return nil, fmt.Errorf("%s: line does not apply to the previous version: %q", indexFileName(v), line)
			}
		}
	}
	return all, nil
}

// diffFrom returns the content of the index file that turns the previous records into the receiver's records.
func (all recordSet) diffFrom(previous recordSet) (file []byte) {
	for _, text := range slices.Sorted(maps.Keys(previous)) {
		if !all[text] {
			file = fmt.Appendf(file, "-%s\n", text)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(all)) {
		if !previous[text] {
			file = fmt.Appendf(file, "+%s\n", text)
		}
	}
	return file
}

func (all recordSet) index() (*Index, error) {
	index := &Index{Checks: map[string][]Check{}}
	var requirements []spec.Requirement
	for _, text := range slices.Sorted(maps.Keys(all)) {
		var r record
		switch err := json.Unmarshal([]byte(text), &r); {
		case err != nil:
			return nil, err
		case r.Check != nil:
			r.Check.Name = cmp.Or(checkid.NameInJUnit(r.Check.Stable), r.Check.Name)
			index.Checks[r.Check.Name] = append(index.Checks[r.Check.Name], *r.Check)
		case r.Deviation != nil:
			index.Deviations = append(index.Deviations, *r.Deviation)
		case r.Requirement != nil:
			q := r.Requirement
			full := spec.Requirement{ID: q.ID, Area: q.Area, Level: q.Level, Feature: q.Feature, Basis: q.Basis, Profile: q.Profile, AlsoIn: q.AlsoIn, Versions: q.Versions}
			for _, id := range q.BuildsOn {
				full.BuildsOn = append(full.BuildsOn, spec.Foundation{ID: id})
			}
			requirements = append(requirements, full)
		}
	}
	index.Requirements = spec.NewCatalogue(requirements)
	return index, nil
}

// Generate returns the index file of this binary's catalogue, and its path in fsys (the fixtures directory). Until the catalogue is
// published, every change to it rewrites the same file.
func Generate(fsys fs.FS, declared []Check) (name string, file []byte, err error) {
	for i, p := range publications.Publications() {
		all, err := loadRecords(fsys, i+1)
		if err != nil {
			return "", nil, err
		}
		if p.Version != i+1 || !all[record{Digest: p.Digest}.String()] {
			return "", nil, fmt.Errorf("entry %d of publications.yaml does not match %s: versions count from 1, and make generate runs before an entry is added", i+1, indexFileName(i+1))
		}
	}
	version := Version(publications.Digest())
	previous, err := loadRecords(fsys, version-1)
	if err != nil {
		return "", nil, err
	}
	all, err := currentRecords(fsys, declared)
	if err != nil {
		return "", nil, err
	}
	return indexFileName(version), all.diffFrom(previous), nil
}

// CurrentNames maps the name that a check had in any catalogue to the name that it has now.
var CurrentNames = sync.OnceValue(func() map[string]string {
	names := map[string]string{}
	for _, p := range publications.Publications() {
		data, _ := fixtures.Files.ReadFile(indexFileName(p.Version)) // `make verify` has read and decoded it
		for line := range bytes.Lines(data) {
			var r record
			if bytes.HasPrefix(line, []byte(`+{"check"`)) && json.Unmarshal(line[1:], &r) == nil {
				names[r.Check.Name] = cmp.Or(checkid.NameInJUnit(r.Check.Stable), r.Check.Name)
			}
		}
	}
	return names
})
