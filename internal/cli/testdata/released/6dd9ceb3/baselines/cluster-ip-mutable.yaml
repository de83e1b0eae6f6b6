# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: api-cluster-ip-immutable
  request: [patch, update]
  field: spec.clusterIP
  observed: accepted
  reason: It failed in the baseline run.
- requirement: api-cluster-ip-immutable
  request: [patch, update]
  field: spec.clusterIP
  observed: wrong-value
  reason: It failed in the baseline run.
