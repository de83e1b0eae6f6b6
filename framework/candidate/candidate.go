// Package candidate holds the interfaces of what is under test. The tiers implement them; the suites see
// nothing else, so a check cannot know on which tier it runs: it asks for a capability.
package candidate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
)

// Candidate is an implementation of Services under test. All methods are safe for concurrent use.
type Candidate interface {
	// Describe says what is under test. It is cheap and may be called before any control plane exists.
	Describe() Description
	// ControlPlane returns a control plane as asked for, starting one where that is needed and possible. It blocks
	// while an exclusive lease that conflicts is held. An *UnavailableError means that this candidate cannot offer such
	// a control plane. The check is then not judged. Any other error means that the environment failed. The check
	// is then unknown.
	ControlPlane(ctx context.Context, request Request) (ControlPlane, error)
	// DataPlane returns nodes and pods, and the control plane that they belong to. It needs the capability data-plane;
	// the errors are those of ControlPlane.
	DataPlane(ctx context.Context, request DataPlaneRequest) (DataPlane, error)
	// Close stops and removes everything that the candidate started.
	Close(ctx context.Context) error
}

// Description identifies a candidate in reports.
type Description struct {
	// Implementation is the name of the control plane that expectations are looked up by, for example "reference" or "kubernetes".
	Implementation string `json:"implementation"`
	// Version is the Kubernetes version that it implements, for example "v1.37.1"; empty if unknown.
	Version string `json:"version"`
	// NewerThanSupported is the newest minor release that the run supported, such as "1.37", if Version is of a later one.
	NewerThanSupported string `json:"newerThanSupported,omitempty"`
	// DataPlane is the service proxy, by which expectations about traffic are looked up, for example "kube-proxy"; without a name where it is not known.
	DataPlane Implementation `json:"dataPlane,omitzero"`
	// Tier is where it runs: reference, lab, kind or cluster. For reports only.
	Tier string `json:"tier"`
	// Capabilities are what checks may ask for.
	Capabilities []spec.Capability `json:"capabilities"`
	// Lacks are those of spec.DataPlaneCapabilities that its data plane does not have, and any of Capabilities that checks must not use.
	Lacks []spec.Capability `json:"lacks,omitempty"`
	// ExternalClientIPs are the addresses that the nodes see an external client at if it cannot reach pods, one per IP family.
	ExternalClientIPs []netip.Addr `json:"externalClientIPs,omitempty"`
	// Declarations say what the implementation does where the specification leaves room, see spec.Declarables.
	Declarations map[spec.Declarable]string `json:"declarations,omitempty"`
	// LoadBalancer is what the implementation's own load balancer needs on a Service.
	LoadBalancer LoadBalancerSettings `json:"loadBalancer,omitzero"`
	// Preexisting says that the suite did not build the cluster. It may have firewalls, quotas and the controllers of any
	// distribution, and it does not share the CPUs of the machine that runs the checks.
	Preexisting bool `json:"preexisting,omitempty"`
	// Careful says that others use the candidate, and could feel what goes beyond pods and ordinary Services. No
	// request may have it make load balancers, which cost something.
	Careful bool `json:"careful,omitempty"`
	// Disposable says that a Careful candidate exists only for tests, so checks may store objects that could disrupt it.
	Disposable bool `json:"disposable,omitempty"`
	// SafeNodePorts is set on a cluster in use whose nodes may listen on some node ports. Checks may request the ports of this
	// range, which can be empty, and must not have any allocated dynamically.
	SafeNodePorts *spec.PortRange `json:"safeNodePorts,omitempty"`
	// HostPorts are the ports on which test pods in the host network listen. The zero value means DefaultHostPorts.
	HostPorts spec.PortRange `json:"hostPorts,omitzero"`
	// BackendPorts, if set, are those of HostPorts that this run has found free and open, for the backends of its checks.
	BackendPorts spec.PortRange `json:"backendPorts,omitzero"`
	// SetupErrors are the capabilities that the run should have had, with the reason why setting each up failed. Checks
	// that need one are unknown.
	SetupErrors map[spec.Capability]string `json:"setupErrors,omitempty"`
	// Patience is the timeout factor: how many times longer than on the lab things may take here. Emulated machines and
	// busy nodes need it; 0 is 1.
	Patience int `json:"patience,omitempty"`
	// ProxyMode is the mode of kube-proxy on the shared nodes (ProxyModes), where it is kube-proxy and can be seen.
	ProxyMode string `json:"proxyMode,omitempty"`
	// Misconfigurations are settings of kube-proxy that are known to break a requirement.
	Misconfigurations []environment.Misconfiguration `json:"misconfigurations,omitempty"`
	// BlockedProtocols are those that the network dropped on some path between nodes before the run, without any Service.
	BlockedProtocols []string `json:"blockedProtocols,omitempty"`
	// FurtherServiceCIDRs are ranges that addresses come from as well, beside those of the control planes: somebody has extended the cluster by ServiceCIDR objects.
	FurtherServiceCIDRs []string `json:"furtherServiceCIDRs,omitempty"`
	// AllocatorDualWrite means that an API server of 1.34 allocates cluster IPs like 1.33, because DisableAllocatorDualWrite is off.
	AllocatorDualWrite bool `json:"allocatorDualWrite,omitempty"`
	// ServiceCIDRPool limits the ServiceCIDRs that checks add to the Shared control plane.
	ServiceCIDRPool environment.ServiceCIDRPool `json:"serviceCIDRPool,omitzero"`
	// Admission is set where the operators may have configured what the API server admits. A run asks it before it
	// begins (probe.Admission), and puts here what it found. nil means that Services are stored as they are sent.
	Admission *environment.Admission `json:"admission,omitempty"`
	// Unserved are optional features that the claim only implies, and that the proxy ignores (probe.Unserved). Their traffic is not tested.
	// The list has spec.HostAccess if that is not declared, and the host network reaches no Service.
	Unserved []string `json:"unserved,omitempty"`
	// Shared is what all checks share that ask for no range of their own, and that one of them may have for itself while no other check runs: the ranges of a cluster.
	Shared *environment.SharedRanges `json:"shared,omitempty"`
	// Nobody are addresses of the candidate's own networks that nobody has, at most one of each family, for what is to stay with the candidate. Without one, checks take
	// addresses for documentation.
	Nobody []netip.Addr `json:"nobody,omitempty"`
	// Witnesses says that every node has the addresses Witness itself, and refuses connections to them.
	Witnesses bool `json:"witnesses,omitempty"`
	// Surroundings are what the network around the nodes does with addresses that nobody has, where a run has asked it (probe.Surroundings).
	Surroundings []environment.Surrounding `json:"surroundings,omitempty"`
	// Components are further versions worth recording ("etcd": "3.6.5", "go": "1.26.8").
	Components map[string]string `json:"components,omitempty"`
	// Faults are the deliberate bugs that are switched on.
	Faults []string `json:"faults,omitempty"`
}

// DefaultHostPorts lie below the default node ports and the ephemeral ports of Linux.
var DefaultHostPorts = spec.PortRange{First: 20000, Last: 29999}

// SplitHostPorts divides HostPorts between the control servers of agents and the backends of checks.
func (d *Description) SplitHostPorts() (control, backends spec.PortRange) {
	all := cmp.Or(d.HostPorts, DefaultHostPorts)
	boundary := all.Last - min(1000, all.Size()/2)
	return spec.PortRange{First: all.First, Last: boundary}, spec.PortRange{First: boundary + 1, Last: all.Last}
}

// Implementation is a part of a candidate that somebody publishes by itself.
type Implementation struct {
	Name string `json:"name"`
	// Version is its own, for example "v1.37.1" or "1.20.2"; empty if unknown.
	Version string `json:"version,omitempty"`
}

func (i Implementation) String() string {
	if i.Version == "" {
		return i.Name
	}
	return i.Name + " " + i.Version
}

// Has reports whether the candidate offers the capability. One that lets checks choose the Service CIDR also has a small one.
func (d *Description) Has(c spec.Capability) bool {
	if slices.Contains(d.Lacks, c) {
		return false
	}
	if slices.Contains(spec.DataPlaneCapabilities, c) {
		return slices.Contains(d.Capabilities, spec.DataPlane)
	}
	return slices.Contains(d.Capabilities, c) || c == spec.SmallServiceCIDR && d.Has(spec.ChosenServiceCIDR) ||
		c == spec.ProxyStops && d.Has(spec.OwnNodes)
}

// Simulated reports whether time passes only on demand, even if Lacks keeps checks from making use of that.
func (d *Description) Simulated() bool { return slices.Contains(d.Capabilities, spec.VirtualClock) }

// Request says which control plane a check needs.
type Request struct {
	// ServiceCIDRs is one range, or two of different families with the primary first. Empty asks for any control plane.
	ServiceCIDRs []netip.Prefix `json:"serviceCIDRs,omitempty"`
	// DualStack asks, when no range is named, for ranges of both families.
	DualStack bool `json:"dualStack,omitempty"`
	// SingleStack asks, when no range is named, for a range of one family.
	SingleStack bool `json:"singleStack,omitempty"`
	// NodePorts asks for a node-port range of its own ("first-last"); empty asks for spec.DefaultNodePorts.
	NodePorts string `json:"nodePorts,omitempty"`
	// Exclusive asks that nobody else uses the control plane until it is released, and that its ranges hold
	// nothing but the "kubernetes" Service.
	Exclusive bool `json:"exclusive,omitempty"`
	// KeepDNS lets the DNS Service of a cluster keep its address during an exclusive lease.
	KeepDNS bool `json:"keepDNS,omitempty"`
	// OwnServer asks for an API server that the check may end and start, or start others beside (ServerOwner).
	OwnServer bool `json:"ownServer,omitempty"`
	// ServiceCIDRController asks for what holds a ServiceCIDR that is being deleted (capability service-cidr-controller).
	ServiceCIDRController bool `json:"serviceCIDRController,omitempty"`
	// LendNamespace accepts a namespace that earlier checks have used, see NamespaceLender. A candidate need not have one.
	LendNamespace bool `json:"lendNamespace,omitempty"`
	// LoadBalancers is how many the check requests at a time. A cluster makes the lease wait until they fit into MaxLoadBalancers.
	LoadBalancers int `json:"loadBalancers,omitempty"`
}

// ControlPlane is an API server with its Service ranges, leased to one check until Release.
type ControlPlane interface {
	// Access says how to reach its API.
	Access() Access
	// ServiceCIDRs are its Service ranges, the primary family first.
	ServiceCIDRs() []netip.Prefix
	// NodePorts is its node-port range, both ends included.
	NodePorts() (first, last int)
	// Release gives the lease back. The caller has removed what it created, unless Access is Discardable.
	Release()
}

// Access is how an API server is reached; it can be handed to another process.
type Access struct {
	// URL is the base, for example "https://127.0.0.1:6443".
	URL string `json:"url"`
	// CA is the PEM bundle that verifies the server; empty with plain HTTP or Insecure.
	CA []byte `json:"ca,omitempty"`
	// Token is a bearer token with full rights; empty where none is needed.
	Token string `json:"token,omitempty"`
	// TokenFile, if set, is a file that holds the token of the moment: that of a service account is replaced from time to time.
	TokenFile string `json:"tokenFile,omitempty"`
	// Kubeconfig, if set, is the path of a kubeconfig that is used instead of the other fields.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Context selects a context of Kubeconfig. Empty selects the current one.
	Context string `json:"context,omitempty"`
	// As is a user to impersonate with the credentials of Kubeconfig.
	As string `json:"as,omitempty"`
	// Insecure skips verification of the server's certificate: only for servers on loopback that the suite started.
	Insecure bool `json:"insecure,omitempty"`
	// Discardable says that the server is emptied or replaced before its next lease, so a check need not clean up.
	Discardable bool `json:"discardable,omitempty"`
	// Metadata is what the cluster requires on the objects of checks.
	Metadata Metadata `json:"metadata,omitzero"`
	// Direct, if set, answers requests to URL in this process, without a connection; other processes use the connection.
	Direct http.RoundTripper `json:"-"`
}

// UnavailableError says that a candidate cannot offer what a check asks for, and why. The check is then not judged.
type UnavailableError struct {
	Reason string `json:"reason"`
	// JudgedBy is what would decide the check, such as "--tier lab"; empty where nothing is known that would.
	JudgedBy string `json:"judgedBy,omitempty"`
	// Restriction is set if one is the reason.
	Restriction environment.Restriction `json:"restriction,omitempty"`
	// NotBound says that the implementation is not bound to offer it, so that the check does not apply.
	NotBound bool `json:"notBound,omitempty"`
}

func (e *UnavailableError) Error() string { return e.Reason }

// NotBound makes an *UnavailableError of what the implementation is not bound to offer.
func NotBound(format string, args ...any) error {
	return &UnavailableError{Reason: fmt.Sprintf(format, args...), NotBound: true}
}

// UnavailableHere makes an *UnavailableError of what something else than this run offers, such as "--tier lab".
func UnavailableHere(judgedBy, format string, args ...any) error {
	return &UnavailableError{Reason: fmt.Sprintf(format, args...), JudgedBy: judgedBy}
}

// Unavailable makes an *UnavailableError.
func Unavailable(format string, args ...any) error {
	return &UnavailableError{Reason: fmt.Sprintf(format, args...)}
}

// IsUnavailable reports whether err says that the candidate cannot offer what was asked for.
func IsUnavailable(err error) bool { return AsUnavailable(err) != nil }

// AsUnavailable is what err says of what the candidate cannot offer, with the whole text of err; nil if it says something else.
func AsUnavailable(err error) *UnavailableError {
	var u *UnavailableError
	if !errors.As(err, &u) {
		return nil
	}
	return &UnavailableError{Reason: err.Error(), JudgedBy: u.JudgedBy, NotBound: u.NotBound, Restriction: u.Restriction}
}

// LimitNodes removes the capabilities that need more than n nodes.
func (d *Description) LimitNodes(n int) {
	for i, c := range []spec.Capability{spec.TwoNodes, spec.ThreeNodes} {
		if n < i+2 && d.Has(c) {
			d.Lacks = append(slices.Clip(d.Lacks), c)
		}
	}
}

// Restricted returns the *UnavailableError for a request that the restriction rules out.
func Restricted(r environment.Restriction) error {
	return &UnavailableError{Reason: r.Cause(), Restriction: r}
}
