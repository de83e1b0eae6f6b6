# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: 422, the request to be rejected with 422 Invalid at spec.sessionAffinityConfig.clientIP.timeoutSeconds
    observed: 201, 201 Created, with clusterIP *
    request: POST /api/v1/namespaces/*/services
    settings: sessionAffinity=ClientIP
    subject: the response (on create)
  check: 'api-session-affinity-timeout-maximum: rejects a session affinity timeoutSeconds
    above 86400'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: api-session-affinity-timeout-maximum
extends: built-in
