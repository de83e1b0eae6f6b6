// Package provenance describes where a requirement comes from: a document, upstream source or a convention.
package provenance

import "strings"

// SectionURL returns the URL of a section: a heading's anchor on a web page, or a file in Kubernetes' source. API references have no anchors for
// fields, so they get the document's URL.
func (d *Document) SectionURL(section string) string {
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

// Document is one of the documents that the specification is compiled from.
type Document struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	URL   string `json:"url"`
	// Basis is what a demand rests on that has this source.
	Basis Basis `json:"basis"`
	// Draft is set if Kubernetes has not adopted the document. No MUST may cite it.
	Draft bool `json:"draft,omitempty"`
	// AsOf is the release of Kubernetes, or the date or version of the document, that it was read at.
	AsOf string `json:"asOf"`
}

// Reference is a source of a requirement: a section of a document.
type Reference struct {
	Document Document
	// Section is a heading, a field or a file; empty for the document as a whole.
	Section string
	// URL links to the section, or to the whole document if the section has no link.
	URL string
}

// Basis is what a demand rests on.
type Basis string

// The bases, the strongest first.
const (
	OnDocument   Basis = "document"   // the documents that the specification is compiled from
	OnConvention Basis = "convention" // conventions of the Kubernetes API, enhancement proposals, RFCs, other pages of kubernetes.io
	OnUpstream   Basis = "upstream"   // the source and the runs of Kubernetes alone
)

// Bases lists every basis, the strongest first.
var Bases = []Basis{OnDocument, OnConvention, OnUpstream}

// AnnouncedTest is an entry of test/conformance/testdata/future-conformance.yaml in Kubernetes.
type AnnouncedTest struct {
	// Test is its testname, and Release the first release of Kubernetes that is to require it.
	Test    string `json:"test"`
	Release string `json:"release"`
}
