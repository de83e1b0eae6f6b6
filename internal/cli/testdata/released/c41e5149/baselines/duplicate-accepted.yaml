# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: the request to be rejected (4xx)
    observed: 201, 201 Created, with clusterIP *, nodePort *
    request: POST /api/v1/namespaces/*/services
    settings: type=NodePort
    subject: the response (* is in use)
  check: 'alloc-duplicate-refused: rejects a NodePort or LoadBalancer Service that
    requests a clusterIP in use'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-duplicate-refused
- cases:
  - expected: the request to be rejected (*xx)
    observed: 201, * Created, with clusterIP *
    request: POST /api/v*/namespaces/*/services
    subject: the response (* is in use)
  check: 'alloc-duplicate-refused: rejects a clusterIP that is statically assigned
    to a Service in any namespace'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-duplicate-refused
- cases:
  - expected: the request to be rejected (4xx)
    observed: 201, 201 Created, with clusterIP *
    request: POST /api/v1/namespaces/*/services
    subject: the response (* is in use)
  check: 'alloc-duplicate-refused: rejects a clusterIP that is dynamically allocated
    to a Service in any namespace'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-duplicate-refused
extends: built-in
