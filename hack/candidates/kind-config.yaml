# Three dual-stack nodes without a pod network or kube-proxy, for `kind create cluster --config`.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking: {ipFamily: dual, disableDefaultCNI: true, kubeProxyMode: none}
nodes:
- {role: control-plane, labels: {topology.kubernetes.io/zone: zone-a}}
- {role: worker, labels: {topology.kubernetes.io/zone: zone-a}}
- {role: worker, labels: {topology.kubernetes.io/zone: zone-b}}

# The rest only saves CPU time, as in internal/tier/kindcluster/tuning.go.
kubeadmConfigPatches:
- "{kind: KubeletConfiguration, localStorageCapacityIsolation: false}"
- "{kind: InitConfiguration, nodeRegistration: {kubeletExtraArgs: {housekeeping-interval: 1h}}}"
- "{kind: JoinConfiguration, nodeRegistration: {kubeletExtraArgs: {housekeeping-interval: 1h}}}"
- "{kind: ClusterConfiguration, etcd: {local: {dataDir: /tmp/etcd}}, controllerManager: {extraArgs: {leader-elect: 'false'}}, scheduler: {extraArgs: {leader-elect: 'false'}}}"
containerdConfigPatches:
- |
  [plugins."io.containerd.cri.v1.runtime"]
  stats_collect_period = "1h"
  stats_retention_period = "2h"
