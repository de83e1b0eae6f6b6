# Jobs of users, each with the exit code that this release gave it. `report baseline` of this release wrote the files in baselines/.
- name: lower-band-first
  command: run --seed 1 --fault lower-band-first --quick --suite allocation,apischema --expectations baselines/lower-band-first.yaml
  exitCode: 0
- name: duplicate-accepted
  command: run --seed 1 --fault duplicate-accepted --suite allocation,apischema --quick --expectations baselines/duplicate-accepted.yaml
  exitCode: 0
- name: node-port-twice
  command: run --seed 1 --fault node-port-twice --suite apischema --expectations baselines/node-port-twice.yaml
  exitCode: 0
- name: node-port-leaks
  command: run --seed 1 --fault node-port-leaks --suite allocation,apischema --quick --expectations baselines/node-port-leaks.yaml
  exitCode: 0
- name: node-port-reassigned
  command: run --seed 1 --fault node-port-reassigned --suite apischema --expectations baselines/node-port-reassigned.yaml
  exitCode: 0
- name: type-change-leaks-node-ports
  command: run --seed 1 --fault type-change-leaks-node-ports --focus api-type-change-5 --expectations baselines/type-change-leaks-node-ports.yaml
  exitCode: 0
- name: cluster-ip-mutable
  command: run --seed 1 --fault cluster-ip-mutable --focus api-cluster-ip-immutable --expectations baselines/cluster-ip-mutable.yaml
  exitCode: 0
- name: health-check-not-reserved
  command: run --seed 1 --fault health-check-not-reserved --focus api-health-check-node-port-* --expectations baselines/health-check-not-reserved.yaml
  exitCode: 0
- name: delete-keeps-node-ports
  command: run --seed 1 --fault delete-keeps-node-ports --focus alloc-node-port-delete-releases --expectations baselines/delete-keeps-node-ports.yaml
  exitCode: 0
- name: affinity-never-expires
  command: run --seed 1 --fault affinity-never-expires --focus proxy-affinity-timeout --expectations baselines/affinity-never-expires.yaml
  exitCode: 0
- name: affinity-to-lost-endpoint
  command: run --seed 1 --fault affinity-to-lost-endpoint --focus proxy-affinity-backend-lost --expectations baselines/affinity-to-lost-endpoint.yaml
  exitCode: 0
- name: affinity-not-on-node-ports
  command: run --seed 1 --fault affinity-not-on-node-ports --quick --suite proxy --expectations baselines/affinity-not-on-node-ports.yaml
  exitCode: 0
- name: internal-local-falls-back
  command: run --seed 1 --fault internal-local-falls-back --quick --suite proxy --expectations baselines/internal-local-falls-back.yaml
  exitCode: 0
- name: external-local-ignored
  command: run --seed 1 --fault external-local-ignored --focus proxy-external-local-node-endpoints --expectations baselines/external-local-ignored.yaml
  exitCode: 0
- name: masquerade-under-local
  command: run --seed 1 --fault masquerade-under-local --focus proxy-external-local-client-address-1 --expectations baselines/masquerade-under-local.yaml
  exitCode: 0
- name: dns-headless-unready-listed
  command: run --seed 1 --fault dns-headless-unready-listed --focus proxy-dns-headless --expectations baselines/dns-headless-unready-listed.yaml
  exitCode: 0
- name: another-seed
  command: run --seed 2 --fault node-port-twice --focus api-node-port-* --expectations baselines/node-port-twice.yaml
  exitCode: 0
- name: bug-fixed
  command: run --seed 1 --focus proxy-dns-headless --expectations baselines/dns-headless-unready-listed.yaml
  exitCode: 0
# These must stay red.
- name: second-api-bug
  command: run --seed 1 --fault node-port-twice,duplicate-accepted --focus api-node-port-in-use,alloc-duplicate-refused --expectations baselines/node-port-twice.yaml
  exitCode: 1
- name: second-traffic-bug
  command: run --seed 1 --fault external-local-ignored,internal-local-falls-back --focus proxy-external-local-node-endpoints-1,proxy-internal-local-drops-1 --expectations baselines/external-local-ignored.yaml
  exitCode: 1
- name: other-dns-bug
  command: run --seed 1 --fault dns-headless-unknown --focus proxy-dns-headless --expectations baselines/dns-headless-unready-listed.yaml
  exitCode: 1
- name: dual-stack-ignored
  command: run --seed 1 --parallel 1 --fault dual-stack-ignored --focus proxy-*all?features*,proxy-large-streams:*,proxy-gap-followed-6 --expectations baselines/dual-stack-ignored.yaml
  exitCode: 0
- name: far-external-ip
  command: run --seed 1 --parallel 1 --fault far-external-ip --focus proxy-external-cluster-all-endpoints:* --expectations baselines/far-external-ip.yaml
  exitCode: 0
# A check now names another requirement for the same response. Any other response under that requirement is a new bug.
- name: dynamic-stops-at-taken
  command: run --seed 1 --parallel 1 --slow=false --fault dynamic-stops-at-taken --focus alloc-upper-band-first --expectations baselines/dynamic-stops-at-taken.yaml
  exitCode: 0
- name: other-rejection-in-a-sample
  command: run --seed 1 --parallel 1 --slow=false --fault dynamic-missing --focus alloc-dynamic-random:* --expectations baselines/dynamic-stops-at-taken.yaml
  exitCode: 1
# The release named the order of the bands or their offset, depending on which response came first.
- name: band-offset-no-maximum
  command: run --seed 1 --fault band-offset-no-maximum --focus alloc-band-offset-maximum --expectations baselines/band-offset-no-maximum.yaml
  exitCode: 0
