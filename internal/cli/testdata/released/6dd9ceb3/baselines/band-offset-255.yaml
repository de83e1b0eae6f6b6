# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations:
- requirement: alloc-band-offset-formula
  observed: wrong-value
  also: alloc-band-offset-maximum
  reason: It failed in the baseline run.
