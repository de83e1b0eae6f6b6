# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: proxy-affinity-timeout
  when: {sessionAffinity: ClientIP}
  observed: affinity-kept
  reason: It failed in the baseline run.
