format: 2
extends: built-in
deviations:
- requirement: proxy-external-local-from-cluster
  from: pod
  observed: [no-answer, unbalanced]
  reason: kube-proxy has no clusterCIDR, so it treats traffic from pods as external.
