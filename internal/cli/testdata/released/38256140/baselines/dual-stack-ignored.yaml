# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: proxy-selectorless-slices-used
  when: {dualStack: true, ports: several}
  from: [external, pod]
  to: [clusterIP, externalIP, loadBalancerIP, nodePort]
  observed: no-answer
  also: [proxy-every-way, proxy-gap-followed, proxy-service-proxy-name]
  reason: It failed in the baseline run.
