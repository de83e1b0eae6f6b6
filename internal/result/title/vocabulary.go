package title

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/glob"
)

//go:embed vocabulary.yaml
var vocabularyFile []byte

// vocabulary is the content of vocabulary.yaml, which describes the fields.
type vocabulary struct {
	Traits       []wording
	Results      map[string]string
	Features     map[string]Condition
	Requirements []subject
	Declarations map[spec.Declarable]declaration
}

type wording struct {
	Trait                   Trait
	Field, With, Over, When string
	ImpliedBy               []Trait
	Common, Unrecorded      bool
}

type subject struct {
	IDs      []string
	Services Condition
	By, When string
	Results  map[string]string
	Complete bool
}

type declaration struct {
	Services Condition
	SameAs   spec.ID
	Values   map[string]string
}

var words = sync.OnceValue(func() (v vocabulary) {
	if err := yaml.UnmarshalStrict(vocabularyFile, &v); err != nil {
		panic(fmt.Sprintf("embedded vocabulary: %v", err))
	}
	return v
})

func wordingOf(t Trait) (w wording, ok bool) {
	if i := slices.IndexFunc(words().Traits, func(w wording) bool { return w.Trait == t }); i >= 0 {
		return words().Traits[i], true
	}
	return w, false
}

// precedes reports whether the vocabulary lists trait a before trait b.
func precedes(a, b Trait) bool {
	first := slices.IndexFunc(words().Traits, func(w wording) bool { return w.Trait == a || w.Trait == b })
	return first >= 0 && words().Traits[first].Trait == a
}

// subjects has the subject of each requirement. Each field comes from the first entry that matches and sets it.
var subjects = sync.OnceValue(func() map[spec.ID]subject {
	all, requirements := map[spec.ID]subject{}, spec.Default().Requirements
	for i := range requirements {
		q := &requirements[i]
		var s subject
		for _, entry := range words().Requirements {
			if slices.ContainsFunc(entry.IDs, func(pattern string) bool { return glob.Compile(pattern)(string(q.ID)) }) {
				s.fillFrom(&entry)
			}
		}
		by := map[spec.Part]string{spec.DataPlanePart: "the proxy", spec.ControlPlanePart: "the control plane"}[q.Part()]
		s.fillFrom(&subject{Services: words().Features[q.Feature], By: by})
		all[q.ID] = s
	}
	return all
})

func (s *subject) fillFrom(from *subject) {
	s.By, s.When = cmp.Or(s.By, from.By), cmp.Or(s.When, from.When)
	if s.Services == nil {
		s.Services = from.Services
	}
	if s.Results == nil {
		s.Results, s.Complete = from.Results, from.Complete
	}
}

func subjectOf(id spec.ID) subject { return subjects()[id] }

// OfDeclaration describes the behavior of an implementation that declares a value, for a reader who had another. The title's Requirement,
// if any, is one that fails because of the same difference.
func OfDeclaration(name spec.Declarable, value string) Title {
	d := words().Declarations[name]
	clause := cmp.Or(d.Values[value], fmt.Sprintf("%s is now %s", name, value))
	return Title{Requirement: d.SameAs, Clause: clause, Services: append(slices.Clip(d.Services), []Trait{proxied})}
}
