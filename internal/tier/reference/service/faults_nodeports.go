package service

import (
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/reference/allocator"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/banded"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var nodePortFaults = []faultEdit{
	{fault.New("balancer-node-ports-always", "allocateLoadBalancerNodePorts false is ignored.",
		spec.APILoadBalancerNodePortsDisabled, spec.APILoadBalancerNodePortsExplicit), func(b *book) { nodePortsWanted.In(b).Replace(hasNodePorts) }},
	{fault.New("node-port-reassigned", "An update that omits node ports allocates new ones.",
		spec.APINodePortKept, spec.APITypeChange), func(b *book) { keptOnUpdate.Find(b, nodePortsKept).Off() }},

	{fault.New("moved-node-port-kept", "An update that leaves a nodePort blank gets the previous one back, even if it gives that to another port.",
		spec.APINodePortChanged, spec.APINodePortAssigned), keptOnUpdate.Wrapped(nodePortsKept, func(right adjusting) adjusting {
		return func(r *Rules, svc, old *corev1.Service) {
			for i := range svc.Spec.Ports {
				one := *svc
				one.Spec.Ports = svc.Spec.Ports[i : i+1]
				right(r, &one, old)
			}
		}
	})},
	{fault.New("type-change-new-node-ports", "A change between NodePort and LoadBalancer assigns new node ports.",
		spec.APITypeChange), clearNodePortsIf(func(_ *Rules, svc, old *corev1.Service, _ int) bool {
		return old != nil && svc.Spec.Type != old.Spec.Type
	})},
	{fault.New("node-port-ignored", "A requested node port is replaced with a dynamically allocated one.",
		spec.APINodePortChosen, spec.APINodePortChanged, spec.APILoadBalancerNodePortsExplicit, spec.AllocNodePortStaticAnyBand, spec.APINodePortInUse),
		clearNodePortsIf(func(_ *Rules, svc, old *corev1.Service, i int) bool {
			return hasNodePorts(svc) && !slices.Contains(nodePortsHeld(old), int(svc.Spec.Ports[i].NodePort))
		})},
	{fault.New("balancer-node-ports-dropped", "Setting allocateLoadBalancerNodePorts to false removes explicitly requested node ports.",
		spec.APILoadBalancerNodePortsExplicit, spec.APILoadBalancerNodePortsDisabledLater), clearNodePortsIf(func(r *Rules, svc, _ *corev1.Service, _ int) bool {
		return isLoadBalancer(svc) && !nodePortsWanted.In(r.book).Do(svc)
	})},

	{fault.New("node-port-server-error", "A request for an unavailable node port returns a server error.",
		spec.APINodePortClientError), nodePortRefused.Replaced(func(_ *corev1.Service, _ int, err error) error { return nodePortInternalError(err) })},
	{fault.New("node-port-out-of-range-crash", "A node port outside the range crashes the request handler, which returns an unrelated server error.",
		spec.APINodePortOutOfRange), nodePortRefused.Wrapped(func(right nodePortErrorRule) nodePortErrorRule {
		return func(svc *corev1.Service, i int, err error) error {
			if isPortOutOfRangeError(err) {
				return apierrors.NewInternalError(errors.New("runtime error: index out of range"))
			}
			return right(svc, i, err)
		}
	})},
	{fault.New("node-port-any-number", "A node port outside the range is accepted.", spec.APINodePortOutOfRange), acceptUnavailableNodePortIf(isPortOutOfRangeError)},
	{fault.New("node-port-twice", "A node port that belongs to another Service is accepted.",
		spec.APINodePortInUse, spec.AllocNodePortConcurrentStatic), acceptUnavailableNodePortIf(isAlreadyAllocatedError)},
	{fault.New("node-port-not-shared", "Ports with the same number and different protocols cannot share a node port.",
		spec.APINodePortShared), serviceChecks.Replaced(nodePortsDistinct, func(_ *Rules, svc, _ *corev1.Service) (errs field.ErrorList) {
		for i := range svc.Spec.Ports {
			number := svc.Spec.Ports[i].NodePort
			if number != 0 && slices.ContainsFunc(svc.Spec.Ports[:i], func(p corev1.ServicePort) bool { return p.NodePort == number }) {
				errs = append(errs, field.Duplicate(nodePortPath(i), number))
			}
		}
		return errs
	})},
	{fault.New("node-port-for-two", "Two ports of a Service may have the same node port and protocol.", spec.APINodePortDistinct), func(b *book) {
		nodePortShared.In(b).Wrap(func(right nodePortSharedRule) nodePortSharedRule {
			return func(svc *corev1.Service, i int, _ bool) bool { return right(svc, i, false) }
		})
		serviceChecks.Find(b, nodePortsDistinct).Off()
	}},
	{fault.New("update-draws-node-port-first", "An update allocates dynamic node ports before reserving those requested later in the list.",
		spec.APINodePortChosen), func(b *book) {
		portsTaken.Find(b, namedNodePortsTaken).Wrap(allocateNodePortsInListOrder(false, func(t *Transaction, svc, old *corev1.Service, i int, _ int32) error {
			return nodePortAssigned.In(t.rules.book).Do(t, svc, old, i)
		}))
	}},
	{fault.New("dry-run-next-node-port", "A dry-run update fills an unspecified nodePort with the number that follows the ports requested earlier in the list.",
		spec.APIDryRunUpdate), func(b *book) {
		portsTaken.Find(b, namedNodePortsTaken).Wrap(allocateNodePortsInListOrder(true, func(t *Transaction, svc, _ *corev1.Service, i int, highest int32) error {
			if highest > 0 && t.takePort(int(highest+1)) == nil {
				svc.Spec.Ports[i].NodePort = highest + 1
			}
			return nil
		}))
	}},
	{fault.New("node-port-first-only", "Only the first port is assigned a node port.",
		spec.APINodePortAssigned, spec.APILoadBalancerNodePortsDefault,
		spec.APITypeNodePort), nodePortAssigned.Wrapped(func(right assignNodePortRule) assignNodePortRule {
		return func(t *Transaction, svc, old *corev1.Service, i int) error {
			if i > 0 {
				return nil
			}
			return right(t, svc, old, i)
		}
	})},
	{fault.New("type-no-node-ports", "NodePort and LoadBalancer Services are assigned no node ports.",
		spec.APITypeNodePort, spec.APITypeLoadBalancer), func(b *book) { portsTaken.Find(b, missingNodePortsAssigned).Off() }},

	{fault.New("type-change-leaks-node-ports", "A change to a type without node ports clears them but does not release them.",
		spec.APITypeChange, spec.APINodePortCleared, spec.AllocNodePortUpdateReleases), portsFreed.Wrapped(droppedNodePortsFreed, func(right allocating) allocating {
		return func(t *Transaction, svc, old *corev1.Service) error {
			if !hasNodePorts(svc) {
				return nil
			}
			return right(t, svc, old)
		}
	})},
	{fault.New("node-port-leaks", "Node ports that an update removes are not released.",
		spec.APINodePortCleared, spec.APINodePortChanged, spec.AllocNodePortUpdateReleases), func(b *book) { portsFreed.Find(b, droppedNodePortsFreed).Off() }},

	{fault.New("node-port-on-cluster-ip", "A node port is stored for type ClusterIP.",
		spec.APINodePortUnneeded), serviceChecks.Wrapped(nodePortsByType, skipValidationIf(func(svc, _ *corev1.Service) bool { return hasClusterIP(svc) }))},
	{fault.New("node-port-on-alias", "An ExternalName Service stores a node port, and deleting the Service releases that port.",
		spec.APINodePortUnneeded, spec.APINodePortOwner), func(b *book) {
		serviceChecks.Find(b, nodePortsByType).Wrap(skipValidationIf(func(svc, _ *corev1.Service) bool { return !hasClusterIP(svc) }))
		nodePortsOwned.In(b).Replace(nodePortsOf)
	}},
	{fault.New("node-port-not-cleared", "Node ports survive a change to a type that has none, and are released only when the Service is deleted.",
		spec.APINodePortCleared, spec.APINodePortOwner, spec.APITypeChange, spec.AllocNodePortUpdateReleases), func(b *book) {
		serviceChecks.Find(b, nodePortsByType).Off()
		clearedOnUpdate.Find(b, nodePortsCleared).Off()
		nodePortsOwned.In(b).Replace(nodePortsOf)
	}},
	{fault.New("delete-keeps-node-ports", "Deleting a Service does not release its node ports.",
		spec.AllocNodePortDeleteReleases, spec.AllocNodePortExhaustedRefused), func(b *book) { releasedOnDelete.Find(b, deletedNodePortsFreed).Off() }},
}

// clearNodePortsIf returns an edit that clears the matching node ports of a request before any is allocated.
func clearNodePortsIf(forgotten func(r *Rules, svc, old *corev1.Service, i int) bool) func(*book) {
	return func(b *book) {
		portsTaken.InsertBefore(b, namedNodePortsTaken, func(t *Transaction, svc, old *corev1.Service) error {
			for i := range svc.Spec.Ports {
				if forgotten(t.rules, svc, old, i) {
					svc.Spec.Ports[i].NodePort = 0
				}
			}
			return nil
		})
	}
}

func acceptUnavailableNodePortIf(reason func(error) bool) func(*book) {
	return nodePortRefused.Wrapped(func(right nodePortErrorRule) nodePortErrorRule {
		return func(svc *corev1.Service, i int, err error) error {
			if reason(err) {
				return nil
			}
			return right(svc, i, err)
		}
	})
}

// nodePortInternalError wraps err in a 500 Internal Error, for faults that return this status where a 4xx status is required.
func nodePortInternalError(err error) error {
	return apierrors.NewInternalError(fmt.Errorf("failed to allocate the node port: %w", err))
}

func isAlreadyAllocatedError(err error) bool { return errors.Is(err, allocator.ErrAllocated) }

func isPortOutOfRangeError(err error) bool {
	return errors.As(err, new(*banded.PortNotInRangeError))
}

var healthCheckFaults = []faultEdit{
	{fault.New("health-check-always", "Every LoadBalancer Service gets a health check node port.",
		spec.APIHealthCheckNodePortApplies, spec.ProxyHealthCheckPortCloses), func(b *book) { healthCheckNeeded.In(b).Replace(isLoadBalancer) }},
	{fault.New("health-check-never", "No LoadBalancer Service is considered to need a health check node port.",
		spec.APIHealthCheckNodePortApplies, spec.APIHealthCheckNodePortAssigned, spec.APIHealthCheckNodePortChosen),
		func(b *book) { healthCheckNeeded.In(b).Replace(alwaysFalse) }},
	{fault.New("health-check-not-kept", "An update that omits healthCheckNodePort clears it.",
		spec.APIHealthCheckNodePortImmutable, spec.APITypeChange), func(b *book) { keptOnUpdate.Find(b, healthCheckPortKept).Off() }},

	{fault.New("health-check-server-error", "A request for an unavailable healthCheckNodePort returns a server error.",
		spec.APIHealthCheckNodePortClientError), healthCheckPortRefused.Replaced(func(_ *corev1.Service, err error) error { return nodePortInternalError(err) })},
	{fault.New("health-check-any-number", "A health check node port outside the range is accepted.",
		spec.APIHealthCheckNodePortOutOfRange), healthCheckPortRefused.Wrapped(func(right func(*corev1.Service, error) error) func(*corev1.Service, error) error {
		return func(svc *corev1.Service, err error) error {
			if isPortOutOfRangeError(err) {
				return nil
			}
			return right(svc, err)
		}
	})},
	{fault.New("health-check-not-reserved", "Health check node ports are not reserved.",
		spec.APIHealthCheckNodePortAssigned, spec.APIHealthCheckNodePortChosen, spec.APIHealthCheckNodePortInUse), func(b *book) {
		portsTaken.Find(b, namedHealthCheckPortTaken).Off()
		portsTaken.Find(b, missingHealthCheckPortAssigned).Wrap(func(right allocating) allocating {
			return func(t *Transaction, svc, old *corev1.Service) error {
				named := svc.Spec.HealthCheckNodePort
				err := right(t, svc, old)
				if port := svc.Spec.HealthCheckNodePort; port != named {
					t.freePort(int(port))
				}
				return err
			}
		})
	}},
	{fault.New("type-change-leaks-health-check-node-port", "A type change clears healthCheckNodePort but does not release the port.",
		spec.APITypeChange, spec.APIHealthCheckNodePortCleared,
		spec.AllocNodePortUpdateReleases), portsFreed.Wrapped(uselessHealthCheckPortFreed, func(right allocating) allocating {
		return func(t *Transaction, svc, old *corev1.Service) error {
			if svc.Spec.Type != old.Spec.Type {
				return nil
			}
			return right(t, svc, old)
		}
	})},
	{fault.New("health-check-update-leaks", "A health check node port that is no longer needed is not released.",
		spec.APIHealthCheckNodePortCleared, spec.APITypeChange, spec.AllocNodePortUpdateReleases), func(b *book) { portsFreed.Find(b, uselessHealthCheckPortFreed).Off() }},
	{fault.New("health-check-deletion-leaks", "Deleting a Service does not release its health check node port.",
		spec.APIHealthCheckNodePortReleased), func(b *book) { releasedOnDelete.Find(b, deletedHealthCheckPortFreed).Off() }},

	{fault.New("health-check-not-cleared", "A health check node port that is no longer needed is not cleared.",
		spec.APIHealthCheckNodePortCleared), func(b *book) { clearedOnUpdate.Find(b, healthCheckPortCleared).Off() }},
	{fault.New("health-check-unneeded", "healthCheckNodePort is accepted on a Service that does not need it.",
		spec.APIHealthCheckNodePortUnneeded), func(b *book) { serviceChecks.Find(b, healthCheckPortByType).Off() }},
	{fault.New("health-check-mutable", "The health check node port can be changed.",
		spec.APIHealthCheckNodePortImmutable), func(b *book) { updateChecks.Find(b, healthCheckPortImmutable).Off() }},
}

// allocateNodePortsInListOrder makes updates allocate node ports in list order, instead of the requested ports first. If onlyDryRuns is
// true, only dry runs are affected. draw picks a node port for spec.ports[i] if it requests none, given the highest node port of the earlier entries.
func allocateNodePortsInListOrder(onlyDryRuns bool, draw func(t *Transaction, svc, old *corev1.Service, i int, highest int32) error) func(right allocating) allocating {
	return func(right allocating) allocating {
		return func(t *Transaction, svc, old *corev1.Service) error {
			if old == nil || onlyDryRuns && !t.dryRun || !nodePortsWanted.In(t.rules.book).Do(svc) {
				return right(t, svc, old)
			}
			held, highest := nodePortsHeld(old), int32(0)
			for i := range svc.Spec.Ports {
				port := &svc.Spec.Ports[i]
				if port.NodePort == 0 {
					if err := draw(t, svc, old, i, highest); err != nil {
						return err
					}
				} else if !slices.Contains(held, int(port.NodePort)) && !nodePortShared.In(t.rules.book).Do(svc, i, false) {
					if err := t.takePort(int(port.NodePort)); err != nil {
						return nodePortRefused.In(t.rules.book).Do(svc, i, err)
					}
				}
				highest = max(highest, port.NodePort)
			}
			return nil
		}
	}
}
