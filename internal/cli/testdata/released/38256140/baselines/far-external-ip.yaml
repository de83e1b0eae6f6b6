# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: proxy-external-cluster-all-endpoints
  to: externalIP
  observed: no-answer
  reason: It failed in the baseline run.
