# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: CNAME a.example.com.
    observed: no such name
    step: the Service is created
    subject: the DNS response to CNAME s*-service-*.svc
  check: 'proxy-dns-externalname: generated: answers DNS queries correctly after each
    update of spec.externalName'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-externalname
- cases:
  - expected: CNAME a.example.com.
    observed: no such name
    step: spec.type is updated
    subject: the DNS response to CNAME s*-service-*.svc
  check: 'proxy-dns-externalname: generated: answers DNS queries correctly after each
    update of spec.type'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-externalname
- cases:
  - expected: CNAME a.example.com.
    observed: no such name
    step: the Service is created
    subject: the DNS response to CNAME s*-service-*.svc
  check: 'proxy-dns-externalname: generated: resolves the Services of public charts
    that have no cluster IP'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-externalname
- cases:
  - expected: CNAME target.*.svc.cluster.local.
    observed: no such name
    step: Services are created
    subject: the DNS response to CNAME alias-target.*.svc
  - expected: CNAME missing.*.svc.cluster.local.
    observed: no such name
    step: Services are created
    subject: the DNS response to CNAME alias-missing.*.svc
  - expected: CNAME host.example.com.
    observed: no such name
    step: Services are created
    subject: the DNS response to CNAME selecting.*.svc
  check: 'proxy-dns-externalname: returns the CNAME of an ExternalName Service with
    a selector or an in-cluster or missing target'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-externalname
- cases:
  - expected: CNAME host.example.com.
    observed: no such name
    step: the Service is created
    subject: the DNS response to CNAME alias.*.svc
  - expected: CNAME host.example.com.
    observed: no such name
    step: the Service is created
    subject: the DNS response to A alias.*.svc
  - expected: CNAME host.example.com.
    observed: no such name
    step: the Service is created
    subject: the DNS response to AAAA alias.*.svc
  check: 'proxy-dns-externalname: answers queries for a Service with a CNAME to its
    externalName while its type is ExternalName'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-externalname
extends: built-in
