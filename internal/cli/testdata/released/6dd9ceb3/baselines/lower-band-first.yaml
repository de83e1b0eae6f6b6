# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: alloc-upper-band-first
  observed: wrong-value
  also: [alloc-band-offset-maximum, alloc-example-24-static-end, alloc-service-cidr-own-bands, alloc-upper-band-again]
  reason: It failed in the baseline run.
- requirement: alloc-history-explained
  observed: missing
  reason: It failed in the baseline run.
