package spec

import (
	"fmt"
	"slices"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/fixtures"
)

// Publication is a catalogue with which a release, or a published report, was made.
type Publication struct {
	// Digest is the catalogue's value of the function Digest.
	Digest string `yaml:"digest"`
	// Suite is the version of the suite, and Published the date, such as "2026-11-24".
	Suite     string `yaml:"suite"`
	Published string `yaml:"published"`
	// Version numbers the published catalogues in order, from 1.
	Version int `yaml:"version"`
}

// Publications returns the published catalogues, oldest first.
func Publications() []Publication { return slices.Clone(publications()) }

// Published is the publication of the catalogue with a digest, or nil. Safe for concurrent use.
func Published(digest string) *Publication {
	all := publications()
	i := slices.IndexFunc(all, func(p Publication) bool { return p.Digest == digest })
	if i < 0 {
		return nil
	}
	return &all[i]
}

var publications = sync.OnceValue(func() (all []Publication) {
	if err := yaml.Unmarshal(fixtures.Publications, &all); err != nil {
		panic(fmt.Sprintf("embedded publications: %v", err))
	}
	return all
})
