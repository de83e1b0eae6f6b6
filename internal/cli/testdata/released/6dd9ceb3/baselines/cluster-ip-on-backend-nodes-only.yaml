# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: proxy-internal-cluster-all-endpoints
  when: {afterSecondNode: true, endpointsChanged: false, ports: several, selector: set}
  from: [node, pod]
  to: clusterIP
  observed: no-answer
  reason: It failed in the baseline run.
- requirement: proxy-selectorless-slices-used
  when: {afterFirstNode: true, ports: several, servingEndpoints: one}
  from: pod
  to: clusterIP
  observed: no-answer
  also: proxy-clusterip-reachable
  reason: It failed in the baseline run.
