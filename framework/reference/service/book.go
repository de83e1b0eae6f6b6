package service

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/reference/allocator"
	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// The kinds of rules. Old is the stored Service, and nil for a new one.
type (
	// A defaulting rule fills in a field, and a port defaulting rule one of port i.
	defaulting     = func(svc *corev1.Service)
	portDefaulting = func(svc *corev1.Service, i int)
	// An adjusting rule keeps, changes or clears a field.
	adjusting = func(r *Rules, svc, old *corev1.Service)
	// A checking rule says what is wrong with a Service, or with a part of it.
	checking           = func(r *Rules, svc, old *corev1.Service) field.ErrorList
	portChecking       = func(r *Rules, svc *corev1.Service, i int) field.ErrorList
	numberChecking     = func(port int32, path *field.Path) field.ErrorList
	protocolChecking   = func(protocol corev1.Protocol, path *field.Path) field.ErrorList
	externalIPChecking = func(r *Rules, svc *corev1.Service, i int, ip netip.Addr) field.ErrorList
	portErrorChecking  = func(text string, path *field.Path) field.ErrorList
	ingressChecking    = func(r *Rules, ingress *corev1.LoadBalancerIngress, path *field.Path, stored []string) field.ErrorList
	// An inferring rule adds the families of addresses that a client has named, or says what is wrong with them.
	inferring = func(r *Rules, svc *corev1.Service) field.ErrorList
	// An allocating rule takes and gives back addresses and node ports.
	allocating        = func(t *Transaction, svc, old *corev1.Service) error
	nodePortAssigning = func(t *Transaction, svc, old *corev1.Service, i int) error
	clusterIPTaking   = func(t *Transaction, svc *corev1.Service, family corev1.IPFamily, chosen string) (string, error)
	addressTaking     = func(t *Transaction, ip netip.Addr) error
	freeAddressTaking = func(t *Transaction, family corev1.IPFamily) (netip.Addr, error)
	addressNoting     = func(t *Transaction, ip netip.Addr)
	nodePortTaking    = func(t *Transaction, port int) error
	nodePortNoting    = func(t *Transaction, port int)
	returning         = func(t *Transaction)
	nodePortRefusing  = func(svc *corev1.Service, i int, err error) error
	// A creating rule, and an updating rule, is what happens to a Service from beginning to end.
	creating = func(r *Rules, svc *corev1.Service, dryRun bool) (*Transaction, error)
	updating = func(r *Rules, svc, old *corev1.Service, dryRun bool) (*Transaction, error)
	// A releasing rule gives back what a deleted Service holds.
	releasing = func(r *Rules, svc *corev1.Service)
	// A warning rule returns what a client is told.
	warning = func(r *Rules, svc *corev1.Service) []string
	// A deciding rule is a question about a Service.
	deciding = func(svc *corev1.Service) bool
	sharing  = func(svc *corev1.Service, i int, isNew bool) bool
	// Rules for the ranges of the cluster.
	dividing      = func(a *addresses, name string, prefix netip.Prefix) (allocator.Allocator, error)
	rangeRemoving = func(a *addresses, name string)
	rangeGiving   = func(a *addresses, family corev1.IPFamily) (netip.Addr, error)
)

// book is the rules of the Service resource. It is read only once it is in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](pureKinds)

// Ordered lists whose rules are declared in several files. Other lists are declared with their rules.
var (
	serviceDefaults = rulebook.List(registry,
		affinityDefault, affinityNoneDropsConfig, affinityTimeoutDefault, typeDefault, externalPolicyDefault, internalPolicyDefault,
		balancerNodePortsDefault, ipModeDefault)
	createPreparations = rulebook.List(registry, newHasNoStatus, clusterIPsFromClusterIP)
	keptOnUpdate       = rulebook.List(registry,
		updateKeepsStatus, clusterIPsKept, headlessFamiliesKept, nodePortsKept, healthCheckPortKept, clusterIPsFollowClusterIP)
	clusterIPChecks = rulebook.List(registry, clusterIPsBeginWithClusterIP, familiesKnown, policyKnown)
	portsTaken      = rulebook.List(registry,
		namedNodePortsTaken, namedHealthCheckPortTaken, missingNodePortsAssigned, missingHealthCheckPortAssigned)
	// portsFreed applies to updates.
	portsFreed      = rulebook.List(registry, droppedNodePortsFreed, uselessHealthCheckPortFreed)
	clearedOnUpdate = rulebook.List(registry,
		clusterIPsCleared, familiesCleared, nodePortsCleared, healthCheckPortCleared, balancerNodePortsCleared, balancerClassCleared,
		externalPolicyCleared, balancerStatusCleared)
	updateChecks = rulebook.List(registry,
		clusterIPsImmutable, secondaryClusterIPGoesWithPolicy, primaryFamilyImmutable, secondaryFamilyGoesWithPolicy,
		balancerClassImmutable, healthCheckPortImmutable)
	serviceChecks = rulebook.List(registry,
		topologyAnnotationsAgree, portsNeeded, headlessType, aliasHasNoClusterIPs, aliasHasNoFamilies, externalNameNeeded,
		externalNameSyntax, eachPortValid, selectorSyntax, affinityKnown, affinityTimeoutInLimits, affinityNoneHasNoConfig,
		clusterIPFieldsValid, externalIPsValid, typeKnown, nodePortsByType, nodePortsDistinct, portsDistinct, sourceRangesByType,
		sourceRangesSyntax, balancerNodePortsByType, balancerNodePortsSet, balancerClassByType, balancerClassSyntax,
		externalPolicyForExternalTraffic, externalPolicyKnown, healthCheckPortByType, healthCheckPortValid, internalPolicySet,
		internalPolicyKnown, distributionKnown)
	releasedOnDelete = rulebook.List(registry, deletedAddressesFreed, deletedNodePortsFreed, deletedHealthCheckPortFreed)
)

// Book returns the rules of the Service resource with the requirements that they follow, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
