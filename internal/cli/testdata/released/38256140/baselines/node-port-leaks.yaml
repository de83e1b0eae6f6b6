# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: api-node-port-cleared
  when: {type: NodePort}
  request: create
  field: spec.ports.nodePort
  observed: http-422
  also: [api-node-port-changed, api-node-port-owner]
  blocks: alloc-update-frees-own
  reason: It failed in the baseline run.
- requirement: api-type-change
  when: {type: NodePort}
  request: create
  observed: wrong-value
  reason: It failed in the baseline run.
- requirement: api-node-port-chosen
  when: {ports: several, type: NodePort}
  request: update
  field: spec.ports.nodePort
  observed: http-422
  reason: It failed in the baseline run.
