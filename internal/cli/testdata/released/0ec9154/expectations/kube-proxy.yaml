deviations:
- requirement: proxy-endpoint-ready-in-one-slice
  reason: Of two entries for one address that do not terminate, kube-proxy takes either, by the order of a map. So a ready endpoint may get nothing on some nodes.
  source: pkg/proxy/endpointslicecache.go (v1.37.1) lines 235-249, addEndpoints
  link: https://github.com/kubernetes/kubernetes/issues/121556
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2028-08-31"
- requirement: proxy-affinity-timeout
  check: "*: is kept from both sides"
  proxyMode: ipvs
  reason: In ipvs mode the kernel keeps a client's pod for as long as it remembers one of its connections. That is minutes beyond their end, and it looks again once a minute.
  source: net/netfilter/ipvs/ip_vs_conn.c (Linux) ip_vs_conn_expire, for a template that controls connections
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-affinity-timeout
  check: "*: of a second lets a client go, and one of a day keeps it"
  proxyMode: ipvs
  reason: In ipvs mode the kernel keeps a client's pod for as long as it remembers one of its connections. That is minutes beyond their end, and it looks again once a minute.
  source: net/netfilter/ipvs/ip_vs_conn.c (Linux) ip_vs_conn_expire, for a template that controls connections
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-external-local-drops
  check: "*: makes a node without endpoints serve no client outside, until it has one"
  proxyMode: ipvs
  reason: In ipvs mode a node without endpoints of the Service leads external traffic to those of other nodes. The replies do not reach a client outside the cluster.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-external-local-silent
  proxyMode: ipvs
  reason: In ipvs mode a node without endpoints of the Service leads external traffic to those of other nodes.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-policy-ready-backends
  check: "*: lead to ready backends only"
  proxyMode: ipvs
  reason: In ipvs mode a node without endpoints of a Service whose policies are Local leads its traffic to those of other nodes.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-dual-stack-policies
  check: "*: follows its traffic policies in each family by itself"
  proxyMode: ipvs
  reason: In ipvs mode a node without endpoints of a Service whose policies are Local leads its traffic to those of other nodes.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-terminating-drains
  check: "*: goes on serving its node under externalTrafficPolicy Local until it ends, without a connection lost"
  proxyMode: ipvs
  reason: In ipvs mode a node without endpoints of a Service whose policies are Local leads its traffic to those of other nodes. It does so too once its last pod has ended.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-terminating-local-used
  check: "*: is not used under policy Local when it no longer serves"
  proxyMode: ipvs
  reason: In ipvs mode a node without endpoints of a Service whose policies are Local leads its traffic to those of other nodes.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1610-1614, syncEndpoint
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-external-local-from-cluster
  check: "*: does not govern what pods and nodes send to external addresses"
  proxyMode: ipvs
  reason: In ipvs mode an external address has one virtual server on a node for all clients. So externalTrafficPolicy Local governs traffic from inside of the cluster too.
  source: pkg/proxy/ipvs/proxier.go (v1.37.1) lines 908 and 1017
  waitsFor: the removal of mode ipvs in Kubernetes 1.43
  expires: "2028-08-31"
- requirement: proxy-sync-min-period-zero
  reason: A minSyncPeriod of 0s in the configuration file is taken for an absent one and becomes 1s. Only the flag --iptables-min-sync-period without a configuration file sets zero.
  source: pkg/proxy/apis/config/v1alpha1/defaults.go (v1.37.1) lines 65-67
  waitsFor: a decision whether the document or the program is right
  expires: "2027-12-31"
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: leaves its backend with the last endpoint, at a node port"
  versions: ">=1.32"
  proxyMode: iptables
  reason: Flows of UDP through a node port go on to the last endpoint of a Service when it is removed, until another comes.
  source: pkg/proxy/conntrack/cleanup.go (v1.37.1) lines 114-122
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: leaves its backend with the last endpoint, at a node port"
  versions: ">=1.32"
  proxyMode: nftables
  reason: Flows of UDP through a node port go on to the last endpoint of a Service when it is removed, until another comes.
  source: pkg/proxy/conntrack/cleanup.go (v1.37.1) lines 114-122
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: proxy-udp-flow-ends-with-service
  check: "*: ends with its Service"
  proxyMode: iptables
  versions: ">=1.32"
  reason: Flows of UDP that a Service had go on to their endpoint when it is deleted. Only those of Services that exist are looked for.
  source: pkg/proxy/conntrack/cleanup.go (v1.37.1) lines 67-72
  link: https://github.com/kubernetes/kubernetes/pull/141371
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: proxy-external-local-from-cluster
  check: "*: does not govern what pods and nodes send to external addresses"
  versions: "<1.33.6"
  proxyMode: nftables
  reason: A node's own traffic to an external address of a Service whose externalTrafficPolicy is Local is dropped where the node has no endpoint. The filter on output came before the packet was led to another node.
  source: pkg/proxy/nftables/proxier.go (v1.31.0) lines 401, 424 and 1415-1430
- requirement: proxy-nftables-unallocated-range-added
  proxyMode: nftables
  reason: kube-proxy notes a ServiceCIDR that is added, and does not act upon it until the next sync of everything. That comes once an hour, or when the labels of the node's topology change.
  source: pkg/proxy/nftables/proxier.go (v1.37.1) lines 915-931 and 1191
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: proxy-nftables-unallocated-address-dropped
  proxyMode: nftables
  intermittent: true
  reason: A kube-proxy may hear of the Service ranges only after the sync with which it starts. It then does not drop until the next sync of everything, an hour later. So did 1 of 18 that were started on one busy processor.
  source: pkg/proxy/nftables/proxier.go (v1.37.1) lines 915-931 and 1191
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: proxy-udp-flow-ends-with-service
  check: "*: ends with its Service"
  proxyMode: nftables
  versions: ">=1.32"
  reason: Flows of UDP that a Service had go on to their endpoint when it is deleted. Only those of Services that exist are looked for.
  source: pkg/proxy/conntrack/cleanup.go (v1.37.1) lines 67-72
  link: https://github.com/kubernetes/kubernetes/pull/141371
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: proxy-sync-period-interference
  check: "*: of two seconds brings back within fifteen single rules that somebody deleted"
  proxyMode: iptables
  reason: Only flushed tables are noticed, by a canary chain that is gone. Single deleted rules come back with the next change of anything or of their Service, or an hour later.
  source: pkg/proxy/iptables/proxier.go (v1.37.1) lines 303-308, 638-640 and 1060-1067
  waitsFor: a decision whether the document or the program is right
  expires: "2027-12-31"
- requirement: proxy-sync-period-interference
  check: "*: of two seconds brings rules back within fifteen that somebody flushes again and again"
  proxyMode: iptables
  intermittent: true
  reason: Tables that are flushed again after a repair, before the canary chain has been put back, are never noticed. It hangs on which of the two comes first.
  source: pkg/util/iptables/iptables.go (v1.37.1) lines 423-467
  waitsFor: a decision whether the document or the program is right
  expires: "2027-12-31"
- requirement: proxy-sync-min-period
  check: "*: passes between two syncs, and a change does not wait for syncPeriod"
  versions: "<1.34"
  proxyMode: iptables
  intermittent: true
  reason: Two syncs may follow each other at once after a time without any, for the limit on their rate allows a burst of two.
  source: pkg/proxy/iptables/proxier.go (v1.33.13) lines 310-315
- requirement: proxy-sync-min-period
  check: "*: merges a hundred changes into few syncs, and loses none"
  versions: "<1.34"
  proxyMode: iptables
  intermittent: true
  reason: Two syncs may follow each other at once after a time without any, for the limit on their rate allows a burst of two.
  source: pkg/proxy/iptables/proxier.go (v1.33.13) lines 310-315
- requirement: proxy-sync-configurable
  check: "*: is that of the file on each node"
  versions: "<1.34"
  proxyMode: iptables
  intermittent: true
  reason: Two syncs may follow each other at once after a time without any, for the limit on their rate allows a burst of two.
  source: pkg/proxy/iptables/proxier.go (v1.33.13) lines 310-315
- requirement: proxy-endpoint-address-reused
  versions: "<1.36"
  intermittent: true
  reason: Of a running and a terminating endpoint with the same address the one counts that is read first, in the order of a map.
  source: pkg/proxy/endpointslicecache.go (v1.35.4) lines 235-240
- requirement: proxy-topology-hints-used
  check: "*: keep traffic with endpoints for the zone that the node had before its proxy started"
  intermittent: true
  reason: kube-proxy may miss the zone that a node has when it starts, for the node's event can be handled before a handler is registered. It then ignores hints for zones on that node until its label changes. It was seen under load.
  source: cmd/kube-proxy/app/server.go (v1.37.1) lines 632-633 and pkg/proxy/config/config.go lines 479-505
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: proxy-hairpin
  check: "*: reaches itself where its endpoint names no node"
  proxyMode: nftables
  versions: ">=1.36"
  reason: In nftables mode the client address is rewritten only if the endpoint names this node. So a pod does not reach itself if its endpoint names no node, or another one.
  source: pkg/proxy/nftables/proxier.go (v1.37.1) lines 1347-1358
  waitsFor: a fix, looked for again when Kubernetes 1.39 is out
  expires: "2027-05-31"
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: that began before there was an endpoint, or goes on without one, is served when one comes"
  versions: ">=1.32 <1.37"
  proxyMode: iptables
  reason: Flows of UDP go on to the last endpoint of a Service when it is removed, until another comes. Since 1.37 they do so at node ports alone.
  source: pkg/proxy/conntrack/cleanup.go (v1.36.3) lines 89-92
  link: https://github.com/kubernetes/kubernetes/pull/139629
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: that sends a thousand datagrams a second from one port is served when an endpoint comes, and moves to the next one"
  versions: ">=1.32 <1.37"
  proxyMode: iptables
  reason: Flows of UDP go on to the last endpoint of a Service when it is removed, until another comes. Since 1.37 they do so at node ports alone.
  source: pkg/proxy/conntrack/cleanup.go (v1.36.3) lines 89-92
  link: https://github.com/kubernetes/kubernetes/pull/139629
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: that began before there was an endpoint, or goes on without one, is served when one comes"
  versions: ">=1.32 <1.37"
  proxyMode: nftables
  reason: Flows of UDP go on to the last endpoint of a Service when it is removed, until another comes. Since 1.37 they do so at node ports alone.
  source: pkg/proxy/conntrack/cleanup.go (v1.36.3) lines 89-92
  link: https://github.com/kubernetes/kubernetes/pull/139629
- requirement: proxy-udp-flow-follows-endpoints
  check: "*: that sends a thousand datagrams a second from one port is served when an endpoint comes, and moves to the next one"
  versions: ">=1.32 <1.37"
  proxyMode: nftables
  reason: Flows of UDP go on to the last endpoint of a Service when it is removed, until another comes. Since 1.37 they do so at node ports alone.
  source: pkg/proxy/conntrack/cleanup.go (v1.36.3) lines 89-92
  link: https://github.com/kubernetes/kubernetes/pull/139629
- requirement: proxy-headless-label
  versions: "<1.36"
  reason: Services and EndpointSlices are watched by one selector, which leaves out what has the label headless.
  source: cmd/kube-proxy/app/server.go (v1.35.4) lines 568-572
