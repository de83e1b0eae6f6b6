# Known deviations of kube-proxy. The classes are model-labelled; only a bug waits for a fix.
deviations:
- requirement: proxy-endpoint-ready-in-one-slice
  class: undocumented
  when: {endpointSlices: several, unreadyEndpoints: some}
  observed: unbalanced
  reason: When two non-terminating endpoints have the same address, kube-proxy picks one by map iteration order. A ready endpoint may therefore get no traffic from some nodes.
  source: pkg/proxy/endpointslicecache.go (v1.37.1) lines 235-249, addEndpoints
  link: https://github.com/kubernetes/kubernetes/issues/121556
- requirement: proxy-affinity-timeout
  proxyMode: ipvs
  class: bug
  observed: affinity-kept
  reason: In IPVS mode, the kernel keeps a client's affinity as long as it tracks any of the client's connections. Tracking lasts for minutes after they close, and expiry is rechecked once a minute.
  source: net/netfilter/ipvs/ip_vs_conn.c (Linux) ip_vs_conn_expire, for a template that controls connections
  waitsFor: the removal of IPVS mode in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-external-local-drops
  proxyMode: ipvs
  intermittent: true
  class: intended
  when: {localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: In IPVS mode, a node with no local endpoints routes external traffic to endpoints on other nodes. The replies do not reach an external client.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
- requirement: proxy-external-local-silent
  proxyMode: ipvs
  class: intended
  when: {localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: In IPVS mode, a node with no local endpoints routes external traffic to endpoints on other nodes.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
- requirement: proxy-internal-local-drops
  proxyMode: ipvs
  intermittent: true
  class: bug
  when: {localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: In IPVS mode, a node with no local endpoints routes cluster IP traffic to other nodes if the Service also has an external address. The fallback is meant for externalTrafficPolicy.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of IPVS mode in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-policy-ready-backends
  check: "*: lead to ready backends only"
  proxyMode: ipvs
  intermittent: true
  class: bug
  when: {localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: In IPVS mode, a node with no local endpoints routes to other nodes even though the traffic policies are Local. The fallback is meant for externalTrafficPolicy, but it also applies to the cluster IP.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of IPVS mode in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-dual-stack-policies
  check: "*: follows its traffic policies in each family by itself"
  proxyMode: ipvs
  intermittent: true
  class: bug
  when: {localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: In IPVS mode, a node with no local endpoints routes to other nodes even though the traffic policies are Local. The fallback is meant for externalTrafficPolicy, but it also applies to the cluster IP.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of IPVS mode in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-terminating-drains
  check: "*: goes on serving its node under externalTrafficPolicy Local until it ends, without a connection lost"
  proxyMode: ipvs
  intermittent: true
  class: intended
  when: {localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: In IPVS mode, a node with no local endpoints routes to other nodes even though the traffic policies are Local. This also happens once its last Pod has terminated.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
- requirement: proxy-terminating-local-used
  check: "*: is not used under policy Local when it no longer serves"
  proxyMode: ipvs
  intermittent: true
  class: bug
  when: {localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: In IPVS mode, a node with no local endpoints routes to other nodes even though the traffic policies are Local. The fallback is meant for externalTrafficPolicy, but it also applies to the cluster IP.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of IPVS mode in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-external-local-from-cluster
  proxyMode: ipvs
  intermittent: true
  class: bug
  when: {externalTrafficPolicy: Local}
  from: [pod, node]
  observed: unbalanced
  reason: In IPVS mode, each node has one virtual server per external address, shared by all clients. As a result, externalTrafficPolicy Local also applies to in-cluster traffic.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 908 and 1017
  waitsFor: the removal of IPVS mode in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-sync-min-period-zero
  class: bug
  observed: too-high
  reason: A minSyncPeriod of 0s in the configuration file is treated as unset and defaults to 1s. Zero can only be set with --iptables-min-sync-period and no configuration file.
  source: pkg/proxy/apis/config/v1alpha1/defaults.go (v1.37.1) lines 65-67
  waitsFor: an upstream decision on whether the documentation or the code is correct
  expires: "2027-12-31"
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: leaves its backend with the last endpoint, at a node port"
  versions: ">=1.32"
  proxyMode: iptables
  class: intended
  when: {protocol: UDP, connection: reused, endpoints: none}
  observed: answered-by-non-endpoint
  reason: UDP flows through a node port keep reaching a Service's last endpoint after it is removed, until another endpoint is added.
  source: pkg/proxy/conntrack/cleanup.go (v1.37.1) lines 114-122
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: leaves its backend with the last endpoint, at a node port"
  versions: ">=1.32"
  proxyMode: nftables
  class: intended
  when: {protocol: UDP, connection: reused, endpoints: none}
  observed: answered-by-non-endpoint
  reason: UDP flows through a node port keep reaching a Service's last endpoint after it is removed, until another endpoint is added.
  source: pkg/proxy/conntrack/cleanup.go (v1.37.1) lines 114-122
- requirement: proxy-udp-flow-ends-with-service
  check: "*: ends with its Service"
  proxyMode: iptables
  versions: ">=1.32"
  class: bug
  when: {protocol: UDP, connection: reused, deleted: true}
  observed: answered-by-non-endpoint
  reason: Existing UDP flows keep reaching their endpoint after the Service is deleted, because conntrack cleanup only considers Services that still exist.
  source: pkg/proxy/conntrack/cleanup.go (v1.37.1) lines 67-72
  link: https://github.com/kubernetes/kubernetes/pull/141371
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: proxy-external-local-from-cluster
  versions: "<1.33.6"
  proxyMode: nftables
  intermittent: true
  class: bug
  when: {externalTrafficPolicy: Local, localEndpoints: none}
  from: node
  observed: no-answer
  reason: With externalTrafficPolicy Local, a node with no local endpoints drops its own traffic to the Service's external addresses. The output filter runs before the packet is redirected to another node.
  source: pkg/proxy/nftables/proxier.go (v1.31.0) lines 401, 424 and 1415-1430
- requirement: proxy-nftables-unallocated-range-added
  proxyMode: nftables
  class: bug
  observed: [refused, answered-by-non-endpoint]
  reason: kube-proxy records a new ServiceCIDR but does not program it until the next full sync. That happens hourly, or when the node's topology labels change.
  source: pkg/proxy/nftables/proxier.go (v1.37.1) lines 915-931 and 1191
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: proxy-nftables-unallocated-address-dropped
  proxyMode: nftables
  intermittent: true
  class: bug
  observed: [refused, answered-by-non-endpoint]
  reason: kube-proxy may receive the ServiceCIDRs only after its initial sync. It then does not drop this traffic until the next full sync, an hour later. This happened in 1 of 18 starts on one busy CPU.
  source: pkg/proxy/nftables/proxier.go (v1.37.1) lines 915-931 and 1191
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: proxy-udp-flow-ends-with-service
  check: "*: ends with its Service"
  proxyMode: nftables
  versions: ">=1.32"
  class: bug
  when: {protocol: UDP, connection: reused, deleted: true}
  observed: answered-by-non-endpoint
  reason: Existing UDP flows keep reaching their endpoint after the Service is deleted, because conntrack cleanup only considers Services that still exist.
  source: pkg/proxy/conntrack/cleanup.go (v1.37.1) lines 67-72
  link: https://github.com/kubernetes/kubernetes/pull/141371
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: proxy-sync-period-interference
  check: "*: of two seconds brings back within fifteen single rules that somebody deleted"
  proxyMode: iptables
  class: intended
  observed: no-answer
  reason: kube-proxy only detects flushed tables, through a missing canary chain. Individually deleted rules are restored on the next change (to anything, or to their Service, depending on the rule), or after an hour.
  source: pkg/proxy/iptables/proxier.go (v1.37.1) lines 303-308, 638-640 and 1060-1067
- requirement: proxy-sync-period-interference
  check: "*: of two seconds brings rules back within fifteen that somebody flushes again and again"
  proxyMode: iptables
  intermittent: true
  class: bug
  observed: no-answer
  reason: A second flush goes undetected if it comes after the rules are restored but before the canary chain is recreated. The outcome depends on that race.
  source: pkg/util/iptables/iptables.go (v1.37.1) lines 423-467
  waitsFor: an upstream decision on whether the documentation or the code is correct
  expires: "2027-12-31"
- requirement: proxy-sync-min-period
  check: "*: passes between two syncs, and a change does not wait for syncPeriod"
  versions: "<1.34"
  proxyMode: iptables
  intermittent: true
  class: intended
  observed: too-low
  reason: After an idle period, two syncs can run back to back because the rate limiter allows a burst of two.
  source: pkg/proxy/iptables/proxier.go (v1.33.13) lines 310-315
- requirement: proxy-sync-min-period
  check: "*: merges a hundred changes into few syncs, and loses none"
  versions: "<1.34"
  proxyMode: iptables
  intermittent: true
  class: intended
  observed: [too-low, too-high]
  reason: After an idle period, two syncs can run back to back because the rate limiter allows a burst of two.
  source: pkg/proxy/iptables/proxier.go (v1.33.13) lines 310-315
- requirement: proxy-sync-min-period-default
  versions: "<1.34"
  proxyMode: iptables
  intermittent: true
  class: intended
  observed: too-low
  reason: After an idle period, two syncs can run back to back because the rate limiter allows a burst of two.
  source: pkg/proxy/iptables/proxier.go (v1.33.13) lines 310-315
- requirement: proxy-sync-configurable
  check: "*: is that of the file on each node"
  versions: "<1.34"
  proxyMode: iptables
  intermittent: true
  class: intended
  observed: [too-low, too-high]
  reason: After an idle period, two syncs can run back to back because the rate limiter allows a burst of two.
  source: pkg/proxy/iptables/proxier.go (v1.33.13) lines 310-315
- requirement: proxy-endpoint-address-reused
  versions: "<1.36"
  intermittent: true
  class: undocumented
  when: {terminatingEndpoints: some}
  observed: unbalanced
  reason: When a running and a terminating endpoint have the same address, kube-proxy uses whichever comes first in map iteration order.
  source: pkg/proxy/endpointslicecache.go (v1.35.4) lines 235-240
- requirement: proxy-topology-hints-used
  check: "*: keep traffic with endpoints for the zone that the node had before its proxy started"
  intermittent: true
  class: bug
  when: {hints: set}
  observed: answered-by-wrong-endpoint
  reason: kube-proxy can miss the node's zone at startup, because the Node event may be processed before a handler is registered. It then ignores zone hints on that node until the label changes. This was observed under load.
  source: cmd/kube-proxy/app/server.go (v1.37.1) lines 632-633 and pkg/proxy/config/config.go lines 479-505
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-05-31"
- requirement: proxy-endpoint-without-node-remote
  check: "*: reaches itself where its endpoint names no node"
  proxyMode: nftables
  versions: ">=1.36"
  class: undocumented
  when: {hairpin: true}
  from: pod
  observed: no-answer
  reason: In nftables mode, hairpin traffic is masqueraded only if the endpoint's nodeName is the local node. A Pod cannot reach itself if nodeName is unset or names another node.
  source: pkg/proxy/nftables/proxier.go (v1.37.1) lines 1347-1358
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: that began before there was an endpoint, or goes on without one, is served when one comes"
  versions: ">=1.32 <1.37"
  proxyMode: iptables
  class: bug
  when: {protocol: UDP, connection: reused, endpoints: none}
  observed: answered-by-non-endpoint
  reason: UDP flows keep reaching a Service's last endpoint after it is removed, until another endpoint is added. Since 1.37, this only affects node ports.
  source: pkg/proxy/conntrack/cleanup.go (v1.36.3) lines 89-92
  link: https://github.com/kubernetes/kubernetes/pull/139629
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: that sends a thousand datagrams a second from one port is served when an endpoint comes, and moves to the next one"
  versions: ">=1.32 <1.37"
  proxyMode: iptables
  class: bug
  when: {protocol: UDP, connection: reused, endpoints: none}
  observed: answered-by-non-endpoint
  reason: UDP flows keep reaching a Service's last endpoint after it is removed, until another endpoint is added. Since 1.37, this only affects node ports.
  source: pkg/proxy/conntrack/cleanup.go (v1.36.3) lines 89-92
  link: https://github.com/kubernetes/kubernetes/pull/139629
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: that began before there was an endpoint, or goes on without one, is served when one comes"
  versions: ">=1.32 <1.37"
  proxyMode: nftables
  class: bug
  when: {protocol: UDP, connection: reused, endpoints: none}
  observed: answered-by-non-endpoint
  reason: UDP flows keep reaching a Service's last endpoint after it is removed, until another endpoint is added. Since 1.37, this only affects node ports.
  source: pkg/proxy/conntrack/cleanup.go (v1.36.3) lines 89-92
  link: https://github.com/kubernetes/kubernetes/pull/139629
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: that sends a thousand datagrams a second from one port is served when an endpoint comes, and moves to the next one"
  versions: ">=1.32 <1.37"
  proxyMode: nftables
  class: bug
  when: {protocol: UDP, connection: reused, endpoints: none}
  observed: answered-by-non-endpoint
  reason: UDP flows keep reaching a Service's last endpoint after it is removed, until another endpoint is added. Since 1.37, this only affects node ports.
  source: pkg/proxy/conntrack/cleanup.go (v1.36.3) lines 89-92
  link: https://github.com/kubernetes/kubernetes/pull/139629
- requirement: proxy-headless-label
  versions: "<1.36"
  class: bug
  observed: no-answer
  reason: kube-proxy watches Services and EndpointSlices with the same selector, which excludes objects that have the headless label.
  source: cmd/kube-proxy/app/server.go (v1.35.4) lines 568-572
- requirement: proxy-endpoint-unusable-ignored
  versions: "<1.31"
  class: bug
  observed: crash
  reason: kube-proxy panics on an EndpointSlice with several ports if one of them has no port number, because it dereferences the number to sort the ports.
  source: pkg/proxy/endpointslicecache.go (v1.30.3) lines 411-413, byPort.Less
  link: https://github.com/kubernetes/kubernetes/pull/124626
- requirement: proxy-slice-relabeled
  class: bug
  when: {endpointsChanged: true}
  observed: [answered-by-non-endpoint, http-200]
  reason: kube-proxy files an updated EndpointSlice under the Service that its label names now, and ignores the old object. The former Service keeps the endpoints until kube-proxy restarts.
  source: pkg/proxy/iptables/proxier.go (v1.37.1) lines 489-493 and pkg/proxy/endpointslicecache.go lines 95-118, updatePending
  waitsFor: an upstream fix; review when Kubernetes 1.39 is released
  expires: "2027-12-31"
- requirement: proxy-external-ip-reachable
  proxyMode: ipvs
  intermittent: true
  class: intended
  when: {localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: In IPVS mode, a node with no local endpoints routes external traffic to endpoints on other nodes. A generated check reports that here if it saw it only on an external IP.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
- requirement: proxy-external-local-from-cluster
  proxyMode: ipvs
  intermittent: true
  class: bug
  when: {externalTrafficPolicy: Local, onlyTerminating: true}
  from: [pod, node]
  to: [externalIP, loadBalancerIP]
  observed: answered-by-terminating-endpoint
  reason: In IPVS mode, each node has one virtual server per external address, shared by all clients. With externalTrafficPolicy Local, in-cluster traffic therefore goes to the node's terminating endpoints although another node has a ready one.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 908, 1017 and 1606-1608
  waitsFor: the removal of IPVS mode in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-external-local-from-cluster
  proxyMode: ipvs
  intermittent: true
  class: bug
  when: {externalTrafficPolicy: Local, localEndpoints: none}
  from: node
  to: [externalIP, loadBalancerIP]
  observed: no-answer
  reason: In IPVS mode, a node sends to an external address with that address as the source IP. With externalTrafficPolicy Local it is not masqueraded, so the reply of an endpoint on another node never returns.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 497 and 1361-1369
  waitsFor: the removal of IPVS mode in Kubernetes 1.43
  expires: "2028-08-31"
