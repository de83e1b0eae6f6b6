deviations:
- requirement: api-status-not-created
  reason: An update (PUT) of the status of a Service that does not exist creates it, without an address and without the validation of a create.
  source: pkg/registry/core/service/strategy.go (v1.37.1) line 103, AllowCreateOnUpdate, which the strategy of the status inherits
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
# IP families and changes of the type.
- requirement: api-headless-primary-family-immutable
  reason: A headless Service may change its families. An update that leaves them out resets them to the default family of the cluster.
  source: pkg/apis/core/validation/validation.go (v1.37.1) lines 9586-9593, pkg/registry/core/service/storage/alloc.go (v1.37.1) lines 284-287
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: api-type-change-holds-cluster-ip
  versions: ">=1.34 <1.36"
  reason: The repair loop sees the IPAddress before the changed Service, and takes it for one with a wrong reference. It removes it, so that another Service can have the same address. Until 1.33 the bitmap that is written beside the IPAddress hides it. Since 1.36 the loop waits for Services of type ExternalName.
  source: pkg/registry/core/service/ipallocator/controller/repairip.go (v1.35.4) lines 536-552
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
- requirement: alloc-range-ipv6-112-108
  check: "*fd00:10:96::/108*"
  versions: "<1.34"
  reason: Only the first 65536 addresses of an IPv6 range can be allocated, those that the bitmap allocator has room for.
  source: pkg/registry/core/service/ipallocator/bitmap.go (v1.33.13) lines 68-73
- requirement: alloc-range-ipv6-64
  versions: ">=1.34 <1.35"
  reason: Half of the dynamic addresses lie before the range, for the random offset is read as a signed number.
  source: pkg/registry/core/service/ipallocator/ipallocator.go (v1.34.4) line 496
- requirement: alloc-dry-run-duplicate-refused
  reason: A dry run checks only whether the address lies in the range.
  source: pkg/registry/core/service/ipallocator/ipallocator.go (v1.37.1) lines 207-209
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
