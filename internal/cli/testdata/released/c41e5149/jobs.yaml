# Jobs of users, each with the exit code that this release gave it. `report baseline` of this release wrote the files in baselines/.
# With several workers, its baseline depends on which generated check shrinks a failure first, so some jobs have --parallel 1.
- name: affinity-never-expires
  command: run --seed 1 --fault affinity-never-expires --focus proxy-affinity-timeout --expectations baselines/affinity-never-expires.yaml
  exitCode: 0
- name: affinity-timeout-change-ignored
  command: run --seed 1 --fault affinity-timeout-change-ignored --focus proxy-affinity-timeout --expectations baselines/affinity-timeout-change-ignored.yaml
  exitCode: 0
- name: affinity-not-refreshed
  command: run --seed 1 --fault affinity-not-refreshed --focus proxy-affinity-timeout --expectations baselines/affinity-not-refreshed.yaml
  exitCode: 0
- name: affinity-to-lost-endpoint
  command: run --seed 1 --fault affinity-to-lost-endpoint --focus proxy-affinity-backend-lost --expectations baselines/affinity-to-lost-endpoint.yaml
  exitCode: 0
- name: affinity-timeout-capped
  command: run --seed 1 --fault affinity-timeout-capped --focus proxy-affinity-timeout-default --expectations baselines/affinity-timeout-capped.yaml
  exitCode: 0
- name: affinity-not-on-node-ports
  command: run --seed 1 --fault affinity-not-on-node-ports --focus proxy-affinity-client-ip --parallel 1 --expectations baselines/affinity-not-on-node-ports.yaml
  exitCode: 0
- name: external-local-falls-back
  command: run --seed 1 --fault external-local-falls-back --focus proxy-external-local-drops --parallel 1 --expectations baselines/external-local-falls-back.yaml
  exitCode: 0
- name: internal-local-ignored
  command: run --seed 1 --fault internal-local-ignored --focus proxy-internal-local-node-endpoints --parallel 1 --expectations baselines/internal-local-ignored.yaml
  exitCode: 0
- name: masquerade-under-local
  command: run --seed 1 --fault masquerade-under-local --focus proxy-external-local-client-address-1 --expectations baselines/masquerade-under-local.yaml
  exitCode: 0
- name: external-local-ignored
  command: run --seed 1 --fault external-local-ignored --focus proxy-external-local-node-endpoints-1 --expectations baselines/external-local-ignored.yaml
  exitCode: 0
- name: policies-tied
  command: run --seed 1 --fault policies-tied --focus proxy-policies-independent --expectations baselines/policies-tied.yaml
  exitCode: 0
- name: dns-reverse-unknown
  command: run --seed 1 --fault dns-reverse-unknown --focus proxy-dns-reverse --expectations baselines/dns-reverse-unknown.yaml
  exitCode: 0
- name: dns-headless-first-only
  command: run --seed 1 --fault dns-headless-first-only --focus proxy-dns-headless --expectations baselines/dns-headless-first-only.yaml
  exitCode: 0
- name: dns-srv-target-port
  command: run --seed 1 --fault dns-srv-target-port --focus proxy-dns-srv-port --expectations baselines/dns-srv-target-port.yaml
  exitCode: 0
- name: dns-external-name-unknown
  command: run --seed 1 --fault dns-external-name-unknown --focus proxy-dns-externalname --expectations baselines/dns-external-name-unknown.yaml
  exitCode: 0
- name: dns-headless-unready-listed
  command: run --seed 1 --fault dns-headless-unready-listed --focus proxy-dns-headless --expectations baselines/dns-headless-unready-listed.yaml
  exitCode: 0
- name: terminating-unused-under-local
  command: run --seed 1 --fault terminating-unused-under-local --focus proxy-terminating-local-used --parallel 1 --expectations baselines/terminating-unused-under-local.yaml
  exitCode: 0
- name: cluster-ip-mutable
  command: run --seed 1 --fault cluster-ip-mutable --focus api-cluster-ip-immutable --expectations baselines/cluster-ip-mutable.yaml
  exitCode: 0
- name: duplicate-accepted
  command: run --seed 1 --fault duplicate-accepted --focus alloc-duplicate-refused --expectations baselines/duplicate-accepted.yaml
  exitCode: 0
- name: lower-band-first
  command: run --seed 1 --fault lower-band-first --focus alloc-upper-band-first --expectations baselines/lower-band-first.yaml
  exitCode: 0
- name: affinity-timeout-unbounded
  command: run --seed 1 --fault affinity-timeout-unbounded --focus api-session-affinity-timeout-maximum --expectations baselines/affinity-timeout-unbounded.yaml
  exitCode: 0
- name: health-check-mutable
  command: run --seed 1 --fault health-check-mutable --focus api-health-check-node-port-immutable --expectations baselines/health-check-mutable.yaml
  exitCode: 0
- name: internal-policy-unchecked
  command: run --seed 1 --fault internal-policy-unchecked --focus api-internal-traffic-policy-values --expectations baselines/internal-policy-unchecked.yaml
  exitCode: 0
- name: health-check-port-given-up
  command: run --seed 1 --fault health-check-port-given-up --focus proxy-health-check-local-endpoints --expectations baselines/health-check-port-given-up.yaml
  exitCode: 0
- name: affinity-never-expires-quick
  command: run --seed 1 --fault affinity-never-expires --quick --expectations baselines/affinity-never-expires-quick.yaml
  exitCode: 0
- name: internal-local-falls-back-quick
  command: run --seed 1 --fault internal-local-falls-back --quick --suite proxy --expectations baselines/internal-local-falls-back-quick.yaml
  exitCode: 0
- name: symptom
  command: run --seed 1 --fault internal-local-falls-back --focus proxy-internal-local-drops-1 --expectations expectations/symptom.yaml
  exitCode: 0
- name: another-seed
  command: run --seed 2 --fault affinity-to-lost-endpoint --focus proxy-affinity-backend-lost --expectations baselines/affinity-to-lost-endpoint.yaml
  exitCode: 0
- name: bug-fixed
  command: run --seed 1 --focus proxy-dns-reverse --expectations baselines/dns-reverse-unknown.yaml
  exitCode: 0
# These must stay red.
- name: second-api-bug
  command: run --seed 1 --fault cluster-ip-mutable,duplicate-accepted --focus api-cluster-ip-immutable,alloc-duplicate-refused --expectations baselines/cluster-ip-mutable.yaml
  exitCode: 1
- name: second-traffic-bug
  command: run --seed 1 --fault external-local-ignored,internal-local-falls-back --focus proxy-external-local-node-endpoints-1,proxy-internal-local-drops-1 --expectations baselines/external-local-ignored.yaml
  exitCode: 1
- name: other-dns-bug
  command: run --seed 1 --fault dns-headless-unknown --focus proxy-dns-headless --expectations baselines/dns-headless-unready-listed.yaml
  exitCode: 1
- name: other-affinity-bug
  command: run --seed 1 --fault affinity-never-expires --focus proxy-affinity-timeout-default --expectations baselines/affinity-timeout-capped.yaml
  exitCode: 1
