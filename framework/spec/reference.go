package spec

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/provenance"
)

// References returns the sources of a requirement, in the order of the catalogue.
func (c *Catalogue) References(r *Requirement) (all []provenance.Reference) {
	for _, s := range r.Sources {
		id, section, _ := strings.Cut(s, "#")
		i := slices.IndexFunc(c.Documents, func(d provenance.Document) bool { return d.ID == id })
		if i < 0 {
			continue
		}
		d := c.Documents[i]
		all = append(all, provenance.Reference{Document: d, Section: section, URL: d.SectionURL(section)})
	}
	return all
}
