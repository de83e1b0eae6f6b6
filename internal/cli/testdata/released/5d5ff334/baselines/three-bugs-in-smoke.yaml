# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: api-port-names-unique
  when: {ports: several}
  request: create
  field: spec.ports.name
  observed: accepted
  reason: It failed in the baseline run.
- requirement: proxy-affinity-client-ip
  when: {sessionAffinity: ClientIP}
  from: [external, pod]
  to: nodePort
  observed: affinity-lost
  reason: It failed in the baseline run.
- requirement: api-health-check-node-port-in-use
  when: {allocateLoadBalancerNodePorts: false, externalTrafficPolicy: Local, type: LoadBalancer}
  request: create
  observed: accepted
  reason: It failed in the baseline run.
