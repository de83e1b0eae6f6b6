# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: api-spec-preserved
  when: {type: NodePort}
  request: [patch, update]
  field: spec.externalTrafficPolicy
  observed: wrong-value
  reason: It failed in the baseline run.
