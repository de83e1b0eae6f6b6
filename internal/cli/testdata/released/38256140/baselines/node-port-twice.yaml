# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: api-node-port-in-use
  when: {type: NodePort}
  request: [create, patch, update]
  observed: accepted
  also:
  - api-health-check-node-port-assigned
  - api-health-check-node-port-chosen
  - api-loadbalancer-node-ports-explicit
  - api-node-port-assigned
  - api-node-port-changed
  - api-node-port-client-error
  - api-node-port-owner
  - api-node-port-refused-whole
  - api-type-change
  - api-update-clears-unchanged
  - api-update-refused-whole
  reason: It failed in the baseline run.
