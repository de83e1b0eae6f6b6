package apiserver

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/service"
)

// startupAndPodSelectionFaults affect server startup and which pods the controllers select.
var startupAndPodSelectionFaults = []clusterFaultEdit{
	{fault.New("restart-forgets", "Allocations are kept only in memory and are lost on restart.",
		spec.AllocRecordSurvivesRestart, spec.AllocNodePortRecordSurvivesRestart, spec.AllocRestartDuringCreates),
		func(b *clusterBook) { recordRestored.In(b).Off() }},
	{fault.New("restart-frees-health-check-node-ports", "The repair pass at startup releases health check node ports that are in use.",
		spec.AllocNodePortRecordSurvivesRestart), recordRestored.Replaced(func(s *Server, rules *service.Rules) error {
		err := s.restore(rules)
		stored, _ := s.store.list(services, "")
		for _, e := range stored {
			onlyHealth := e.stored.(*corev1.Service).DeepCopy()
			onlyHealth.Spec.ClusterIP, onlyHealth.Spec.ClusterIPs, onlyHealth.Spec.Ports = "", nil, nil
			rules.Delete(onlyHealth)
		}
		return err
	})},
	{fault.New("second-server-own-record", "Each API server knows only the allocations that existed at its startup and those it made itself.",
		spec.AllocRecordShared, spec.AllocNodePortRecordShared,
		spec.AllocRecordMigrates), shareAllocations.Replaced(func(_, another *Server, _ map[string]bool) (*service.Rules, error) {
		return another.rulesWithPrivateAllocations()
	})},
	{fault.New("bitmap-not-shared", "API servers that use a bitmap and those that use IPAddress objects do not see each other's allocations.",
		spec.AllocRecordMigrates), shareAllocations.Wrapped(func(right shareAllocationsRule) shareAllocationsRule {
		return func(s, another *Server, gates map[string]bool) (*service.Rules, error) {
			if _, otherRecord := gates[multiCIDRFeatureGate]; otherRecord {
				return another.rulesWithPrivateAllocations()
			}
			return right(s, another, gates)
		}
	})},
	{fault.New("repair-frees-new", "On startup, an API server releases the cluster IPs of Services created in the last minute.",
		spec.AllocRepairKeepsUsed), shareAllocations.Wrapped(func(right shareAllocationsRule) shareAllocationsRule {
		return func(s, another *Server, gates map[string]bool) (*service.Rules, error) {
			rules, err := right(s, another, gates)
			if err == nil {
				s.releaseRecentAllocations(rules)
			}
			return rules, err
		}
	})},
	{fault.New("second-range-ignored", "An API server restarted with dual-stack Service CIDRs keeps using its previous CIDRs.",
		spec.APIDualStackEnabledNew), func(b *clusterBook) { rangesChanged.In(b).Off() }},
	{fault.New("existing-become-dual-stack", "Enabling dual-stack on the cluster changes the ipFamilyPolicy of existing Services.",
		spec.APIDualStackEnabledExisting), rangesChanged.Wrapped(func(right func(*Server, []netip.Prefix)) func(*Server, []netip.Prefix) {
		return func(s *Server, prefixes []netip.Prefix) {
			right(s, prefixes)
			stored, _ := s.store.list(services, "")
			for _, e := range stored {
				changed := e.stored.(*corev1.Service).DeepCopy()
				changed.Spec.IPFamilyPolicy = new(corev1.IPFamilyPolicyPreferDualStack)
				_, _ = s.store.update(services, e, changed, s.viewer(services), nil)
			}
		}
	})},
	{fault.New("kubernetes-not-on-first", "The \"kubernetes\" Service gets the second address of the Service CIDR.",
		spec.AllocFirstAddressKubernetes, spec.AllocExample24StaticStart, spec.AllocExample20StaticStart,
		spec.AllocExample16StaticStart), kubernetesAddress.Wrapped(func(right func(netip.Prefix) netip.Addr) func(netip.Prefix) netip.Addr {
		return func(primary netip.Prefix) netip.Addr { return right(primary).Next() }
	})},
	{fault.New("selector-all-namespaces", "Pods in other namespaces are selected.",
		spec.ProxySelectorAllLabels), func(b *clusterBook) { podSearchNamespace.In(b).Replace(func(string) string { return "" }) }},
}

// rulesWithPrivateAllocations returns Service rules with their own allocators, filled from storage. They miss what other servers allocate later.
func (s *Server) rulesWithPrivateAllocations() (*service.Rules, error) {
	rules, err := service.New(s.rulesConfig())
	if err != nil {
		return nil, err
	}
	return rules, recordRestored.In(s.cluster).Do(s, rules)
}

// releaseRecentAllocations releases the allocations of Services created in the last minute, as if their creation had failed halfway.
func (s *Server) releaseRecentAllocations(rules *service.Rules) {
	all, _ := s.store.list(services, "")
	for _, e := range all {
		if svc := e.stored.(*corev1.Service); time.Since(svc.CreationTimestamp.Time) < time.Minute {
			rules.Delete(svc)
		}
	}
}

var serviceCIDRAndControllerFaults = []clusterFaultEdit{
	{fault.New("service-cidr-host-bits", "A ServiceCIDR with host bits set is accepted.",
		spec.AllocServiceCIDRValidation), newCIDRs.Wrapped(func(right parseCIDRsRule) parseCIDRsRule {
		return func(texts []string) ([]netip.Prefix, field.ErrorList) { return right(clearHostBits(texts)) }
	})},
	{fault.New("service-cidr-mutable", "The CIDRs of a ServiceCIDR can be changed.",
		spec.AllocServiceCIDRImmutable), cidrsKept.Replaced(func(texts, _ []string) ([]netip.Prefix, field.ErrorList) { return parseCIDRs(texts) })},
	{fault.New("service-cidr-ignored", "An added ServiceCIDR is stored but has no effect.",
		spec.AllocServiceCIDRAddsRange, spec.AllocServiceCIDROwnBands, spec.AllocRangeIPv430), func(b *clusterBook) { rangeAdded.In(b).Off() }},
	{fault.New("service-cidr-deleted-gives", "A terminating ServiceCIDR is still used for new allocations.",
		spec.AllocNoRangeNoAddress, spec.AllocServiceCIDRDeletionWaits), func(b *clusterBook) { leavingGivesNothing.In(b).Off() }},
	{fault.New("service-cidr-gone-in-use", "A deleted ServiceCIDR is removed while Services still use its addresses.",
		spec.AllocServiceCIDRDeletionWaits), func(b *clusterBook) { leavingWaits.In(b).Off() }},
	{fault.New("service-cidr-not-ready", "The default ServiceCIDR is never ready.",
		spec.AllocServiceCIDRDefault), func(b *clusterBook) { defaultReady.In(b).Off() }},
	{fault.New("service-cidr-not-restored", "The default ServiceCIDR is not recreated after deletion.",
		spec.AllocServiceCIDRDefaultRestored), func(b *clusterBook) { defaultRestored.In(b).Off() }},
	{fault.New("controllers-forget-gap", "After a restart, controllers do not reconcile an object until it changes.",
		spec.ProxyEndpointsSettle), func(b *clusterBook) { reconcileAllServicesOnStart.In(b).Off() }},
	{fault.New("controllers-only-add-after-gap", "After a restart, controllers reconcile only Services that have no EndpointSlices.",
		spec.ProxyEndpointsSettle), reconcileAllServicesOnStart.Replaced(func(s *Server) {
		s.reconcileServices("", func(svc *corev1.Service) bool { return len(s.endpointSlicesOf(svc)) == 0 })
	})},
	{fault.New("slices-outlive-service", "The EndpointSlices of a deleted Service are never deleted.",
		spec.ProxySliceDeletedWithService), func(b *clusterBook) { deleteSlicesOfService.In(b).Off() }},
	{fault.New("endpoints-outlive-service", "The Endpoints object of a deleted Service is never deleted.",
		spec.ProxySliceDeletedWithService), func(b *clusterBook) { deleteEndpointsOfService.In(b).Off() }},
	{fault.New("controllers-drop-burst", "The controllers overlook a new Service if more than 24 Services in its namespace have the same selector.",
		spec.ProxySliceCreationLatency), reconcileChangedService.Wrapped(func(right func(*Server, *corev1.Service)) func(*Server, *corev1.Service) {
		return func(s *Server, svc *corev1.Service) {
			all, _ := s.store.list(services, svc.Namespace)
			alike := 0
			for _, e := range all {
				if len(svc.Spec.Selector) > 0 && maps.Equal(e.stored.(*corev1.Service).Spec.Selector, svc.Spec.Selector) {
					alike++
				}
			}
			if alike <= 24 {
				right(s, svc)
			}
		}
	})},
	{fault.New("slice-edits-kept", "A modified or deleted controller-managed EndpointSlice is not restored until a Pod or the Service changes.",
		spec.ProxySlicesRestored), func(b *clusterBook) { shouldRestoreSlice.In(b).Off() }},
	{fault.New("service-cidr-edit-kept", "The default ServiceCIDR stays Ready with CIDRs that the API server is not configured with.",
		spec.AllocServiceCIDRDefaultEdited), func(b *clusterBook) { defaultKept.In(b).Off() }},
}

func clearHostBits(texts []string) []string {
	masked := slices.Clone(texts)
	for i, text := range texts {
		if p, err := netip.ParsePrefix(text); err == nil {
			masked[i] = p.Masked().String()
		}
	}
	return masked
}

var ipAddressFaults = []clusterFaultEdit{
	{fault.New("ip-address-any-name", "The name of an IPAddress need not be in canonical form.",
		spec.AllocIPAddressName), func(b *clusterBook) { ipAddressName.In(b).Off() }},
	{fault.New("ip-address-ignored", "A user-created IPAddress does not reserve its address.", spec.AllocIPAddressReserves), func(b *clusterBook) {
		ipAddressReserves.In(b).Replace(func(*Server, netip.Addr, *networkingv1.IPAddress) (transaction, error) { return noTransaction{}, nil })
	}},
	{fault.New("ip-address-taken-over", "A user-created IPAddress replaces the one that belongs to a Service.",
		spec.AllocIPAddressDuplicateRefused), ipAddressReserves.Replaced(func(s *Server, ip netip.Addr, _ *networkingv1.IPAddress) (transaction, error) {
		s.addressReleased(ip)
		return noTransaction{}, nil
	})},
	{fault.New("ip-address-mutable", "The parent of an IPAddress can be changed.",
		spec.AllocIPAddressParent), func(b *clusterBook) { ipAddressParent.In(b).Off() }},
	{fault.New("ip-address-unlabeled", "The IPAddress of a Service has no labels.",
		spec.AllocIPAddressPerClusterIP, spec.AllocServiceCIDRDeletionWaits), func(b *clusterBook) { ipAddressLabels.In(b).Off() }},
	{fault.New("ip-address-not-restored", "The IPAddress of a Service is not recreated after deletion.",
		spec.AllocRepairMissing), func(b *clusterBook) { missingRestored.In(b).Off() }},
	{fault.New("ip-address-orphan-kept", "An orphaned IPAddress is never deleted.",
		spec.AllocRepairUnused), func(b *clusterBook) { unusedRemoved.In(b).Off() }},
}

var openAPISchemaFaults = []clusterFaultEdit{
	omitFromOpenAPI(fault.New("openapi-without-kind", "The OpenAPI schema omits the group, version and kind.",
		spec.APIOpenapiPublished), "x-kubernetes-group-version-kind"),
	omitFromOpenAPI(fault.New("openapi-without-ip-mode", "The OpenAPI schema omits ipMode.", spec.APIOpenapiIPMode), "ipMode"),
	omitFromOpenAPI(fault.New("openapi-without-field", "The OpenAPI schema omits healthCheckNodePort.", spec.APIOpenapiFields), "healthCheckNodePort"),
	omitFromOpenAPI(fault.New("openapi-without-required", "The OpenAPI schema marks no fields as required.", spec.APIOpenapiRequired), "required"),
	omitFromOpenAPI(fault.New("openapi-without-list-types", "The OpenAPI schema omits list types.", spec.APIOpenapiListTypes), "x-kubernetes-list-type"),
	omitFromOpenAPI(fault.New("openapi-without-patch-keys", "The OpenAPI schema omits patch merge keys.",
		spec.APIOpenapiPatchStrategy), "x-kubernetes-patch-merge-key"),
	omitFromOpenAPI(fault.New("openapi-without-enums", "The OpenAPI schema omits enum values.", spec.APIOpenapiEnums), "enum"),
	omitFromOpenAPI(fault.New("openapi-without-defaults", "The OpenAPI schema omits defaults.", spec.APIOpenapiDefaults), "default"),
}

// omitFromOpenAPI returns a fault that removes a key from the whole core/v1 OpenAPI document.
func omitFromOpenAPI(f *fault.Fault, key string) clusterFaultEdit {
	return clusterFaultEdit{f, schemaPublished.Wrapped(func(right openAPIRule) openAPIRule {
		return func(gv schema.GroupVersion) *openAPIDocument {
			d := right(gv)
			if gv != services.groupVersion() || d.err != nil {
				return d
			}
			edited := *d
			edited.data, edited.err = removeKeyFromJSON(d.data, key)
			return &edited
		}
	})}
}

func removeKeyFromJSON(data []byte, key string) ([]byte, error) {
	var document any
	if err := json.Unmarshal(data, &document); err != nil {
		return nil, err
	}
	removeKeys(document, func(k string, _ any) bool { return k == key })
	return json.Marshal(document)
}
