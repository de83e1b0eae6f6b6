#!/usr/bin/env bash
# Tests three real API servers on one etcd, behind a load balancer that picks one for each request. They run on the loopback
# device of a network namespace of their own. Needs Linux, iproute2, openssl and curl; `.ci/run three-servers` builds the rest.
#
#   hack/three-servers/run.sh DIRECTORY [FLAG...]
#
# DIRECTORY has etcd, kube-apiserver and kube-controller-manager. The flags go to `conformance run`.
# SERVICE_CIDR and APISERVER_FLAGS change the servers.
set -euo pipefail
. "$(dirname "$0")/../apiserver.sh"
bin=$(dirname "$0")/../../bin
"$bin/three-servers" "$work/crt" "$work/key" 127.0.0.1:644{3,4,5,6} &
read -ra flags <<<"${APISERVER_FLAGS:-}"
for port in 644{4,5,6}; do start_apiserver "$port" "${flags[@]}"; done
start_controllers namespace,garbagecollector,service-cidr-controller
"$bin/conformance" run --tier cluster --kubeconfig "$KUBECONFIG" --disposable --base-image none "$@"
