# Known deviations, for --expectations. Remove "intermittent" from an entry to be told when it passes.
deviations:
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-band-offset-formula: divides added ServiceCIDRs exactly at the band
    offset, and allocates each address once, the upper band first'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-dynamic-random: allocates cluster IPs of a large Service CIDR at random,
    from across the upper band only'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-range-ipv4-large: assigns the last address of 10.96.0.0/12 on request
    and allocates across its upper band'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the upper band of 10.96.0.0/19, then the
    lower band, each of the expected size'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates cluster IPs only from the upper band while
    Services are repeatedly created and deleted'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the upper band of 10.96.0.0/20, then the
    lower band, each of the expected size'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the upper band of 10.96.0.0/21, then the
    lower band, each of the expected size'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the upper band of 10.96.0.0/22, then the
    lower band, each of the expected size'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the upper band of 10.96.0.0/23, then the
    lower band, each of the expected size'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the upper band of 10.96.0.0/24, then the
    lower band, each of the expected size'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the upper band of 10.96.0.0/27, then the
    lower band, each of the expected size'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the upper band of fd00:10:96::/123, then
    the lower band, each of the expected size'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
- cases:
  - expected: none in the lower band
    observed: '* in the lower band; the first was *, on create *'
    step: created * Services without a clusterIP, while the upper band had free addresses
    subject: cluster IPs allocated from */*
  check: 'alloc-upper-band-first: allocates the whole upper band, then the whole lower
    band, then rejects further Services'
  intermittent: true
  reason: It failed in the baseline run.
  requirement: alloc-upper-band-first
extends: built-in
