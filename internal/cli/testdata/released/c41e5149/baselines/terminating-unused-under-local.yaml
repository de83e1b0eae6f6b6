# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 4'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-terminating-local-used
- check: 'proxy-internal-local-node-endpoints: generated: routes traffic correctly
    after each update of spec.internalTrafficPolicy'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-terminating-local-used
- check: 'proxy-terminating-local-used: generated: routes traffic correctly after
    each update of endpoints.conditions.serving'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-terminating-local-used
- check: 'proxy-terminating-local-used: generated: routes traffic correctly after
    each update of endpoints.conditions.terminating'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-terminating-local-used
- cases:
  - client: pod
    destination: cluster IP TCP
    expected: answered by app-*
    observed: dropped
    step: Services are created with every combination of endpoint states on a node
      (draining, not ready)
  - client: external
    destination: node port UDP
    expected: answered by app-*
    observed: dropped
    step: Services are created with every combination of endpoint states on a node
      (draining, not ready)
  check: 'proxy-terminating-local-used: uses a serving, terminating endpoint with
    a Local traffic policy when the node has no ready one'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-terminating-local-used
- check: 'proxy-topology-hints-used: generated: honors endpoint conditions with each
    kind of hint'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-terminating-local-used
extends: built-in
