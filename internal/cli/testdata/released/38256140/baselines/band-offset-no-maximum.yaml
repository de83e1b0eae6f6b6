# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: alloc-upper-band-first
  observed: wrong-value
  also: [alloc-band-offset-formula, alloc-band-offset-maximum]
  reason: It failed in the baseline run.
