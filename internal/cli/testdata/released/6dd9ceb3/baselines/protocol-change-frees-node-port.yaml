# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: api-node-port-in-use
  request: create
  observed: accepted
  also: api-health-check-node-port-in-use
  reason: It failed in the baseline run.
