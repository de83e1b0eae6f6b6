# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among app-*, app-*
    observed: answered
    step: a pod leaves the Service
  check: 'proxy-affinity-backend-lost: moves only the clients pinned to a pod that
    leaves the Service but still backs another Service'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-backend-lost
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among app-*, app-*
    observed: answered
    step: a pod becomes unready
  check: 'proxy-affinity-backend-lost: moves only the clients that session affinity
    pinned to a pod when that pod becomes unready'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-backend-lost
- cases:
  - client: external
    destination: node port TCP
    expected: always answered by the same pod among app-*, app-*
    observed: dropped
    step: a pod is deleted
  check: 'proxy-affinity-backend-lost: moves only the clients that session affinity
    pinned to a pod when that pod is deleted'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-affinity-backend-lost
extends: built-in
