package spec

import (
	"slices"
	"strings"
)

// Reference is a source of a requirement: a section of a document.
type Reference struct {
	Document Document
	// Section is a heading, a field or a file; empty for the document as a whole.
	Section string
	// URL links to the section, or to the whole document if the section has no link.
	URL string
}

// References returns the sources of a requirement, in the order of the catalogue.
func (c *Catalogue) References(r *Requirement) (all []Reference) {
	for _, s := range r.Sources {
		id, section, _ := strings.Cut(s, "#")
		i := slices.IndexFunc(c.Documents, func(d Document) bool { return d.ID == id })
		if i < 0 {
			continue
		}
		d := c.Documents[i]
		all = append(all, Reference{d, section, d.sectionURL(section)})
	}
	return all
}

// sectionURL returns the URL of a section: a heading's anchor on a web page, or a file in Kubernetes' source. API references have no anchors for
// fields, so they get the document's URL.
func (d *Document) sectionURL(section string) string {
	switch {
	case section == "":
	case d.Basis == OnUpstream && strings.HasPrefix(section, "k8s.io/"):
		return d.URL + "/blob/" + d.AsOf + "/staging/src/" + section
	case d.Basis == OnUpstream && strings.Contains(section, "/"):
		return d.URL + "/blob/" + d.AsOf + "/" + section
	case !strings.Contains(d.URL, "/kubernetes-api/") && (strings.HasPrefix(d.URL, "https://kubernetes.io/") || strings.HasSuffix(d.URL, ".md")):
		return d.URL + "#" + section
	}
	return d.URL
}
