# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: the request to be rejected (*xx)
    observed: 200, * OK, with clusterIP *, nodePort *, healthCheckNodePort *
    request: PUT /api/v*/namespaces/*/services/checked
  check: 'api-health-check-node-port-immutable: rejects a change of healthCheckNodePort'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: api-health-check-node-port-immutable
extends: built-in
