package harness

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

// Alike is the same text for checks that cost about as much: time on the nodes, a control plane of their own, or little.
func (d *Declaration) Alike() string {
	return fmt.Sprintf("%s traffic=%t slow=%t long=%t alone=%t exclusive=%t", d.Suite, d.Traffic, d.Slow, d.Long, d.Alone, d.Exclusive)
}

// Sharing says what a check needs of a cluster with one Service range, if several clusters of different ranges share the work.
type Sharing string

// What a check needs.
const (
	// AnyCluster will do: the check names no range, or a control plane is started for it.
	AnyCluster Sharing = "any"
	// WithNodes is one that sends traffic, which takes nodes and time.
	WithNodes Sharing = "nodes"
	// BothFamilies are needed: a cluster with Service ranges of IPv4 and IPv6.
	BothFamilies Sharing = "both"
	// OwnRange is what the check is about.
	OwnRange Sharing = "own"
	// OtherServer is a control plane beside that of the cluster: with another range, or one that may end.
	OtherServer Sharing = "other"
)

// SharingOn is what the check needs where it is run on a range, "" being that of a check without, of a cluster whose range is own.
func (d *Declaration) SharingOn(serviceCIDR, own string) Sharing {
	switch {
	case d.NodePorts != "" || !d.Traffic && (slices.Contains(d.Needs, spec.RestartControlPlane) || slices.Contains(d.Needs, spec.SeveralAPIServers)) || serviceCIDR != "" && serviceCIDR != own:
		return OtherServer
	case serviceCIDR != "":
		return OwnRange
	case slices.Contains(d.Needs, spec.DualStack):
		return BothFamilies
	case d.Traffic:
		return WithNodes
	}
	return AnyCluster
}

// SerialOn reports whether no other check may run at the same time. serviceCIDR is the CIDR that the check runs on, and clusterServiceCIDR is the cluster's.
func (d *Declaration) SerialOn(serviceCIDR, clusterServiceCIDR string) bool {
	return d.Alone || d.Exclusive && d.SharingOn(serviceCIDR, clusterServiceCIDR) == OwnRange
}

// hasShared reports whether the check has for itself what all others share. Then it runs while no other one does.
func (d *Declaration) hasShared(cidr string) bool {
	if !d.Exclusive || Active.Candidate == nil {
		return false
	}
	what := Active.Candidate.Describe()
	return !d.OwnServer(&what) && what.Shared.Meant(cidr, d.NodePorts)
}

// sharesInstead reports whether the check uses PreferExclusive, but must share the control plane because c cannot provide a dedicated one.
func (d *Declaration) sharesInstead(c candidate.Candidate) bool {
	if !d.Exclusive || c == nil || slices.Contains(d.Needs, spec.ExhaustibleRange) {
		return false
	}
	what := c.Describe()
	return !what.Has(spec.ExhaustibleRange)
}

// SharesNamespace reports whether the check may run in a namespace in which earlier checks have run. Resolvers remember names that were there before, and kubelets give
// pods the Services of their namespace. Allocation checks look for IPAddress objects, which can outlive their Service.
func (d *Declaration) SharesNamespace() bool {
	if Active.KeepFailed {
		return false
	}
	if !d.Traffic {
		return d.Suite == string(spec.APISchema)
	}
	return !slices.Contains(d.Needs, spec.ClusterDNS) && !slices.Contains(d.Needs, spec.Kubelet)
}

// OwnServer reports whether the check needs another API server than a cluster's, whatever its ranges. A long fill of the node
// ports takes one if it can, so that it need not wait until all other checks have ended.
func (d *Declaration) OwnServer(what *candidate.Description) bool {
	return slices.Contains(d.Needs, spec.RestartControlPlane) || slices.Contains(d.Needs, spec.SeveralAPIServers) ||
		d.Long && d.NodePorts != "" && what.Has(spec.ChosenServiceCIDR)
}

// OwnNodes returns how many nodes one run of the check may add.
func (d *Declaration) OwnNodes() int {
	if slices.Contains(d.Needs, spec.OwnNodes) || slices.Contains(d.Needs, spec.ProxyConfiguration) || d.AloneUnless == spec.OwnNodes {
		return max(1, d.DeclaredNodes)
	}
	return d.DeclaredNodes
}

// AloneWith reports whether the check must run alone because the environment lacks the capability that its AloneUnless option names.
func (d *Declaration) AloneWith(what *candidate.Description) bool {
	return d.AloneUnless != "" && !what.Has(d.AloneUnless)
}

// aloneHere reports whether the check has nothing of its own to work on (AloneUnless).
func (d *Declaration) aloneHere() bool {
	if d.AloneUnless == "" || Active.Candidate == nil {
		return false
	}
	return d.AloneWith(new(Active.Candidate.Describe()))
}
