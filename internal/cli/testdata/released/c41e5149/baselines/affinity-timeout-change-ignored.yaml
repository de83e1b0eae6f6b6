# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: none
    observed: '* of *'
    step: '* clients connected, were idle for *, and connected again; the session
      affinity timeout is *h*m*s'
    subject: clients that moved to another backend
  check: 'proxy-affinity-timeout: applies an update of sessionAffinityConfig.clientIP.timeoutSeconds'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-timeout
extends: built-in
