# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: proxy-affinity-client-ip
  when: {sessionAffinity: ClientIP}
  from: [external, pod]
  to: nodePort
  observed: affinity-lost
  reason: It failed in the baseline run.
