# Why mutations survive the proxy suite. The explanations are model-labelled, from kube-proxy's source.
# Each entry lists names or globs, and has one of:
#   noEffect: why no client could tell the difference. These mutations do not count towards the score.
#   gap: what the suite does not test. These count as missed.
# The first entry that matches a mutation applies.
- mutations: ["hide Service * when metadata.labels[service.kubernetes.io/service-proxy-name]"]
  noEffect: kube-proxy does not watch Services with this label, so it reads none of their fields.
- mutations: ["hide EndpointSlice * when metadata.labels[service.kubernetes.io/headless]"]
  noEffect: kube-proxy does not watch EndpointSlices with this label, so it reads none of their fields.
- mutations: ["hide Service status.loadBalancer.ingress.ip when status.loadBalancer.ingress.ipMode"]
  noEffect: kube-proxy skips an ingress entry whose ipMode is Proxy, just as it skips one without an IP.
- mutations: ["hide EndpointSlice endpoints.hints.* when endpoints.conditions.ready"]
  noEffect: kube-proxy uses only the hints of ready endpoints.
- mutations: ["hide EndpointSlice endpoints.conditions.terminating when endpoints.conditions.serving"]
  noEffect: The terminating condition selects an endpoint only if that endpoint is also serving.
- mutations:
    - hide Node spec.taints when metadata.deletionTimestamp
  noEffect: Taints affect only the /healthz response, which already fails for a node that is being deleted.
- mutations:
    - "hide EndpointSlice metadata.labels[service.kubernetes.io/headless] when *"
    - "freeze EndpointSlice metadata.labels[service.kubernetes.io/headless]"
  noEffect: The label marks the EndpointSlices of headless Services, which have no address for kube-proxy to serve. Filtering by it only saves work.
- mutations: ["freeze EndpointSlice metadata.annotations[endpoints.kubernetes.io/last-change-trigger-time]"]
  noEffect: kube-proxy uses the annotation only for its latency metric, not for routing.
- mutations: ["freeze EndpointSlice metadata.labels[kubernetes.io/service-name]"]
  gap: kube-proxy already fails proxy-slice-relabeled, so that check cannot show a further fault.
- mutations: ["freeze Node spec.podCIDRs", "freeze Node status.addresses"]
  gap: kube-proxy exits when either changes, to be restarted with the new value. No check changes them on a running node.
- mutations: ["hide Node metadata.labels[topology.kubernetes.io/zone] when metadata.deletionTimestamp"]
  gap: No check tests topology hints on a node that is being deleted.
