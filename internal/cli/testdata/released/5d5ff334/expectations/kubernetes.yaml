# Known deviations of the Kubernetes control plane. The classes are model-labelled; only a bug waits for a fix.
deviations:
- requirement: proxy-dns-externalname-dangling
  class: bug
  request: [A, AAAA]
  observed: missing
  reason: CoreDNS returns no records when externalName is an in-cluster name that has no address of the requested IP family.
  source: plugin/backend_lookup.go of github.com/coredns/coredns (v1.14.6) lines 46-61, which adds the CNAME record only if the target has records
  link: https://github.com/coredns/coredns/issues/6088
  waitsFor: a fix in CoreDNS; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-status-not-created
  class: bug
  when: {subresource: status}
  request: update
  observed: accepted
  reason: Updating (PUT) or applying the status of a nonexistent Service creates the Service, without validation or a cluster IP. If it lists two IP families, the handler panics on every later update.
  source: pkg/registry/core/service/strategy.go (v1.37.1) line 103, AllowCreateOnUpdate, which the status strategy inherits; storage/alloc.go line 746
  waitsFor: an upstream decision on whether the documentation or the code is correct
  expires: "2027-12-31"
- requirement: api-name-required
  check: "* where an address is allocated"
  versions: ">=1.33 <1.35"
  class: bug
  request: create
  observed: http-500
  reason: Creating a Service that has no name and needs a cluster IP returns 500 InternalError. Kubernetes 1.34 first tries every address in the Service CIDR, which exceeds the request timeout for a /16.
  source: pkg/registry/core/service/storage/alloc.go (v1.34.4) line 417, reached before validation, because ipallocator/ipallocator.go line 141 cannot name the owner of the address
- requirement: api-json-patch-value
  class: bug
  request: patch
  observed: accepted
  reason: A missing value in a JSON patch operation is treated as null.
  source: vendor/gopkg.in/evanphx/json-patch.v4/patch.go (v1.37.1), Operation.value, which returns nil for a missing value
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-warning-headless-ignored
  versions: ">=1.34 <1.34.2"
  class: bug
  when: {clusterIP: None}
  observed: unexpected
  reason: Every headless Service gets a warning that sessionAffinity is ignored, even if the field has its default value of None.
  source: pkg/api/service/warnings.go (v1.34.0), GetWarningsForService
  link: https://github.com/kubernetes/kubernetes/issues/134040
# Malformed objects, resource versions and patches.
- requirement: api-resource-version-on-create
  check: "api-resource-version-on-create: * 0 or no number"
  class: undocumented
  request: create
  observed: accepted
  reason: A create request with a resourceVersion that is 0 or not a number is accepted as if the field were unset.
  source: staging/src/k8s.io/apiserver/pkg/storage/etcd3/store.go (v1.37.1) lines 297-299, which only reject non-zero numbers
- requirement: api-resource-version-client-error
  class: bug
  request: update
  observed: http-500
  reason: A non-numeric resourceVersion returns 500 because the error is not an API status error. List requests return 400.
  source: staging/src/k8s.io/apiserver/pkg/storage/api_object_versioner.go (v1.37.1) line 83, which returns the strconv error
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-strategic-merge-client-error
  class: bug
  request: patch
  observed: http-500
  reason: A strategic merge patch that omits a list's merge key or uses an unknown directive returns 500.
  source: staging/src/k8s.io/apiserver/pkg/endpoints/handlers/patch.go (v1.37.1) lines 809-818, which only handle some merge errors
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-apply-client-error
  class: bug
  request: apply
  observed: http-500
  reason: An apply configuration that does not match the schema returns 500 because the error is not an API status error.
  source: staging/src/k8s.io/apimachinery/pkg/util/managedfields/internal/structuredmerge.go (v1.37.1) line 147
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
# Node ports, health check node ports and the status of a load balancer.
- requirement: api-node-port-unneeded
  check: "api-node-port-unneeded: is refused for type ExternalName"
  class: bug
  when: {type: ExternalName}
  request: create
  field: spec.ports.nodePort
  observed: accepted
  reason: A nodePort on an ExternalName Service is accepted and stored, but not allocated.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7104-7112, which check type ClusterIP only
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-node-port-owner
  check: "api-node-port-owner: is not freed by a Service of type ExternalName*"
  class: bug
  request: create
  observed: accepted
  reason: Deleting a Service releases the node ports it lists, regardless of its type. An ExternalName Service can therefore release another Service's node port.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 889-895, which release the node ports of every type
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-loadbalancer-node-ports-removed
  versions: "<1.30"
  class: bug
  field: spec.ports.nodePort
  observed: unexpected
  reason: An update that omits a nodePort gets the previous one back, even if allocateLoadBalancerNodePorts is false.
  source: pkg/registry/core/service/storage/storage.go (v1.29.15) lines 650-655, needsNodePort, which ignores that field
  link: https://github.com/kubernetes/kubernetes/issues/122381
- requirement: api-ports-list
  versions: "<1.29"
  class: bug
  request: apply
  field: spec.ports
  observed: wrong-value
  reason: A server-side apply that changes only the order of the ports is ignored.
  source: sigs.k8s.io/structured-merge-diff/v4/merge/update.go (v4.2.3) lines 207-209, whose comparison ignores the order
- requirement: api-node-port-client-error
  check: "*: is told by an update*"
  class: bug
  request: update
  observed: http-500
  reason: An update that sets the same nodePort on two ports returns 500 because the error is not an API status error.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) line 840, which returns an error that is not an API status error
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-node-port-chosen
  check: "*: is used by an update that leaves another one to the server"
  class: bug
  request: update
  field: spec.ports.nodePort
  observed: http-422
  reason: An update allocates node ports in list order. A dynamically allocated port can collide with one requested later in the list, and the update is rejected. A create allocates the requested ports first.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 812-843, updateNodePorts
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-dry-run-update
  check: "*: of an update with node ports that are named, and one that is not, is answered with those"
  class: bug
  when: {dryRun: true}
  request: update
  field: spec.ports.nodePort
  observed: http-422
  reason: A dry-run update fills in an unset nodePort with the number that follows the preceding ones. If the update also requests that number, the dry run is rejected although the real update would succeed.
  source: pkg/registry/core/service/portallocator/operation.go (v1.37.1) lines 132-158, AllocateNext; storage/alloc.go lines 812-843
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-health-check-node-port-client-error
  class: bug
  request: create
  observed: http-500
  reason: A healthCheckNodePort that is out of range or in use is rejected with 500 InternalError.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 505-510 and 571-578
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-status-condition-fields
  class: intended
  when: {subresource: status}
  request: patch
  observed: accepted
  reason: Status conditions are stored without validation. The API marks them as exempt from it.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7391-7395, which only validate loadBalancer
- requirement: api-status-condition-types
  class: intended
  field: status.conditions
  observed: unexpected
  reason: A merge patch or an update can store two conditions of the same type. The API marks conditions as exempt from validation.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7391-7395, which only validate loadBalancer
- requirement: api-status-ingress-port-required
  class: bug
  when: {subresource: status}
  request: patch
  observed: accepted
  reason: Load balancer ingress ports are not validated, so a missing port or protocol is stored as the zero value.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not validate ports
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-status-ingress-port-protocol
  check: "api-status-ingress-port-protocol: have no other protocol"
  class: bug
  when: {subresource: status}
  request: patch
  observed: accepted
  reason: Load balancer ingress ports are not validated, so any protocol is stored.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not validate ports
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-status-ingress-port-error-syntax
  class: undocumented
  when: {subresource: status}
  request: patch
  observed: accepted
  reason: Load balancer ingress ports are not validated, so any error string is stored.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not validate ports
# Cluster IPs, IP families and changes of the type.
- requirement: api-cluster-ip-to-externalname
  check: "*by an update that names a new clusterIP alone"
  class: bug
  when: {type: ExternalName}
  request: update
  observed: accepted
  reason: An update (PUT) that sets a new clusterIP and omits clusterIPs is accepted. The address is stored but not allocated, so another Service can get it.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7028-7032, which only validate clusterIPs
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-headless-primary-family-immutable
  class: intended
  when: {clusterIP: None}
  observed: [accepted, wrong-value]
  reason: The IP families of a headless Service can be changed. An update that omits them resets them to the cluster's default family. Validation exempts headless Services on purpose.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9586-9593, pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 284-287
- requirement: api-type-change-holds-cluster-ip
  versions: ">=1.34 <1.36"
  class: bug
  observed: allocated-twice
  reason: The repair loop sees the IPAddress before the updated Service and deletes it as a wrong reference, so another Service can get the same address. Through 1.33, dual writes to the bitmap allocator mask this. Since 1.36, the loop waits when the Service is of type ExternalName.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.35.4) lines 536-552
- requirement: api-internal-traffic-policy-externalname
  check: "*by a write of the status*"
  class: undocumented
  when: {type: ExternalName}
  field: spec.internalTrafficPolicy
  value: Cluster
  observed: unexpected
  reason: After a change to type ExternalName, the response to a status update shows internalTrafficPolicy Cluster. A get of the same Service does not.
  source: pkg/registry/core/service/storage/storage.go (v1.37.1) lines 106-124, which copy the status store before the hook that hides the field is set
# Address allocation and release.
- requirement: alloc-refused-dual-stack-create-leaks-nothing
  check: "* when the * one is taken"
  class: undocumented
  request: create
  field: spec.clusterIPs
  observed: http-422
  reason: When allocation fails for one address, the address already allocated is not released. It leaks until the repair loop removes it, which takes a minute with IPAddress objects.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 305-311 and 395-450
- requirement: alloc-upgrade-secondary-unique
  versions: ">=1.34"
  class: bug
  request: create
  observed: accepted
  reason: If a Service is created and upgraded to dual-stack within the same clock second, the repair loop deletes the new IPAddress as a wrong reference. A second Service can then get the address, and both keep it.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 565-586, which compares creation timestamps with one-second resolution
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-update-to-cluster-ip
  check: "alloc-update-to-cluster-ip: never gives*"
  versions: ">=1.34 <1.36"
  class: bug
  request: create
  observed: accepted
  reason: If the repair loop has not yet seen the updated Service, it deletes the new IPAddress as a wrong reference. A second Service can then get the address.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.35.4) lines 536-552
- requirement: alloc-refused-create-leaks-nothing
  check: "alloc-no-range-no-address: *"
  versions: ">=1.33 <1.34"
  class: undocumented
  request: create
  field: spec.clusterIPs
  observed: http-422
  reason: Each create that is rejected while the only ServiceCIDR is terminating leaks an address in the bitmap allocator for several minutes.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 366-372
- requirement: alloc-lower-band-after-upper
  check: "*in the numbers that are stated of 10.96.0.0/16*"
  versions: ">=1.33 <1.34"
  class: bug
  observed: missing
  reason: The bitmap allocator picks the address without knowing which ones IPAddress objects reserve. If it picks a reserved one, the create returns 500 although others are free. The check reserves most of the range this way.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 366-374
- requirement: alloc-range-ipv6-112-108
  check: "*fd00:10:96::/108*"
  versions: "<1.34"
  class: intended
  request: create
  field: spec.clusterIPs
  observed: http-422
  reason: Only the first 65536 addresses of an IPv6 Service CIDR can be allocated, because that is the capacity of the bitmap allocator. KEP-1880 describes this limit and removes it.
  source: pkg/registry/core/service/ipallocator/bitmap.go (v1.33.13) lines 68-73
- requirement: alloc-dynamic-random
  check: "*fd00:10:96::/108*"
  versions: "<1.34"
  class: intended
  observed: wrong-value
  reason: Dynamic allocation uses only the first 65536 addresses of an IPv6 Service CIDR, because that is the capacity of the bitmap allocator.
  source: pkg/registry/core/service/ipallocator/bitmap.go (v1.33.13) lines 68-73
- requirement: alloc-dynamic-in-range
  check: "alloc-range-ipv6-64: *"
  versions: ">=1.34 <1.34.8"
  class: bug
  observed: wrong-value
  reason: Half of the dynamically allocated addresses fall below the Service CIDR because the random offset is treated as a signed integer.
  source: pkg/registry/core/service/ipallocator/ipallocator.go (v1.34.4) line 496
  link: https://github.com/kubernetes/kubernetes/issues/138374
- requirement: alloc-dry-run-duplicate-refused
  class: intended
  when: {dryRun: true}
  request: create
  observed: accepted
  reason: A dry run only checks that the address is within the Service CIDR. It skips the write to storage, which is where a conflict is found.
  source: pkg/registry/core/service/ipallocator/ipallocator.go (v1.37.1) lines 207-209
- requirement: alloc-service-cidr-dry-run
  versions: ">=1.33"
  class: bug
  when: {dryRun: true}
  request: create
  observed: [http-422, http-500]
  reason: A dry run consults one arbitrary ServiceCIDR. It rejects addresses from the others, and rejects every Service while that ServiceCIDR is terminating.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.37.1) lines 515-523, DryRun
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-dry-run-node-port-in-use-refused
  check: "* on every API server"
  intermittent: true
  class: bug
  when: {dryRun: true}
  request: create
  observed: accepted
  reason: A dry run consults the API server's own copy of the node port bitmap, which is refreshed only when that server allocates or releases a port. With several API servers, it accepts a port that another one has allocated.
  source: pkg/registry/core/service/allocator/storage/storage.go (v1.37.1) lines 224-229, Has, called from portallocator/operation.go lines 111-120
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-dry-run-node-port-out-of-range-refused
  class: bug
  when: {dryRun: true}
  request: create
  observed: accepted
  reason: A dry run checks only whether the node port is in use.
  source: pkg/registry/core/service/portallocator/operation.go (v1.37.1) lines 111-120
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-freed-stays-free
  versions: ">=1.33"
  intermittent: true
  class: undocumented
  observed: leaked
  reason: When an address is released right after its Service is created, the repair loop can act on stale data and reallocate it (about once in a thousand). It stays allocated until the next resync, minutes later.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 379-389 and 541-547
- requirement: alloc-history-explained
  check: "*: has an explanation while Services get and lose a second family through two API servers"
  versions: "<1.33"
  intermittent: true
  class: undocumented
  observed: [leaked, allocated-twice]
  reason: An update is first attempted on the object in the watch cache, and retried if that is stale. The secondary cluster IP allocated by the first attempt leaks, so other Services cannot use it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.28.15) lines 704-706, where an attempt is treated as successful before it is persisted
- requirement: alloc-history-explained
  versions: ">=1.33 <1.34"
  intermittent: true
  class: undocumented
  observed: [leaked, allocated-twice]
  reason: An address is released in the bitmap just before its IPAddress is deleted. A create in that window allocates it in the bitmap and is rejected because the IPAddress exists. The bitmap entry leaks.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 338-350, 366-374 and 404-417
- requirement: alloc-history-explained
  versions: ">=1.34"
  intermittent: true
  class: bug
  observed: allocated-twice
  reason: The repair loop can still see a deleted Service after its address has gone to a new Service that the loop has not seen. It deletes and recreates the IPAddress as a wrong reference. A third Service can get the address between those writes, and two Services then keep it. This depends on how quickly addresses are reused.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 404-417 and 440-450, recreateIPAddress
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-history-explained
  check: "*: has an explanation while Services get and lose a second family through two API servers"
  versions: ">=1.34"
  intermittent: true
  class: undocumented
  observed: leaked
  reason: An update is first attempted on the object in the watch cache, and retried if that is stale. The secondary cluster IP allocated by the first attempt leaks until the repair loop releases it a minute later.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where an attempt is treated as successful before it is persisted
- requirement: alloc-node-port-history-explained
  intermittent: true
  class: undocumented
  observed: [leaked, allocated-twice]
  reason: An update is first attempted on the object in the watch cache, and retried if that is stale. The node port allocated by the first attempt leaks, so other Services cannot use it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where an attempt is treated as successful before it is persisted
- requirement: alloc-cut-update-leaks-nothing
  intermittent: true
  class: undocumented
  request: create
  field: [spec.clusterIPs, spec.ports.nodePort]
  observed: http-422
  reason: If the client disconnects before an update is persisted, the update's allocations leak. A repair loop releases them minutes later.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where an update is treated as successful before it is persisted, and nothing is released if the write fails
- requirement: alloc-update-frees-own
  intermittent: true
  class: bug
  observed: [accepted, allocated-twice]
  reason: An update releases cluster IPs and node ports before it is persisted. After a concurrent change, it is retried and releases them again. A Service that got one in between loses the allocation, so the next Service can get the same value, and both keep it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where the GuaranteedUpdate callback commits the transaction before each write attempt
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-update-frees-own
  check: "*: releases the * only once on concurrent removals of the last finalizer"
  intermittent: true
  class: bug
  request: create
  observed: accepted
  reason: Each request that removes the last finalizer releases the Service's cluster IPs and node ports, even if another request has already deleted it. A Service that got one in between loses the allocation, so the next Service can get the same value, and both keep it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 666-667, where deleteWithoutFinalizers runs the AfterDelete hook although the object was not found
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-update-frees-when-stored
  intermittent: true
  class: bug
  observed: [allocated-twice, wrong-value]
  reason: An update releases cluster IPs and node ports before it is persisted. Another Service can get them while clients still see them on the first Service.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where the GuaranteedUpdate callback commits the transaction before the write
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
# Endpoints.
- requirement: proxy-ended-pod-no-endpoint
  check: "*: is no endpoint though its Ready condition stays true"
  class: undocumented
  observed: [unexpected, wrong-value]
  reason: The controllers react to changes in a Pod's readiness, IPs, labels or deletion timestamp, but not its phase. A terminated Pod whose Ready condition stays true remains an endpoint until something else changes.
  source: k8s.io/endpointslice v0.37.1, util/controller_utils.go lines 208-244, podEndpointsChanged
- requirement: proxy-slice-zone-followed
  class: undocumented
  observed: missing
  reason: When Nodes change, the EndpointSlice controller only resyncs Services whose hints lack zones. An endpoint keeps its Node's old zone until one of the Service's Pods changes.
  source: pkg/controller/endpointslice/endpointslice_controller.go (v1.37.1) lines 609-646, checkNodeTopologyDistribution
- requirement: proxy-topology-mode-auto
  check: "*: gives the hints back when a node that had no zone gets one"
  intermittent: true
  class: bug
  observed: wrong-value
  reason: A Node without a zone removes the hints from every Service. When it gets a zone, only Services that still have hints are resynced. The others regain theirs whenever the Service or its Pods next change.
  source: staging/src/k8s.io/endpointslice/topologycache/topologycache.go (v1.37.1) lines 71-86, GetOverloadedServices
  link: https://github.com/kubernetes/kubernetes/issues/123401
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
# ServiceCIDR objects.
- requirement: alloc-service-cidr-default-edited
  versions: ">=1.33"
  class: intended
  observed: wrong-value
  reason: A second IP family can be added to the default ServiceCIDR although no API server is configured for it. An Event reports the mismatch, but the object keeps the change and stays Ready. The controller leaves the condition alone on purpose.
  source: pkg/controlplane/controller/defaultservicecidr/default_servicecidr_controller.go (v1.37.1) lines 203-213, syncStatus
  link: https://github.com/kubernetes/kubernetes/issues/133031
