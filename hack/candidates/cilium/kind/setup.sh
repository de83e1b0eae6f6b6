#!/usr/bin/env bash
# setup.sh CLUSTER installs Cilium in a kind cluster without a pod network or kube-proxy. It needs helm, and also works as a --kind-setup command.
#
#   CILIUM_VERSION         version of the chart (default 1.20.2)
#   CILIUM_CHART           a chart archive, directory or URL, in place of the official repository
#   CILIUM_IMAGE           the agent's image, in place of the chart's
#   CILIUM_OPERATOR_IMAGE  the same for the operator
#   CILIUM_IMAGE_ARCHIVE   a file from `docker save` to load into the nodes
#   CILIUM_VALUES          a file with further Helm values
set -euo pipefail
cluster=${1:?usage: setup.sh CLUSTER}
here=$(dirname "$0")
on() { "${KIND_EXPERIMENTAL_PROVIDER:-docker}" exec -i "$@"; }
kubectl() { on "$cluster-control-plane" kubectl --kubeconfig /etc/kubernetes/admin.conf "$@"; }

imports=()
for node in $(kubectl get nodes -o 'jsonpath={.items[*].metadata.name}'); do
  on "$node" sh -s /run/node-cgroup <"$here/../../prepare-kind-node.sh"
  if [ -n "${CILIUM_IMAGE_ARCHIVE-}" ]; then
    on "$node" ctr --namespace k8s.io images import - <"$CILIUM_IMAGE_ARCHIVE" &
    imports+=($!)
  fi
done
for pid in ${imports[@]+"${imports[@]}"}; do wait "$pid"; done

chart=(cilium --repo https://helm.cilium.io --version "${CILIUM_VERSION:-1.20.2}")
[ -z "${CILIUM_CHART-}" ] || chart=("$CILIUM_CHART")
pods=$(on "$cluster-control-plane" sed -n 's/^ *podSubnet: *//p' /kind/kubeadm.conf)
has() { if [[ $pods == *"$1"* ]]; then echo true; else echo false; fi; }
server=$(kubectl get endpointslice kubernetes -o 'jsonpath={.endpoints[0].addresses[0]}')

helm upgrade --install cilium "${chart[@]}" --kube-context "kind-$cluster" --namespace kube-system \
  --values "$here/values.yaml" ${CILIUM_VALUES:+--values "$CILIUM_VALUES"} \
  --set "ipv4.enabled=$(has .),ipv6.enabled=$(has :),k8sServiceHost=$server,k8sServicePort=6443" \
  ${CILIUM_IMAGE:+--set-string "image.override=$CILIUM_IMAGE"} \
  ${CILIUM_OPERATOR_IMAGE:+--set-string "operator.image.override=$CILIUM_OPERATOR_IMAGE"}
kubectl -n kube-system rollout status daemonset/cilium --timeout 10m

# An agent is ready before it has compiled its programs. Those of the host endpoint serve the node ports.
deadline=$((SECONDS + 600))
agents=$(kubectl -n kube-system get pods -l k8s-app=cilium -o name)
for pod in $agents; do
  until states=$(kubectl -n kube-system exec "$pod" -c cilium-agent -- timeout 60 cilium-dbg endpoint list -o 'jsonpath={[*].status.state}') &&
    [[ $states =~ ^(ready ?)+$ ]]; do
    if ((SECONDS >= deadline)); then
      echo "cilium: the endpoints of $pod are not ready after ten minutes (${states:-no answer});" \
        "see kubectl --context kind-$cluster -n kube-system logs $pod" >&2
      exit 1
    fi
    echo "waiting for the endpoints of $pod: $states"
    sleep 5
  done
done
# rollout status would fail once the Deployment, which is as old as the cluster, has passed its progress deadline.
kubectl -n kube-system wait --for=condition=Ready pod -l k8s-app=kube-dns --timeout 10m
