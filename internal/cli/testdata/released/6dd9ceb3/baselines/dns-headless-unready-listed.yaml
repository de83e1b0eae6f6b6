# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: proxy-dns-headless
  when: {clusterIP: None}
  request: A
  observed: wrong-value
  reason: It failed in the baseline run.
- requirement: proxy-dns-headless
  when: {clusterIP: None, endpointsChanged: true}
  request: A
  observed: unexpected
  reason: It failed in the baseline run.
