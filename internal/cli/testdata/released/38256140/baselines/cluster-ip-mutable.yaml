# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: api-cluster-ip-immutable
  request: patch
  field: spec.clusterIP
  observed: accepted
  reason: It failed in the baseline run.
