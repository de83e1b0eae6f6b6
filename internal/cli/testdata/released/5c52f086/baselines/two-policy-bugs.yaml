# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
run: {seed: 1, smoke: true, suite: proxy, catalogue: 32}
deviations:
- requirement: proxy-internal-local-drops
  reason: 'Not triaged: answered-by-remote-endpoint from node, pod to clusterIP when internalTrafficPolicy: Local, localEndpoints: none'
  failures:
  - {check: proxy-external-local-node-endpoints-7, when: {endpointsChanged: true, externalIPs: set, externalTrafficPolicy: Local, hints: set, internalTrafficPolicy: Local, loadBalancerSourceRanges: set, localEndpoints: none, sessionAffinity: ClientIP, timeoutSeconds: set, trafficDistribution: set, type: LoadBalancer}, from: pod, to: clusterIP, observed: answered-by-remote-endpoint}
  - {check: proxy-external-local-node-endpoints-7, requirement: proxy-terminating-health-check-fails, when: {dualStack: true, externalIPs: set, externalTrafficPolicy: Local, terminatingEndpoints: some, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-internal-local-node-endpoints-6, when: {internalTrafficPolicy: Local, localEndpoints: none}, from: [node, pod], to: clusterIP, observed: answered-by-remote-endpoint}
  - {check: proxy-internal-local-node-endpoints-6, requirement: proxy-service-recreated, when: {internalTrafficPolicy: Local, loadBalancerSourceRanges: set, localEndpoints: none, protocol: UDP, recreated: true, type: LoadBalancer, unreadyEndpoints: some}, from: [node, pod], to: clusterIP, observed: answered-by-remote-endpoint}
- requirement: proxy-health-check-local-endpoints
  reason: 'Not triaged: http-200 to healthCheckNodePort when externalTrafficPolicy: Local, localEndpoints: none'
  failures:
  - {check: proxy-external-local-node-endpoints-7, when: {externalIPs: set, externalTrafficPolicy: Local, localEndpoints: none, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-external-local-node-endpoints-7, requirement: proxy-service-recreated, when: {externalIPs: set, externalTrafficPolicy: Local, loadBalancerSourceRanges: set, localEndpoints: none, ports: several, recreated: true, type: LoadBalancer, unreadyEndpoints: some}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-health-check-local-endpoints-2, when: {endpointsChanged: true, externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-health-check-local-endpoints-3, when: {externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-health-check-local-endpoints-4, when: {endpointSlices: several, endpointsChanged: true, externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-health-check-port-closes-1, when: {externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-health-check-port-closes-3, when: {externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-health-check-port-follows-1, when: {externalTrafficPolicy: Local, localEndpoints: none, ports: several, type: LoadBalancer}, from: external, to: healthCheckNodePort, observed: http-200}
  - {check: proxy-internal-local-node-endpoints-6, when: {externalIPs: set, externalTrafficPolicy: Local, internalTrafficPolicy: Local, ipMode: Proxy, loadBalancerSourceRanges: set, localEndpoints: none, trafficDistribution: set, type: LoadBalancer, updated: true}, from: external, to: healthCheckNodePort, observed: http-200}
