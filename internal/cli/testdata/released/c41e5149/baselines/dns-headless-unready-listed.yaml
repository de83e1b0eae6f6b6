# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: no records
    observed: '*'
    step: endpoints.conditions.ready is updated
    subject: the DNS response to A s*-service-*.svc
  check: 'proxy-dns-headless: generated: answers DNS queries correctly after each
    update of endpoints.conditions.ready'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-headless
- cases:
  - expected: '*'
    observed: '*'
    step: the Service is created
    subject: the DNS response to A app.*.svc
  check: 'proxy-dns-headless: resolves a headless Service''s name to the IPs of its
    ready pods only'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-headless
- cases:
  - expected: '*'
    observed: '*'
    step: EndpointSlices are created
    subject: the DNS response to A app.*.svc
  check: 'proxy-dns-headless: resolves a headless Service''s name to the ready endpoints
    of its manually created EndpointSlices'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-headless
extends: built-in
