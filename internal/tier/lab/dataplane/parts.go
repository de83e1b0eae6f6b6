// Package dataplane runs the nodes of a lab as network namespaces, with proxies, pods, external clients, cluster DNS and load
// balancers. Start at StartWorld.
package dataplane

import (
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/certificates"
)

// Cluster describes the cluster that StartWorld starts.
type Cluster struct {
	Ranges apiservers.Ranges
	// Zones lists the zone of each node. It must not be empty.
	Zones []string
	// Controllers is the value of kube-controller-manager's --controllers flag.
	Controllers string
}

// SharedZones are the zones of the nodes that all checks share, one for each node.
var SharedZones = []string{"zone-a", "zone-a", "zone-b"}

// EndpointControllers are the controllers that maintain Endpoints and EndpointSlices.
const EndpointControllers = "endpoints-controller,endpointslice-controller,endpointslice-mirroring-controller"

// Parts are the binaries, storage and options that the lab provides for a cluster.
type Parts struct {
	Version      programs.Version
	Binaries     *programs.Binaries
	Dir          *process.RunDir
	CA           *certificates.Authority
	Etcd         *controlplane.Etcd
	Proxy        ProxyOptions
	CoreDNS      string // the version of CoreDNS; empty if the lab has none
	Surroundings network.Surroundings
}
