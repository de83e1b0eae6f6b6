# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: alloc-node-port-delete-releases
  when: {type: NodePort}
  request: create
  field: spec.ports.nodePort
  observed: http-422
  reason: It failed in the baseline run.
