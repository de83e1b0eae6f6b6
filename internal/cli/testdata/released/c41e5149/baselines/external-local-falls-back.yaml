# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- check: 'proxy-endpoint-without-node-remote: generated: routes traffic correctly
    after each update of endpoints.nodeName'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-every-way: honors each field of a Service that uses all features at
    once'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 1'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 2'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 3'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 4'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- cases:
  - client: external
    destination: node port TCP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  - client: external
    destination: node port UDP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  - client: external
    destination: external IP TCP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  - client: external
    destination: external IP UDP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  - client: external
    destination: load balancer IP TCP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  - client: external
    destination: load balancer IP UDP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  check: 'proxy-external-local-drops: serves no external traffic on a node without
    local endpoints with externalTrafficPolicy Local'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-external-local-node-endpoints: generated: routes traffic correctly
    after each update of spec.externalTrafficPolicy'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-gap-followed: generated: serves pairs of field values that were written
    while the proxy is stopped'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-terminating-drains: sends traffic to a node''s last, terminating pod
    until it exits with externalTrafficPolicy Local'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-terminating-local-used: generated: routes traffic correctly after
    each update of endpoints.conditions.serving'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-terminating-local-used: generated: routes traffic correctly after
    each update of endpoints.conditions.terminating'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
- check: 'proxy-unready-endpoint-avoided: generated: routes traffic correctly after
    each update of endpoints.conditions.ready'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-drops
extends: built-in
