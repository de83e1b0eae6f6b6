# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: proxy-internal-local-drops
  when: {internalTrafficPolicy: Local, localEndpoints: none}
  from: [node, pod]
  to: clusterIP
  observed: answered-by-remote-endpoint
  reason: It failed in the baseline run.
