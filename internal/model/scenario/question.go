package scenario

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Question is a DNS query: a lookup of a Service's name or of a subdomain of it, or a reverse lookup of an IP address.
type Question struct {
	Service int                  `json:"service"`
	Type    candidate.RecordType `json:"type"`
	// Below holds the DNS labels to put before the Service's name, such as "_web._tcp".
	Below string `json:"below,omitempty"`
	// Capital writes the name in uppercase.
	Capital bool `json:"capital,omitempty"`
	// Of, if set, makes the query a reverse lookup of an IP in Family (4 or 6). With OfEndpoint, Address is the number of the backend.
	Of      Of  `json:"of,omitempty"`
	Address int `json:"address,omitempty"`
	Family  int `json:"family,omitempty"`
}

// Of selects whose address a reverse lookup is for.
type Of string

// OfName is a forward lookup. OfService and OfEndpoint are reverse lookups of a cluster IP and of an endpoint's IP.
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

var otherFamilyRecordType = map[candidate.RecordType]candidate.RecordType{candidate.A: candidate.AAAA, candidate.AAAA: candidate.A}

// Question converts q to a real DNS query. It returns false for a reverse lookup of an address that the Service does not have, or of an endpoint of a
// Service that is not headless, because only the endpoints of a headless Service have documented names.
func (p *Applier) Question(q Question) (candidate.Question, bool) {
	svc := p.storedServices[q.Service]
	switch {
	case q.Of == OfName:
		name := strings.TrimPrefix(q.Below+"."+p.DNSName(q.Service), ".")
		if q.Capital {
			name = strings.ToUpper(name)
		}
		if other, ok := otherFamilyRecordType[q.Type]; ok && p.env.IPv6First {
			q.Type = other
		}
		return candidate.Question{Type: q.Type, Name: name}, true
	case svc == nil, q.Of == OfEndpoint && svc.Spec.ClusterIP != corev1.ClusterIPNone:
		return candidate.Question{}, false
	}
	addresses := parseAddresses(svc.Spec.ClusterIPs)
	if q.Of == OfEndpoint {
		addresses = p.Backend(q.Service, q.Address).Addresses
	}
	a := nthAddress(addresses, p.env.Family(q.Family), 0)
	if !a.IsValid() {
		return candidate.Question{}, false
	}
	return candidate.Question{Type: q.Type, Name: candidate.ReverseName(a)}, true
}

// DNSName is the name of a Service, relative to the cluster domain.
func (p *Applier) DNSName(id int) string { return p.nameOf(id) + "." + p.env.Namespace + ".svc" }
