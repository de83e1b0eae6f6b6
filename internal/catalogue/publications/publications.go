// Package publications identifies the embedded catalogue, and lists the catalogues that were published.
package publications

import (
	"fmt"
	"slices"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/fixtures"
)

// Publication records a version of the catalogue that a release or a published report used.
type Publication struct {
	// Digest is what the function Digest returned for that version of the catalogue.
	Digest string `yaml:"digest"`
	// Suite is the version of the suite, and Published the date, such as "2026-11-24".
	Suite     string `yaml:"suite"`
	Published string `yaml:"published"`
	// Version numbers the published catalogues in order, from 1.
	Version int `yaml:"version"`
}

// Publications returns the published catalogues, oldest first.
func Publications() []Publication { return slices.Clone(embeddedPublications()) }

// Find returns the publication whose catalogue has the given digest, or nil. Safe for concurrent use.
func Find(digest string) *Publication {
	all := embeddedPublications()
	i := slices.IndexFunc(all, func(p Publication) bool { return p.Digest == digest })
	if i < 0 {
		return nil
	}
	return &all[i]
}

var embeddedPublications = sync.OnceValue(func() (all []Publication) {
	if err := yaml.Unmarshal(fixtures.Read("publications.yaml"), &all); err != nil {
		panic(fmt.Sprintf("embedded publications: %v", err))
	}
	return all
})
