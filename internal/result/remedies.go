package result

import (
	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

// NotApplicableWithout reports whether lacking a capability makes a check not applicable, as opposed to not tested.
func NotApplicableWithout(what *candidate.Description, c spec.Capability) bool {
	_, obtainable := RemedyByCapability[c]
	// RemedyByCapability lists what a better test environment could provide. Any other capability, such as being kube-proxy, describes
	// the implementation. Also, kube-proxy's metrics do not apply to other proxies, and ServiceCIDRs cannot be managed without their API.
	return !obtainable || c == spec.ProxyMetrics && !what.Has(spec.KubeProxy) || c == spec.ManageServiceCIDRs && !what.Has(spec.ServiceCIDRAPI)
}

// Values for Result.JudgedBy. Each tells the user what a run needs in order to test a requirement that was not tested.
const (
	BySlow           = "--slow"
	ByRunListed      = "--run-listed"
	ByLab            = "--tier lab"
	ByDisruptive     = "--allow-disruptive"
	ByImplementation = "a declaration in the --implementation file"
	ByOutside        = "--outside"
	ByAnotherRange   = "another --service-cidr"
	ByFreeRange      = "more free cluster IPs or node ports"
	ByZones          = "three nodes in two zones"
)

const byAddedNodes = "--tier lab, or a new kind cluster with kube-proxy"

// RemedyByCapability tells the user how to get each capability. An unlisted capability describes the implementation itself,
// such as being kube-proxy in a certain mode. A check that needs a missing unlisted capability is not applicable.
var RemedyByCapability = map[spec.Capability]string{
	spec.ChosenServiceCIDR:     "--tier lab, or a cluster with that Service CIDR",
	spec.ExhaustibleRange:      "--tier lab or kind, or --disposable for a test cluster",
	spec.LargeServiceCIDR:      "a cluster with a Service CIDR of at least a /20",
	spec.SmallServiceCIDR:      "--tier lab or kind, or a cluster with a smaller Service CIDR",
	spec.ThreeNodes:            "a cluster with three schedulable nodes",
	spec.DualStack:             "a dual-stack cluster, such as --service-cidr 10.96.0.0/16,fd00:10:96::/112",
	spec.SingleStack:           "a single-stack cluster, such as --service-cidr 10.96.0.0/16",
	spec.ManageServiceCIDRs:    "--tier lab or kind, or --disposable for a test cluster",
	spec.ServiceCIDRController: "--tier lab or kind",
	spec.RestartControlPlane:   "--tier lab or kind",
	spec.SeveralAPIServers:     "--tier lab or kind",
	spec.EndpointControllers:   "a cluster that runs the endpoint controllers",
	spec.RestartControllers:    "--tier lab, or a disposable kind cluster",
	spec.GarbageCollector:      "--tier kind or cluster",
	spec.DataPlane:             "a cluster with nodes, and --agent-image",
	spec.OwnNodes:              byAddedNodes,
	spec.ProxyConfiguration:    byAddedNodes,
	spec.ProxyStops:            "--tier lab, or a disposable kind cluster with kube-proxy or --proxy-daemonset",
	spec.ProxyMetrics:          "a proxy whose metrics can be read",
	spec.NarrowLinks:           "--tier lab or kind",
	spec.RawSockets:            ByLab,
	spec.PodObjects:            ByLab,
	spec.OutsideBackends:       ByOutside,
	spec.VirtualClock:          "an implementation with a virtual clock",
	spec.SCTP:                  "--tier lab, on a kernel with SCTP",
	spec.LoadBalancer:          ByOutside,
	spec.TwoNodes:              "a cluster with two schedulable nodes",
	spec.ExternalClient:        "a Linux machine that reaches the node ports, or --outside with `conformance outside` on one",
	spec.RoutedClient:          ByOutside,
	spec.DNSSearchList:         "a cluster with DNS",
	spec.ClusterDNS:            "a cluster with DNS",
	spec.Kubelet:               "--tier kind or cluster",
}

// ByUnrestricted is the advice on how to test the cases that a candidate.Restriction rules out.
const ByUnrestricted = "a cluster that allows it"
