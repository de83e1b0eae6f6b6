#!/usr/bin/env bash
# Replaces kube-apiserver and kube-proxy in a cluster that kind.sh has created.
#
#   hack/distributions/binaries.sh NAME [DIRECTORY]
#
# DIRECTORY has static Linux binaries. A component that it lacks goes back to the binary of the node image.
set -euo pipefail
cluster=like-${1:?name the imitation, such as platforms} directory=${2-}
plane=$cluster-control-plane store=/var/lib/own-binaries
if [ -n "$directory" ] && [ ! -f "$directory/kube-apiserver" ] && [ ! -f "$directory/kube-proxy" ]; then
  echo "$directory has neither kube-apiserver nor kube-proxy; omit it to restore those of the node image" >&2
  exit 64
fi
nodes=$(kind get nodes --name "$cluster")
[ -n "$nodes" ] || { echo "there is no kind cluster $cluster; create it with KEEP=DIRECTORY hack/distributions/kind.sh $1" >&2 && exit 64; }

admin() { docker exec "$plane" kubectl --kubeconfig /etc/kubernetes/admin.conf "$@"; }

await() { # COMMAND...
  local deadline=$((SECONDS + 300))
  until "$@" &>/dev/null; do
    ((SECONDS < deadline)) || { echo "timed out: $*" >&2 && exit 2; }
    sleep 1
  done
}

# running NODE COMPONENT prints the digest of the component's process. A higher process ID is a child that is about to run iptables.
running() {
  docker exec "$1" sh -ec 'pid=$(pidof "$1" | tr " " "\n" | sort -n | head -n 1)
    sum=$(sha256sum "/proc/$pid/exe")
    printf %.64s "$sum"' sh "$2"
}
runs() { [ "$(running "$1" "$2")" = "$3" ]; } # NODE COMPONENT DIGEST

# prepare COMPONENT NODE... copies the binary to the nodes. It sets its digest, and the patch for a pod spec that mounts it.
prepare() {
  local component=$1 file=$directory/$1 node mount volume
  shift
  if ! docker exec "$plane" test -s "$store/$component.original"; then
    await running "$plane" "$component"
    digest=$(running "$plane" "$component")
    docker exec "$plane" sh -ec 'mkdir -p "$1"; echo "$3" >"$1/$2.original"' sh "$store" "$component" "$digest"
  fi
  if [ -n "$directory" ] && [ -f "$file" ]; then
    digest=$(sha256sum <"$file" | cut -c -64)
    for node; do
      docker exec -i "$node" sh -ec 'mkdir -p "$1"; cd "$1"; cat >new; chmod 755 new; mv new "$2"' sh "$store" "$digest" <"$file"
    done
    mount='"name":"own-binary","readOnly":true' volume='"hostPath":{"type":"File","path":"'$store/$digest'"}'
  else
    digest=$(docker exec "$plane" cat "$store/$component.original")
    # shellcheck disable=SC2016 # a directive of strategic merge patches
    mount='"$patch":"delete"' volume='"$patch":"delete"'
  fi
  spec='{"containers":[{"name":"'$component'","volumeMounts":[{"mountPath":"/usr/local/bin/'$component'",'$mount'}]}],'
  spec+='"volumes":[{"name":"own-binary",'$volume'}]}'
}

prepare kube-apiserver "$plane"
docker exec "$plane" sh -ec 'cd /etc/kubernetes
  kubectl patch --local -f manifests/kube-apiserver.yaml --type strategic -p "$1" -o yaml >patched.yaml
  mv patched.yaml manifests/kube-apiserver.yaml' sh "{\"spec\":$spec}"
await runs "$plane" kube-apiserver "$digest"
await admin get --raw /readyz
echo "kube-apiserver sha256:$digest"

# shellcheck disable=SC2086 # one word for each node
prepare kube-proxy $nodes
admin -n kube-system patch daemonset/kube-proxy -p "{\"spec\":{\"template\":{\"spec\":$spec}}}" >/dev/null
admin -n kube-system rollout status daemonset/kube-proxy --timeout=5m >/dev/null
for node in $nodes; do await runs "$node" kube-proxy "$digest"; done
echo "kube-proxy sha256:$digest"
