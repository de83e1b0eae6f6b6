// Package spec is the compiled specification of Kubernetes Services: every testable sentence of the
// documents as a requirement with a stable ID. The requirements are data (fixtures/spec/*.yaml); their
// IDs are generated Go constants (ids.go), so that a check of an unknown requirement does not compile.
package spec

import (
	"slices"

	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/catalogue/provenance"
)

// ID names a requirement, for example "alloc-upper-band-first". IDs never change their meaning: a
// requirement that is withdrawn takes its ID with it.
type ID string

// Level is how binding a requirement is, read from the wording of the document (RFC 2119).
type Level string

// The levels. Only Must decides the exit code of a run; Info is background that no check decides.
const (
	Must   Level = "MUST"
	Should Level = "SHOULD"
	May    Level = "MAY"
	Info   Level = "INFO"
)

// Area is the part of the specification, and so the suite, that a requirement belongs to.
type Area string

// The areas, one per suite.
const (
	Allocation Area = "allocation"
	APISchema  Area = "apischema"
	Proxy      Area = "proxy"
)

// Capability is something that a candidate must offer for a check to be possible. A check asks for
// capabilities, never for a tier.
type Capability string

// The capabilities.
const (
	ChosenServiceCIDR     Capability = "chosen-service-cidr"     // control planes with a Service CIDR that the check names
	ExhaustibleRange      Capability = "exhaustible-range"       // a range of its own that a check may fill
	SmallServiceCIDR      Capability = "small-service-cidr"      // a Service CIDR that is small enough to fill
	DualStack             Capability = "dual-stack"              // control planes with Service ranges of both IP families
	SingleStack           Capability = "single-stack"            // control planes with a Service range of one IP family
	ServiceCIDRAPI        Capability = "service-cidr-api"        // networking.k8s.io/v1 ServiceCIDR and IPAddress objects
	ManageServiceCIDRs    Capability = "manage-service-cidrs"    // ServiceCIDR and IPAddress objects may be written
	ServiceCIDRController Capability = "service-cidr-controller" // something holds a ServiceCIDR that is being deleted while addresses depend on it
	RestartControlPlane   Capability = "restart-control-plane"
	SeveralAPIServers     Capability = "several-api-servers"  // further API servers on the storage of a control plane, with other rules if asked for
	EndpointControllers   Capability = "endpoint-controllers" // something turns selectors into EndpointSlices
	RestartControllers    Capability = "restart-controllers"  // the endpoint controllers can be ended and started again
	DNSSearchList         Capability = "dns-search-list"      // names can be resolved through the search list of a pod
	GarbageCollector      Capability = "garbage-collector"    // objects are deleted with their owner
	DataPlane             Capability = "data-plane"           // nodes, backends and clients between which traffic can be sent
	ThreeNodes            Capability = "three-nodes"          // at least three nodes can run test pods
	OwnNodes              Capability = "own-nodes"            // a check can have a node for itself, and stop and start the service proxy there
	ProxyConfiguration    Capability = "proxy-configuration"  // the service proxy of such a node can be configured
	ProxyStops            Capability = "proxy-stops"          // the service proxy of a node that checks share can be stopped for a while
	ProxyMetrics          Capability = "proxy-metrics"
	KubeProxy             Capability = "kube-proxy"    // the service proxy is kube-proxy
	IPTablesMode          Capability = "iptables-mode" // kube-proxy runs in iptables mode
	NFTablesMode          Capability = "nftables-mode" // kube-proxy runs in nftables mode
	IPVS                  Capability = "ipvs"          // nodes can run kube-proxy in ipvs mode
	VirtualClock          Capability = "virtual-clock" // time passes on demand
	SCTP                  Capability = "sctp"
	LoadBalancer          Capability = "load-balancer"    // load-balancer addresses can be given to a Service and routed to a node
	NarrowLinks           Capability = "narrow-links"     // pods and clients outside can be behind a link that takes smaller packets than others
	RawSockets            Capability = "raw-sockets"      // backends have the privileges to send TCP segments of their own making
	PodObjects            Capability = "pod-objects"      // a check says in what state its Pod objects are: no kubelet does
	OutsideBackends       Capability = "outside-backends" // hosts outside of the cluster can be endpoints
	ClusterDNS            Capability = "cluster-dns"
	Kubelet               Capability = "kubelet" // pods run in real containers with environment and probes
)

// The capabilities that a data plane has unless its candidate says that it lacks them, as does ThreeNodes.
const (
	TwoNodes         Capability = "two-nodes"          // at least two nodes can run test pods
	LargeServiceCIDR Capability = "large-service-cidr" // a Service CIDR with room for a thousand Services
	ExternalClient   Capability = "external-client"    // a client outside the cluster reaches the node ports
	RoutedClient     Capability = "routed-client"      // it has many source IPs, and routes any destination through a chosen node
)

// DataPlaneCapabilities are those that come with DataPlane unless a candidate says otherwise.
var DataPlaneCapabilities = []Capability{TwoNodes, ThreeNodes, ExternalClient, RoutedClient, LargeServiceCIDR}

// Lacking returns the DataPlaneCapabilities that are missing if those with these names are.
func Lacking(names []string) []Capability {
	implied := map[Capability]Capability{ThreeNodes: TwoNodes, RoutedClient: ExternalClient}
	return slices.DeleteFunc(slices.Clone(DataPlaneCapabilities), func(c Capability) bool {
		return !slices.Contains(names, string(c)) && !slices.Contains(names, string(implied[c]))
	})
}

// Capabilities lists every known capability, for validation.
var Capabilities = []Capability{
	ChosenServiceCIDR, ExhaustibleRange, DualStack, SingleStack, ServiceCIDRAPI, ManageServiceCIDRs, ServiceCIDRController, RestartControlPlane,
	SeveralAPIServers, SmallServiceCIDR, ThreeNodes,
	EndpointControllers, RestartControllers, GarbageCollector, DNSSearchList, DataPlane, OwnNodes, ProxyConfiguration, ProxyStops, ProxyMetrics,
	KubeProxy, IPTablesMode, NFTablesMode, IPVS, VirtualClock, SCTP, LoadBalancer, NarrowLinks, PodObjects, OutsideBackends, ClusterDNS, Kubelet,
	TwoNodes, ExternalClient, RoutedClient, LargeServiceCIDR, RawSockets,
}

// Requirement is one testable statement of the specification.
type Requirement struct {
	ID        ID     `json:"id"`
	Area      Area   `json:"area"`
	Statement string `json:"statement"`
	Level     Level  `json:"level"`
	// Sources are document#section references; the documents stand in documents.yaml.
	Sources []string `json:"sources"`
	// PromisedBy is the one of Sources that states a MUST. Every MUST has either this or InferredFrom.
	PromisedBy string `json:"promisedBy,omitempty"`
	// InferredFrom explains how a MUST that no single passage states follows from its Sources.
	InferredFrom string `json:"inferredFrom,omitempty"`
	// LevelReason explains a level or a scope that is weaker than a reader might expect.
	LevelReason string `json:"levelReason,omitempty"`
	// Feature groups requirements that an implementation claims together, for example "ClusterIPAllocation".
	Feature string `json:"feature"`
	// AlsoIfClaimed is set on what only kube-proxy is documented to do, and another proxy could do too. The requirement needs the
	// capability KubeProxy, unless the claim names this feature or profile, or ProfileProxy.
	AlsoIfClaimed Profile `json:"alsoIfClaimed,omitempty"`
	// FutureConformance is set if Kubernetes has announced a conformance test of the same behavior.
	FutureConformance *provenance.AnnouncedTest `json:"futureConformance,omitempty"`
	// Basis is what the demand rests on: the strongest basis among its sources. It is not written in the catalogue.
	Basis provenance.Basis `json:"basis,omitempty"`
	// Profile is what a candidate claims that is judged by the requirement. It is not written in the catalogue, see Catalogue.Profiles.
	Profile Profile `json:"profile,omitempty"`
	// AlsoIn is a profile that covers the requirement although Profile is none of its parts. It is not written in the catalogue.
	AlsoIn Profile `json:"alsoIn,omitempty"`
	// Versions is the constraint on the Kubernetes version that the requirement applies to; empty means all.
	Versions string `json:"versions,omitempty"`
	// Needs are the capabilities that a check of the requirement needs.
	Needs []Capability `json:"needs,omitempty"`
	// Unchecked is the reason why no check decides the requirement; empty when at least one check does.
	Unchecked string `json:"unchecked,omitempty"`
	// SetUp is set on a requirement about an update or a deletion. A check of it that fails before it has changed
	// anything counts against this other requirement, which is behind the creation, and leaves its own blocked.
	SetUp ID `json:"setUp,omitempty"`
	// BuildsOn are the requirements that its checks build on; builds-on.yaml says so for many at a time.
	BuildsOn []Foundation `json:"buildsOn,omitempty"`
	// Notes record decisions: how the sentence is read where documents and components disagree.
	Notes string `json:"notes,omitempty"`
	// Deviations are known differences of real implementations. They are those of the published lists
	// (fixtures/expectations), and those of its own entry, which make no check fail.
	Deviations []deviation.Deviation `json:"deviations,omitempty"`
}
