# Real API servers on the loopback device of a network namespace. Needs Linux, iproute2, openssl and curl.
# A script sources this with the directory of etcd, kube-apiserver and kube-controller-manager as its first argument.
# shellcheck shell=bash
programs=${1:?name the directory with etcd, kube-apiserver and kube-controller-manager}
if [ $$ != 1 ]; then # the end of process 1 also ends the servers
  exec unshare --map-root-user --net --pid --mount-proc --kill-child "$0" "$@"
fi
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ip link set lo up

token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >"$work/tokens"
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=local -addext subjectAltName=IP:127.0.0.1 -keyout "$work/key" -out "$work/crt" 2>/dev/null
export KUBECONFIG=$work/admin.kubeconfig
cat >"$KUBECONFIG" <<END
current-context: local
contexts: [{name: local, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://127.0.0.1:6443", certificate-authority: crt}}]
users: [{name: u, user: {token: "$token"}}]
END
"$programs/etcd" --data-dir "$work/etcd" --unsafe-no-fsync &>"$work/etcd.log" &

start_apiserver() { # PORT [FLAG...]
  "$programs/kube-apiserver" --etcd-servers http://127.0.0.1:2379 --service-cluster-ip-range "${SERVICE_CIDR:-10.96.0.0/24}" \
    --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "$1" --endpoint-reconciler-type none \
    --tls-cert-file "$work/crt" --tls-private-key-file "$work/key" --token-auth-file "$work/tokens" \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$work/key" --service-account-signing-key-file "$work/key" \
    "${@:2}" &>"$work/$1.log" &
  curl -fs --noproxy '*' --retry 120 --retry-delay 1 --retry-all-errors --cacert "$work/crt" -H "Authorization: Bearer $token" \
    "https://127.0.0.1:$1/readyz" >/dev/null || { tail "$work"/*.log >&2 && exit 2; }
}

start_controllers() { # LIST
  "$programs/kube-controller-manager" --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --controllers "$1" &>"$work/controllers.log" &
}
