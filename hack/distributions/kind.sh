#!/usr/bin/env bash
# Runs a command against a kind cluster that imitates a distribution. See README.md.
#
#   hack/distributions/kind.sh NAME [COMMAND...]
set -euo pipefail
cd "$(dirname "$0")/../.."
. hack/distributions/habits.sh
habits_of "${1-}"
distribution=$1 name=like-$1
shift
[ $# -gt 0 ] || set -- bin/conformance run --tier cluster --quick --report-dir "conformance-report/$name" "${flags[@]}"
if [ -n "${KEEP-}" ]; then
  mkdir "$KEEP" # it must be new
  work=$(cd "$KEEP" && pwd)
else
  work=$(mktemp -d)
fi
export KUBECONFIG=$work/admin.kubeconfig

two_zones() {
  kubectl label node "$name-worker" topology.kubernetes.io/zone=a
  kubectl label node "$name-worker2" topology.kubernetes.io/zone=b
}

# openshift/ovn-kubernetes, go-controller/pkg/node/OCP_HACKS.go; openshift/cluster-network-operator, bindata/network/ovn-kubernetes.
reserved_ports() {
  local node
  for node in "$name"-worker{,2}; do
    docker exec "$node" sh -ec '
      for chain in OUTPUT FORWARD; do iptables -I $chain -p tcp --syn --dport 22623:22624 -j REJECT; done
      systemd-run --quiet --socket-property=ListenStream=127.0.0.1:29103 --socket-property=ListenStream=127.0.0.1:29105 sleep infinity'
  done
}

# openshift/cluster-dns-operator, assets/dns/service.yaml.
operated_dns() {
  kubectl create namespace openshift-dns
  kubectl -n kube-system get serviceaccount/coredns configmap/coredns deployment/coredns service/kube-dns -o json |
    jq '.items[] |= (.metadata = {name: (.metadata.name | sub("kube-dns"; "dns-default"))})' >"$work/dns.json"
  kubectl -n kube-system delete deployment/coredns service/kube-dns
  kubectl create clusterrolebinding openshift-dns --clusterrole system:coredns --serviceaccount openshift-dns:coredns
  kubectl -n openshift-dns create -f "$work/dns.json"
  kubectl -n openshift-dns rollout status deployment/coredns --timeout=5m
}

# awslabs/amazon-eks-ami#152.
no_cluster_cidr() {
  kubectl -n kube-system get configmap/kube-proxy -o json |
    jq '.data["config.conf"] |= sub("clusterCIDR: [^\n]*"; "clusterCIDR: \"\"")' | kubectl replace -f -
  kubectl -n kube-system rollout restart daemonset/kube-proxy
  kubectl -n kube-system rollout status daemonset/kube-proxy --timeout=5m
}

finish() {
  jobs -p | xargs -r kill || true
  if [ -n "${KEEP-}" ]; then
    echo "kept: use --kubeconfig $work/kubeconfig, and end with: kind delete cluster --name $name" >&2
  else
    kind delete cluster --quiet --name "$name"
    rm -rf "$work"
  fi
}

trap 'rm -rf "$work"' EXIT
kind create cluster --quiet --name "$name" ${NODE_IMAGE:+--image "$NODE_IMAGE"} --config - <<END
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking: {serviceSubnet: ${SERVICE_CIDR:-$cidr}}
nodes: [{role: control-plane}, {role: worker}, {role: worker}]
kubeadmConfigPatches:
- "{kind: KubeletConfiguration, maxPods: ${max_pods:-110}}"
# The rest only saves CPU time, as in internal/tier/kindcluster/tuning.go.
- "{kind: KubeletConfiguration, localStorageCapacityIsolation: false}"
- "{kind: JoinConfiguration, nodeRegistration: {kubeletExtraArgs: {housekeeping-interval: 1h}}}"
- "{kind: ClusterConfiguration, etcd: {local: {dataDir: /tmp/etcd}}, controllerManager: {extraArgs: {leader-elect: 'false'}}, scheduler: {extraArgs: {leader-elect: 'false'}}}"
- "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, apiServer: {extraEnvs: &gc [{name: GOGC, value: '300'}]}, controllerManager: {extraEnvs: *gc}, etcd: {local: {extraEnvs: *gc}}}"
containerdConfigPatches:
- |
  [plugins."io.containerd.cri.v1.runtime"]
  stats_collect_period = "1h"
  stats_retention_period = "2h"
END
trap finish EXIT
{
  [ -z "${IMAGE_ARCHIVE-}" ] || kind load image-archive --name "$name" "$IMAGE_ARCHIVE"
  kubectl wait --for=condition=Ready nodes --all --timeout=5m
  kubectl -n kube-system rollout status deployment/coredns --timeout=5m
  for setting in "${settings[@]}"; do "$setting"; done
  [ -z "${BINARIES-}" ] || hack/distributions/binaries.sh "$distribution" "$BINARIES"
} >/dev/null
imitate
status=0
KUBECONFIG=$work/kubeconfig "$@" || status=$?
audit
exit "$status"
