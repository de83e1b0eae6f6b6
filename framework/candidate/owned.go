package candidate

import (
	"context"
	"net/netip"
)

// ServerOwner is a ControlPlane that lets a check stop and start its API server. A cluster that others use does not implement it.
type ServerOwner interface {
	// Restart kills the API server and starts it again on the same storage. It returns once Services can be created, which can be after
	// the server reports ready. If serviceCIDRs are given, they replace the previous ones. It needs the capability restart-control-plane.
	Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) error
	// AnotherServer starts a server on the same storage and ranges, with the given Kubernetes feature gates, until the check ends. It returns
	// once that server can create Services. It needs exclusive use of the control plane and the capability several-api-servers.
	AnotherServer(ctx context.Context, gates map[string]bool) (Access, error)
}

// NodeOwner is a DataPlane that can add nodes whose proxies a check controls. A cluster that others use does not implement it.
type NodeOwner interface {
	// AddNode starts a node for this check alone, with the given proxy configuration. It needs the capability own-nodes,
	// and also proxy-configuration unless the proxy is absent or configured as on the other nodes. It returns when the
	// proxy has synced once, or at once if the proxy is Absent.
	AddNode(ctx context.Context, node Node, proxy ProxyConfiguration) (Node, error)
	// StartProxy starts or restarts the proxy on a node from AddNode. It returns when the proxy runs, before it has
	// synced. A proxy that exits right away is not an error; use ProxyState to find out.
	StartProxy(ctx context.Context, node string, proxy ProxyConfiguration) error
	// StopProxy kills the proxy on a node from AddNode, as a crash would, so its rules stay in place.
	StopProxy(ctx context.Context, node string) error
	// ProxyState returns whether the proxy on a node from AddNode is running, and the tail of its log.
	ProxyState(ctx context.Context, node string) (ProxyState, error)
	// Interfere changes a node from AddNode without the proxy's knowledge.
	Interfere(ctx context.Context, node string, what Interference) error
}

// ControllerOwner is a DataPlane whose endpoint controllers a check may stop and start (capability restart-controllers). All checks
// share the controllers, so keep the outage short. Releasing the lease starts them again.
type ControllerOwner interface {
	// StopControllers kills the controllers, as a crash would. It returns when they have stopped.
	StopControllers(ctx context.Context) error
	// StartControllers starts the controllers again. It returns when they run, before they have caught up.
	StartControllers(ctx context.Context) error
}

// OwnControllers returns the data plane as a ControllerOwner, or an *UnavailableError if it lacks that interface.
func OwnControllers(plane DataPlane) (ControllerOwner, error) {
	if o, ok := plane.(ControllerOwner); ok {
		return o, nil
	}
	return nil, UnavailableHere("--tier lab or kind", "checks cannot stop these controllers")
}

// OwnServer returns the leased control plane as a ServerOwner, or an *UnavailableError if it lacks that interface.
func OwnServer(lease ControlPlane) (ServerOwner, error) {
	if o, ok := lease.(ServerOwner); ok {
		return o, nil
	}
	return nil, UnavailableHere("--tier lab", "checks cannot stop or start this API server")
}

// OwnNodes returns the data plane as a NodeOwner, or an *UnavailableError if it lacks that interface.
func OwnNodes(plane DataPlane) (NodeOwner, error) {
	if o, ok := plane.(NodeOwner); ok {
		return o, nil
	}
	return nil, Unavailable("checks cannot modify these nodes or reconfigure their proxies")
}
