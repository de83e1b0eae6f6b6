# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - client: external
    destination: health check node port TCP
    expected: HTTP *
    observed: refused
    step: an endpoint is no longer ready
  check: 'proxy-health-check-local-endpoints: opens healthCheckNodePort after a host
    process releases the port and an endpoint changes'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-health-check-local-endpoints
extends: built-in
