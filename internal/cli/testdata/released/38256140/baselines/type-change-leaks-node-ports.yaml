# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: api-type-change
  when: {type: NodePort}
  request: create
  observed: wrong-value
  reason: It failed in the baseline run.
