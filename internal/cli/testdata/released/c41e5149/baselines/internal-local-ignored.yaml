# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- check: 'proxy-affinity-timeout: generated: expires session affinity for pairs of
    field values'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-endpoint-without-node-remote: generated: routes traffic correctly
    after each update of endpoints.nodeName'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-every-way: honors each field of a Service that uses all features at
    once'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-drops
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 1'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 2'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-drops
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 2'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 3'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-drops
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 3'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 4'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-drops
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 4'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-every-way: generated: routes traffic correctly for pairs of field
    values, group 5'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-every-way: generated: routes traffic correctly for the Services of
    public charts'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-gap-followed: generated: serves pairs of field values that were written
    while the proxy is stopped'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-internal-local-from-cluster: does not apply internalTrafficPolicy
    Local to a pod''s traffic to node ports, external IPs and load balancer IPs'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-internal-local-node-endpoints: generated: routes traffic correctly
    after each update of spec.internalTrafficPolicy'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- cases:
  - client: pod
    destination: cluster IP TCP
    expected: answered by each of app-*, app-*
    observed: answered
    step: the Service is created
  - client: pod
    destination: cluster IP UDP
    expected: answered by each of app-*, app-*
    observed: answered
    step: the Service is created
  - client: node
    destination: cluster IP TCP
    expected: answered by each of app-*, app-*
    observed: answered
    step: the Service is created
  - client: node
    destination: cluster IP UDP
    expected: answered by each of app-*, app-*
    observed: answered
    step: the Service is created
  - client: pod
    destination: cluster IP TCP
    expected: answered by app-*
    observed: answered
    step: the Service is created
  - client: pod
    destination: cluster IP UDP
    expected: answered by app-*
    observed: answered
    step: the Service is created
  - client: node
    destination: cluster IP TCP
    expected: answered by app-*
    observed: answered
    step: the Service is created
  - client: node
    destination: cluster IP UDP
    expected: answered by app-*
    observed: answered
    step: the Service is created
  check: 'proxy-internal-local-node-endpoints: sends cluster IP traffic only to node-local
    endpoints with internalTrafficPolicy Local'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- cases:
  - client: pod
    destination: cluster IP TCP
    expected: answered by each of app-*, app-*
    observed: answered
    step: internalTrafficPolicy becomes Local
  - client: pod
    destination: cluster IP TCP
    expected: answered by app-*
    observed: answered
    step: internalTrafficPolicy becomes Local
  check: 'proxy-internal-local-node-endpoints: applies an update of internalTrafficPolicy
    from Cluster to Local and back'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-terminating-local-used: generated: routes traffic correctly after
    each update of endpoints.conditions.serving'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-terminating-local-used: generated: routes traffic correctly after
    each update of endpoints.conditions.terminating'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
- check: 'proxy-traffic-distribution-local-first: gives internalTrafficPolicy Local
    precedence over trafficDistribution'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-node-endpoints
extends: built-in
