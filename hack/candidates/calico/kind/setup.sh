#!/usr/bin/env bash
# setup.sh CLUSTER installs Calico with its eBPF data plane in a dual-stack kind cluster without a pod network or kube-proxy. It needs kind and kubectl.
#
#   CALICO_VERSION        the release whose calico-bpf.yaml is downloaded (default v3.32.1)
#   CALICO_MANIFEST       a local copy of that manifest, which may name other images
#   CALICO_IMAGE_ARCHIVE  a file from `docker save` to load into the nodes
set -euo pipefail
cluster=${1:?usage: setup.sh CLUSTER}
here=$(dirname "$0")
kubectl() { command kubectl --context "kind-$cluster" "$@"; }
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

for node in $(kubectl get nodes -o 'jsonpath={.items[*].metadata.name}'); do
  "${KIND_EXPERIMENTAL_PROVIDER:-docker}" exec -i "$node" sh -s /run/calico/cgroup <"$here/../../prepare-kind-node.sh"
done
[ -z "${CALICO_IMAGE_ARCHIVE-}" ] || kind load image-archive --name "$cluster" "$CALICO_IMAGE_ARCHIVE"

manifest=${CALICO_MANIFEST:-$work/download.yaml}
[ -n "${CALICO_MANIFEST-}" ] ||
  curl -fsSL -o "$manifest" "https://raw.githubusercontent.com/projectcalico/calico/${CALICO_VERSION:-v3.32.1}/manifests/calico-bpf.yaml"
server=$(kubectl -n default get endpointslice kubernetes -o 'jsonpath={.endpoints[0].addresses[0]}')
sed -e "s/\(kubernetes_service_host:\) \"\"/\1 \"$server\"/" \
  -e 's/"type": "calico-ipam"/&, "assign_ipv4": "true", "assign_ipv6": "true"/' "$manifest" >"$work/calico.yaml"
cp "$here/kustomization.yaml" "$work"
kubectl apply --server-side --kustomize "$work"
kubectl -n kube-system rollout status daemonset/calico-node --timeout 10m
# rollout status would fail once a Deployment has passed its progress deadline, and CoreDNS is as old as the cluster.
kubectl -n kube-system wait --for=condition=Ready pod -l 'k8s-app in (calico-kube-controllers, kube-dns)' --timeout 10m
