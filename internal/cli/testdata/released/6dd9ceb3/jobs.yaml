# Jobs of users, each with the exit code that this release gave it. `report baseline` of this release wrote the files in baselines/.
- name: lower-band-first
  command: run --seed 1 --fault lower-band-first --quick --suite allocation --expectations baselines/lower-band-first.yaml
  exitCode: 0
- name: duplicate-accepted
  command: run --seed 1 --fault duplicate-accepted --quick --suite allocation,apischema --expectations baselines/duplicate-accepted.yaml
  exitCode: 0
- name: band-offset-255
  command: run --seed 1 --fault band-offset-255 --focus alloc-band-offset-formula-1 --expectations baselines/band-offset-255.yaml
  exitCode: 0
- name: protocol-change-frees-node-port
  command: run --seed 1 --fault protocol-change-frees-node-port --focus alloc-unique --expectations baselines/protocol-change-frees-node-port.yaml
  exitCode: 0
- name: cluster-ip-mutable
  command: run --seed 1 --fault cluster-ip-mutable --focus api-cluster-ip-immutable --expectations baselines/cluster-ip-mutable.yaml
  exitCode: 0
- name: node-port-twice
  command: run --seed 1 --fault node-port-twice --focus api-node-port-* --expectations baselines/node-port-twice.yaml
  exitCode: 0
- name: affinity-never-expires
  command: run --seed 1 --fault affinity-never-expires --focus proxy-affinity-timeout:* --expectations baselines/affinity-never-expires.yaml
  exitCode: 0
- name: internal-local-ignored
  command: run --seed 1 --fault internal-local-ignored --quick --suite proxy --expectations baselines/internal-local-ignored.yaml
  exitCode: 0
- name: cluster-ip-on-backend-nodes-only
  command: run --seed 1 --fault cluster-ip-on-backend-nodes-only --focus proxy-internal-*:* --expectations baselines/cluster-ip-on-backend-nodes-only.yaml
  exitCode: 0
- name: masquerade-under-local
  command: run --seed 1 --fault masquerade-under-local --focus proxy-external-local-client-address-1 --expectations baselines/masquerade-under-local.yaml
  exitCode: 0
- name: dns-headless-unready-listed
  command: run --seed 1 --fault dns-headless-unready-listed --focus proxy-dns-headless:* --expectations baselines/dns-headless-unready-listed.yaml
  exitCode: 0
- name: another-seed
  command: run --seed 2 --fault node-port-twice --focus api-node-port-* --expectations baselines/node-port-twice.yaml
  exitCode: 0
- name: bug-fixed
  command: run --seed 1 --focus proxy-dns-headless:* --expectations baselines/dns-headless-unready-listed.yaml
  exitCode: 0
# These must stay red.
- name: second-api-bug
  command: run --seed 1 --fault node-port-twice,duplicate-accepted --focus api-node-port-in-use:*,alloc-duplicate-refused:* --expectations baselines/node-port-twice.yaml
  exitCode: 1
- name: second-traffic-bug
  command: run --seed 1 --fault internal-local-ignored,external-local-ignored --focus proxy-external-local-node-endpoints-1,proxy-internal-local-drops-1 --expectations baselines/internal-local-ignored.yaml
  exitCode: 1
