# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- check: 'proxy-affinity-client-ip: generated: routes traffic correctly after each
    update of spec.sessionAffinity'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among app-*, app-*, app-*
    observed: answered
    step: the Service is created
  check: 'proxy-affinity-client-ip: applies session affinity again after a Service
    loses and regains its endpoints'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among app-*, app-*, app-*
    observed: answered
    step: the Service is created
  check: 'proxy-affinity-client-ip: keeps a client on one node-local pod with session
    affinity and Local traffic policies'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among app-*, app-*, app-*
    observed: answered
    step: the Service is created
  check: 'proxy-affinity-client-ip: keeps a client on one pod for each port of a Service
    with session affinity'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among one-*, one-*, one-*
    observed: answered
    step: the first Service is created
  check: 'proxy-affinity-client-ip: keeps a client on one pod per Service when it
    uses two Services with session affinity'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among app-*, app-*, app-*
    observed: answered
    step: the Service is created
  - client: external
    destination: node port UDP
    expected: always answered by the same pod among app-*, app-*, app-*
    observed: answered
    step: the Service is created
  check: 'proxy-affinity-client-ip: keeps each client on one pod with sessionAffinity
    ClientIP, via the cluster IP and node ports'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among app-*, app-*, app-*
    observed: answered
    step: the Service is created
  check: 'proxy-affinity-client-ip: preserves session affinity when the Service gains
    a label or port, or another Service is created'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- check: 'proxy-backend-change-transparent: generated: routes traffic correctly after
    each update of endpoints.addresses'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- check: 'proxy-every-way: honors each field of a Service that uses all features at
    once'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 1'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 5'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- check: 'proxy-gap-followed: generated: serves pairs of field values that were written
    while the proxy is stopped'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
- check: 'proxy-unready-endpoint-avoided: generated: routes traffic correctly after
    each update of endpoints.conditions.ready'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-client-ip
extends: built-in
