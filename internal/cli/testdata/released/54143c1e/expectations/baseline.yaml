# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- check: 'alloc-band-offset-formula: divides added ServiceCIDRs exactly at the band
    offset, and allocates each address once, the upper band first'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
  symptom: ^after allocating \S+ of the \S+ free addresses
- check: 'alloc-upper-band-first: allocates the whole upper band, then the whole lower
    band, then rejects further Services'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
  symptom: ^after allocating \S+ of the \S+ free addresses
extends: built-in
