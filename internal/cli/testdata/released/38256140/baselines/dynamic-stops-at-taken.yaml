# Known bugs, for --expectations. Replace each reason with a link to your issue.
extends: built-in
deviations:
- requirement: alloc-lower-band-after-upper
  observed: missing
  blocks:
  - alloc-band-offset-cidr-size
  - alloc-band-offset-formula
  - alloc-band-offset-maximum
  - alloc-band-offset-minimum
  - alloc-band-offset-steps
  - alloc-dynamic-free
  - alloc-dynamic-not-network-or-broadcast
  - alloc-lower-band-after-upper
  - alloc-unique
  reason: It failed in the baseline run.
- requirement: alloc-upper-band-first
  request: create
  observed: http-500
  also: [alloc-dynamic-in-range, alloc-dynamic-random]
  blocks: alloc-upper-band-first
  reason: It failed in the baseline run.
- requirement: alloc-delete-releases
  request: create
  observed: http-500
  reason: It failed in the baseline run.
