# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
run: {seed: 1, focus: 'api-cluster-ip-immutable: rejects a change of clusterIP to another address', catalogue: 32}
deviations:
- requirement: api-cluster-ip-immutable
  reason: 'Not triaged: accepted on patch at spec.clusterIP'
  failures:
  - {check: api-cluster-ip-immutable-1, request: patch, field: spec.clusterIP, observed: accepted}
