deviations:
- requirement: proxy-dns-externalname-dangling
  reason: CoreDNS answers without any record where the externalName is a name of the cluster that has no address of the family.
  source: plugin/backend_lookup.go of github.com/coredns/coredns (v1.14.6) lines 46-61, which adds the CNAME record only with records behind it
  link: https://github.com/coredns/coredns/issues/6088
  waitsFor: a fix in CoreDNS, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-status-not-created
  reason: An update (PUT) or an apply of the status of a Service that does not exist creates it. It has no address, and nobody has validated it. If it names two families, every later update of it ends in a panic of the handler.
  source: pkg/registry/core/service/strategy.go (v1.37.1) line 103, AllowCreateOnUpdate, which the strategy of the status inherits; storage/alloc.go line 746
  waitsFor: a decision whether the document or the program is right
  expires: "2027-12-31"
- requirement: api-name-required
  check: "* where an address is allocated"
  versions: ">=1.33 <1.35"
  reason: A Service without a name that needs an address is answered with 500 InternalError. 1.34 tries every address of the range first, which takes longer than a request may in a /16.
  source: pkg/registry/core/service/storage/alloc.go (v1.34.4) line 417, reached before validation, for ipallocator/ipallocator.go line 141 cannot name the owner of the address
- requirement: api-json-patch-value
  reason: A value that an operation of a JSON patch does not have is taken for null.
  source: vendor/gopkg.in/evanphx/json-patch.v4/patch.go (v1.37.1), Operation.value, which returns nothing where there is no value
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
# What clients send that is no object, no version or no patch.
- requirement: api-resource-version-on-create
  check: "api-resource-version-on-create: * 0 or no number"
  reason: A create whose resourceVersion is 0, or no number, is accepted as if it named none.
  source: staging/src/k8s.io/apiserver/pkg/storage/etcd3/store.go (v1.37.1) lines 297-299, which refuse numbers other than 0 only
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-resource-version-client-error
  reason: A resourceVersion that is no number is answered with 500, for the error is no API status. A list is answered with 400.
  source: staging/src/k8s.io/apiserver/pkg/storage/api_object_versioner.go (v1.37.1) line 83, which returns the error of strconv
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-strategic-merge-client-error
  reason: A strategic merge patch without the key of a list, or with a directive that does not exist, is answered with 500.
  source: staging/src/k8s.io/apiserver/pkg/endpoints/handlers/patch.go (v1.37.1) lines 809-818, which know some errors of the merge only
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-apply-client-error
  reason: A configuration that does not fit the schema is answered with 500, for the error is no API status.
  source: staging/src/k8s.io/apimachinery/pkg/util/managedfields/internal/structuredmerge.go (v1.37.1) line 147
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
# Node ports, health check node ports and the status of a load balancer.
- requirement: api-node-port-unneeded
  check: "api-node-port-unneeded: is refused for type ExternalName"
  reason: A node port on a Service of type ExternalName is accepted and stored, without being taken from the range.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7104-7112, which check type ClusterIP only
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-node-port-owner
  check: "api-node-port-owner: is not freed by a Service of type ExternalName*"
  reason: Deleting a Service frees the node ports that stand in it whatever its type, so an ExternalName Service frees one that another Service has.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 889-895, which release the node ports of every type
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-node-port-client-error
  check: "*: is told by an update*"
  reason: An update that gives two ports the same node port is refused with 500, for the error is no API status.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) line 840, which returns an error that is no API status
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-node-port-chosen
  check: "*: is used by an update that leaves another one to the server"
  reason: An update gets its node ports in the order of its ports. One that the server draws may be one that the update names after it, and the update is refused. A create takes those that are named first.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 812-843, updateNodePorts
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-dry-run-update
  check: "*: of an update with node ports that are named, and one that is not, is answered with those"
  reason: In a dry run, a node port that the update leaves to the server is shown as the number after those before it. If the update names that number, too, the dry run is refused. The update itself would be made.
  source: pkg/registry/core/service/portallocator/operation.go (v1.37.1) lines 132-158, AllocateNext; storage/alloc.go lines 812-843
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-health-check-node-port-client-error
  reason: A health check node port that is out of range or in use is refused with 500 InternalError.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 505-510 and 571-578
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-status-condition-fields
  reason: Conditions are stored without any validation.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7391-7395, which look at the load balancer only
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-status-condition-types
  reason: Two conditions of one type are both stored when they come by a merge patch or an update.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7391-7395, which look at the load balancer only
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-status-ingress-port-required
  reason: Records of ports are not validated; one without a port or protocol is stored with the zero value.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not look at the ports
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-status-ingress-port-protocol
  check: "api-status-ingress-port-protocol: have no other protocol"
  reason: Records of ports are not validated; any protocol is stored.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not look at the ports
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-status-ingress-port-error-syntax
  reason: Records of ports are not validated; any error is stored.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9082-9124, which do not look at the ports
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
# Cluster IPs, IP families and changes of the type.
- requirement: api-cluster-ip-to-externalname
  check: "*by an update that names a new clusterIP alone"
  reason: An update (PUT) that names a new clusterIP and leaves out clusterIPs is accepted. The value is stored without being taken, so another Service can get the address.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 7028-7032, which look at clusterIPs only
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-headless-primary-family-immutable
  reason: A headless Service may change its families. An update that leaves them out resets them to the default family of the cluster.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9586-9593, pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 284-287
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-type-change-holds-cluster-ip
  versions: ">=1.34 <1.36"
  reason: The repair loop sees the IPAddress before the changed Service, and takes it for one with a wrong reference. It removes it, so that another Service can have the same address. Until 1.33 the bitmap that is written beside the IPAddress hides it. Since 1.36 the loop waits for Services of type ExternalName.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.35.4) lines 536-552
- requirement: api-internal-traffic-policy-externalname
  check: "*by a write of the status*"
  reason: After a change to type ExternalName, the answer to a write of the status shows internalTrafficPolicy Cluster. A get of the same Service does not.
  source: pkg/registry/core/service/storage/storage.go (v1.37.1) lines 106-124, which copy the store for the status before it gets what hides the field
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
# Addresses: how they are handed out and given back.
- requirement: alloc-refused-dual-stack-create-leaks-nothing
  check: "* when the * one is taken"
  reason: What had been allocated before one of the addresses failed is dropped, not released. The address stays taken until the repair loop removes its record, after a minute where records are IPAddress objects.
  source: pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 305-311 and 395-450
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-upgrade-secondary-unique
  versions: ">=1.34"
  reason: When create and upgrade fall in the same clock second, the repair loop takes the new IPAddress for one with a wrong reference. It removes it, so that a second Service can have the address. Both keep it.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 565-586, which compares times of creation that have a resolution of one second
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-update-to-cluster-ip
  check: "alloc-update-to-cluster-ip: never gives*"
  versions: ">=1.34 <1.36"
  reason: While the repair loop has not seen the changed Service, it takes the new IPAddress for one with a wrong reference. It removes it, so that a second Service can have the address.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.35.4) lines 536-552
- requirement: alloc-refused-create-leaks-nothing
  check: "alloc-no-range-no-address: *"
  versions: ">=1.33 <1.34"
  reason: Each create that is refused while the only ServiceCIDR is being deleted leaves an address taken in the bitmap, for minutes.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 366-372
- requirement: alloc-lower-band-after-upper
  check: "*in the numbers that are stated of 10.96.0.0/16*"
  versions: ">=1.33 <1.34"
  reason: The bitmap draws the address, and does not know those that IPAddress objects reserve. A create that draws one is answered with 500, though others are free. The check reserves most of the range so.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 366-374
- requirement: alloc-range-ipv6-112-108
  check: "*fd00:10:96::/108*"
  versions: "<1.34"
  reason: Only the first 65536 addresses of an IPv6 range can be allocated, those that the bitmap allocator has room for.
  source: pkg/registry/core/service/ipallocator/bitmap.go (v1.33.13) lines 68-73
- requirement: alloc-dynamic-in-range
  check: "alloc-range-ipv6-64: *"
  versions: ">=1.34 <1.35"
  reason: Half of the dynamic addresses lie before the range, for the random offset is read as a signed number.
  source: pkg/registry/core/service/ipallocator/ipallocator.go (v1.34.4) line 496
  link: https://github.com/kubernetes/kubernetes/issues/138374
- requirement: alloc-dry-run-duplicate-refused
  reason: A dry run checks only whether the address lies in the range.
  source: pkg/registry/core/service/ipallocator/ipallocator.go (v1.37.1) lines 207-209
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-service-cidr-dry-run
  versions: ">=1.33"
  reason: A dry run asks any one of the ServiceCIDRs. So it refuses an address of another one, and every Service while that one is being deleted.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.37.1) lines 515-523, DryRun
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-dry-run-node-port-out-of-range-refused
  reason: A dry run checks only whether the node port is in use.
  source: pkg/registry/core/service/portallocator/operation.go (v1.37.1) lines 111-120
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-freed-stays-free
  versions: ">=1.33"
  intermittent: true
  reason: The repair loop may not have seen yet that an address was freed right after its Service was created. In about one case of a thousand it takes the address again. It stays taken until the next resync, for minutes.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 379-389 and 541-547
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-history-explained
  versions: ">=1.33 <1.34"
  intermittent: true
  reason: An address is free in the bitmap a moment before its IPAddress is gone. A create in between takes the address in the bitmap and is refused for the IPAddress. The address stays taken in the bitmap.
  source: pkg/registry/core/service/ipallocator/cidrallocator.go (v1.33.13) lines 338-350, 366-374 and 404-417
- requirement: alloc-history-explained
  versions: ">=1.34"
  intermittent: true
  reason: The repair loop may still see a deleted Service when its address belongs to a new one that it has not seen yet. It takes the IPAddress for one with a wrong reference, and replaces it. Between the two writes a third Service can get the address, and two Services keep it. It depends on how soon an address is used again.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.37.1) lines 404-417 and 440-450, recreateIPAddress
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-node-port-history-explained
  intermittent: true
  reason: An update is first made on what the watch cache has. Where that is old, it is made again. The node port that it was given the first time stays taken, and others are refused it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where an attempt counts as made before it is written
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-cut-update-leaks-nothing
  intermittent: true
  reason: If the client of an update goes away before it is stored, what the update was given stays taken. A repair loop gives it back after minutes.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where an update counts as made before it is written, and nothing is given back when that fails
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-update-frees-own
  intermittent: true
  reason: An update gives addresses and node ports back before it is stored. If another client has changed the Service meanwhile, the update is made again and gives them back again. A Service that got one in between loses it, and the next one gets it too. Both keep it.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where the function that GuaranteedUpdate calls before each attempt to write ends the transaction
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: alloc-update-frees-when-stored
  intermittent: true
  reason: An update gives addresses and node ports back before it is stored. So another Service can get them while readers still see them with the first one.
  source: staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go (v1.37.1) lines 855-859, where the function that GuaranteedUpdate calls before it writes ends the transaction
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
# Endpoints.
- requirement: proxy-ended-pod-no-endpoint
  check: "*: is no endpoint though its Ready condition stays true"
  reason: The controllers look again at a pod when its readiness, its addresses, its labels or its deletion change, not when its phase does. A pod that has ended stays an endpoint until something else changes, if its Ready condition stays true.
  source: k8s.io/endpointslice v0.37.1, util/controller_utils.go lines 208-244, podEndpointsChanged
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2028-08-31"
- requirement: proxy-slice-zone-followed
  reason: The EndpointSlice controller looks again at Services whose hints lack zones when Nodes change, and at no others. An endpoint keeps the zone that its Node had until a pod of the Service changes.
  source: pkg/controller/endpointslice/endpointslice_controller.go (v1.37.1) lines 609-646, checkNodeTopologyDistribution
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2028-08-31"
- requirement: proxy-topology-mode-auto
  check: "*: gives the hints back when a node that had no zone gets one"
  intermittent: true
  reason: A Node without a zone takes the hints of every Service. When it has one, only Services that have hints are looked at again. The others get theirs with the next change of the Service or its pods, which may come by chance.
  source: staging/src/k8s.io/endpointslice/topologycache/topologycache.go (v1.37.1) lines 71-86, GetOverloadedServices
  link: https://github.com/kubernetes/kubernetes/issues/123401
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
# ServiceCIDR objects.
- requirement: alloc-service-cidr-default-edited
  versions: ">=1.33"
  reason: The default ServiceCIDR can be given a second family that no API server is configured with. An event says so, and the object stays as it is, and ready.
  source: pkg/controlplane/controller/defaultservicecidr/default_servicecidr_controller.go (v1.37.1) lines 203-213, syncStatus
  link: https://github.com/kubernetes/kubernetes/issues/133031
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2028-08-31"
