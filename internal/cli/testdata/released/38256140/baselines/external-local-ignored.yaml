# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: proxy-external-local-node-endpoints
  when: {externalTrafficPolicy: Local}
  from: external
  to: [externalIP, loadBalancerIP, nodePort]
  observed: answered-by-remote-endpoint
  also: proxy-external-local-drops
  reason: It failed in the baseline run.
