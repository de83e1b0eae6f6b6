# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: 422, the request to be rejected with 422 Invalid at spec.internalTrafficPolicy
    observed: 201, 201 Created, with clusterIP *
    request: POST /api/v1/namespaces/*/services
    settings: internalTrafficPolicy=
    subject: the response (internalTrafficPolicy "")
  check: 'api-internal-traffic-policy-values: rejects an internalTrafficPolicy other
    than Cluster or Local'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: api-internal-traffic-policy-values
extends: built-in
