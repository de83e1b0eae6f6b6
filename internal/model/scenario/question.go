package scenario

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Question is a DNS query for the name of a Service, for a name below it, or for the name of an address.
type Question struct {
	Service int                  `json:"service"`
	Type    candidate.RecordType `json:"type"`
	// Below are the labels in front of the Service's name.
	Below string `json:"below,omitempty"`
	// Capital writes the name in uppercase.
	Capital bool `json:"capital,omitempty"`
	// Of makes it a reverse lookup. Family is that of the address, and Address is the number of a backend.
	Of      Of  `json:"of,omitempty"`
	Address int `json:"address,omitempty"`
	Family  int `json:"family,omitempty"`
}

// Of selects whose address a reverse lookup is for.
type Of string

// The subjects of a question.
const (
	OfName     Of = ""
	OfService  Of = "service"
	OfEndpoint Of = "endpoint"
)

func (q Question) String() string {
	switch q.Of {
	case OfService:
		return fmt.Sprintf("PTR of the IPv%d address of Service %d", q.Family, q.Service)
	case OfEndpoint:
		return fmt.Sprintf("PTR of the IPv%d address of endpoint %d of Service %d", q.Family, q.Address, q.Service)
	}
	text := fmt.Sprintf("Service %d", q.Service)
	if q.Below != "" {
		text = q.Below + " below " + text
	}
	if q.Capital {
		text += ", in uppercase"
	}
	return fmt.Sprintf("%s of %s", q.Type, text)
}

var otherFamily = map[candidate.RecordType]candidate.RecordType{candidate.A: candidate.AAAA, candidate.AAAA: candidate.A}

// Question resolves a question of the current state. It returns false for the reverse lookup of an address that the
// Service does not have. Only the endpoints of a headless Service have documented names.
func (p *Placement) Question(q Question) (candidate.Question, bool) {
	svc := p.stored[q.Service]
	switch {
	case q.Of == OfName:
		name := strings.TrimPrefix(q.Below+"."+p.DNSName(q.Service), ".")
		if q.Capital {
			name = strings.ToUpper(name)
		}
		if other, ok := otherFamily[q.Type]; ok && p.env.IPv6First {
			q.Type = other
		}
		return candidate.Question{Type: q.Type, Name: name}, true
	case svc == nil, q.Of == OfEndpoint && svc.Spec.ClusterIP != corev1.ClusterIPNone:
		return candidate.Question{}, false
	}
	addresses := parseAll(svc.Spec.ClusterIPs)
	if q.Of == OfEndpoint {
		addresses = p.Backend(q.Service, q.Address).Addresses
	}
	a := nth(addresses, p.env.Family(q.Family), 0)
	if !a.IsValid() {
		return candidate.Question{}, false
	}
	return candidate.Question{Type: q.Type, Name: candidate.ReverseName(a)}, true
}

// DNSName is the name of a Service, relative to the cluster domain.
func (p *Placement) DNSName(id int) string { return p.name(id) + "." + p.env.Namespace + ".svc" }
