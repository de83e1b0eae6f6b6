# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: PTR dual.*.svc
    observed: 'failed: the name is outside of the domain of the cluster'
    step: its name resolves
    subject: the DNS response to PTR *.in-addr.arpa.
  - expected: PTR dual.*.svc
    observed: 'failed: the name is outside of the domain of the cluster'
    step: its name resolves
    subject: the DNS response to PTR *.b.c.*.d.f.ip*.arpa.
  check: 'proxy-dns-reverse: answers PTR queries for both cluster IPs of a dual-stack
    Service'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-reverse
- cases:
  - expected: PTR app.*.svc
    observed: 'failed: the name is outside of the domain of the cluster'
    step: their names resolve
    subject: the DNS response to PTR *.in-addr.arpa.
  - expected: PTR ports.*.svc
    observed: 'failed: the name is outside of the domain of the cluster'
    step: their names resolve
    subject: the DNS response to PTR *.in-addr.arpa.
  check: 'proxy-dns-reverse: answers a PTR query for a cluster IP with the name of
    the Service that currently has it'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-dns-reverse
extends: built-in
