# Jobs of users, each with the exit code that this release gave it. `report baseline` of this release wrote the files in baselines/.
- name: node-port-leaks
  command: run --seed 1 --fault node-port-leaks --quick --suite allocation,apischema --expectations baselines/node-port-leaks.yaml
  exitCode: 0
- name: delete-keeps-node-ports
  command: run --seed 1 --fault delete-keeps-node-ports --quick --suite allocation --expectations baselines/delete-keeps-node-ports.yaml
  exitCode: 0
- name: type-change-resets-policy
  command: run --seed 1 --fault type-change-resets-policy --quick --suite allocation --expectations baselines/type-change-resets-policy.yaml
  exitCode: 0
- name: band-offset-from-usable
  command: run --seed 1 --fault band-offset-from-usable --focus alloc-band-offset-steps --expectations baselines/band-offset-from-usable.yaml
  exitCode: 0
- name: three-bugs-in-smoke
  command: run --seed 1 --fault port-names-repeated,protocol-change-frees-node-port,affinity-not-on-node-ports --smoke --expectations baselines/three-bugs-in-smoke.yaml
  exitCode: 0
- name: affinity-never-expires
  command: run --seed 1 --fault affinity-never-expires --focus proxy-affinity-timeout:* --expectations baselines/affinity-never-expires.yaml
  exitCode: 0
- name: internal-local-falls-back
  command: run --seed 1 --fault internal-local-falls-back --focus proxy-internal-local-drops:* --expectations baselines/internal-local-falls-back.yaml
  exitCode: 0
- name: bug-fixed
  command: run --seed 1 --focus proxy-internal-local-drops:* --expectations baselines/internal-local-falls-back.yaml
  exitCode: 0
# This must stay red.
- name: second-bug
  command: run --seed 1 --fault node-port-leaks,duplicate-accepted --focus api-node-port-changed:*,alloc-duplicate-refused:* --expectations baselines/node-port-leaks.yaml
  exitCode: 1
