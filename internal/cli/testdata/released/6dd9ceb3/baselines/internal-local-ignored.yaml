# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: proxy-internal-local-node-endpoints
  when: {internalTrafficPolicy: Local}
  from: [node, pod]
  to: clusterIP
  observed: answered-by-remote-endpoint
  also: proxy-internal-local-drops
  reason: It failed in the baseline run.
