# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: api-health-check-node-port-chosen
  when: {type: NodePort}
  request: create
  observed: accepted
  reason: It failed in the baseline run.
- requirement: api-health-check-node-port-assigned
  when: {type: NodePort}
  request: create
  observed: accepted
  reason: It failed in the baseline run.
- requirement: api-health-check-node-port-in-use
  when: {externalTrafficPolicy: Local, type: LoadBalancer}
  request: create
  observed: accepted
  also: [api-health-check-node-port-client-error, api-health-check-node-port-out-of-range]
  reason: It failed in the baseline run.
