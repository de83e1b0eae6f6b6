#!/usr/bin/env bash
# Tests three real API servers on one etcd, behind a load balancer that picks one for each request. They run on the loopback
# device of a network namespace of their own. Needs Linux, iproute2, openssl and curl; `make three-servers` builds the rest.
#
#   hack/three-servers/run.sh DIRECTORY [FLAG...]
#
# DIRECTORY has etcd, kube-apiserver and kube-controller-manager. The flags go to `conformance run`.
# SERVICE_CIDR and APISERVER_FLAGS change the servers.
set -euo pipefail
programs=${1:?name the directory with etcd, kube-apiserver and kube-controller-manager}
if [ $$ != 1 ]; then # the end of process 1 also ends the servers
  exec unshare --map-root-user --net --pid --mount-proc --kill-child "$0" "$@"
fi
shift
bin=$(dirname "$0")/../../bin
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ip link set lo up

token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >"$work/tokens"
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=three-servers -addext subjectAltName=IP:127.0.0.1 -keyout "$work/key" -out "$work/crt" 2>/dev/null
cat >"$work/kubeconfig" <<END
current-context: three-servers
contexts: [{name: three-servers, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://127.0.0.1:6443", certificate-authority: crt}}]
users: [{name: u, user: {token: "$token"}}]
END

"$programs/etcd" --data-dir "$work/etcd" --unsafe-no-fsync &>"$work/etcd.log" &
"$bin/three-servers" "$work/crt" "$work/key" 127.0.0.1:644{3,4,5,6} &
read -ra flags <<<"${APISERVER_FLAGS:-}"
for port in 644{4,5,6}; do
  "$programs/kube-apiserver" --etcd-servers http://127.0.0.1:2379 --service-cluster-ip-range "${SERVICE_CIDR:-10.96.0.0/24}" \
    --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "$port" --endpoint-reconciler-type none \
    --tls-cert-file "$work/crt" --tls-private-key-file "$work/key" --token-auth-file "$work/tokens" \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$work/key" --service-account-signing-key-file "$work/key" \
    "${flags[@]}" &>"$work/$port.log" &
  curl -fs --noproxy '*' --retry 120 --retry-delay 1 --retry-all-errors --cacert "$work/crt" -H "Authorization: Bearer $token" \
    "https://127.0.0.1:$port/readyz" >/dev/null || { tail "$work"/*.log >&2 && exit 2; }
done
"$programs/kube-controller-manager" --kubeconfig "$work/kubeconfig" --leader-elect=false --secure-port 0 \
  --controllers namespace,garbagecollector,service-cidr-controller &>"$work/controllers.log" &
"$bin/conformance" run --tier cluster --kubeconfig "$work/kubeconfig" --disposable --base-image none "$@"
