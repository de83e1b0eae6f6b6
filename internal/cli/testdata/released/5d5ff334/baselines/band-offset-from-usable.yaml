# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: alloc-upper-band-first
  observed: wrong-value
  also: [alloc-band-offset-cidr-size, alloc-band-offset-formula, alloc-band-offset-steps]
  reason: It failed in the baseline run.
