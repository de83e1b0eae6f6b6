package spec

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/provenance"
)

// CheckPromises returns an error for each MUST that no adopted document promises.
func (c *Catalogue) CheckPromises() error {
	var problems []error
	for i := range c.Requirements {
		r := &c.Requirements[i]
		problem := ""
		switch {
		case r.Level != Must:
		case slices.ContainsFunc(c.References(r), func(s provenance.Reference) bool { return s.Document.Draft }):
			problem = "a MUST cannot rest on a draft; cite an adopted document instead, or lower the level"
		case (r.PromisedBy == "") == (r.InferredFrom == ""):
			problem = "a MUST needs exactly one of promisedBy and inferredFrom"
		case r.PromisedBy != "" && !slices.Contains(r.Sources, r.PromisedBy):
			problem = "promisedBy is not one of its sources"
		case r.Basis == provenance.OnUpstream || strings.HasPrefix(r.PromisedBy, string(provenance.OnUpstream)):
			problem = "the source of Kubernetes promises nothing; cite a document or lower the level"
		}
		if problem != "" {
			problems = append(problems, fmt.Errorf("%s: %s", r.ID, problem))
		}
	}
	return errors.Join(problems...)
}
