package service

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/reference/allocator"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// Function types of rules. In all of them, old is the stored Service, or nil on create.
type (
	// defaulting is a rule that sets the default value of a Service field. portDefaultRule does the same for a field of spec.ports[i].
	defaulting      = func(svc *corev1.Service)
	portDefaultRule = func(svc *corev1.Service, i int)
	// adjusting is a rule that modifies svc before it is stored, for example to keep a field of the stored Service or to clear a field.
	adjusting = func(r *Rules, svc, old *corev1.Service)
	// A checking rule validates a Service, a portChecking rule validates spec.ports[i], and each validate...Rule validates a single field.
	checking               = func(r *Rules, svc, old *corev1.Service) field.ErrorList
	portChecking           = func(r *Rules, svc *corev1.Service, i int) field.ErrorList
	validatePortNumberRule = func(port int32, path *field.Path) field.ErrorList
	validateProtocolRule   = func(protocol corev1.Protocol, path *field.Path) field.ErrorList
	validateExternalIPRule = func(r *Rules, svc *corev1.Service, i int, ip netip.Addr) field.ErrorList
	validatePortErrorRule  = func(text string, path *field.Path) field.ErrorList
	validateIngressRule    = func(r *Rules, ingress *corev1.LoadBalancerIngress, path *field.Path, stored []string) field.ErrorList
	// inferFamiliesRule infers ipFamilies from the requested cluster IPs, or rejects them.
	inferFamiliesRule = func(r *Rules, svc *corev1.Service) field.ErrorList
	// An allocating rule allocates or releases a Service's cluster IPs or node ports. The types below it are the signatures of its single steps.
	allocating              = func(t *Transaction, svc, old *corev1.Service) error
	assignNodePortRule      = func(t *Transaction, svc, old *corev1.Service, i int) error
	allocateClusterIPRule   = func(t *Transaction, svc *corev1.Service, family corev1.IPFamily, chosen string) (string, error)
	allocateRequestedIPRule = func(t *Transaction, ip netip.Addr) error
	allocateFreeIPRule      = func(t *Transaction, family corev1.IPFamily) (netip.Addr, error)
	clusterIPHook           = func(t *Transaction, ip netip.Addr)
	allocateNodePortRule    = func(t *Transaction, port int) error
	nodePortHook            = func(t *Transaction, port int)
	rollbackRule            = func(t *Transaction)
	nodePortErrorRule       = func(svc *corev1.Service, i int, err error) error
	// createRule and updateRule process a whole create or update request.
	createRule = func(r *Rules, svc *corev1.Service, dryRun bool) (*Transaction, error)
	updateRule = func(r *Rules, svc, old *corev1.Service, dryRun bool) (*Transaction, error)
	// releaseRule releases the allocations of a deleted Service.
	releaseRule = func(r *Rules, svc *corev1.Service)
	// warningRule returns warnings for the client.
	warningRule = func(r *Rules, svc *corev1.Service) []string
	// servicePredicate tests a condition on a Service. nodePortSharedRule reports whether spec.ports[i] shares an earlier port's node port.
	servicePredicate   = func(svc *corev1.Service) bool
	nodePortSharedRule = func(svc *corev1.Service, i int, isNew bool) bool
	// These rule types add a Service CIDR, remove a Service CIDR, and allocate an address from the current Service CIDRs.
	addRangeRule           = func(a *addresses, name string, prefix netip.Prefix) (allocator.Allocator, error)
	removeRangeRule        = func(a *addresses, name string)
	allocateFromRangesRule = func(a *addresses, family corev1.IPFamily) (netip.Addr, error)
)

// book holds the rules of the Service resource. It is read-only once in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](pureRuleTypes)

// Each list sets the order in which its rules run. These lists combine rules from several files; other lists are declared next to their rules.
var (
	serviceDefaults = rulebook.List(registry,
		affinityDefault, affinityNoneDropsConfig, affinityTimeoutDefault, typeDefault, externalPolicyDefault, internalPolicyDefault,
		balancerNodePortsDefault, ipModeDefault)
	createPreparations = rulebook.List(registry, newHasNoStatus, clusterIPsFromClusterIP)
	// keptOnUpdate lists the rules that carry fields of the stored Service over to an update.
	keptOnUpdate = rulebook.List(registry,
		updateKeepsStatus, clusterIPsKept, headlessFamiliesKept, nodePortsKept, healthCheckPortKept, clusterIPsFollowClusterIP)
	clusterIPChecks = rulebook.List(registry, clusterIPsBeginWithClusterIP, familiesKnown, policyKnown)
	// portsTaken lists the rules that allocate node ports.
	portsTaken = rulebook.List(registry,
		namedNodePortsTaken, namedHealthCheckPortTaken, missingNodePortsAssigned, missingHealthCheckPortAssigned)
	// portsFreed lists the rules that release the node ports that an update stops using.
	portsFreed = rulebook.List(registry, droppedNodePortsFreed, uselessHealthCheckPortFreed)
	// clearedOnUpdate lists the rules that clear the fields that no longer apply after an update.
	clearedOnUpdate = rulebook.List(registry,
		clusterIPsCleared, familiesCleared, nodePortsCleared, healthCheckPortCleared, balancerNodePortsCleared, balancerClassCleared,
		externalPolicyCleared, balancerStatusCleared)
	updateChecks = rulebook.List(registry,
		clusterIPsImmutable, secondaryClusterIPGoesWithPolicy, primaryFamilyImmutable, secondaryFamilyGoesWithPolicy,
		balancerClassImmutable, healthCheckPortImmutable)
	serviceChecks = rulebook.List(registry, append([]rule.Rule[checking]{
		topologyAnnotationsAgree, portsNeeded, headlessType, aliasHasNoClusterIPs, aliasHasNoFamilies, externalNameNeeded,
		externalNameSyntax, eachPortValid, selectorSyntax, affinityKnown, affinityTimeoutInLimits, affinityNoneHasNoConfig,
		clusterIPFieldsValid, externalIPsValid, typeKnown, nodePortsByType, nodePortsDistinct, portsDistinct, sourceRangesByType,
		sourceRangesSyntax, balancerNodePortsByType, balancerNodePortsSet, balancerClassByType, balancerClassSyntax,
		externalPolicyForExternalTraffic, externalPolicyKnown, healthCheckPortByType, healthCheckPortValid,
	}, trafficFieldChecks...)...)
	// releasedOnDelete lists the rules that release the allocations of a deleted Service.
	releasedOnDelete = rulebook.List(registry, deletedAddressesFreed, deletedNodePortsFreed, deletedHealthCheckPortFreed)
)

// Book returns the rules of the Service resource with the requirements that they implement, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
