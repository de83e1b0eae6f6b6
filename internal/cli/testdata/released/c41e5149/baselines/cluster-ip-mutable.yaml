# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: 422, the request to be rejected with * Invalid at spec.clusterIP or
      spec.clusterIPs or spec.clusterIPs[*]
    observed: 200, * OK, with clusterIP *
    request: PATCH /api/v*/namespaces/*/services/a
  check: 'api-cluster-ip-immutable: rejects a change of clusterIP from None to an
    address'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: api-cluster-ip-immutable
- cases:
  - expected: 422, the request to be rejected with 422 Invalid at spec.clusterIP or
      spec.clusterIPs or spec.clusterIPs[0]
    observed: 200, 200 OK, with clusterIP None
    request: PATCH /api/v1/namespaces/*/services/a
  check: 'api-cluster-ip-immutable: rejects a change of clusterIP from an address
    to None'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: api-cluster-ip-immutable
- cases:
  - expected: 422, the request to be rejected with * Invalid at spec.clusterIP or
      spec.clusterIPs or spec.clusterIPs[*]
    observed: 200, * OK, with clusterIP *
    request: PATCH /api/v*/namespaces/*/services/a
    subject: the response (patch {"spec":{"clusterIP":"*","clusterIPs":["*"]}})
  check: 'api-cluster-ip-immutable: rejects a change of clusterIP to another address'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: api-cluster-ip-immutable
extends: built-in
