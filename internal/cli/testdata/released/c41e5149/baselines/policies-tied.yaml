# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - client: external
    destination: node port TCP
    expected: answered by each of app-*, app-*, app-*
    observed: answered
    step: two Services with opposite policies are created
  - client: external
    destination: node port UDP
    expected: answered by each of app-*, app-*, app-*
    observed: answered
    step: two Services with opposite policies are created
  - client: external
    destination: node port TCP
    expected: answered by each of app-*, app-*, app-*
    observed: dropped
    step: two Services with opposite policies are created
  - client: external
    destination: node port UDP
    expected: answered by each of app-*, app-*, app-*
    observed: dropped
    step: two Services with opposite policies are created
  - client: pod
    destination: cluster IP TCP
    expected: answered by each of app-*, app-*, app-*
    observed: answered
    step: two Services with opposite policies are created
  - client: pod
    destination: cluster IP UDP
    expected: answered by each of app-*, app-*, app-*
    observed: answered
    step: two Services with opposite policies are created
  - client: pod
    destination: cluster IP TCP
    expected: answered by each of app-*, app-*, app-*
    observed: dropped
    step: two Services with opposite policies are created
  check: 'proxy-policies-independent: applies internalTrafficPolicy and externalTrafficPolicy
    independently'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: proxy-policies-independent
extends: built-in
