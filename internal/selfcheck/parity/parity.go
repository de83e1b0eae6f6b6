// Package parity validates and renders the mapping from Kubernetes' network e2e tests to requirements, in fixtures/e2e.yaml. Start at Load.
package parity

import (
	"errors"
	"fmt"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

const mappingFile = "fixtures/e2e.yaml"

// Mapping maps the tests in test/e2e/network of one Kubernetes release to this suite's requirements.
type Mapping struct {
	Release string `json:"release"`
	// OtherFiles names the files whose specs are not listed, because none is about Services.
	OtherFiles string `json:"otherFiles"`
	Files      []File `json:"files"`
}

// File lists all specs of one source file, in order.
type File struct {
	Name  string `json:"name"`
	Specs []Spec `json:"specs"`
}

// Spec is one upstream e2e test (a Ginkgo spec).
type Spec struct {
	Line int `json:"line"`
	// About is a short description of the test, not its upstream title.
	About       string `json:"about"`
	Conformance bool   `json:"conformance"`
	// Requirements lists the requirements whose checks test the same behavior.
	Requirements []spec.ID `json:"requirements"`
	// Gap describes what the checks of Requirements leave out. If Requirements is empty, it explains why no check covers the test.
	Gap string `json:"gap"`
	// Unrelated describes what the test covers if it is not about Services. It cannot be combined with Requirements or Gap.
	Unrelated string `json:"unrelated"`
}

// Load reads the embedded mapping.
func Load() (*Mapping, error) {
	var m Mapping
	if err := yamlfile.Unmarshal(mappingFile, fixtures.Read("e2e.yaml"), &m); err != nil {
		return nil, err
	}
	return &m, nil
}

// Validate returns an error for each spec that is incomplete, or that names a requirement without a check.
func (m *Mapping) Validate(hasCheck func(spec.ID) bool) error {
	var problems []error
	for _, f := range m.Files {
		previous := 0
		for i := range f.Specs {
			s := &f.Specs[i]
			if err := s.validate(previous, hasCheck); err != nil {
				problems = append(problems, fmt.Errorf("%s: %s:%d: %w", mappingFile, f.Name, s.Line, err))
			}
			previous = s.Line
		}
	}
	return errors.Join(problems...)
}

func (s *Spec) validate(previousLine int, hasCheck func(spec.ID) bool) error {
	switch {
	case s.Line <= previousLine:
		return errors.New("list each spec once, in the order of its file")
	case s.About == "":
		return errors.New("about must be set")
	case (s.Unrelated != "") == (len(s.Requirements) > 0 || s.Gap != ""):
		return errors.New("set requirements, gap or both, or else only unrelated")
	}
	for _, id := range s.Requirements {
		switch {
		case spec.Default().Get(id) == nil:
			return fmt.Errorf("unknown requirement %s", id)
		case !hasCheck(id):
			return fmt.Errorf("requirement %s has no check: name another one, or describe the gap", id)
		}
	}
	return nil
}
