# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - client: external
    destination: node port TCP
    expected: answered by app-* or app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: node port UDP
    expected: answered by app-* or app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: external IP TCP
    expected: answered by app-* or app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: external IP UDP
    expected: answered by app-* or app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: load balancer IP TCP
    expected: answered by app-* or app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: load balancer IP UDP
    expected: answered by app-* or app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: node port TCP
    expected: answered by app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: node port UDP
    expected: answered by app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: external IP TCP
    expected: answered by app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: external IP UDP
    expected: answered by app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: load balancer IP TCP
    expected: answered by app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  - client: external
    destination: load balancer IP UDP
    expected: answered by app-*; the backend sees source IP *
    observed: answered
    step: the Service is created
  check: 'proxy-external-local-client-address: preserves the client source IP with
    externalTrafficPolicy Local'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-external-local-client-address
extends: built-in
