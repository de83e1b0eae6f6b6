# Jobs of users, each with the exit code that this release gave it. `report baseline` of this release wrote the files in baselines/.
- name: two-policy-bugs
  command: run --seed 1 --fault internal-local-falls-back,health-check-counts-remote --smoke --suite proxy --expectations baselines/two-policy-bugs.yaml
  exitCode: 0
- name: a-third-bug
  command: run --seed 1 --fault internal-local-falls-back,health-check-counts-remote --smoke --suite proxy --fault no-affinity --expectations baselines/two-policy-bugs.yaml
  exitCode: 1
- name: cluster-ip-mutable
  command: run --seed 1 --fault cluster-ip-mutable --focus api-cluster-ip-immutable-1 --expectations baselines/cluster-ip-mutable.yaml
  exitCode: 0
