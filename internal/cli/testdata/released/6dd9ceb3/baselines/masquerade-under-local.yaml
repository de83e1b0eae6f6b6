# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: proxy-external-local-client-address
  when: {externalTrafficPolicy: Local}
  observed: wrong-source-ip
  reason: It failed in the baseline run.
