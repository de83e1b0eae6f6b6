# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: '*'
    observed: '* of *'
    step: '* clients connected every * for *; the session affinity timeout is *'
    subject: clients that moved to another backend (the implementation declares that
      the timeout is refreshed)
  check: 'proxy-affinity-timeout: resets the session affinity timeout on each connection,
    or does not, as declared'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-timeout
extends: built-in
