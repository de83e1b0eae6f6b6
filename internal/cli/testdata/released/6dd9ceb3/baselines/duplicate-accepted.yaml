# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: api-loadbalancer-node-ports-removed
  request: create
  observed: accepted
  reason: It failed in the baseline run.
- requirement: alloc-duplicate-refused
  request: create
  observed: accepted
  also:
  - alloc-dns-address-conflict
  - alloc-example-16-static-start
  - alloc-example-24-static-start
  - alloc-service-cidr-overlap-unique
  - alloc-unique
  - alloc-upgrade-secondary-unique
  - api-type-change
  reason: It failed in the baseline run.
- requirement: alloc-concurrent-static
  observed: unexpected
  reason: It failed in the baseline run.
- requirement: alloc-concurrent-last-address
  observed: unexpected
  reason: It failed in the baseline run.
- requirement: api-prefer-dual-stack
  request: create
  field: spec.clusterIP
  observed: accepted
  also:
  - api-cluster-ip-immutable
  - api-cluster-ip-in-use
  - api-cluster-ip-to-externalname
  - api-cluster-ips-chosen
  - api-cluster-ips-secondary-immutable
  - api-dual-stack-downgrade
  - api-externalname-required
  - api-ip-families-removal-needs-single-stack
  - api-require-dual-stack
  - api-type-change-keeps-cluster-ip
  - api-update-clears-unchanged
  - api-update-refused-whole
  reason: It failed in the baseline run.
- requirement: api-type-change-holds-cluster-ip
  observed: allocated-twice
  reason: It failed in the baseline run.
- requirement: api-cluster-ip-from-externalname
  request: patch
  field: spec.clusterIP
  observed: accepted
  also: api-dual-stack-upgrade-refused
  reason: It failed in the baseline run.
- requirement: alloc-update-frees-own
  request: create
  observed: always-released-twice
  reason: It failed in the baseline run.
- requirement: alloc-history-explained
  observed: allocated-twice
  reason: It failed in the baseline run.
