# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: proxy-affinity-backend-lost
  when: {sessionAffinity: ClientIP}
  observed: answered-by-non-endpoint
  reason: It failed in the baseline run.
- requirement: proxy-affinity-backend-lost
  when: {sessionAffinity: ClientIP}
  to: nodePort
  observed: no-answer
  reason: It failed in the baseline run.
- requirement: proxy-affinity-backend-lost
  when: {sessionAffinity: ClientIP}
  observed: answered-by-unready-endpoint
  reason: It failed in the baseline run.
