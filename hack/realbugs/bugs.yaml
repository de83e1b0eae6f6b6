# Bugs for kube-apiserver and kube-proxy, written by a language model that had not seen this project. Do not rank checks with them.
- name: sixteen-address-cidr-all-static
  behavior: band-offsets
  program: kube-apiserver
  description: In a /28 or /124 Service CIDR the static band swallows the whole range and dynamic allocation fails.
  report: https://github.com/kubernetes/kubernetes/pull/115322
  edits:
  - file: pkg/registry/core/service/ipallocator/ipallocator.go
    after: rangeOffset :=
    insert: |
      if prefix.Addr().BitLen()-prefix.Bits() == 4 {
        rangeOffset = int(size)
      }
- name: ip-band-from-usable-count
  behavior: band-offsets
  program: kube-apiserver
  description: The static band is computed from the usable addresses, so it is one short in CIDRs of 512 to 4096 addresses.
  edits:
  - file: pkg/registry/core/service/ipallocator/ipallocator.go
    after: rangeOffset :=
    insert: |
      if size > 256 && size < 4096 {
        rangeOffset = int(size / 16)
      }
- name: ip-band-capped-like-ports
  behavior: band-offsets
  program: kube-apiserver
  description: The static band of a large Service CIDR is capped at 128 addresses instead of 256.
  edits:
  - file: pkg/registry/core/service/ipallocator/ipallocator.go
    after: rangeOffset :=
    insert: |
      if rangeOffset > 128 {
        rangeOffset = 128
      }
- name: ipv6-band-stuck-at-minimum
  behavior: band-offsets
  program: kube-apiserver
  description: The static band of an IPv6 Service CIDR never grows beyond 16 addresses.
  edits:
  - file: pkg/registry/core/service/ipallocator/ipallocator.go
    after: rangeOffset :=
    insert: |
      if family == api.IPv6Protocol && rangeOffset > 16 {
        rangeOffset = 16
      }
- name: port-band-rounded-up
  behavior: band-offsets
  program: kube-apiserver
  description: The size of the static node port band is rounded up, making it 87 ports instead of 86 in the default range.
  edits:
  - file: pkg/registry/core/service/portallocator/allocator.go
    in: func calculateRangeOffset(
    after: offset :=
    insert: |
      if rangeSize%step != 0 {
        offset++
      }
- name: slash-64-offset-goes-negative
  behavior: upper-band-first
  program: kube-apiserver
  description: In an IPv6 /64 Service CIDR half of the dynamic addresses fall below the range instead of in its upper band.
  report: https://github.com/kubernetes/kubernetes/pull/134193
  edits:
  - file: pkg/registry/core/service/ipallocator/ipallocator.go
    after: addressBig :=
    insert: |
      if offset > math.MaxInt64 {
        addressBig.Sub(addressBig, new(big.Int).Lsh(big.NewInt(1), 64))
      }
- name: node-ports-drawn-from-whole-range
  behavior: upper-band-first
  program: kube-apiserver
  description: Dynamic node ports are drawn from the whole range and so sometimes take a port in the static band.
  report: https://github.com/kubernetes/kubernetes/pull/114418
  edits:
  - file: pkg/registry/core/service/allocator/bitmap.go
    after: subrangeMax :=
    insert: |
      if pick := rss.rand.Intn(max); allocated.Bit(pick) == 0 {
        return pick, true
      }
- name: ip-scan-wraps-into-static-band
  behavior: upper-band-first
  program: kube-apiserver
  description: A search for a free cluster IP that reaches the end of the CIDR continues in the static band although the upper band has room.
  edits:
  - file: pkg/registry/core/service/ipallocator/ipallocator.go
    after: 'iterator := '
    insert: |
      iterator = ipIterator(a.firstAddress, a.lastAddress, offset+uint64(a.rangeOffset))
- name: ipv6-never-falls-back
  behavior: upper-band-first
  program: kube-apiserver
  description: When the upper band of an IPv6 Service CIDR is full, allocation fails instead of using the static band.
  edits:
  - file: pkg/registry/core/service/ipallocator/ipallocator.go
    after: ip, err := a.allocateFromRange
    insert: |
      if err != nil && a.family == api.IPv6Protocol {
        return nil, err
      }
- name: health-port-on-update-takes-lowest
  behavior: upper-band-first
  program: kube-apiserver
  description: A health check node port that an update adds takes the lowest free port of the default range, in the static band.
  edits:
  - file: pkg/registry/core/service/storage/alloc.go
    after: case !neededHealth
    insert: |
      for p := 30000; p < 30086 && service.Spec.HealthCheckNodePort == 0; p++ {
        if nodePortOp.Allocate(p) == nil {
          service.Spec.HealthCheckNodePort = int32(p)
          return true, nil
        }
      }
- name: fallback-repeats-first-ip
  behavior: conflicts
  program: kube-apiserver
  description: Once the upper band is full, every new Service gets the first address of the CIDR even if it is taken.
  report: https://github.com/kubernetes/kubernetes/issues/109927
  edits:
  - file: pkg/registry/core/service/ipallocator/ipallocator.go
    after: a.rangeOffset != 0
    insert: |
      if e := a.createIPAddress(a.firstAddress.String(), svc, "dynamic"); e == nil || e == ErrAllocated {
        return a.firstAddress.AsSlice(), nil
      }
- name: explicit-port-unreserved-without-auto-allocation
  behavior: conflicts
  program: kube-apiserver
  description: Explicit node ports of a new LoadBalancer with allocateLoadBalancerNodePorts false are neither checked nor reserved.
  report: https://github.com/kubernetes/kubernetes/pull/103467
  edits:
  - file: pkg/registry/core/service/storage/alloc.go
    after: func initNodePorts(
    insert: |
      if !shouldAllocateNodePorts(service) {
        return nil
      }
- name: node-ports-freed-before-finalizer
  behavior: conflicts
  program: kube-apiserver
  description: The node ports of a deleted Service are freed while a finalizer still keeps the Service in place.
  report: https://github.com/kubernetes/kubernetes/pull/102955
  edits:
  - file: pkg/registry/core/service/storage/storage.go
    in: ) defaultOnRead(
    after: 'case *api.Service:'
    insert: |
      if s != nil && s.DeletionTimestamp != nil && len(s.Finalizers) > 0 {
        for _, p := range collectServiceNodePorts(s) {
          _ = r.alloc.serviceNodePorts.Release(p)
        }
      }
- name: rejected-update-frees-old-port
  behavior: conflicts
  program: kube-apiserver
  description: An update that replaces a node port and is then rejected still frees the port that the Service keeps.
  edits:
  - file: pkg/registry/core/service/portallocator/operation.go
    in: ) Rollback(
    after: errors :=
    insert: |
      for _, p := range op.releaseDeferred {
        _ = op.pa.Release(p)
      }
- name: dual-stack-upgrade-accepts-taken-ip
  behavior: conflicts
  program: kube-apiserver
  description: An update to dual-stack may name a secondary cluster IP that another Service holds.
  edits:
  - file: pkg/registry/core/service/storage/alloc.go
    after: (service, toAllocate,
    insert: |
      if want := netutils.ParseIPSloppy(service.Spec.ClusterIPs[1]); err != nil && want != nil {
        if pool := al.serviceIPAllocatorsByFamily[service.Spec.IPFamilies[1]]; pool != nil && pool.Has(want) {
          return nil, nil, nil
        }
      }
- name: load-balancer-to-cluster-ip-keeps-ports
  behavior: field-rules
  program: kube-apiserver
  description: Changing a LoadBalancer to ClusterIP does not wipe its node ports, so the update is rejected.
  report: https://github.com/kubernetes/kubernetes/pull/95196
  edits:
  - file: pkg/registry/core/service/strategy.go
    after: func sameNodePorts(
    insert: |
      if oldSvc.Spec.Type == api.ServiceTypeLoadBalancer && newSvc.Spec.Type == api.ServiceTypeClusterIP {
        return false
      }
- name: headless-load-balancer-accepted
  behavior: field-rules
  program: kube-apiserver
  description: A LoadBalancer Service with clusterIP None is accepted.
  report: https://github.com/kubernetes/kubernetes/pull/30932
  edits:
  - file: pkg/apis/core/validation/validation.go
    in: func validateService(
    after: 'case core.ServiceTypeLoadBalancer:'
    insert: |
      break
- name: load-balancer-class-removable
  behavior: field-rules
  program: kube-apiserver
  description: An update can remove loadBalancerClass from a Service that stays a LoadBalancer.
  edits:
  - file: pkg/apis/core/validation/validation.go
    after: func validateLoadBalancerClassField(
    insert: |
      if oldService != nil && service.Spec.LoadBalancerClass == nil {
        return nil
      }
- name: secondary-cluster-ip-mutable
  behavior: field-rules
  program: kube-apiserver
  description: The secondary cluster IP of a dual-stack Service can be replaced by an update.
  edits:
  - file: pkg/apis/core/validation/validation.go
    in: func validateUpgradeDowngradeClusterIPs(
    after: for i, ip
    insert: |
      if i > 0 {
        break
      }
- name: selectorless-headless-defaults-single-stack
  behavior: field-rules
  program: kube-apiserver
  description: A headless Service without a selector defaults to SingleStack instead of RequireDualStack.
  edits:
  - file: pkg/registry/core/service/storage/alloc.go
    after: requireDualStack :=
    insert: |
      requireDualStack = api.IPFamilyPolicySingleStack
- name: timeout-only-update-ignored
  behavior: session-affinity
  program: kube-proxy
  description: An update that changes only the affinity timeout does not reach the proxy rules.
  report: https://github.com/cloudnativelabs/kube-router/issues/910
  edits:
  - file: pkg/proxy/servicechangetracker.go
    after: 'change.current = '
    insert: |
      if !exists && previous != nil && current != nil && previous.Spec.SessionAffinity == current.Spec.SessionAffinity {
        compared := previous.DeepCopy()
        compared.Spec.SessionAffinityConfig = current.Spec.SessionAffinityConfig
        change.previous = sct.serviceToServiceMap(compared)
      }
- name: no-affinity-for-external-local
  behavior: session-affinity
  program: kube-proxy
  description: External traffic to a Service with externalTrafficPolicy Local has no session affinity.
  report: https://github.com/kubernetes/kubernetes/issues/55429
  edits:
  - file: pkg/proxy/iptables/proxier.go
    in: ) writeServiceToEndpointRules(
    after: range endpoints
    insert: |
      if sp, isPort := svcInfo.(*servicePortInfo); isPort && sp.ExternalPolicyLocal() && svcChain == sp.localPolicyChainName {
        break
      }
- name: timeout-wraps-at-16-bits
  behavior: session-affinity
  program: kube-proxy
  description: Affinity timeouts above 65535 seconds wrap around to shorter ones.
  report: https://github.com/antrea-io/antrea/pull/3609
  edits:
  - file: pkg/proxy/serviceport.go
    after: 'stickyMaxAgeSeconds = '
    insert: |
      stickyMaxAgeSeconds = max(1, stickyMaxAgeSeconds%65536)
- name: udp-ports-not-sticky
  behavior: session-affinity
  program: kube-proxy
  description: ClientIP affinity is not applied to UDP ports.
  edits:
  - file: pkg/proxy/serviceport.go
    after: info.externalIPs =
    insert: |
      if port.Protocol == v1.ProtocolUDP {
        info.sessionAffinityType = v1.ServiceAffinityNone
      }
- name: timeout-rounded-up-to-minutes
  behavior: session-affinity
  program: kube-proxy
  description: The affinity timeout is rounded up to whole minutes.
  edits:
  - file: pkg/proxy/serviceport.go
    after: 'stickyMaxAgeSeconds = '
    insert: |
      stickyMaxAgeSeconds = (stickyMaxAgeSeconds + 59) / 60 * 60
- name: health-check-stays-up-after-last-endpoint
  behavior: traffic-policies
  program: kube-proxy
  description: The health check node port keeps answering 200 after the last local endpoint has gone.
  report: https://github.com/kubernetes/kubernetes/issues/44311
  edits:
  - file: pkg/proxy/healthcheck/service_health.go
    after: nsn, hci :=
    insert: |
      continue
- name: external-ip-masqueraded-under-local
  behavior: traffic-policies
  program: kube-proxy
  description: Traffic to an external IP loses its source address although externalTrafficPolicy is Local.
  report: https://github.com/kubernetes/kubernetes/issues/62537
  edits:
  - file: pkg/proxy/iptables/proxier.go
    after: Insert(externalTrafficChain)
    insert: |
      for _, addr := range svcInfo.ExternalIPs() {
        natRules.Write("-A", string(externalTrafficChain), "-d", addr.String(), "-j", string(kubeMarkMasqChain))
      }
- name: internal-local-ignored-on-load-balancer
  behavior: traffic-policies
  program: kube-proxy
  description: The cluster IP of a LoadBalancer Service ignores internalTrafficPolicy Local.
  report: https://github.com/projectcalico/calico/issues/8255
  edits:
  - file: pkg/proxy/serviceport.go
    after: internalPolicyLocal :=
    insert: |
      if service.Spec.Type == v1.ServiceTypeLoadBalancer {
        internalPolicyLocal = false
      }
- name: external-local-applied-to-pods
  behavior: traffic-policies
  program: kube-proxy
  description: Pods that connect to an external address of a Service with externalTrafficPolicy Local reach only endpoints on their own node.
  report: https://github.com/projectcalico/felix/pull/3076
  edits:
  - file: pkg/proxy/iptables/proxier.go
    after: Insert(externalTrafficChain)
    insert: |
      if svcInfo.ExternalPolicyLocal() && proxier.localDetector.IsImplemented() {
        target := "RETURN"
        if hasExternalEndpoints {
          target = string(localPolicyChain)
        }
        natRules.Write("-A", string(externalTrafficChain), proxier.localDetector.IfLocal(), "-m", "addrtype", "!", "--src-type", "LOCAL", "-j", target)
      }
- name: remote-ready-blocks-local-draining
  behavior: traffic-policies
  program: kube-proxy
  description: Under a Local policy, terminating local endpoints get no traffic if another node has a ready endpoint.
  edits:
  - file: pkg/proxy/topology.go
    in: var hasLocalReadyEndpoints
    after: if ep.IsReady()
    insert: |
      hasLocalReadyEndpoints = true
