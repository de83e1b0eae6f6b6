#!/usr/bin/env bash
# Certifies a kind cluster on 10.96.0.0/12 as a vendor would certify an existing cluster, with only the shipped roles. See README.md.
set -euo pipefail
cd "$(dirname "$0")/../.."
mode=${1:-}
case $mode in
quiet) workers=2 ;;
disturbed) workers=3 ;;
*)
  echo "usage: hack/live-cluster/run.sh quiet|disturbed" >&2
  exit 64
  ;;
esac
make -s build
mkdir -p conformance-report
work=$(mktemp -d conformance-report/live-cluster.XXXXXX)
name=live-$$ bundle=${BUNDLE:-$work/bundle}
export KUBECONFIG=$work/admin.kubeconfig
flags=(--tier cluster --kubeconfig "$work/kubeconfig" --disposable)

finish() {
  jobs -p | xargs -r kill 2>/dev/null || true
  if [ -z "${KEEP:-}" ]; then kind delete cluster --name "$name"; fi
}
trap finish EXIT

create_cluster() {
  {
    printf 'kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\nnetworking: {serviceSubnet: 10.96.0.0/12}\nnodes:\n- role: control-plane\n'
    for _ in $(seq "$workers"); do echo "- role: worker"; done
  } | kind create cluster --quiet --name "$name" ${NODE_IMAGE:+--image "$NODE_IMAGE"} --config -
  if [ -n "${BASE_IMAGE:-}" ]; then
    kind load docker-image --quiet --name "$name" "$BASE_IMAGE"
    flags+=(--base-image "$BASE_IMAGE")
  fi
  kubectl wait --for=condition=Ready nodes --all --timeout=5m
  kubectl -n kube-system rollout status deployment/coredns --timeout=5m
  kubectl apply -f fixtures/rbac.yaml -f fixtures/rbac-disposable.yaml
  cp "$KUBECONFIG" "$work/kubeconfig"
  kubectl --kubeconfig "$work/kubeconfig" config set-credentials conformance --token "$(kubectl -n conformance create token conformance --duration 6h)"
  kubectl --kubeconfig "$work/kubeconfig" config set-context --current --user conformance
}

add_actors() {
  go build -o "$work/controller" ./hack/live-cluster/controller
  "$work/controller" 2>"$work/controller.log" &
  kubectl apply -f hack/live-cluster/admission.yaml
  kubectl -n kube-system get service kube-dns -o json | jq 'del(.metadata.resourceVersion, .metadata.uid)' >"$work/dns.json"
  while sleep 60; do # as addon-manager does
    kubectl -n kube-system get service kube-dns || kubectl create -f "$work/dns.json" || true
  done >"$work/addon-manager.log" 2>&1 &
}

# Closes the default host ports, and keeps the control plane from the agents in pods and in the host network.
add_firewall() {
  local node control_plane
  control_plane=$(kubectl get node "$name-control-plane" -o 'jsonpath={.status.addresses[0].address}')
  for node in $(kind get nodes --name "$name"); do
    docker exec "$node" sh -ec "
      iptables -t raw -A PREROUTING -i eth0 -s $control_plane -p tcp --syn --dport 9000:9999 -j DROP
      for protocol in tcp udp; do iptables -I INPUT -i eth0 -p \$protocol --dport 20000:29999 -m conntrack --ctstate NEW -j DROP; done"
  done
}

inventory() {
  kubectl get namespaces,services,configmaps,servicecidrs,ipaddresses --all-namespaces -o name | sort
}

# await_results SUITE N waits until the running certify has so many passes in a suite.
await_results() {
  until [ "$(grep -sc "^{\"suite\":\"$1\".*\"verdict\":\"conformant\"" "$bundle/results.partial.jsonl" || true)" -ge "$2" ] 2>/dev/null; do
    kill -0 "$certify"
    sleep 1
  done
}

create_cluster
before=$(inventory)
cat >"$work/implementation.yaml" <<EOF
organization: conformance project (not its vendor)
project: kind
version: $(kubectl version -o json | jq -r .serverVersion.gitVersion)
url: https://kind.sigs.k8s.io
contact: [https://github.com/service-conformance/conformance/issues]
profiles: [distribution]
EOF
command=(bin/conformance certify --implementation "$work/implementation.yaml" --out "$bundle" "${flags[@]}")

if [ "$mode" = disturbed ]; then
  add_actors
  add_firewall
  echo "--- with the default host ports, certify must refuse at the start"
  code=0
  "${command[@]}" || code=$?
  test "$code" = 2 -a ! -e "$bundle"
  command+=(--host-ports 9000-9999)
  "${command[@]}" &
  certify=$!
  await_results proxy 15
  echo "--- restarting the API server"
  docker exec "$name-control-plane" sh -c 'kill -KILL $(pidof kube-apiserver)'
  await_results proxy 50
  echo "--- draining a worker"
  kubectl drain "$name-worker2" --force --ignore-daemonsets --delete-emptydir-data --grace-period 5 >"$work/drain.log" 2>&1
  await_results proxy 110
  echo "--- killing the run, and resuming it"
  kill -KILL "$certify"
  wait "$certify" || true
  command+=(--resume)
fi
"${command[@]}"
bin/conformance report verify "$bundle.tar.gz"
diff <(echo "$before") <(inventory)
echo "certified, and nothing is left behind: $bundle.tar.gz"
