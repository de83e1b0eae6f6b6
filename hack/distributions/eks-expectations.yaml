format: 2
extends: built-in
deviations:
- requirement: proxy-external-local-from-cluster
  when: {externalTrafficPolicy: Local}
  from: pod
  to: [externalIP, loadBalancerIP, nodePort]
  observed: [no-answer, unbalanced]
  reason: kube-proxy has no clusterCIDR, so it treats traffic from pods as external.
