package dns

import (
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Tolerance is a known kind of difference that is counted but does not fail the test.
type Tolerance struct {
	// Name identifies the tolerance, Why explains the difference, and Source points to the real implementation's code.
	Name, Why, Source string
	appliesTo         func(*mismatch) bool
}

// Tolerances lists all tolerances. The first one that matches applies.
var Tolerances = []Tolerance{
	{
		Name:   "names-below-virtual",
		Why:    "CoreDNS also serves names for the endpoints of a Service that has a cluster IP. The DNS specification does not define these but allows additional records.",
		Source: "plugin/kubernetes/kubernetes.go of github.com/coredns/coredns (v1.14.6) lines 510-534",
		appliesTo: func(d *mismatch) bool {
			return d.Kind == scenario.Virtual && d.Question.Below != "" && !strings.HasPrefix(d.Question.Below, "_") && d.Reference == string(candidate.NoName)
		},
	},
	{
		Name:   "dangling-alias",
		Why:    "CoreDNS omits a CNAME record whose in-cluster target has no address (a known deviation from proxy-dns-externalname-dangling).",
		Source: "plugin/backend_lookup.go of github.com/coredns/coredns (v1.14.6) lines 46-61",
		appliesTo: func(d *mismatch) bool {
			return d.Kind == scenario.ExternalName && (d.Question.Type == candidate.A || d.Question.Type == candidate.AAAA) && strings.HasPrefix(d.Reference, "CNAME ") && d.Real == string(candidate.NoRecords)
		},
	},
}

func toleranceOf(d *mismatch) *Tolerance {
	for i := range Tolerances {
		if Tolerances[i].appliesTo(d) {
			return &Tolerances[i]
		}
	}
	return nil
}
