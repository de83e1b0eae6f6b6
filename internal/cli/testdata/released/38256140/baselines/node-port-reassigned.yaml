# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: api-type-change
  observed: wrong-value
  also: api-node-port-kept
  reason: It failed in the baseline run.
- requirement: api-node-port-kept
  when: {ports: several, type: NodePort}
  field: spec.ports
  observed: wrong-value
  reason: It failed in the baseline run.
