# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: proxy-internal-local-drops
  when: {internalTrafficPolicy: Local, localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: It failed in the baseline run.
