# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: api-loadbalancer-node-ports-removed
  when: {type: NodePort}
  request: create
  field: spec.ports.nodePort
  observed: http-422
  also: [api-node-port-changed, api-node-port-cleared, api-node-port-owner, api-type-change]
  blocks: alloc-update-frees-own
  reason: It failed in the baseline run.
- requirement: api-node-port-chosen
  when: {ports: several, type: NodePort}
  request: update
  field: spec.ports.nodePort
  observed: http-422
  reason: It failed in the baseline run.
