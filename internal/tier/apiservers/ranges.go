package apiservers

import (
	"fmt"
	"net/netip"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// minHostBits is the number of host bits in the smallest primary Service CIDR that kube-apiserver accepts: eight addresses
// (ServiceIPRange in pkg/controlplane/apiserver/options).
const minHostBits = 3

// Version is the version of a kube-apiserver.
type Version interface {
	fmt.Stringer
	// LargeRanges reports whether this version accepts Service CIDRs of more than 2^20 addresses.
	LargeRanges() bool
}

// Ranges are the Service CIDRs and node port range of an API server. Requests with equal ranges can share a server.
type Ranges struct {
	Primary, Secondary netip.Prefix // Secondary is the zero value in a single-stack cluster
	NodePorts          spec.PortRange
}

// ServiceCIDRs lists the Service ranges, primary first.
func (r Ranges) ServiceCIDRs() spec.ServiceCIDRs {
	if !r.Secondary.IsValid() {
		return spec.ServiceCIDRs{r.Primary}
	}
	return spec.ServiceCIDRs{r.Primary, r.Secondary}
}

func (r Ranges) String() string { return r.ServiceCIDRs().String() }

// KubernetesService returns the cluster IP of the "kubernetes" Service: the primary CIDR's network address plus one.
func (r Ranges) KubernetesService() netip.Addr { return r.Primary.Addr().Next() }

// ParseRanges returns the ranges that a request asks for. The error is a *candidate.UnavailableError if this version of
// kube-apiserver cannot start with them.
func ParseRanges(q candidate.Request, v Version) (Ranges, error) {
	var r Ranges
	switch len(q.ServiceCIDRs) {
	case 0:
		r.Primary = spec.DefaultServiceCIDRs[0]
		if q.DualStack {
			r.Secondary = spec.DefaultServiceCIDRs[1]
		}
	case 1:
		r.Primary = q.ServiceCIDRs[0]
	case 2:
		r.Primary, r.Secondary = q.ServiceCIDRs[0], q.ServiceCIDRs[1]
		if r.Primary.Addr().Is4() == r.Secondary.Addr().Is4() {
			return Ranges{}, candidate.NotBound("kube-apiserver requires two Service CIDRs to be of different IP families, so it rejects %s and %s", r.Primary, r.Secondary)
		}
	default:
		return Ranges{}, candidate.NotBound("kube-apiserver accepts at most two Service CIDRs, not %d", len(q.ServiceCIDRs))
	}
	r.Primary = r.Primary.Masked()
	if r.Secondary.IsValid() {
		r.Secondary = r.Secondary.Masked()
	}
	for i, p := range r.ServiceCIDRs() {
		if err := checkServiceCIDR(p, i == 0, v); err != nil {
			return Ranges{}, err
		}
	}
	var err error
	r.NodePorts, err = spec.ParsePortRange(q.NodePorts)
	return r, err
}

// checkServiceCIDR returns an error for a range that kube-apiserver would reject or could not allocate from.
func checkServiceCIDR(p netip.Prefix, primary bool, v Version) error {
	if !p.IsValid() {
		return fmt.Errorf("the requested Service CIDR is invalid")
	}
	hostBits := p.Addr().BitLen() - p.Bits()
	switch {
	case primary && hostBits < minHostBits: // kube-apiserver has no minimum size for the secondary CIDR
		return candidate.NotBound("kube-apiserver requires at least %d addresses in the primary Service CIDR, so it rejects %s", 1<<minHostBits, p)
	case p.Addr().Is6() && p.Bits() < 64:
		return candidate.NotBound("kube-apiserver requires an IPv6 prefix of at least 64 bits, so it cannot allocate from %s", p)
	case hostBits > 20 && !v.LargeRanges():
		return candidate.NotBound("kube-apiserver %s allows at most 2^20 addresses in a Service CIDR, so it rejects %s", v, p)
	}
	return nil
}

// List returns the Service CIDRs as strings.
func (r Ranges) List() []string { return plaintext.Strings(r.ServiceCIDRs()) }
