# The words that the titles of bugs are made of, and the Services that each requirement is about. Nothing here is about one implementation.
# A list of Services is a list of lists of traits: a Service needs at least one trait of each inner list.

# In the order in which a title names them. A title ignores a setting that is not listed.
#   field       the heading under which `report diff` lists a change
#   with, over  the wording of a setting
#   when        the wording of a state that any Service can get into
#   impliedBy   traits that make this one redundant, if the requirement is about them or they are listed earlier
#   common      most checks have it anyway
#   unrecorded  the facts of a failure do not have it
traits:
- {trait: type=ExternalName, field: "type: ExternalName", with: "type: ExternalName"}
- {trait: clusterIP=None, field: "clusterIP: None", with: "clusterIP: None"}
- {trait: sessionAffinity=ClientIP, field: sessionAffinity, with: "sessionAffinity: ClientIP"}
- {trait: timeoutSeconds=set, field: sessionAffinity, with: a custom timeoutSeconds, common: true}
- {trait: internalTrafficPolicy=Local, field: internalTrafficPolicy, with: "internalTrafficPolicy: Local"}
- {trait: externalTrafficPolicy=Local, field: externalTrafficPolicy, with: "externalTrafficPolicy: Local"}
- {trait: trafficDistribution=PreferSameNode, field: trafficDistribution, with: "trafficDistribution: PreferSameNode", unrecorded: true}
- {trait: trafficDistribution=set, field: trafficDistribution, with: trafficDistribution, impliedBy: [trafficDistribution=PreferSameNode, hints=set]}
- {trait: hints=set, field: trafficDistribution, with: topology hints, impliedBy: [trafficDistribution=set]}
- {trait: topologyMode=set, field: the topology-mode annotation, with: the topology-mode annotation, unrecorded: true}
- {trait: loadBalancerSourceRanges=set, field: loadBalancerSourceRanges, with: loadBalancerSourceRanges}
- {trait: allocateLoadBalancerNodePorts=false, field: allocateLoadBalancerNodePorts, with: "allocateLoadBalancerNodePorts: false"}
- {trait: loadBalancerClass=set, field: loadBalancerClass, with: loadBalancerClass, unrecorded: true}
- {trait: ipMode=Proxy, field: ipMode, with: "ipMode: Proxy"}
- {trait: publishNotReadyAddresses=true, field: publishNotReadyAddresses, with: publishNotReadyAddresses}
- {trait: targetPort=name, field: targetPort, with: a named targetPort}
- {trait: appProtocol=set, field: appProtocol, with: appProtocol}
- {trait: selector=unset, field: no selector, with: no selector, unrecorded: true}
- {trait: label=headless, field: labels, with: the label service.kubernetes.io/headless, unrecorded: true}
- {trait: label=service-proxy-name, field: labels, with: the label service.kubernetes.io/service-proxy-name, unrecorded: true}
- {trait: protocol=UDP, field: "protocol: UDP", over: UDP}
- {trait: protocol=SCTP, field: "protocol: SCTP", over: SCTP}
- {trait: ipFamily=IPv6, field: ipFamilies, over: IPv6}
- {trait: dualStack=true, field: ipFamilies, with: two IP families, common: true}
- {trait: ports=several, field: ports, with: several ports, common: true}
- {trait: type=NodePort, field: nodePort, with: "type: NodePort", common: true, impliedBy: [to=nodePort]}
- trait: type=LoadBalancer
  field: "type: LoadBalancer"
  with: "type: LoadBalancer"
  common: true
  impliedBy: [to=loadBalancerIP, to=healthCheckNodePort, allocateLoadBalancerNodePorts=false, loadBalancerSourceRanges=set]
- {trait: externalIPs=set, field: externalIPs, with: externalIPs, common: true, impliedBy: [to=externalIP]}
- {trait: to=nodePort, field: nodePort}
- {trait: to=externalIP, field: externalIPs}
- {trait: to=loadBalancerIP, field: "type: LoadBalancer"}
- {trait: to=healthCheckNodePort, field: externalTrafficPolicy}
- {trait: deleted=true, when: a Service is deleted}
- {trait: recreated=true, when: a Service replaces one that was just deleted}
- {trait: terminatingEndpoints=some, when: endpoints are terminating}
- {trait: hostNetwork=true, when: the endpoint is a hostNetwork pod}
- {trait: hairpin=true, when: the client is an endpoint of the Service}
- {trait: updated=true, when: the Service is updated, common: true}
- {trait: endpointsChanged=true, when: the endpoints change, common: true}
- {trait: endpoints=none, when: the Service has no ready endpoint, common: true}
- {trait: localEndpoints=none, when: the node has no local endpoint, common: true}

# Who sees what, by the kind of wrong result. {address} is a noun, and {at} is empty unless the address matters.
results:
  no-answer: "{clients} cannot reach {address}"
  refused: "traffic from {clients}{at} is rejected instead of dropped"
  dropped: "traffic from {clients}{at} is dropped instead of rejected"
  broken-connection: "traffic from {clients}{at} is cut off or damaged"
  answered: "{clients} can wrongly reach {address}"
  answered-by-non-endpoint: "{clients} reach a pod that is not an endpoint{at}"
  answered-by-remote-endpoint: "{clients} reach pods on other nodes{at}"
  answered-by-unready-endpoint: "{clients} reach unready pods{at}"
  answered-by-terminating-endpoint: "{clients} reach terminating pods{at}"
  answered-by-wrong-endpoint: "{clients} reach the wrong endpoint{at}"
  answered-by-previous-service: "{clients} reach the Service that had the address before{at}"
  affinity-lost: "{clients} do not stay with one pod{at}"
  affinity-kept: "{clients} stay with one pod for too long{at}"
  unbalanced: "some endpoints get too little or no traffic from {clients}{at}"
  wrong-port: "{clients} reach the wrong port of a pod{at}"
  wrong-source-ip: "pods see the wrong source IP for {clients}{at}"
  wrong-value: "{clients} get a wrong response{at}"
  deleted-answered: "{address} keeps forwarding traffic"
  deleted-answered-by-non-endpoint: "{address} keeps forwarding traffic"
  health-check-no-answer: the health check node port does not answer
  health-check-answered: the health check node port still answers
  health-check-answered-by-non-endpoint: a pod answers on the health check node port
  dns-nxdomain: "{by} wrongly answers {request} queries with NXDOMAIN"
  dns-missing: "{by} omits {request} records"
  dns-unexpected: "{by} returns {request} records that should not exist"
  dns-other: "{by} returns wrong {request} records"
  field-missing: "{by} loses or does not set {field}"
  field-unexpected: "{by} sets or keeps {field} where it should be empty"
  field-wrong-value: "{by} returns the wrong {field}"
  field-allocated-twice: "{by} gives two Services the same {field}"
  field-leaked: "{by} does not release {field}"

# The Services that the requirements of a feature are about, unless an entry below says otherwise.
features:
  DualStack: [[dualStack=true]]
  ExternalIPs: [[to=externalIP]]
  ExternalName: [[type=ExternalName]]
  HeadlessService: [[clusterIP=None]]
  HealthCheckNodePort: [[externalTrafficPolicy=Local], [to=healthCheckNodePort]]
  LoadBalancer: [[to=loadBalancerIP]]
  LoadBalancerSourceRanges: [[loadBalancerSourceRanges=set]]
  NodePort: [[to=nodePort]]
  SCTP: [[protocol=SCTP]]
  SessionAffinity: [[sessionAffinity=ClientIP]]
  TrafficDistribution: [[hints=set]]
  UDP: [[protocol=UDP]]

# Each field of a requirement comes from the first entry that matches its ID and has that field.
#   services  what its statement presupposes. List no more: a Service that is left out is never warned.
#   when      the situation of its statement, for a failure in a check whose steps do not name it
#   results   replaces the wording above; "other" is for every result that means little by itself, such as a wrong endpoint.
#             An entry for no-answer also says that the requirement is only about reaching the address.
#   complete  those results also say what happened before, so a title adds no step
#   by        who does what the titles of its checks say, if not the proxy or the control plane
requirements:
- {ids: [proxy-affinity-none], services: [], results: {affinity-kept: "{clients} stay with one pod although the Service has no session affinity"}}
- ids: [proxy-affinity-timeout, proxy-affinity-timeout-default]
  complete: true
  results: {affinity-lost: "{clients} lose their pod before the timeout{at}", affinity-kept: "{clients} stay with their pod after the timeout{at}"}
- {ids: [proxy-affinity-backend-added], when: other endpoints are added or removed, results: {other: "{clients} move to another pod{at}"}}
- ids: [proxy-affinity-backend-lost]
  complete: true
  results:
    answered-by-non-endpoint: "{clients} stay with a pod that is no longer an endpoint{at}"
    answered-by-terminating-endpoint: "{clients} stay with a terminating pod{at}"
    no-answer: "{clients} get no answer once their pod is gone{at}"
- {ids: [proxy-affinity-client-ip], results: {other: "{clients} do not stay with one pod{at}"}}
- {ids: [proxy-dual-stack-affinity], services: [[sessionAffinity=ClientIP], [dualStack=true]]}
- ids: [proxy-internal-local-from-cluster]
  services: [[internalTrafficPolicy=Local], &external [to=nodePort, to=externalIP, to=loadBalancerIP]]
  results: {other: "{clients} reach only node-local endpoints{at}"}
- {ids: [proxy-internal-policy-scope], services: [[internalTrafficPolicy=Local], *external], results: {other: "{clients} reach only node-local endpoints{at}"}}
- {ids: [proxy-internal-local-*], services: [[internalTrafficPolicy=Local]]}
- ids: [proxy-external-local-from-cluster]
  services: [[externalTrafficPolicy=Local], [to=externalIP, to=loadBalancerIP]]
  results: {other: "{clients} reach only node-local endpoints{at}"}
- {ids: [proxy-external-policy-scope], results: {other: "{clients} reach only node-local endpoints at the cluster IP"}}
- {ids: [proxy-external-local-silent], complete: true, results: {refused: "a node without endpoints rejects external traffic instead of dropping it"}}
- {ids: [proxy-external-local-client-address], results: {wrong-source-ip: "the source IP of {clients} is not preserved{at}"}}
- {ids: [proxy-external-local-cluster-ip-type], services: [[externalTrafficPolicy=Local], [to=externalIP]]}
- ids: [proxy-external-local-*, proxy-external-policy-scope, proxy-every-way-local, proxy-terminating-drains, proxy-loadbalancer-local]
  services: [[externalTrafficPolicy=Local]]
- {ids: [proxy-external-cluster-all-endpoints], services: [*external]}
- {ids: [proxy-policy-keeps-external-ip], services: [[to=externalIP], &local [internalTrafficPolicy=Local, externalTrafficPolicy=Local]]}
- {ids: [proxy-dual-stack-policies], services: [*local, [dualStack=true]]}
- {ids: [proxy-policies-independent, proxy-terminating-local-used], services: [*local]}
- ids: [proxy-health-check-local-endpoints, proxy-terminating-health-check-fails]
  results: {http-200: the health check node port returns 200 instead of 503, http-503: the health check node port returns 503 instead of 200}
- ids: [proxy-health-check-per-family]
  services: [[externalTrafficPolicy=Local], [to=healthCheckNodePort], [dualStack=true]]
  complete: true
  results: {http-200: a node passes the health check of one IP family although its only endpoints are of the other}
- {ids: [proxy-health-check-response], complete: true, results: {http-200: the response to a health check has the wrong number of local endpoints}}
- {ids: [proxy-health-check-port-retried], complete: true, results: {no-answer: the health check node port does not open if another process held the port at first}}
- ids: [proxy-endpoint-port-name-matched]
  complete: true
  results: {answered-by-wrong-endpoint: "{clients} also reach endpoints whose EndpointSlice port does not have the name of the Service port"}
- {ids: [proxy-traffic-distribution-local-first], services: [[hints=set], *local]}
- ids: [proxy-traffic-distribution-same-node]
  services: &same-node [[trafficDistribution=PreferSameNode]]
  results: {other: "traffic from {clients}{at} leaves a node that has ready endpoints"}
- ids: [proxy-traffic-distribution-node-falls-back]
  services: *same-node
  when: the node has no ready endpoint
  results: {other: "traffic from {clients}{at} does not fall back to the zone"}
- ids: [proxy-traffic-distribution-same-zone, proxy-traffic-distribution-external]
  services: [[trafficDistribution=set]]
  results: {other: "traffic from {clients}{at} leaves a zone that has ready endpoints"}
- {ids: [proxy-topology-hints-used], results: {other: "traffic from {clients}{at} ignores the hints"}}
- {ids: [proxy-topology-hints-incomplete], when: an endpoint has no hint or none fits the node, results: {other: "traffic from {clients}{at} still follows the hints"}}
- {ids: [proxy-node-zone-followed], when: the zone of a node changes, results: {other: "traffic from {clients}{at} stays in the former zone"}}
- {ids: [proxy-topology-mode-*], services: [[topologyMode=set]]}
- {ids: [proxy-slice-zone-*], services: [[hints=set]]}
- ids: [proxy-loadbalancer-source-ranges, proxy-loadbalancer-source-ranges-in-cluster]
  complete: true
  results: {answered: "{clients} outside the ranges can reach {address}"}
- ids: [proxy-loadbalancer-source-ranges-external-ips]
  services: [[loadBalancerSourceRanges=set], [to=externalIP]]
  complete: true
  results: {no-answer: "the ranges also keep {clients} from {address}"}
- {ids: [proxy-loadbalancer-without-node-ports], services: [[allocateLoadBalancerNodePorts=false]]}
- {ids: [proxy-loadbalancer-ip-mode-proxy], services: [[ipMode=Proxy]]}
- {ids: [proxy-loadbalancer-class-ignored], services: [[loadBalancerClass=set]]}
- {ids: [proxy-loadbalancer-mixed-protocols], services: [[to=loadBalancerIP], [protocol=UDP]]}
- {ids: [proxy-loadbalancer-client-address-altered], services: [[to=loadBalancerIP]]}
- {ids: [proxy-loadbalancer-address-shared], when: two Services share a load balancer IP}
- {ids: [proxy-external-ip-shared], when: two Services share an external IP}
- ids: [proxy-nodeport-client-address-altered, proxy-node-port-addresses, proxy-localhost-node-ports, proxy-nftables-node-ports-primary, proxy-node-port-other-family]
  services: [[to=nodePort]]
- {ids: [proxy-start-before-node, proxy-finalizer-keeps-traffic], services: []}
- ids: [proxy-clusterip-reachable, proxy-nodeport-reachable, proxy-external-ip-reachable, proxy-external-ip-from-*, proxy-loadbalancer-reachable,
    proxy-loadbalancer-from-cluster, proxy-udp-forwarded, proxy-sctp-forwarded]
  results: {no-answer: "{clients} cannot reach {address}"}
- {ids: [proxy-headless-label], services: [[label=headless]], results: {no-answer: "a Service that has a cluster IP is not proxied"}}
- {ids: [proxy-service-proxy-name], services: [[label=service-proxy-name]]}
- {ids: [proxy-service-proxy-name, proxy-headless-not-proxied, proxy-externalname-*-prox*], results: {answered: "{address} is still proxied"}}
- {ids: [proxy-selectorless-*, proxy-outside-backends, proxy-endpoint-unusable-ignored, proxy-headless-slice-ignored], services: [[selector=unset]]}
- ids: [proxy-slice-relabeled]
  services: [[selector=unset]]
  when: an EndpointSlice is relabeled for another Service
  results: {answered-by-non-endpoint: "a Service keeps its former endpoints"}
- {ids: [proxy-endpoint-without-node-remote], services: [[selector=unset]], when: an endpoint has no nodeName}
- {ids: [proxy-ready-unset-used], when: the ready condition of an endpoint is unset}
- {ids: [proxy-condition-unset], when: the serving or terminating condition of an endpoint is unset}
- {ids: [proxy-endpoint-added], when: an endpoint is added, results: {other: "the new endpoint gets no traffic from {clients}{at}"}}
- {ids: [proxy-endpoint-removed], complete: true, results: {answered-by-non-endpoint: "{clients} still reach a removed endpoint{at}"}}
- {ids: [proxy-endpoint-slices-joined], when: the Service has several EndpointSlices}
- {ids: [proxy-services-independent], when: another Service changes}
- {ids: [proxy-equal-ports-separate], when: another Service has the same port}
- {ids: [proxy-gap-followed], when: the proxy has missed a change while it was down}
- {ids: [proxy-address-withdrawn], when: an update has removed it, results: {answered: "{address} keeps forwarding traffic"}}
- {ids: [proxy-client-address-kept], results: {wrong-source-ip: "the source IP of pods is not preserved at the cluster IP"}}
- {ids: [proxy-hairpin, proxy-hairpin-declared], complete: true, results: {other: &hairpin "a pod cannot reach itself through {address}", no-answer: *hairpin}}
- ids: [proxy-udp-flow-ends-with-service]
  complete: true
  results: {answered-by-non-endpoint: "existing UDP flows from {clients}{at} keep reaching the pods of a deleted Service"}
- {ids: [proxy-udp-flow-*], complete: true, results: {answered-by-non-endpoint: "existing UDP flows from {clients}{at} keep reaching a removed endpoint"}}
- {ids: [proxy-large-datagrams], results: {other: "fragmented datagrams are lost or damaged{at}"}}
- {ids: [proxy-packet-sizes], results: {other: "packets around the size of the MTU are lost or damaged{at}"}}
- {ids: [proxy-half-close], when: the client closes only its own direction}
- {ids: [proxy-late-segment, proxy-iptables-invalid-segment], when: a TCP segment arrives outside the window}
- {ids: [proxy-source-port-reused], when: the client reconnects from the same source port}
- {ids: [proxy-other-traffic-unaffected], results: {other: "using or changing a Service disturbs other traffic, such as a direct connection to its pod"}}
- {ids: [proxy-ports-independent, proxy-captures-protocol, proxy-many-ports], services: [[ports=several]]}
- {ids: [proxy-target-port-name*], services: [[targetPort=name]]}
- {ids: [proxy-app-protocol-forwarded, proxy-slice-app-protocol], services: [[appProtocol=set]]}
- {ids: [proxy-publish-not-ready-*], services: [[publishNotReadyAddresses=true]]}
- {ids: [proxy-dns-publish-not-ready], services: [[publishNotReadyAddresses=true], [clusterIP=None]]}
- {ids: [proxy-dns-headless*, proxy-slice-headless-label], services: [[clusterIP=None]]}
- {ids: [proxy-dns-externalname*, proxy-externalname-no-endpoints], services: [[type=ExternalName]]}
- {ids: [alloc-upper-band-first], results: {other: "{by} allocates from the lower band while the upper band has free addresses"}}
- {ids: [proxy-dns-dual-stack], services: [[dualStack=true]]}
- {ids: [proxy-dns-*], by: the cluster DNS}
- {ids: [proxy-environment-*], by: the kubelet}
- ids: [proxy-loadbalancer-created, proxy-loadbalancer-local, proxy-loadbalancer-class-*, proxy-loadbalancer-cleanup-*, proxy-loadbalancer-node-*]
  by: the load balancer controller
- {ids: [api-*, alloc-*], by: the API server}

# What a reader sees who moves to an implementation with this value from one with another. A failure of sameAs says the same.
declarations:
  affinity-scope:
    services: [[sessionAffinity=ClientIP], [ports=several]]
    values:
      port: "with sessionAffinity: ClientIP, a client can get another pod for each port"
      service: "with sessionAffinity: ClientIP, a client gets the same pod for all ports"
  affinity-timer:
    services: [[sessionAffinity=ClientIP]]
    values:
      refreshed: "with sessionAffinity: ClientIP, the timeout counts from a client's last connection, and no longer from its first"
      fixed: "with sessionAffinity: ClientIP, the timeout counts from a client's first connection, and no longer from its last"
  affinity-timeout:
    services: [[timeoutSeconds=set]]
    values: {settable: "with sessionAffinity: ClientIP, timeoutSeconds now takes effect", fixed: "with sessionAffinity: ClientIP, timeoutSeconds is ignored"}
  udp-flows:
    services: [[protocol=UDP]]
    values:
      follow: a connected UDP socket moves to another pod as soon as its endpoint is removed
      stay: a connected UDP socket stays with a removed endpoint until its pod is gone
  nodeless-endpoints:
    services: [[selector=unset], *local]
    values:
      remote: with a Local traffic policy, an endpoint without nodeName is local to no node, and no longer to every node
      local: with a Local traffic policy, an endpoint without nodeName is local to every node, and no longer to none
  proxy-health:
    services: [[to=loadBalancerIP]]
    values: {port-10256: nodes answer the health checks of load balancers on port 10256, none: "nodes no longer answer on port 10256, which many load balancers check"}
  no-endpoints:
    sameAs: proxy-no-endpoints-refused
    values:
      reject: traffic to a Service without endpoints is rejected, and no longer dropped
      drop: traffic to a Service without endpoints is dropped, and no longer rejected
  internal-local-without-endpoints:
    services: [[internalTrafficPolicy=Local]]
    values:
      reject: "with internalTrafficPolicy: Local, a node without endpoints rejects traffic, and no longer drops it"
      drop: "with internalTrafficPolicy: Local, a node without endpoints drops traffic, and no longer rejects it"
  external-local-without-endpoints:
    services: [[externalTrafficPolicy=Local]]
    sameAs: proxy-external-local-silent
    values:
      reject: "with externalTrafficPolicy: Local, a node without endpoints rejects traffic, and no longer drops it"
      drop: "with externalTrafficPolicy: Local, a node without endpoints drops traffic, and no longer rejects it"
  unused-port:
    values:
      reject: traffic to a port that the Service does not define is now rejected
      drop: traffic to a port that the Service does not define is now dropped
      network: traffic to a port that the Service does not define is now left to the network
  node-port-loopback:
    services: [[to=nodePort]]
    values: {served: node ports are now served on 127.0.0.1, not-served: node ports are no longer served on 127.0.0.1}
  hairpin:
    values:
      every-address: a pod can now reach itself through every address of its Service
      cluster-ip: a pod can now reach itself through the cluster IP of its Service, but through no other address
      not-served: a pod can no longer reach itself through its Service
  host-access:
    values: {served: nodes and hostNetwork pods can now reach cluster IPs, not-served: nodes and hostNetwork pods can no longer reach cluster IPs}
  load-balancers:
    services: [[to=loadBalancerIP]]
    values:
      service-controller: a cloud provider's service controller now provisions load balancers
      another-way: something other than a cloud provider's service controller now provisions load balancers
      none: nothing provisions load balancers any longer
