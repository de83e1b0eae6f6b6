# Known deviations of the Kubernetes control plane. The classes are model-labelled; only a bug waits for a fix.
deviations:
- requirement: proxy-dns-externalname-dangling
  class: bug
  symptom: 'CNAME \S+ \| no records$'
  reason: CoreDNS returns no records when externalName is an in-cluster name that has no address of the requested IP family.
  source: plugin/backend_lookup.go of github.com/coredns/coredns (v1.14.6) lines 46-61, which adds the CNAME record only if the target has records
  link: https://github.com/coredns/coredns/issues/6088
  waitsFor: a fix in CoreDNS; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-status-not-created
  class: bug
  symptom: 'observed PUT \S+ 201'
  reason: Updating (PUT) or applying the status of a nonexistent Service creates the Service, without validation or a cluster IP. If it lists two IP families, the handler panics on every later update.
  source: pkg/registry/core/service/strategy.go (v1.37.1) line 103, AllowCreateOnUpdate, which the status strategy inherits; storage/alloc.go line 746
  waitsFor: an upstream decision on whether the documentation or the code is correct
  expires: "2027-12-31"
- requirement: api-name-required
  check: "* where an address is allocated"
  versions: ">=1.33 <1.35"
  class: bug
  symptom: 'observed POST \S+ 500 .*failed to allocate a serviceIP'
  reason: Creating a Service that has no name and needs a cluster IP returns 500 InternalError. Kubernetes 1.34 first tries every address in the Service CIDR, which exceeds the request timeout for a /16.
  source: pkg/registry/core/service/storage/alloc.go (v1.34.4) line 417, reached before validation, because ipallocator/ipallocator.go line 141 cannot name the owner of the address
- requirement: api-json-patch-value
  class: bug
  symptom: '"op":"add".* observed PATCH \S+ 200'
  reason: A missing value in a JSON patch operation is treated as null.
  source: vendor/gopkg.in/evanphx/json-patch.v4/patch.go (v1.37.1), Operation.value, which returns nil for a missing value
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-warning-headless-ignored
  versions: ">=1.34 <1.34.2"
  class: bug
  symptom: 'observed \["spec.SessionAffinity is ignored for headless services"\]'
  reason: Every headless Service gets a warning that sessionAffinity is ignored, even if the field has its default value of None.
  source: pkg/api/service/warnings.go (v1.34.0), GetWarningsForService
  link: https://github.com/kubernetes/kubernetes/issues/134040
# Malformed objects, resource versions and patches.
- requirement: api-resource-version-on-create
  check: "api-resource-version-on-create: * 0 or no number"
  class: undocumented
  symptom: 'resourceVersion "0" .*observed POST \S+ 201'
  reason: A create request with a resourceVersion that is 0 or not a number is accepted as if the field were unset.
  source: staging/src/k8s.io/apiserver/pkg/storage/etcd3/store.go (v1.37.1) lines 297-299, which only reject non-zero numbers
- requirement: api-resource-version-client-error
  class: bug
  symptom: 'observed PUT \S+ 500 .*invalid syntax'
  reason: A non-numeric resourceVersion returns 500 because the error is not an API status error. List requests return 400.
  source: staging/src/k8s.io/apiserver/pkg/storage/api_object_versioner.go (v1.37.1) line 83, which returns the strconv error
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-strategic-merge-client-error
  class: bug
  symptom: 'observed PATCH \S+ 500 .*(merge key|not identical|unknown patch type)'
  reason: A strategic merge patch that omits a list's merge key or uses an unknown directive returns 500.
  source: staging/src/k8s.io/apiserver/pkg/endpoints/handlers/patch.go (v1.37.1) lines 809-818, which only handle some merge errors
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-apply-client-error
  class: bug
  symptom: 'observed PATCH \S+ 500 .*failed to create typed patch object'
  reason: An apply configuration that does not match the schema returns 500 because the error is not an API status error.
  source: staging/src/k8s.io/apimachinery/pkg/util/managedfields/internal/structuredmerge.go (v1.37.1) line 147
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
# Node ports, health check node ports and the status of a load balancer.
- requirement: api-node-port-unneeded
  check: "api-node-port-unneeded: is refused for type ExternalName"
  class: bug
  symptom: 'observed POST \S+ 201, type ExternalName'
  reason: A nodePort on an ExternalName Service is accepted and stored, but not allocated.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7104-7112, which check type ClusterIP only
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-node-port-owner
  check: "api-node-port-owner: is not freed by a Service of type ExternalName*"
  class: bug
  symptom: 'must be in use.* observed POST \S+ 201'
  reason: Deleting a Service releases the node ports it lists, regardless of its type. An ExternalName Service can therefore release another Service's node port.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 889-895, which release the node ports of every type
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-node-port-client-error
  check: "*: is told by an update*"
  class: bug
  symptom: 'observed PUT \S+ 500 .*duplicate nodePort'
  reason: An update that sets the same nodePort on two ports returns 500 because the error is not an API status error.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) line 840, which returns an error that is not an API status error
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-node-port-chosen
  check: "*: is used by an update that leaves another one to the server"
  class: bug
  symptom: 'observed PUT \S+ 422 .*already allocated'
  reason: An update allocates node ports in list order. A dynamically allocated port can collide with one requested later in the list, and the update is rejected. A create allocates the requested ports first.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 812-843, updateNodePorts
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-dry-run-update
  check: "*: of an update with node ports that are named, and one that is not, is answered with those"
  class: bug
  symptom: 'observed PUT \S+ 422 .*already allocated'
  reason: A dry-run update fills in an unset nodePort with the number that follows the preceding ones. If the update also requests that number, the dry run is rejected although the real update would succeed.
  source: pkg/registry/core/service/portallocator/operation.go (v1.37.1) lines 132-158, AllocateNext; storage/alloc.go lines 812-843
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-health-check-node-port-client-error
  class: bug
  symptom: 'observed POST \S+ 500 .*failed to allocate requested HealthCheck NodePort'
  reason: A healthCheckNodePort that is out of range or in use is rejected with 500 InternalError.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 505-510 and 571-578
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-status-condition-fields
  class: intended
  symptom: 'observed PATCH \S+ 200'
  reason: Status conditions are stored without validation. The API marks them as exempt from it.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7391-7395, which only validate loadBalancer
- requirement: api-status-condition-types
  class: intended
  symptom: 'observed \[\{Type: "Ready".*\{Type: "Ready"'
  reason: A merge patch or an update can store two conditions of the same type. The API marks conditions as exempt from validation.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7391-7395, which only validate loadBalancer
- requirement: api-status-ingress-port-required
  class: bug
  symptom: 'observed PATCH \S+ 200'
  reason: Load balancer ingress ports are not validated, so a missing port or protocol is stored as the zero value.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not validate ports
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-status-ingress-port-protocol
  check: "api-status-ingress-port-protocol: have no other protocol"
  class: bug
  symptom: 'observed PATCH \S+ 200'
  reason: Load balancer ingress ports are not validated, so any protocol is stored.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not validate ports
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-status-ingress-port-error-syntax
  class: undocumented
  symptom: 'observed PATCH \S+ 200'
  reason: Load balancer ingress ports are not validated, so any error string is stored.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not validate ports
# Cluster IPs, IP families and changes of the type.
- requirement: api-cluster-ip-to-externalname
  check: "*by an update that names a new clusterIP alone"
  class: bug
  symptom: 'observed PUT \S+ 200, type ExternalName'
  reason: An update (PUT) that sets a new clusterIP and omits clusterIPs is accepted. The address is stored but not allocated, so another Service can get it.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7028-7032, which only validate clusterIPs
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: api-headless-primary-family-immutable
  class: intended
  symptom: 'observed PATCH \S+ 200|^expected \["IPv[46]"\] observed \["IPv[46]"\]$'
  reason: The IP families of a headless Service can be changed. An update that omits them resets them to the cluster's default family. Validation exempts headless Services on purpose.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9586-9593, pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 284-287
- requirement: api-type-change-holds-cluster-ip
  versions: ">=1.34 <1.36"
  class: bug
  symptom: 'that a second Service could also allocate'
  reason: The repair loop sees the IPAddress before the updated Service and deletes it as a wrong reference, so another Service can get the same address. Through 1.33, dual writes to the bitmap allocator mask this. Since 1.36, the loop waits when the Service is of type ExternalName.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.35.4) lines 536-552
- requirement: api-internal-traffic-policy-externalname
  check: "*by a write of the status*"
  class: undocumented
  symptom: '^after a patch .*observed Cluster$'
  reason: After a change to type ExternalName, the response to a status update shows internalTrafficPolicy Cluster. A get of the same Service does not.
  source: pkg/registry/core/service/storage/storage.go (v1.37.1) lines 106-124, which copy the status store before the hook that hides the field is set
# Address allocation and release.
- requirement: alloc-refused-dual-stack-create-leaks-nothing
  check: "* when the * one is taken"
  class: undocumented
  symptom: 'must be free.* observed POST \S+ 422 .*already allocated'
  reason: When allocation fails for one address, the address already allocated is not released. It leaks until the repair loop removes it, which takes a minute with IPAddress objects.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 305-311 and 395-450
- requirement: alloc-upgrade-secondary-unique
  versions: ">=1.34"
  class: bug
  symptom: 'is in use .*observed POST \S+ 201'
  reason: If a Service is created and upgraded to dual-stack within the same clock second, the repair loop deletes the new IPAddress as a wrong reference. A second Service can then get the address, and both keep it.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 565-586, which compares creation timestamps with one-second resolution
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-update-to-cluster-ip
  check: "alloc-update-to-cluster-ip: never gives*"
  versions: ">=1.34 <1.36"
  class: bug
  symptom: 'is in use .*observed POST \S+ 201'
  reason: If the repair loop has not yet seen the updated Service, it deletes the new IPAddress as a wrong reference. A second Service can then get the address.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.35.4) lines 536-552
- requirement: alloc-refused-create-leaks-nothing
  check: "alloc-no-range-no-address: *"
  versions: ">=1.33 <1.34"
  class: undocumented
  symptom: 'must be free.* observed POST \S+ 422 .*already allocated'
  reason: Each create that is rejected while the only ServiceCIDR is terminating leaks an address in the bitmap allocator for several minutes.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 366-372
- requirement: alloc-lower-band-after-upper
  check: "*in the numbers that are stated of 10.96.0.0/16*"
  versions: ">=1.33 <1.34"
  class: bug
  symptom: 'addresses allocated from the lower band'
  reason: The bitmap allocator picks the address without knowing which ones IPAddress objects reserve. If it picks a reserved one, the create returns 500 although others are free. The check reserves most of the range this way.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 366-374
- requirement: alloc-range-ipv6-112-108
  check: "*fd00:10:96::/108*"
  versions: "<1.34"
  class: intended
  symptom: 'observed POST \S+ 422 .*is not in the valid range'
  reason: Only the first 65536 addresses of an IPv6 Service CIDR can be allocated, because that is the capacity of the bitmap allocator. KEP-1880 describes this limit and removes it.
  source: pkg/registry/core/service/ipallocator/bitmap.go (v1.33.13) lines 68-73
- requirement: alloc-dynamic-in-range
  check: "alloc-range-ipv6-64: *"
  versions: ">=1.34 <1.34.8"
  class: bug
  symptom: 'cluster IP \S+:\S+ is in Service CIDR \S+/64'
  reason: Half of the dynamically allocated addresses fall below the Service CIDR because the random offset is treated as a signed integer.
  source: pkg/registry/core/service/ipallocator/ipallocator.go (v1.34.4) line 496
  link: https://github.com/kubernetes/kubernetes/issues/138374
- requirement: alloc-dry-run-duplicate-refused
  class: intended
  symptom: 'observed POST \S+ 201'
  reason: A dry run only checks that the address is within the Service CIDR. It skips the write to storage, which is where a conflict is found.
  source: pkg/registry/core/service/ipallocator/ipallocator.go (v1.37.1) lines 207-209
- requirement: alloc-service-cidr-dry-run
  versions: ">=1.33"
  class: bug
  symptom: 'observed POST \S+ (422|500) .*(allocator not ready|is not in the valid range)'
  reason: A dry run consults one arbitrary ServiceCIDR. It rejects addresses from the others, and rejects every Service while that ServiceCIDR is terminating.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.37.1) lines 515-523, DryRun
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-dry-run-node-port-out-of-range-refused
  class: bug
  symptom: 'observed POST \S+ 201'
  reason: A dry run checks only whether the node port is in use.
  source: pkg/registry/core/service/portallocator/operation.go (v1.37.1) lines 111-120
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-freed-stays-free
  versions: ">=1.33"
  intermittent: true
  class: undocumented
  symptom: 'which was released and reallocated'
  reason: When an address is released right after its Service is created, the repair loop can act on stale data and reallocate it (about once in a thousand). It stays allocated until the next resync, minutes later.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 379-389 and 541-547
- requirement: alloc-history-explained
  check: "*: has an explanation while Services get and lose a second family through two API servers"
  versions: "<1.33"
  intermittent: true
  class: undocumented
  symptom: 'was rejected, but in no order of the requests does another Service hold it|but in no order of the requests is it free'
  reason: An update is first attempted on the object in the watch cache, and retried if that is stale. The secondary cluster IP allocated by the first attempt leaks, so other Services cannot use it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.28.15) lines 704-706, where an attempt is treated as successful before it is persisted
- requirement: alloc-history-explained
  versions: ">=1.33 <1.34"
  intermittent: true
  class: undocumented
  symptom: 'was rejected, but in no order of the requests does another Service hold it|but in no order of the requests is it free'
  reason: An address is released in the bitmap just before its IPAddress is deleted. A create in that window allocates it in the bitmap and is rejected because the IPAddress exists. The bitmap entry leaks.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 338-350, 366-374 and 404-417
- requirement: alloc-history-explained
  versions: ">=1.34"
  intermittent: true
  class: bug
  symptom: 'but in no order of the requests is it free'
  reason: The repair loop can still see a deleted Service after its address has gone to a new Service that the loop has not seen. It deletes and recreates the IPAddress as a wrong reference. A third Service can get the address between those writes, and two Services then keep it. This depends on how quickly addresses are reused.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 404-417 and 440-450, recreateIPAddress
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-history-explained
  check: "*: has an explanation while Services get and lose a second family through two API servers"
  versions: ">=1.34"
  intermittent: true
  class: undocumented
  symptom: 'was rejected, but in no order of the requests does another Service hold it'
  reason: An update is first attempted on the object in the watch cache, and retried if that is stale. The secondary cluster IP allocated by the first attempt leaks until the repair loop releases it a minute later.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where an attempt is treated as successful before it is persisted
- requirement: alloc-node-port-history-explained
  intermittent: true
  class: undocumented
  symptom: 'was rejected, but in no order of the requests does another Service hold it|but in no order of the requests is it free'
  reason: An update is first attempted on the object in the watch cache, and retried if that is stale. The node port allocated by the first attempt leaks, so other Services cannot use it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where an attempt is treated as successful before it is persisted
- requirement: alloc-cut-update-leaks-nothing
  intermittent: true
  class: undocumented
  symptom: 'was not persisted .*observed POST \S+ 422 .*already allocated'
  reason: If the client disconnects before an update is persisted, the update's allocations leak. A repair loop releases them minutes later.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where an update is treated as successful before it is persisted, and nothing is released if the write fails
- requirement: alloc-update-frees-own
  intermittent: true
  class: bug
  symptom: '^4 concurrent updates .*observed POST \S+ 201|^rounds in which an update, possibly beside'
  reason: An update releases cluster IPs and node ports before it is persisted. After a concurrent change, it is retried and releases them again. A Service that got one in between loses the allocation, so the next Service can get the same value, and both keep it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where the GuaranteedUpdate callback commits the transaction before each write attempt
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-update-frees-own
  check: "*: releases the * only once on concurrent removals of the last finalizer"
  intermittent: true
  class: bug
  symptom: '^4 concurrent removals of the last finalizer .*observed POST \S+ 201'
  reason: Each request that removes the last finalizer releases the Service's cluster IPs and node ports, even if another request has already deleted it. A Service that got one in between loses the allocation, so the next Service can get the same value, and both keep it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 666-667, where deleteWithoutFinalizers runs the AfterDelete hook although the object was not found
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: alloc-update-frees-when-stored
  intermittent: true
  class: bug
  symptom: 'but in no order of the requests is it free|does it have that value'
  reason: An update releases cluster IPs and node ports before it is persisted. Another Service can get them while clients still see them on the first Service.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where the GuaranteedUpdate callback commits the transaction before the write
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
# Endpoints.
- requirement: proxy-ended-pod-no-endpoint
  check: "*: is no endpoint though its Ready condition stays true"
  class: undocumented
  symptom: '^a pod is evicted.*(observed 0 missing|addresses of the Endpoints object)'
  reason: The controllers react to changes in a Pod's readiness, IPs, labels or deletion timestamp, but not its phase. A terminated Pod whose Ready condition stays true remains an endpoint until something else changes.
  source: k8s.io/endpointslice v0.37.1, util/controller_utils.go lines 208-244, podEndpointsChanged
- requirement: proxy-slice-zone-followed
  class: undocumented
  symptom: '^a zone label is added .*observed nothing$'
  reason: When Nodes change, the EndpointSlice controller only resyncs Services whose hints lack zones. An endpoint keeps its Node's old zone until one of the Service's Pods changes.
  source: pkg/controller/endpointslice/endpointslice_controller.go (v1.37.1) lines 609-646, checkNodeTopologyDistribution
- requirement: proxy-topology-mode-auto
  check: "*: gives the hints back when a node that had no zone gets one"
  intermittent: true
  class: bug
  symptom: '^a zone label is added to the node.*without a hint'
  reason: A Node without a zone removes the hints from every Service. When it gets a zone, only Services that still have hints are resynced. The others regain theirs whenever the Service or its Pods next change.
  source: staging/src/k8s.io/endpointslice/topologycache/topologycache.go (v1.37.1) lines 71-86, GetOverloadedServices
  link: https://github.com/kubernetes/kubernetes/issues/123401
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
# ServiceCIDR objects.
- requirement: alloc-service-cidr-default-edited
  versions: ">=1.33"
  class: intended
  symptom: 'the ServiceCIDR is Ready with spec.cidrs'
  reason: A second IP family can be added to the default ServiceCIDR although no API server is configured for it. An Event reports the mismatch, but the object keeps the change and stays Ready. The controller leaves the condition alone on purpose.
  source: pkg/controlplane/controller/defaultservicecidr/default_servicecidr_controller.go (v1.37.1) lines 203-213, syncStatus
  link: https://github.com/kubernetes/kubernetes/issues/133031
