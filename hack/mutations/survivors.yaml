# How many mutations of each kind the proxy suite has been measured to catch. A kind that is not listed is reported, but cannot
# fail the command. Add it after a full run, together with its gaps.
baseline:
  freeze: 35
  hide: 218

# Mutations that survive, by name or glob. They count as missed. The reasons are model-labelled, and do not affect the score.
# A mutation that leaves kube-proxy's rules the same needs no entry.
gaps:
  - mutations:
      - "hide EndpointSlice metadata.labels[service.kubernetes.io/headless] when *"
      - "freeze EndpointSlice metadata.labels[service.kubernetes.io/headless]"
    reason: kube-proxy ignores an EndpointSlice with this label even if its Service has a cluster IP. No check labels such a slice.
  - mutations: ["hide EndpointSlice endpoints.conditions.terminating when endpoints.conditions.serving"]
    reason: If two endpoints have the same address, kube-proxy prefers the one that is not terminating.
  - mutations: ["freeze EndpointSlice metadata.labels[kubernetes.io/service-name]"]
    reason: kube-proxy already fails proxy-slice-relabeled, so that check cannot show a further fault.
  - mutations: ["freeze Node spec.podCIDRs", "freeze Node status.addresses"]
    reason: kube-proxy exits when either changes, to be restarted with the new value. No check changes them on a running node.
  - mutations: ["hide Node metadata.labels[topology.kubernetes.io/zone] when metadata.deletionTimestamp"]
    reason: No check tests topology hints on a node that is being deleted.
  - mutations: ["hide Node spec.taints when metadata.deletionTimestamp"]
    reason: Taints affect only /healthz, which already fails for a node that is being deleted. It counts because rules are not compared for Nodes.
