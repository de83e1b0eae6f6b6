# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- check: 'proxy-affinity-timeout: generated: expires session affinity for pairs of
    field values'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-timeout
- cases:
  - expected: at least *
    observed: '* of *'
    step: '* clients connected, were idle for *, and connected again; the session
      affinity timeout is *'
    subject: clients that moved to another backend
  check: 'proxy-affinity-timeout: applies an update of sessionAffinityConfig.clientIP.timeoutSeconds'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-timeout
- cases:
  - expected: at least *
    observed: '* of *'
    step: '* clients connected, were idle for *, and connected again; the session
      affinity timeout is *'
    subject: clients that moved to another backend
  check: 'proxy-affinity-timeout: keeps an idle client''s session affinity until timeoutSeconds
    and expires it afterwards'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-timeout
- cases:
  - expected: at least *
    observed: '* of *'
    step: '* clients connected, were idle for *, and connected again; the session
      affinity timeout is *'
    subject: clients that moved to another backend
  check: 'proxy-affinity-timeout: expires session affinity with a timeoutSeconds of
    1 and keeps it with one of 86400'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-timeout
extends: built-in
