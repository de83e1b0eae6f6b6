# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: s*-service-*.svc:*
    observed: s*-service-*.svc:*
    step: the Service is created
    subject: the DNS response to SRV _web._tcp.s*-service-*.svc
  check: 'proxy-dns-srv-port: generated: answers DNS queries correctly after each
    update of spec.ports.name'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-srv-port
- cases:
  - expected: s*-service-*.svc:*
    observed: s*-service-*.svc:*
    step: the Service is created
    subject: the DNS response to SRV _web._tcp.s*-service-*.svc
  check: 'proxy-dns-srv-port: generated: answers DNS queries correctly after each
    update of spec.ports.port'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-srv-port
- cases:
  - expected: s*-service-*.svc:*
    observed: s*-service-*.svc:*
    step: the Service is created
    subject: the DNS response to SRV _web._tcp.s*-service-*.svc
  check: 'proxy-dns-srv-port: generated: answers DNS queries correctly after each
    update of spec.ports.protocol'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-srv-port
- cases:
  - expected: app.*.svc:*
    observed: app.*.svc:*
    step: the Service is created
    subject: the DNS response to SRV _web._tcp.app.*.svc
  - expected: app.*.svc:*
    observed: app.*.svc:*
    step: the Service is created
    subject: the DNS response to SRV _log._udp.app.*.svc
  check: 'proxy-dns-srv-port: answers SRV queries for a Service''s named ports by
    port name and protocol'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-srv-port
extends: built-in
