# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: alloc-node-port-exhausted-refused
  when: {type: NodePort}
  request: create
  observed: http-500
  reason: It failed in the baseline run.
- requirement: alloc-node-port-delete-releases
  when: {type: NodePort}
  request: create
  field: spec.ports.nodePort
  observed: http-422
  also: [alloc-unique, alloc-update-frees-own]
  reason: It failed in the baseline run.
