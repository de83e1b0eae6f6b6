# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- check: 'proxy-dual-stack-policies: applies Local traffic policies to each IP family
    of a dual-stack Service separately'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-drops
- cases:
  - client: pod
    destination: cluster IP TCP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  - client: pod
    destination: cluster IP UDP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  - client: node
    destination: cluster IP TCP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  - client: node
    destination: cluster IP UDP
    expected: no answer (dropped)
    observed: answered
    step: the Service is created
  check: 'proxy-internal-local-drops: serves no cluster IP traffic on a node without
    local endpoints with internalTrafficPolicy Local'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-drops
- check: 'proxy-policy-ready-backends: sends traffic only to ready endpoints with
    Cluster and Local traffic policies'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-internal-local-drops
extends: built-in
