# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: api-node-port-in-use
  request: [create, patch, update]
  observed: accepted
  also:
  - api-node-port-assigned
  - api-node-port-changed
  - api-node-port-client-error
  - api-node-port-owner
  - api-node-port-refused-whole
  reason: It failed in the baseline run.
